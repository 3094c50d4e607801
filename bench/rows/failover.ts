/**
 * Measures how long a log of three promotable nodes takes no appends when its master dies or hands over: from
 * that moment to the answer of the next append that a majority holds. The client asks the other nodes in
 * turn, again and again with the same id, until one of them takes it as the master.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { BenchCluster } from '../cluster';
import { eventually } from '../cluster';
import { digits } from '../digits';
import type { Row, RowResult } from '../row';

/** What `npm start -- --equal` sets. */
export const ALL_PROMOTABLE = { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' };
const RETRY_MS = 10;
/** Longer than any election; what takes longer is a failed run. */
const GIVE_UP_MS = 60_000;

type BenchNode = BenchCluster['master'];

export const failover: Row = {
  id: 'failover',
  title: 'from the loss of the master to the next majority append',
  async measure(context) {
    const cluster = await context.newCluster(2, ALL_PROMOTABLE);
    const times = context.isQuick ? 5 : 15;
    const killed = await repeat(cluster, times, async (leader) => {
      const lostAt = performance.now();
      await leader.stop('SIGKILL');
      return { lostAt, bringBack: () => startAgain(cluster, leader) };
    });
    context.say(`killed: ${killed.map(whole).join(', ')} ms`);
    const handedOver = await repeat(cluster, times, async (leader) => ({
      lostAt: await handOver(leader),
      bringBack: async () => undefined,
    }));
    context.say(`handed over: ${handedOver.map(whole).join(', ')} ms`);
    await cluster.stop();
    return {
      rows: [
        row('failover-kill', 'master killed (kill -9) to the next majority append, p50', killed, 0.5, [1.5, 1]),
        row('failover-transfer', 'leadership transfer to the next majority append, p50', handedOver, 0.5, [0.3, 0.2]),
      ],
    };
  },
};

interface Loss {
  /** When the master was taken away, as `performance.now()` tells it. */
  readonly lostAt: number;
  readonly bringBack: () => Promise<void>;
}

/**
 * Loses the master so many times.
 * @param lose takes the master away
 * @returns the times until the next append, in milliseconds
 */
async function repeat(
  cluster: BenchCluster,
  times: number,
  lose: (leader: BenchNode) => Promise<Loss>,
): Promise<readonly number[]> {
  const elapsed: number[] = [];
  for (let time = 0; time < times; time += 1) {
    const leader = await untilWell(cluster);
    const { lostAt, bringBack } = await lose(leader);
    await appendAnywhere(
      cluster.nodes.filter((node) => node !== leader),
      lostAt,
    );
    elapsed.push(performance.now() - lostAt);
    await bringBack();
  }
  return elapsed;
}

/**
 * Has the master hand over. Of a node that did not vote for it, it learns only by the next heartbeat
 * whether that can lead, and may refuse until then. Resolves with the time of the request that it took.
 */
async function handOver({ url }: BenchNode): Promise<number> {
  const givenUpAt = performance.now() + GIVE_UP_MS;
  for (;;) {
    const askedAt = performance.now();
    const answer = await fetch(`${url}/members/transfer`, { method: 'POST' });
    if (answer.ok) return askedAt;
    const refusal = await answer.text();
    if (!refusal.includes('has not reported yet') || askedAt > givenUpAt)
      throw new Error(`the transfer was refused: ${refusal}`);
    await pause(RETRY_MS);
  }
}

/** Resolves with the master, once it hears all nodes and each holds what it holds. */
export async function untilWell(cluster: BenchCluster): Promise<BenchNode> {
  let leader = cluster.master;
  await eventually('one node leads and the others follow', async () => {
    const healths = await Promise.all(cluster.nodes.map((node) => node.health()));
    const leading = healths.findIndex(({ role }) => role === 'master');
    const followers = healths[leading]?.secondaries ?? [];
    leader = cluster.nodes[leading] ?? leader;
    return (
      healths.every(({ status }) => status === 'ok') &&
      healths.filter(({ role }) => role === 'master').length === 1 &&
      followers.length === cluster.nodes.length - 1 &&
      followers.every(({ status, lag }) => status === 'Healthy' && lag === 0)
    );
  });
  return leader;
}

export async function appendAnywhere(nodes: readonly BenchNode[], startedAt: number): Promise<void> {
  const init = {
    method: 'POST',
    // The old master may still take appends when it is asked to hand over.
    redirect: 'manual',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ message: 'after the loss', id: `failover-${startedAt}` }),
  } as const;
  for (let at = 0; performance.now() - startedAt < GIVE_UP_MS; at += 1) {
    const { url } = nodes[at % nodes.length] as BenchNode;
    const answer = await fetch(`${url}/messages`, { ...init, signal: AbortSignal.timeout(1_000) }).catch(() => null);
    if (answer?.ok === true) return;
    await pause(RETRY_MS);
  }
  throw new Error(`no append within ${GIVE_UP_MS / 1000} s`);
}

export async function startAgain(cluster: BenchCluster, node: BenchNode): Promise<void> {
  if (node === cluster.master) await cluster.startMaster();
  else await node.start();
}

export function row(
  id: string,
  title: string,
  elapsedMs: readonly number[],
  quantile: number,
  [floor, goal]: readonly [number, number],
): RowResult {
  const sorted = [...elapsedMs].sort((a, b) => a - b);
  const at = (share: number) => sorted[Math.min(sorted.length - 1, Math.floor(share * sorted.length))] ?? 0;
  const notes = [`${sorted.length} times: p50 ${whole(at(0.5))}, p90 ${whole(at(0.9))}, most ${whole(at(1))} ms`];
  return { id, title, value: digits(at(quantile) / 1000), unit: 's', floor, goal, lessIsBetter: true, notes };
}

function whole(ms: number): number {
  return Math.round(ms);
}
