/**
 * Finds the longest break of the master's broker connections that causes no election, by bisection.
 * Timers have jitter, so a length is tolerated only if several breaks in a row cause none.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { TcpProxy } from '#tests/support/real/tcp-proxy';
import type { BenchCluster } from '../cluster';
import { buildNameOf, compared, distsOf, inOrderOf } from '../load/builds';
import type { BenchContext, Row, RowResult } from '../row';
import { ALL_PROMOTABLE, untilWell } from './failover';
import { whileAppending } from './failover-pause';

/** A quarter of the default election timeout. It is the target, so the search tries it first. */
const TARGET_MS = 250;
/** Well above the default election timeout; never tried. */
const BREAK_MS_MAX = 1_500;
/** Half a second of appends, in which a late election would show. */
const APPENDS_AFTER = 10;

type Kind = 'reset' | 'silent';

interface Side {
  readonly cluster: BenchCluster;
  /** One for each node, because any of them may become the master. */
  readonly proxies: readonly TcpProxy[];
}

export class BreakSearch {
  /** 0: no break was tolerated. */
  toleratedMs = 0;
  /** The length to try; null: the search has ended. */
  nextMs: number | null = TARGET_MS;
  readonly outcomes: string[] = [];
  private electedMs = BREAK_MS_MAX;
  private tried = 0;

  constructor(private readonly precision: { readonly tries: number; readonly stepMs: number }) {}

  record(hasElected: boolean): void {
    const { tries, stepMs } = this.precision;
    this.tried += 1;
    if (this.nextMs === null || (!hasElected && this.tried < tries)) return;
    this.outcomes.push(`${this.nextMs} ms: ${hasElected ? 'election at try' : 'none in'} ${this.tried}`);
    if (hasElected) this.electedMs = this.nextMs;
    else this.toleratedMs = this.nextMs;
    const steps = Math.floor((this.electedMs - this.toleratedMs) / stepMs / 2);
    this.nextMs = steps === 0 ? null : this.toleratedMs + steps * stepMs;
    this.tried = 0;
  }
}

export const failoverBreak: Row = {
  id: 'failover-break',
  title: "the longest break of the master's broker connections without an election",
  async measure(context) {
    const sides: Side[] = [];
    const opened: TcpProxy[] = [];
    try {
      for (const dist of distsOf(context)) {
        const proxies = await Promise.all(Array.from({ length: 3 }, () => TcpProxy.open(context.amqpUrl)));
        opened.push(...proxies);
        const amqpUrls = proxies.map(({ url }) => url);
        sides.push({ proxies, cluster: await context.newCluster(2, ALL_PROMOTABLE, { dist, amqpUrls, isCold: true }) });
      }
      return { rows: [await longestBreak(context, sides, 'reset'), await longestBreak(context, sides, 'silent')] };
    } finally {
      await Promise.all(sides.map(({ cluster }) => cluster.stop()));
      await Promise.all(opened.map((proxy) => proxy.close()));
    }
  },
};

async function longestBreak(context: BenchContext, sides: readonly Side[], kind: Kind): Promise<RowResult> {
  const precision = context.isQuick ? { tries: 1, stepMs: 250 } : { tries: 5, stepMs: 50 };
  const searches = sides.map((side) => ({ side, search: new BreakSearch(precision) }));
  for (let round = 0; searches.some(({ search }) => search.nextMs !== null); round += 1)
    for (const { side, search } of inOrderOf(round, searches))
      if (search.nextMs !== null) search.record(await causesElection(side, kind, search.nextMs));
  const toleratedMs = searches.map(({ search }) => search.toleratedMs);
  return {
    id: `failover-break-${kind}`,
    title: `longest break without an election: ${kind} broker connections`,
    ...compared(context, toleratedMs),
    unit: 'ms',
    floor: TARGET_MS,
    goal: TARGET_MS,
    notes: searches.map(({ side, search }) => `${buildNameOf(side.cluster.dist)}: ${search.outcomes.join('; ')}`),
  };
}

function causesElection({ cluster, proxies }: Side, kind: Kind, breakMs: number): Promise<boolean> {
  return whileAppending(cluster, async (appends) => {
    const proxy = proxies[cluster.nodes.indexOf(await untilWell(cluster))] as TcpProxy;
    const before = cluster.elections;
    proxy.partition();
    // The proxy keeps listening, so it refuses a new connection by resetting it.
    const resets = kind === 'reset' ? setInterval(() => proxy.cut('RST'), 1) : undefined;
    await pause(breakMs);
    clearInterval(resets);
    proxy.heal();
    await appends.untilSucceeded(APPENDS_AFTER, 'appends succeed after the break');
    await untilWell(cluster);
    return cluster.elections > before;
  });
}
