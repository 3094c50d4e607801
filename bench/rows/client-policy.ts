/** What the client's failover policy costs on a healthy cluster. Both builds use the same nodes. */
import { randomUUID } from 'node:crypto';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest, IncomingMessage } from 'node:http';
import type { RlogClient } from '#client/client';
import { digits } from '../digits';
import { withAddresses } from '../load/balancers';
import { compared, distsOf, inOrderOf, median } from '../load/builds';
import { libraryClient } from '../load/library';
import type { BenchContext, Row, RowResult } from '../row';
import { ALL_PROMOTABLE, untilWell } from './failover';

type Call = (log: RlogClient) => Promise<unknown>;

const CALLS: Readonly<Record<string, Call>> = {
  read: (log) => log.read({ stream: `read-${Math.floor(Math.random() * CALLERS)}` }).next(),
  update(log) {
    const stream = randomUUID();
    return log.update({
      streams: [stream],
      initial: () => 0,
      evolve: () => 0,
      decide: () => [{ stream, message: 'm' }],
    });
  },
  append: (log) => log.append('m', { w: 'majority' }),
};
const CALLERS = 64;
/** Short, so that both builds meet the same changes in the speed of the machine. */
const ROUND_MS = 250;
const WARM_UP_ROUNDS = 16;

export const clientPolicy: Row = {
  id: 'client-policy',
  title: "the client's rates, extra requests and refusals on a healthy cluster (needs haproxy)",
  async measure(context) {
    const cluster = await context.newCluster(2, { ...ALL_PROMOTABLE, FORWARD_TO_MASTER: 'true' }, { isCold: true });
    await untilWell(cluster);
    const urls = cluster.nodes.map(({ url }) => url);
    const entries = Array.from({ length: CALLERS }, (_, at) => ({
      id: `id-${at}`,
      stream: `read-${at}`,
      message: 'm',
    }));
    // Through each build, so that both have run the same code before they are compared.
    for (const dist of distsOf(context)) await libraryClient(dist, ...urls).appendMany(entries, { w: 'all' });
    const rows: RowResult[] = [];
    for (const [name, call] of Object.entries(CALLS)) rows.push(...(await rates(context, urls, name, call)));
    const most = await withAddresses('roundrobin', cluster.nodes, context.directory('balancer'), async (balancer) => {
      const counts: number[] = [];
      for (const dist of distsOf(context)) {
        const count = (): Promise<number> => refusalsOf(libraryClient(dist, ...balancer));
        counts.push(Math.max(await count(), await count(), await count()));
      }
      return counts;
    });
    rows.push({
      id: 'client-policy-refusals',
      title: '300 mixed appends behind a forwarding balancer: out-of-order',
      ...compared(context, most),
      ...{ unit: 'refusals', floor: 300, goal: 0, lessIsBetter: true },
    });
    await cluster.stop();
    return { rows };
  },
};

async function rates(context: BenchContext, urls: readonly string[], name: string, call: Call): Promise<RowResult[]> {
  const builds = distsOf(context).map((dist) => ({
    log: libraryClient(dist, ...urls),
    rates: [] as number[],
    all: 0,
    extra: 0,
  }));
  for (let round = 0; round < WARM_UP_ROUNDS + (context.isQuick ? 8 : 64); round += 1)
    for (const build of inOrderOf(round, builds)) {
      // Of a request and its copy, the loser is aborted.
      const count = (request: ClientRequest): void => {
        build.all += 1;
        if (request.path === '/livez') build.extra += 1;
        else request.once('error', () => (build.extra += 1));
      };
      build.rates.push(await observing(count, () => rateOf(() => call(build.log))));
    }
  const [id, title] = [`client-policy-${name}`, `${CALLERS} callers, ${name}()`];
  const perSecond = builds.map((build) => Math.round(median(build.rates.slice(WARM_UP_ROUNDS))));
  const percent = builds.map(({ all, extra }) => digits((100 * extra) / all));
  const target = { unit: '%', floor: 2, goal: 0, lessIsBetter: true };
  return [
    { id, title, unit: 'calls/s', ...compared(context, perSecond) },
    { id: `${id}-extra`, title: `${title}: probes and copies`, ...target, ...compared(context, percent) },
  ];
}

async function rateOf(call: () => Promise<unknown>): Promise<number> {
  const since = performance.now();
  let calls = 0;
  const caller = async (): Promise<void> => {
    for (; performance.now() - since < ROUND_MS; calls += 1) await call();
  };
  await Promise.all(Array.from({ length: CALLERS }, caller));
  return (1000 * calls) / (performance.now() - since);
}

/** Counts the refused lines in the answers to 300 appends, of which every seventh has `w=1`. */
async function refusalsOf(log: RlogClient): Promise<number> {
  let refusals = 0;
  const count = (chunk: Buffer): void => {
    refusals += chunk.toString().split('/problems/out-of-order').length - 1;
  };
  const watch = (request: ClientRequest): unknown =>
    request.prependOnceListener('response', (response: IncomingMessage) => response.on('data', count));
  await log.health();
  const append = (_: unknown, at: number): Promise<unknown> => log.append('m', { w: at % 7 === 0 ? 1 : 'majority' });
  await observing(watch, () => Promise.all(Array.from({ length: 300 }, append)));
  return refusals;
}

/** Calls `onRequest` for each HTTP request that this process sends during `work`. */
function observing<Result>(
  onRequest: (request: ClientRequest) => unknown,
  work: () => Promise<Result>,
): Promise<Result> {
  const listener = (message: unknown): unknown => onRequest((message as { request: ClientRequest }).request);
  subscribe('http.client.request.start', listener);
  return work().finally(() => unsubscribe('http.client.request.start', listener));
}
