/**
 * Returns whether a node serves the page, so that links to a node's routes work.
 *
 * The lab is also served without a node. Its standalone file says so with an attribute in its markup. The
 * server of `rlog lab` says so in the response header `Server-Timing`, because a page can read that header of
 * its own document.
 */
export function hasNode(): boolean {
  if (document.documentElement.hasAttribute('data-lab-only')) return false;
  const [page] = performance.getEntriesByType('navigation') as PerformanceNavigationTiming[];
  return page?.serverTiming?.some(({ name }) => name === 'lab-only') !== true;
}
