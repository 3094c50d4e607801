/** The CPU time that the nodes and the broker spend on an HTTP append at everyday load. Needs Linux. */
import { execFileSync } from 'node:child_process';
import { cpuMicrosOf } from '../cluster';
import { digits } from '../digits';
import { withBareShape } from '../limits/raw-server';
import { buildNameOf, distsOf, inOrderOf } from '../load/builds';
import { appendRequests } from '../load/events';
import { type Target, targetOf } from '../load/http-connection';
import { openLoop, poissonGaps } from '../load/load';
import { medianRound } from '../load/pairs';
import type { BenchContext, Row, RowResult } from '../row';
import { warmAppends } from './one-client';

const RATES = [100, 300];
/** Few, because each round opens them anew and pays for that. */
const CONNECTIONS = 16;

interface Side {
  readonly name: string;
  readonly target: Target;
  readonly pids: readonly number[];
}

export const appendCpu: Row = {
  id: 'append-cpu',
  title: "the servers' CPU time per append",
  measure: (context) =>
    withBareShape(context, async (target, pids) => {
      const brokers = brokerPids();
      const clusters = await Promise.all(
        distsOf(context).map((dist) => context.newCluster(2, {}, { dist, isCold: true })),
      );
      const sides: Side[] = clusters.map(({ dist, master, nodes }) => ({
        name: buildNameOf(dist),
        target: targetOf(master.url),
        pids: [...brokers, ...nodes.map(({ pid }) => pid)],
      }));
      sides.push({ name: 'the bare shape', target, pids: [...brokers, ...pids] });
      for (const side of sides) await warmAppends(side.target, context.isQuick ? 0.02 : 1);
      const rows: RowResult[] = [];
      for (const rate of RATES) rows.push(...(await compareAt(rate, sides, context)));
      await Promise.all(clusters.map((cluster) => cluster.stop()));
      return { rows };
    }),
};

/** The first side against each of the others. */
async function compareAt(rate: number, sides: readonly Side[], context: BenchContext): Promise<RowResult[]> {
  const measured = sides.map((side) => ({ side, ms: [] as number[] }));
  for (let round = 0; round < (context.isQuick ? 1 : 11); round += 1) {
    context.say(`${rate}/s, round ${round + 1}`);
    for (const { side, ms } of inOrderOf(round, measured)) ms.push(await cpuMsOf(side, rate, context.seconds, round));
  }
  const [ours, ...others] = measured;
  return others.map(({ side, ms }) => {
    const rounds = ms.map((theirs, round) => [ours?.ms[round] ?? Number.NaN, theirs] as const);
    const names = { id: `append-cpu-${rate}:${side.name}`, title: `CPU per append at ${rate}/s` };
    return { ...names, unit: 'ms', lessIsBetter: true, ...medianRound(rounds, side.name) };
  });
}

async function cpuMsOf({ target, pids }: Side, rate: number, seconds: number, seed: number): Promise<number> {
  const usedMs = (): number => pids.reduce((sum, pid) => sum + cpuMicrosOf(pid) / 1_000, 0);
  const load = { target, request: appendRequests({ w: 2 }), clients: CONNECTIONS, seconds, warmUpSeconds: 0 };
  const before = usedMs();
  const { answers } = await openLoop(load, rate, poissonGaps(seed));
  return digits((usedMs() - before) / answers);
}

/** Every Erlang VM of this machine, in a container or not. */
function brokerPids(): number[] {
  if (process.platform !== 'linux') throw new Error('append-cpu reads CPU times from /proc, so it needs Linux');
  try {
    return execFileSync('pgrep', ['-x', 'beam.smp'], { encoding: 'utf8' }).trim().split('\n').map(Number);
  } catch (cause) {
    throw new Error('append-cpu needs pgrep, and a broker on this machine', { cause });
  }
}
