/**
 * Whether a node serves the page, so that links to its routes lead somewhere. The lab's file says in its
 * markup that none does, and the server of `rlog lab` in the one response header that a page can read.
 */
export function hasNode(): boolean {
  if (document.documentElement.hasAttribute('data-lab-only')) return false;
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return page?.serverTiming?.some(({ name }) => name === 'lab-only') !== true;
}
