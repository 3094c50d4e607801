/** Measures the longest time without an ack in the client library when the master is killed or hangs. */
import { randomInt } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { longestGap, SteadyLoad } from '#tests/support/hosts/steady-load';
import type { BenchCluster } from '../cluster';
import { buildNameOf, compared, distsOf, inOrderOf, median } from '../load/builds';
import { libraryClient } from '../load/library';
import type { Row, RowResult } from '../row';
import { ALL_PROMOTABLE, startAgain, untilWell } from './failover';

/** As in the outages of hosts. */
const APPENDS_PER_SECOND = 20;
/** A broker session is stable after 2 s. The spread puts the fault at a random point between heartbeats. */
const SETTLE_MS = { min: 2_000, max: 2_500 };

const FAULTS = [
  { id: 'kill', title: 'kill -9 of the master', signal: 'SIGKILL', rounds: 11 },
  { id: 'hung', title: 'hung master', signal: 'SIGSTOP', rounds: 7 },
] as const;

export const failoverPause: Row = {
  id: 'failover-pause',
  title: "the pause of the client library's appends in a failover",
  async measure(context) {
    const clusters: BenchCluster[] = [];
    for (const dist of distsOf(context))
      clusters.push(await context.newCluster(2, ALL_PROMOTABLE, { dist, isCold: true }));
    const rows: RowResult[] = [];
    for (const { id, title, signal, rounds } of FAULTS) {
      const sides = clusters.map((cluster) => ({ cluster, pausesMs: [] as number[] }));
      for (let round = 0; round < (context.isQuick ? 2 : rounds); round += 1)
        for (const { cluster, pausesMs } of inOrderOf(round, sides)) pausesMs.push(await sample(cluster, signal));
      const medians = sides.map(({ pausesMs }) => median(pausesMs) / 1000);
      rows.push({
        id: `${this.id}-${id}`,
        title: `${title}: pause of appends, p50`,
        ...compared(context, medians),
        unit: 's',
        lessIsBetter: true,
        notes: sides.map(({ cluster, pausesMs }) => `${buildNameOf(cluster.dist)}: ${pausesMs.join(', ')} ms`),
      });
    }
    await Promise.all(clusters.map((cluster) => cluster.stop()));
    return { rows };
  },
};

async function sample(cluster: BenchCluster, signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> {
  await untilWell(cluster);
  const { leader, pauseMs } = await whileAppending(cluster, async (appends) => {
    const leader = await untilWell(cluster);
    const from = performance.now();
    await (signal === 'SIGKILL' ? leader.stop(signal) : leader.signal(signal));
    await appends.untilSucceeded(APPENDS_PER_SECOND, 'appends succeed after the fault');
    return { leader, pauseMs: longestGap(appends.succeededAt, { from, to: performance.now() }) };
  });
  await leader.stop('SIGKILL');
  await startAgain(cluster, leader);
  return Math.round(pauseMs);
}

/** Appends steadily with the client library of the cluster's build, and calls `act` once that has settled. */
export async function whileAppending<T>(
  cluster: BenchCluster,
  act: (appends: SteadyLoad<unknown>) => Promise<T>,
): Promise<T> {
  const client = libraryClient(cluster.dist, ...cluster.nodes.map(({ url }) => url));
  const appends = new SteadyLoad<unknown>(APPENDS_PER_SECOND, (number) => client.append(`entry ${number}`));
  try {
    await appends.untilSucceeded(1, 'the first append succeeds');
    await pause(randomInt(SETTLE_MS.min, SETTLE_MS.max));
    return await act(appends);
  } finally {
    await appends.stop();
  }
}
