/**
 * Returns whether a node serves the page, so that links to a node's routes work.
 *
 * The lab (the simulated cluster) can also be opened without a node, in two ways. Its standalone HTML file is
 * marked with an attribute. The server of `rlog lab` marks the response with `Server-Timing`, because a page
 * can read that header of its own document.
 */
export function hasNode(): boolean {
  if (document.documentElement.hasAttribute('data-lab-only')) return false;
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return page?.serverTiming?.some(({ name }) => name === 'lab-only') !== true;
}
