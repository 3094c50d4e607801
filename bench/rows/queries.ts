/** The cost of a linearizable read of a short stream over HTTP, at the master and at a secondary. */
import type { BenchCluster } from '../cluster';
import { compared, distsOf, inOrderOf, median } from '../load/builds';
import { EVENT } from '../load/events';
import { appendAll } from '../load/fill';
import { requestOf, targetOf } from '../load/http-connection';
import { closedLoop } from '../load/load';
import type { BenchContext, Row, RowResult } from '../row';

const STREAMS = 1_000;
const STREAM_EVENTS = 20;
const ROUNDS = 3;

/**
 * The reads name their consistency, so that a build with another default gives the same guarantee. A
 * secondary that cannot serve a linearizable read forwards it.
 */
const CASES = [
  { id: 'master', title: 'linearizable read at the master', node: 0, consistency: 'linearizable=true' },
  { id: 'secondary', title: 'linearizable read at a secondary', node: 1, consistency: 'linearizable=true' },
  { id: 'unconfirmed', title: '`committed=true` at a secondary', node: 1, consistency: 'committed=true' },
] as const;

type Case = (typeof CASES)[number];

export const queries: Row = {
  id: 'queries',
  title: 'a read of a stream',
  async measure(context) {
    const clusters: BenchCluster[] = [];
    for (const dist of distsOf(context)) {
      const cluster = await context.newCluster(2, { FORWARD_TO_MASTER: 'true' }, { dist });
      await appendAll(cluster.master, STREAMS * STREAM_EVENTS, (at) => ({
        message: EVENT,
        stream: `s${at % STREAMS}`,
      }));
      await cluster.agreed();
      for (const each of CASES) await rateOf(cluster, each, 64, context.seconds);
      clusters.push(cluster);
    }
    const rows: RowResult[] = [];
    for (const each of CASES)
      for (const callers of [1, 64]) rows.push(await resultOf(context, clusters, each, callers));
    for (const cluster of clusters) await cluster.stop();
    return { rows };
  },
};

async function resultOf(
  context: BenchContext,
  clusters: readonly BenchCluster[],
  read: Case,
  callers: number,
): Promise<RowResult> {
  const sides = clusters.map((cluster) => ({ cluster, rates: [] as number[] }));
  for (let round = 0; round < ROUNDS; round += 1)
    for (const { cluster, rates } of inOrderOf(round, sides))
      rates.push(await rateOf(cluster, read, callers, context.seconds));
  const title = `${read.title}, ${callers === 1 ? 'one caller' : `${callers} callers`}`;
  const values = sides.map(({ rates }) => median(rates));
  return { id: `queries-${read.id}-${callers}`, title, unit: 'reads/s', ...compared(context, values) };
}

async function rateOf(cluster: BenchCluster, read: Case, clients: number, seconds: number): Promise<number> {
  const target = targetOf((cluster.nodes[read.node] ?? cluster.master).url);
  let count = 0;
  const request = (): Buffer => requestOf('GET', `/messages?stream=s${count++ % STREAMS}&${read.consistency}`);
  return (await closedLoop({ target, request, clients, seconds, expected: [200] })).perSecond;
}
