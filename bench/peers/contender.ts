/**
 * One system during a comparison: it is started and filled once, takes its turns, and is stopped at
 * the end. A system that is not installed or that fails is skipped from then on, with the reason.
 */
import { inClosedLoop, inOpenLoop, poissonGaps, warmUp } from '../load/load';
import { versionOfOfficialClient } from './official/install';
import {
  type Access,
  type AppendClient,
  CLIENTS,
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
const LONG = { streams: 200, events: 200 };

/** An access with its clients, and what was measured through it. */
export interface Side {
  readonly access: Access;
  readonly clients: readonly AppendClient[];
  readonly rounds: RoundMeasured[];
}

export class Contender {
  readonly sandbox = new PeerSandbox();
  readonly sides: Side[] = [];
  running: RunningSystem | null = null;
  /** Why it is skipped. */
  failure: Error | null = null;
  private readonly workload: Workload;
  private readonly long = new Workload(LONG.streams, LONG.events, 'long-');
  private peakRssMiB: Record<string, number> | undefined;

  constructor(
    readonly system: System,
    private readonly streams: number,
    private readonly say: (text: string) => void,
  ) {
    this.workload = new Workload(streams);
  }

  get result(): SystemResult {
    const { system, running, failure, peakRssMiB } = this;
    const accesses = this.sides
      .filter(({ rounds }) => rounds.length > 0)
      .map(({ access: { name, durable }, rounds }) => {
        const version = name === system.officialClient ? ` ${versionOfOfficialClient(name)}` : '';
        return { name: name + version, durable, rounds };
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

  /** Starts the system, connects its clients and fills its log. */
  async start(): Promise<void> {
    const running = await this.system.start(this.sandbox);
    this.running = running;
    for (const access of running.accesses) {
      const clients = await Promise.all(Array.from({ length: CLIENTS }, () => access.connect()));
      this.sandbox.onStop(async () => void (await Promise.allSettled(clients.map(async (client) => client.close()))));
      this.sides.push({ access, clients, rounds: [] });
    }
    const events = this.streams * EVENTS_PER_STREAM;
    this.say(`    fills the log with ${events} events`);
    const withStreams = this.sides.find(({ access }) => access.hasStreams);
    for (const { clients } of withStreams === undefined ? this.sides : [withStreams])
      await this.inBound(this.workload.fill(clients), events / FILL_PER_SECOND_MIN);
    if (withStreams !== undefined) await this.inBound(this.long.fill(withStreams.clients), LONG.events);
    await running.afterFill?.();
  }

  async warmUp(side: Side, name: LoadName, operations: number): Promise<void> {
    const asks = this.asksOf(side, name).slice(0, 'perSecond' in LOADS[name] ? PACED_WARMERS : CLIENTS);
    await this.inBound(warmUp(asks, operations), operations / WARM_UP_PER_SECOND_MIN);
  }

  private asksOf({ clients }: Side, name: LoadName): (() => Promise<unknown>)[] {
    const workload = name === 'readLong' ? this.long : this.workload;
    return clients.slice(0, LOADS[name].clients).map((client) => () => workload.perform(LOADS[name], client));
  }

  /** Runs the load for this long. @returns its result, as `Load.clients` describes it */
  async turn(side: Side, name: LoadName, seconds: number, round: number): Promise<RoundMeasured> {
    const load: Load = LOADS[name];
    const [asks, terms] = [this.asksOf(side, name), { seconds, warmUpSeconds: seconds * LEAD_IN }];
    const loop =
      load.perSecond === undefined
        ? inClosedLoop(asks, terms)
        : inOpenLoop(asks, { ...terms, perSecond: load.perSecond }, poissonGaps(round));
    const { latencyMs, perSecond } = await this.inBound(loop, seconds);
    const peaks = this.running?.nodes?.map((node) => [node.id, Math.ceil(node.peakRssBytes() / 2 ** 20)] as const);
    this.peakRssMiB = peaks && Object.fromEntries(peaks);
    if (load.perSecond !== undefined) return { [name]: latencyMs.p50, [`${name} p99`]: latencyMs.p99 };
    // Without an answer during the turn, the latency is at least its length.
    return { [name]: load.clients === 1 ? latencyMs.p50 || seconds * 1000 : perSecond * load.lines };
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
