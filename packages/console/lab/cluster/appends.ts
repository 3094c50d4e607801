/**
 * The clients of a cluster in the lab: single appends that the user asked for, and the load. What they
 * are told is what an HTTP client would be told.
 */

import type { AppendOutcome } from '#console/model/source';
import type { AnsweredAppends } from '#console/model/view';
import type { AppendAnswer } from '#master/core/events';
import { fieldFaults } from '#protocol/entry';
import { capitalLabel } from '#protocol/node-label';
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';
import type { ClientStatus } from '../play/calls';
import type { ActOf } from './acts';
import { AnswerCounts } from './answer-counts';
import { endingOf, lostConnection } from './append-endings';
import { foremostMaster } from './leader';

type Append = ActOf<'append'>;

/** An append without an answer. */
interface Open {
  readonly append: Append;
  readonly process: MasterProcess;
  readonly beganAt: number;
  /** Its number at that process; null: a process that stands still has not taken it yet. */
  request: number | null;
}

/** How often the load appends, in simulated milliseconds; at a higher rate several at once. */
const LOAD_EVERY_MS = 5;
/** Entries after which the load ends by itself: many more would fill the memory of a browser's tab. */
const LOAD_SEQ_MAX = 200_000;

export class Appends {
  /** How the last append with each id ended; the load's are not kept. */
  readonly outcomes = new Map<string, AppendOutcome>();
  private readonly open = new Set<Open>();
  private readonly counts = new AnswerCounts();
  private load: ActOf<'load'> = { do: 'load', perSecond: 0, w: 1 };
  /** Rises with each change of the load: the former one ends. */
  private loads = 0;
  private texts = 0;
  private readonly acknowledged: { readonly id: string; readonly client: ClientStatus }[] = [];
  private lastEnded: ClientStatus | null = null;

  constructor(
    private readonly world: World,
    private readonly onOutcome: (id: string, outcome: AppendOutcome) => void,
  ) {}

  get answered(): readonly AnsweredAppends[] {
    return this.counts.all;
  }

  get perSecond(): number {
    return this.load.perSecond;
  }

  /** The client that has waited longest, and one whose entry is lost or else the last one answered. */
  get clients(): readonly ClientStatus[] {
    const [open] = this.open;
    const waiting = open === undefined ? null : clientOf(open.append, 'waits', open.process.node);
    const disks = [...this.world.disks.values()];
    const lost = this.acknowledged.findLast(({ id }) => disks.every((disk) => disk.seqOfId(id) === null));
    const answered: ClientStatus | null = lost === undefined ? this.lastEnded : { ...lost.client, state: 'lost' };
    return [waiting, answered].filter((client) => client !== null);
  }

  append(append: Append): void {
    // A retry supersedes the former answer.
    if (this.outcomes.delete(append.id)) this.lastEnded = null;
    const process = this.masterFor(append.to);
    const node = process?.node ?? append.to ?? null;
    const refuse = (detail: string) =>
      this.end(append, node, { status: 'refused', seq: null, detail, stored: false, elapsedMs: 0 });
    const [fault] = fieldFaults(append);
    if (fault !== undefined) return refuse(`${fault.path} ${fault.message}`);
    const beganAt = this.world.now;
    if (process === null)
      return refuse(append.to === undefined ? 'No master is up.' : `${capitalLabel(append.to)} is not the master.`);
    const open: Open = { append, process, beganAt, request: null };
    this.open.add(open);
    process.enter(() => this.ask(open));
    const { timeoutMs } = append;
    if (timeoutMs !== null) this.world.timeline.after(timeoutMs, () => this.giveUp(open, 'timeout'));
  }

  /** The client of this append does not wait for its answer any more. */
  leave(id: string): void {
    for (const open of this.open) if (open.append.id === id) this.giveUp(open, 'gone');
  }

  setLoad(load: ActOf<'load'>): void {
    this.load = load;
    this.loads += 1;
    if (load.perSecond > 0) this.keepLoading(this.loads, 0);
  }

  /** Clients of processes that have ended: they lose their connection. */
  dropLost(): void {
    for (const open of this.open) {
      const { append, process, beganAt } = open;
      if (process.isAlive) continue;
      this.open.delete(open);
      this.end(append, process.node, lostConnection(process.node, this.world.now - beganAt));
    }
  }

  private ask(open: Open): void {
    const { append, process } = open;
    const { id, message, w, expectedSeq, stream, type, expectedVersion } = append;
    const entries = [{ message, id, stream, type, expectedVersion }];
    open.request = process.append({ entries, writeConcern: w, expectedSeq }, (answer) => {
      if (this.open.delete(open)) this.answer(open, answer);
    });
  }

  private giveUp(open: Open, why: 'timeout' | 'gone'): void {
    const { process } = open;
    process.enter(() => {
      if (!this.open.has(open) || open.request === null) return;
      if (why === 'gone') this.open.delete(open);
      process.giveUp(open.request, why);
    });
  }

  private answer({ append, process, beganAt }: Open, answer: AppendAnswer): void {
    const elapsedMs = this.world.now - beganAt;
    if (answer.outcome === 'acknowledged') this.counts.add(append.w, elapsedMs);
    this.end(append, process.node, endingOf(append, answer, elapsedMs));
  }

  private end(append: Append, node: string | null, outcome: AppendOutcome): void {
    this.lastEnded = clientOf(append, outcome.status, node);
    if (outcome.status === 'acknowledged') this.acknowledged.push({ id: append.id, client: this.lastEnded });
    this.outcomes.set(append.id, outcome);
    this.onOutcome(append.id, outcome);
  }

  /** @param owed appends that are due by now, and parts of one */
  private keepLoading(load: number, owed: number): void {
    const due = owed + (this.load.perSecond * LOAD_EVERY_MS) / 1_000;
    this.world.timeline.after(LOAD_EVERY_MS, () => {
      if (load !== this.loads) return;
      for (let at = 1; at <= due; at += 1) this.appendOne();
      this.keepLoading(load, due % 1);
    });
  }

  private appendOne(): void {
    const process = this.masterFor(undefined);
    if (process === null || process.machine.view.head >= LOAD_SEQ_MAX) return;
    this.texts += 1;
    const { w } = this.load;
    const beganAt = this.world.now;
    const entries = [{ message: `load ${this.texts}`, id: null }];
    process.append({ entries, writeConcern: w }, ({ outcome }) => {
      if (outcome === 'acknowledged') this.counts.add(w, this.world.now - beganAt);
    });
  }

  private masterFor(node: string | undefined): MasterProcess | null {
    return node === undefined ? foremostMaster(this.world) : this.world.masterOf(node);
  }
}

function clientOf({ message, w }: Append, state: ClientStatus['state'], node: string | null): ClientStatus {
  return { message, w, state, node };
}
