/**
 * Simulates the clients of a cluster in the lab. They get the same outcomes that an HTTP client would get.
 *
 * There are two kinds. A single append comes from the user or a scene, and its outcome is reported. The
 * *load* is a steady stream of background appends, which are only counted.
 */

import type { AppendOutcome } from '#console/model/source';
import type { AnsweredAppends } from '#console/model/view';
import { LATENCY_BOUNDS_MS } from '#console/model/view';
import type { AppendAnswer } from '#master/core/events';
import { fieldFaults } from '#protocol/entry';
import { capitalLabel } from '#protocol/node-label';
import { unpack } from '#simulator/model/envelope';
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';
import type { ClientStatus } from '../play/calls';
import type { ActOf } from './acts';
import { endingOf, lostConnection } from './append-endings';
import { foremostMaster } from './leader';

type Append = ActOf<'append'>;

/** Receives the outcome of each append, except those of the background load. */
export type OutcomeListener = (id: string, outcome: AppendOutcome, act: Append) => void;

/** A single append that still waits for its answer. */
interface OpenAppend {
  readonly append: Append;
  readonly process: MasterProcess;
  readonly beganAt: number;
  /**
   * The request's number in that process, or null while a frozen process has not yet received the request.
   */
  request: number | null;
}

/** The load's timer interval, in simulated milliseconds. At a high rate, each tick sends several appends. */
const LOAD_EVERY_MS = 5;
/** The load stops appending at this seq, because many more entries would fill the memory of a browser tab. */
export const LOAD_SEQ_MAX = 200_000;

export class Appends {
  /** The outcome of the latest single append with each id. */
  readonly outcomes = new Map<string, AppendOutcome>();
  private readonly open = new Set<OpenAppend>();
  private readonly counts = new AnswerCounts();
  private load: ActOf<'load'> = { do: 'load', perSecond: 0, w: 1 };
  /** Rises with each change of the load, which tells the timer of the previous load to stop. */
  private loadGeneration = 0;
  /** The number of appends that the load has sent. It makes each message unique. */
  private loadMessages = 0;
  private readonly acknowledged: { readonly id: string; readonly client: ClientStatus }[] = [];
  private lastEnded: ClientStatus | null = null;

  constructor(
    private readonly world: World,
    private readonly onOutcome: OutcomeListener,
  ) {}

  get answered(): readonly AnsweredAppends[] {
    return this.counts.all;
  }

  get perSecond(): number {
    return this.load.perSecond;
  }

  /**
   * Returns up to two clients for the diagram. The first has waited longest. The second is the latest client
   * whose acknowledged entry is lost, or else the client that was answered last.
   */
  get clients(): readonly ClientStatus[] {
    const [open] = this.open;
    const waiting = open === undefined ? null : clientOf(open.append, 'waits', open.process.node);
    const lost = this.acknowledged.findLast(({ id }) => isLost(id, this.world));
    const answered: ClientStatus | null = lost === undefined ? this.lastEnded : { ...lost.client, state: 'lost' };
    return [waiting, answered].filter((client) => client !== null);
  }

  append(append: Append): void {
    // A retry supersedes the former answer.
    if (this.outcomes.delete(append.id)) this.lastEnded = null;
    const process = this.masterFor(append.to);
    const node = process?.node ?? append.to ?? null;
    const refuse = (detail: string, isFinal = false) =>
      this.end(append, node, { status: 'refused', seq: null, detail, isFinal, stored: false, elapsedMs: 0 });
    const [fault] = fieldFaults(append);
    if (fault !== undefined) return refuse(`${fault.path} ${fault.message}`, true);
    const beganAt = this.world.now;
    if (process === null)
      return refuse(append.to === undefined ? 'No master is up.' : `${capitalLabel(append.to)} is not the master.`);
    const open: OpenAppend = { append, process, beganAt, request: null };
    this.open.add(open);
    // `enter` runs the function at once, or after the thaw if the process is frozen.
    process.enter(() => this.submit(open));
    const { timeoutMs } = append;
    if (timeoutMs !== null) this.world.timeline.after(timeoutMs, () => this.giveUp(open, 'timeout'));
  }

  /** Disconnects every client that waits for an append with this id. No outcome is reported. */
  leave(id: string): void {
    for (const open of this.open) if (open.append.id === id) this.giveUp(open, 'gone');
  }

  setLoad(load: ActOf<'load'>): void {
    this.load = load;
    this.loadGeneration += 1;
    if (load.perSecond > 0) this.scheduleLoadTick(this.loadGeneration, 0);
  }

  /** Reports a lost connection to every waiting client whose master's process has ended. */
  dropLost(): void {
    for (const open of this.open) {
      const { append, process, beganAt } = open;
      if (process.isAlive) continue;
      this.open.delete(open);
      this.end(append, process.node, lostConnection(process.node, this.world.now - beganAt));
    }
  }

  private submit(open: OpenAppend): void {
    const { append, process } = open;
    const { id, message, w, expectedSeq, stream, type, expectedVersion } = append;
    const entries = [{ message, id, stream, type, expectedVersion }];
    open.request = process.append({ entries, writeConcern: w, expectedSeq }, (answer) => {
      if (this.open.delete(open)) this.answer(open, answer);
    });
  }

  private giveUp(open: OpenAppend, why: 'timeout' | 'gone'): void {
    const { process } = open;
    process.enter(() => {
      if (!this.open.has(open) || open.request === null) return;
      if (why === 'gone') this.open.delete(open);
      process.giveUp(open.request, why);
    });
  }

  private answer({ append, process, beganAt }: OpenAppend, answer: AppendAnswer): void {
    const elapsedMs = this.world.now - beganAt;
    if (answer.outcome === 'acknowledged') this.counts.add(append.w, elapsedMs);
    this.end(append, process.node, endingOf(append, answer, elapsedMs));
  }

  private end(append: Append, node: string | null, outcome: AppendOutcome): void {
    this.lastEnded = clientOf(append, outcome.status, node);
    if (outcome.status === 'acknowledged') this.acknowledged.push({ id: append.id, client: this.lastEnded });
    this.outcomes.set(append.id, outcome);
    this.onOutcome(append.id, outcome, append);
  }

  /**
   * Schedules the load's next tick.
   * @param generation identifies the load. The timer stops once another load is set.
   * @param owed the fraction of an append that is left over from the previous tick
   */
  private scheduleLoadTick(generation: number, owed: number): void {
    const due = owed + (this.load.perSecond * LOAD_EVERY_MS) / 1_000;
    this.world.timeline.after(LOAD_EVERY_MS, () => {
      if (generation !== this.loadGeneration) return;
      for (let at = 1; at <= due; at += 1) this.appendForLoad();
      this.scheduleLoadTick(generation, due % 1);
    });
  }

  private appendForLoad(): void {
    const process = this.masterFor(undefined);
    // The load skips a frozen master. Queued appends would grow without a limit until the thaw.
    if (process === null || process.isFrozen || process.machine.view.head >= LOAD_SEQ_MAX) return;
    this.loadMessages += 1;
    const { w } = this.load;
    const beganAt = this.world.now;
    const entries = [{ message: `load ${this.loadMessages}`, id: null }];
    process.append({ entries, writeConcern: w }, ({ outcome }) => {
      if (outcome === 'acknowledged') this.counts.add(w, this.world.now - beganAt);
    });
  }

  private masterFor(node: string | undefined): MasterProcess | null {
    return node === undefined ? foremostMaster(this.world) : this.world.masterOf(node);
  }
}

/** Returns whether the entry is on no disk, and in no queue from which it could still reach a disk. */
function isLost(id: string, { disks, broker }: World): boolean {
  if (disks.values().some((disk) => disk.seqOfId(id) !== null)) return false;
  const queued = broker.queues.values().flatMap(({ unsettled, ready }) => [...unsettled.values(), ...ready]);
  return !queued.map(unpack).some((batch) => batch?.type === 'entries' && batch.records.some((each) => each.id === id));
}

function clientOf({ message, w }: Append, state: ClientStatus['state'], node: string | null): ClientStatus {
  return { message, w, state, node };
}

/** Counts acknowledged appends by write concern and latency, in the form of a real node's histogram. */
class AnswerCounts {
  /**
   * The cumulative buckets of each write concern: one for each of `LATENCY_BOUNDS_MS`, and then the total.
   */
  private readonly within = new Map<string, number[]>();

  get all(): readonly AnsweredAppends[] {
    return [...this.within].map(([w, within]) => ({ w, within: [...within] }));
  }

  add(w: number | string, elapsedMs: number): void {
    const counts = this.within.get(`${w}`) ?? Array.from({ length: LATENCY_BOUNDS_MS.length + 1 }, () => 0);
    this.within.set(`${w}`, counts);
    for (let at = 0; at < counts.length; at += 1)
      if (elapsedMs <= (LATENCY_BOUNDS_MS[at] ?? Number.POSITIVE_INFINITY)) counts[at] = (counts[at] ?? 0) + 1;
  }
}
