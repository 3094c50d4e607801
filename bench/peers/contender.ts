/**
 * One system during a comparison: it is started and filled once, takes its turns, and is stopped at
 * the end. A system that is not installed or that fails is skipped from then on, with the reason.
 */
import { digits } from '../digits';
import { inClosedLoop, inOpenLoop, poissonGaps, warmUp } from '../load/load';
import { followDuringAppends } from './follower';
import { cpuMs } from './machine';
import { versionOfOfficialClient } from './official/install';
import {
  type Access,
  type AppendClient,
  CLIENTS,
  type Followed,
  LOADS,
  type Load,
  type LoadName,
  type RoundMeasured,
  type RunningSystem,
  type System,
  type SystemResult,
} from './peer';
import { NotInstalled, PeerSandbox } from './peer-sandbox';
import { EVENTS_PER_STREAM, Workload } from './workload';

/** More than any stall that is still worth a number. */
const STALL_MS_MAX = 60_000;
/** A fill that is slower than this has stalled. */
const FILL_PER_SECOND_MIN = 1_000;
/** So has a warm-up. */
const WARM_UP_PER_SECOND_MIN = 20;
/** The unmeasured start of a turn, relative to its length: all clients begin at the same moment. */
const LEAD_IN = 0.1;
/** About as many as are open at a time under independent arrivals. 64 callers would warm other code. */
const PACED_WARMERS = 4;
/** About 10 MB, which fit into a node's record cache. */
const LONG = { streams: 200, events: 200 };
/** There is a cart for every so many orders. */
const ORDERS_PER_CART = 5;
const CARTS_MIN = 200;

/** An access with its clients, and what was measured through it. */
export interface Side {
  readonly access: Access;
  readonly clients: readonly AppendClient[];
  readonly rounds: RoundMeasured[];
  followed?: Followed;
}

export class Contender {
  readonly sandbox = new PeerSandbox();
  readonly sides: Side[] = [];
  running: RunningSystem | null = null;
  /** Why it is skipped. */
  failure: Error | null = null;
  private readonly workloads: Readonly<Record<NonNullable<Load['data']> | 'orders', Workload>>;
  private peakRssMiB: Record<string, number> | undefined;

  constructor(
    readonly system: System,
    streams: number,
    private readonly say: (text: string) => void,
  ) {
    this.workloads = {
      orders: new Workload(streams),
      long: new Workload(LONG.streams, LONG.events, 'long-'),
      manyLong: new Workload(LONG.streams * 10, LONG.events, 'many-long-'),
      carts: new Workload(Math.max(CARTS_MIN, streams / ORDERS_PER_CART), EVENTS_PER_STREAM, 'cart-'),
    };
  }

  get result(): SystemResult {
    const { system, running, failure, peakRssMiB } = this;
    const accesses = this.sides
      .filter(({ rounds }) => rounds.length > 0)
      .map(({ access: { name, durable }, rounds, followed }) => {
        const version = name === system.officialClient ? ` ${versionOfOfficialClient(name)}` : '';
        return { name: name + version, durable, rounds, ...(followed !== undefined && { followed }) };
      });
    return {
      title: system.title,
      ...(running !== null && { version: running.version, configuration: running.configuration }),
      accesses,
      ...(peakRssMiB !== undefined && { peakRssMiB }),
      ...(failure !== null && { missing: failure.message }),
    };
  }

  /** Does the work unless the system is skipped. If the work fails, the system is stopped. */
  async attempt(work: () => Promise<unknown>): Promise<void> {
    if (this.failure !== null) return;
    try {
      await work();
    } catch (error) {
      this.failure = error instanceof Error ? error : new Error(String(error));
      this.say(`    ${this.system.title} is skipped: ${this.failure.message}`);
      if (!(error instanceof NotInstalled)) this.say(this.sandbox.lastWords());
      await this.sandbox.stop();
    }
  }

  /** Starts the system, connects its clients and fills its log with the streams of these loads. */
  async start(loads: readonly Load[]): Promise<void> {
    const running = await this.system.start(this.sandbox);
    this.running = running;
    for (const access of running.accesses) {
      const clients = await Promise.all(Array.from({ length: CLIENTS }, () => access.connect()));
      this.sandbox.onStop(async () => void (await Promise.allSettled(clients.map(async (client) => client.close()))));
      this.sides.push({ access, clients, rounds: [] });
    }
    await this.fill(new Set(loads.map(({ data }) => data)));
    await running.afterFill?.();
  }

  private async fill(wanted: ReadonlySet<Load['data']>): Promise<void> {
    const inBound = async (workload: Workload, work: Promise<void>): Promise<void> => {
      this.say(`    fills the log with ${workload.size} events`);
      await this.inBound(work, workload.size / FILL_PER_SECOND_MIN);
    };
    const { orders, long, manyLong, carts } = this.workloads;
    const reader = this.sides.find(({ access }) => access.operations?.includes('read'));
    for (const { clients } of reader === undefined ? this.sides : [reader]) await inBound(orders, orders.fill(clients));
    if (reader === undefined) return;
    if (wanted.has('long')) await inBound(long, long.fill(reader.clients));
    if (wanted.has('manyLong')) await inBound(manyLong, manyLong.fill(reader.clients));
    if (wanted.has('carts')) await inBound(carts, carts.create(reader.clients));
  }

  /** Does nothing for an access that cannot be followed. */
  async follow(side: Side, seconds: number): Promise<void> {
    const [{ follow } = {}, ...writers] = side.clients;
    if (follow === undefined) return;
    const appends = writers.map((client) => () => client.append(LOADS.single));
    side.followed = await this.inBound(followDuringAppends(follow, appends, seconds), seconds);
  }

  async warmUp(side: Side, name: LoadName, operations: number): Promise<void> {
    const asks = this.asksOf(side, name).slice(0, 'perSecond' in LOADS[name] ? PACED_WARMERS : CLIENTS);
    await this.inBound(warmUp(asks, operations), operations / WARM_UP_PER_SECOND_MIN);
  }

  private asksOf({ clients }: Side, name: LoadName): (() => Promise<unknown>)[] {
    const load: Load = LOADS[name];
    const workload = this.workloads[load.data ?? 'orders'];
    return clients.slice(0, load.clients).map((client) => () => workload.perform(load, client));
  }

  /** Runs the load for this long. @returns its result, as `Load.clients` describes it */
  async turn(side: Side, name: LoadName, seconds: number, round: number): Promise<RoundMeasured> {
    const load: Load = LOADS[name];
    const [asks, terms] = [this.asksOf(side, name), { seconds, warmUpSeconds: seconds * LEAD_IN }];
    const busyBefore = cpuMs().busy;
    const loop =
      load.perSecond === undefined
        ? inClosedLoop(asks, terms)
        : inOpenLoop(asks, { ...terms, perSecond: load.perSecond }, poissonGaps(round));
    const { latencyMs, perSecond, answers } = await this.inBound(loop, seconds);
    const cpuMicros = digits(((cpuMs().busy - busyBefore) * 1000) / answers);
    const peaks = this.running?.nodes?.map((node) => [node.id, Math.ceil(node.peakRssBytes() / 2 ** 20)] as const);
    this.peakRssMiB = peaks && Object.fromEntries(peaks);
    if (load.perSecond !== undefined) return { [name]: latencyMs.p50, [`${name} p99`]: latencyMs.p99 };
    // Without an answer during the turn, the latency is at least its length.
    if (load.clients === 1) return { [name]: latencyMs.p50 || seconds * 1000 };
    return { [name]: perSecond * load.lines, [`${name} cpu`]: cpuMicros };
  }

  /** A system that does not answer must not hold up the others, nor the end of the run. */
  private inBound<T>(done: Promise<T>, seconds: number): Promise<T> {
    const { signal } = this.sandbox;
    return new Promise((resolve, reject) => {
      const late = setTimeout(() => reject(new Error('it stopped answering')), seconds * 1000 + STALL_MS_MAX).unref();
      const stop = (): void => reject(signal.reason as Error);
      signal.addEventListener('abort', stop);
      done.then(resolve, reject).finally(() => {
        clearTimeout(late);
        signal.removeEventListener('abort', stop);
      });
    });
  }
}
