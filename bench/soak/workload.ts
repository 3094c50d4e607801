/** Puts the soak's load together: steady appends, the readers of each node, a consumer and a subscription. */
import { setTimeout as pause } from 'node:timers/promises';
import type { RlogClient } from '#client/index';
import type { BenchCluster } from '../cluster';
import { EVENT, eventOf } from '../load/events';
import type { Percentiles } from '../load/histogram';
import { libraryClient } from '../load/library';
import { inOpenLoop } from '../load/load';
import { Followers } from './followers';
import { knock, READERS, STREAMS, type Visited } from './readers';
import { Tally } from './tally';

/** The appends a second. Two cores carry them beside the readers with time to spare. */
export const RATE = 500;
/** The most appends in flight. */
const CLIENTS = 64;
/** The pause between two readers of one node. */
const REST_MS = 50;
/** The pause between two calls of `knock` at one node. */
const KNOCK_MS = 10;
/**
 * The log begins with 16 MiB, so that a response which nobody reads does not fit into the socket's buffers.
 */
const FILL = { appends: 16, lines: 256, bytes: 4096 };

export class Workload {
  readonly tally = new Tally();
  private readonly client: RlogClient;
  private readonly followers: Followers;
  private readonly visited: ReadonlyMap<string, Visited>;
  /** The seqs in the receipts of the appends. */
  private readonly appended: number[] = [];
  private sent = 0;
  private head = 0;

  constructor({ dist, nodes }: BenchCluster) {
    this.client = libraryClient(dist, ...nodes.map(({ url }) => url));
    this.followers = new Followers(this.client);
    this.visited = new Map(nodes.map(({ id, url }) => [id, { url, head: () => this.head, since: 'commit' }]));
  }

  /** Gives every reader something to read from the start. */
  async fill(): Promise<void> {
    const lines = Array.from({ length: FILL.lines }, () => eventOf(FILL.bytes));
    for (let done = 0; done < FILL.appends; done += 1) await this.client.appendMany(lines);
    await Promise.all(Array.from({ length: STREAMS }, () => this.append('all')));
  }

  /** Runs the load until `faults` has ended. */
  async during(faults: () => Promise<void>): Promise<void> {
    this.tally.hasFaults = true;
    const end = faults();
    const knocks = [...this.visited].map(([id, node]) =>
      repeatUntil(end, async () => {
        await this.tally.count('tails left during faults', id, () => knock(node));
        await pause(KNOCK_MS);
      }),
    );
    await this.beside(Promise.all([end, ...knocks]));
    this.tally.hasFaults = false;
  }

  /** Runs the load without faults, and returns the latency of the appends. */
  async calmly(seconds: number): Promise<Percentiles> {
    const appends = this.appendFor(seconds);
    await this.beside(appends, appends);
    return (await appends).latencyMs;
  }

  expectEachEntryOnce(): Promise<void> {
    return this.followers.expectSeen(this.appended.sort((a, b) => a - b));
  }

  /**
   * Repeats every kind of work until `main` has ended, and runs each at least once.
   * @param measured appends that are already running; the workload's own appends begin after them
   */
  private async beside(main: Promise<unknown>, measured?: Promise<unknown>): Promise<void> {
    const { tally, followers } = this;
    const rounds = [
      ...[...this.visited].map(
        ([id, node]) =>
          () =>
            this.visit(id, node),
      ),
      () => tally.count('turns of a consumer', 'the client', () => followers.consume()),
      () => tally.count('turns of a subscription', 'the client', () => followers.subscribe()),
    ];
    const readers = Promise.all([main, ...rounds.map((round) => repeatUntil(main, round))]);
    // Some readers wait for the next entry, so the appends must outlast them.
    const appends = Promise.resolve(measured).then(() => repeatUntil(readers, () => this.appendFor(0.25)));
    await Promise.all([readers, appends]);
  }

  private async visit(id: string, node: Visited): Promise<void> {
    for (const [kind, reader] of Object.entries(READERS)) {
      await this.tally.count(kind, id, () => reader(node));
      await pause(REST_MS);
    }
  }

  private appendFor(seconds: number): ReturnType<typeof inOpenLoop> {
    const asks = Array.from({ length: CLIENTS }, () => () => this.append('majority'));
    return inOpenLoop(asks, { perSecond: RATE, seconds, warmUpSeconds: 0 });
  }

  private async append(w: 'majority' | 'all'): Promise<void> {
    this.sent += 1;
    const labels = { stream: `order-${this.sent % STREAMS}`, type: this.sent % 3 === 0 ? 'paid' : 'placed' };
    const { seq } = await this.client.append(EVENT, { ...labels, w });
    this.appended.push(seq);
    this.head = Math.max(this.head, seq);
  }
}

/** Runs `round` once, and then again until `end` has settled. */
async function repeatUntil(end: Promise<unknown>, round: () => Promise<unknown>): Promise<void> {
  const state = { hasEnded: false };
  const stop = (): void => {
    state.hasEnded = true;
  };
  end.then(stop, stop);
  do await round();
  while (!state.hasEnded);
}
