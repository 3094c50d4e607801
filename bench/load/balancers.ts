/** The ways from a client to the nodes: their URLs, or haproxy. */
import { freePortRow } from '#testing/free-port-row';
import { missingTools, startHttpBalancer, startTcpBalancer } from '#tests/support/real/reverse-proxies';

export type Way = 'list' | 'tcp' | 'roundrobin' | 'leastconn';

/** Calls `use` with the addresses for a client. A balancer has its files in `folder`, and ends with it. */
export async function withAddresses<Result>(
  way: Way,
  nodes: readonly { readonly url: string }[],
  folder: string,
  use: (urls: readonly string[]) => Promise<Result>,
): Promise<Result> {
  const urls = nodes.map(({ url }) => url);
  if (way === 'list') return use(urls);
  if (missingTools.includes('haproxy')) throw new Error('this row needs haproxy, which is not on the PATH');
  const own = [`http://127.0.0.1:${await freePortRow(1)}`];
  const stop = way === 'tcp' ? startTcpBalancer(folder, own, urls) : startHttpBalancer(folder, own, urls, way);
  return use(own).finally(stop);
}
