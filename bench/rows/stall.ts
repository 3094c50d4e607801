/** How soon a master at 40% of its capacity recovers from a stall, with the client and with plain HTTP. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { ClientRequest } from 'node:http';
import { setTimeout as delay } from 'node:timers/promises';
import type { RlogClient } from '#client/index';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { withAddresses } from '../load/balancers';
import { buildNameOf, distsOf, inOrderOf, median } from '../load/builds';
import { libraryClient } from '../load/library';
import { recorderEnv } from '../recorders/preload';
import type { BenchContext, Row, RowResult } from '../row';

const [REQUEST_MS, PROBE_MS] = [24, 8];
const LOAD = 0.4;
const CLIENTS = 40;
const [WARM_UP_MS, STALL_MS] = [2_000, 3_000];
/** After SIGCONT: requests are counted for so long, and a master that has not recovered is given up. */
const [COUNTED_MS, WATCHED_MS] = [5_000, 20_000];
const SLOW_MS = 1_000;
const RETRY_AFTER_MS = 1_000;

interface Case {
  readonly id: string;
  readonly title: string;
  readonly isBalanced?: true;
  readonly call: (log: RlogClient, signal: AbortSignal) => Promise<unknown>;
  /** The same call without the client. */
  readonly plain: readonly [path: string, request?: RequestInit];
}

const APPEND: Pick<Case, 'call' | 'plain'> = {
  call: (log, signal) => log.append('m', { w: 2, signal }),
  plain: [
    '/messages?w=2',
    { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{"message":"m"}' },
  ],
};
const CASES: readonly Case[] = [
  { id: 'append', title: 'appends', ...APPEND },
  { id: 'balanced', title: 'appends through round robin', isBalanced: true, ...APPEND },
  {
    id: 'read',
    title: 'reads',
    call: (log, signal) => log.read({ stream: 's', signal }).next(),
    plain: ['/messages?stream=s'],
  },
];

interface Sample {
  /** From SIGCONT to the start of the last slow or failed call. */
  readonly recoveryMs: number;
  /** Of the client. Requests exclude probes. */
  readonly requestsPerCall: number;
  readonly probesPerCall: number;
}

type Caller = (signal: AbortSignal) => Promise<unknown>;

export const stall: Row = {
  id: 'stall',
  title: 'recovery from 3 s of SIGSTOP at 40% of the capacity (needs haproxy)',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const each of CASES) {
      const sides = [null, ...distsOf(context)].map((dist) => ({ dist, samples: [] as Sample[] }));
      for (let round = 0; round < (context.isQuick ? 1 : 3); round += 1)
        for (const { dist, samples } of inOrderOf(round, sides)) samples.push(await onNewCluster(context, each, dist));
      rows.push(
        ...rowsOf(
          each,
          context.otherDist,
          sides.map(({ samples }) => samples),
        ),
      );
    }
    return { rows };
  },
};

function rowsOf(
  { id, title }: Case,
  otherDist: string | null,
  [plain = [], own = [], other = []]: readonly Sample[][],
): RowResult[] {
  const secondsOf = (samples: readonly Sample[]): number =>
    digits(median(samples.map((each) => each.recoveryMs)) / 1000);
  const requestsOf = (samples: readonly Sample[]): number =>
    digits(median(samples.map((each) => each.requestsPerCall)));
  const plainS = secondsOf(plain);
  const recovery = { title: `${title}: recovery`, value: secondsOf(own), unit: 's', lessIsBetter: true };
  const requests = { id: `stall-${id}-requests`, title: `${title}: requests for each call`, value: requestsOf(own) };
  const rows: RowResult[] = [
    { ...recovery, id: `stall-${id}`, limit: { what: 'plain HTTP', value: plainS }, floor: plainS + 3, goal: plainS },
    {
      ...requests,
      unit: '×',
      lessIsBetter: true,
      floor: 1.5,
      goal: 1,
      ...(otherDist !== null && { limit: { what: buildNameOf(otherDist), value: requestsOf(other) } }),
    },
  ];
  if (otherDist === null) return rows;
  return [
    ...rows,
    { ...recovery, id: `stall-${id}-other`, limit: { what: buildNameOf(otherDist), value: secondsOf(other) } },
  ];
}

/** A master that has not recovered would spoil the next sample. @param dist of the client; null: plain HTTP */
async function onNewCluster(context: BenchContext, each: Case, dist: string | null): Promise<Sample> {
  const folder = context.directory('stall');
  const costs = { REQUEST_MS: String(REQUEST_MS), PROBE_MS: String(PROBE_MS) };
  const env = { ...recorderEnv('capacity', folder), ...costs, FORWARD_TO_MASTER: 'true' };
  const cluster = await context.newCluster(2, env, { isCold: true });
  const [way, nodes] = each.isBalanced
    ? (['roundrobin', cluster.nodes] as const)
    : (['list', [cluster.master]] as const);
  return withAddresses(way, nodes, folder, async (urls) => {
    const callers = Array.from({ length: CLIENTS }, () => callerOf(each, dist, urls));
    const sample = await play(cluster, callers);
    context.say(`${each.title}, ${dist === null ? 'plain HTTP' : buildNameOf(dist)}: ${JSON.stringify(sample)}`);
    return sample;
  }).finally(() => cluster.stop());
}

function callerOf({ call, plain: [path, request] }: Case, dist: string | null, urls: readonly string[]): Caller {
  const log = dist === null ? null : libraryClient(dist, ...urls);
  return async (signal) => {
    if (log !== null) return call(log, signal);
    // As the manual advises, and as the client does: a refused call is not lost.
    for (; ; await delay(RETRY_AFTER_MS, null, { signal })) {
      const response = await fetch(`${urls[0]}${path}`, { ...request, signal });
      const text = await response.text();
      if (response.ok) return text;
      if (response.status < 502) throw new Error(text);
    }
  };
}

/** Counts what this process sends with node:http, since the master sees queued requests late. */
function countRequests(): () => { readonly requests: number; readonly probes: number } {
  const counts = { requests: 0, probes: 0 };
  const count = (message: unknown): void => {
    counts[(message as { readonly request: ClientRequest }).request.path === '/livez' ? 'probes' : 'requests'] += 1;
  };
  subscribe('http.client.request.start', count);
  return () => {
    unsubscribe('http.client.request.start', count);
    return counts;
  };
}

/** Calls arrive independently, each at a random caller, until none has been slow for `COUNTED_MS`. */
async function play({ master }: BenchCluster, callers: readonly Caller[]): Promise<Sample> {
  const resumedAt = performance.now() + WARM_UP_MS + STALL_MS;
  const calls: { readonly at: number; endedAt: number; readonly stop: AbortController }[] = [];
  const counted = delay(WARM_UP_MS).then(async () => {
    const [before, endCount] = [calls.length, countRequests()];
    master.signal('SIGSTOP');
    await delay(STALL_MS);
    master.signal('SIGCONT');
    await delay(COUNTED_MS);
    const { requests, probes } = endCount();
    return { requestsPerCall: requests / (calls.length - before), probesPerCall: probes / (calls.length - before) };
  });
  const lastSlowAt = (): number =>
    Math.max(
      resumedAt,
      calls.findLast(({ at, endedAt }) => Math.min(endedAt, performance.now()) - at >= SLOW_MS)?.at ?? 0,
    );
  for (let dueAt = performance.now(); dueAt < Math.min(lastSlowAt() + COUNTED_MS, resumedAt + WATCHED_MS + SLOW_MS);) {
    dueAt -= (Math.log(1 - Math.random()) * REQUEST_MS) / LOAD;
    await delay(Math.max(0, dueAt - performance.now()));
    const call = { at: performance.now(), endedAt: Number.POSITIVE_INFINITY, stop: new AbortController() };
    calls.push(call);
    // A call that fails never ends, and so counts as slow.
    callers[Math.floor(Math.random() * callers.length)]?.(call.stop.signal).then(
      () => Object.assign(call, { endedAt: performance.now() }),
      () => undefined,
    );
  }
  const sample = {
    recoveryMs: Math.round(Math.min(lastSlowAt() - resumedAt, WATCHED_MS)),
    ...(await counted),
  };
  for (const { stop } of calls) stop.abort();
  return sample;
}
