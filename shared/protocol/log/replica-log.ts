/**
 * Keeps a node's own copy of the log. Both roles use it, and no other code changes a log.
 *
 *     append ──▶ collecting ──flush──▶ storing ──stored──▶ durable
 *                    └──────────┬─────────┴───────────────────┘
 *                               ├─ dropUnstored: a write failed; durable records stay
 *                               └─ truncateFor: the log is truncated to follow another node's log
 *
 * It owns the outline (epochs and control records), the group commit, the checksum trail and the
 * commit index. All positions are indexes of records unless they say `Seq`; 0 is "nothing yet".
 * Invariants:
 *
 * - `durableIndex` ≤ `outline.lastIndex`, and they are equal exactly when `isIdle`.
 * - `commitIndex` is learned up to `outline.lastIndex`, so it may be above `durableIndex`. It falls
 *   only with a failed write, and never below `durableCommitIndex`.
 * - No record at or below `durableCommitIndex` is ever removed.
 * - The visible head and `commitIndex` lie between units (units.ts), or at the base: a trim may
 *   split a unit.
 * - Checksums are known at durable indexes only.
 * - `firstSeq` never falls, and within a branch `firstVisibleSeq` survives restarts: a trim counts once
 *   the hard state has its point, or a commit index that covers its record.
 *
 * Sources: Raft §5.3 (log matching, commitIndex); KIP-595 (`diverged`, and the truncation that
 * answers it).
 */
import { trimmedRange } from '../bookkeeping';
import type { HardState } from '../hard-state';
import type { LogRecord } from '../record';
import { type Trace, trace } from '../trace';
import { endOf, type MessageOf, type Sender, type WireMessage } from '../wire/messages';
import { ChecksumTrail } from './checksum-trail';
import { type DropEffect, type DropParams, type Dropped, Drops } from './drops';
import { type Group, GroupCommit } from './group-commit';
import { isAtLeastAsUpToDate, type LogEnd, type LogOutline, type OutlineView } from './outline';
import { TrimPoint } from './trim-point';
import { wholeIndexAt } from './units';

/** An effect of a change of the log. */
export type LogEffect =
  /** Make the records durable in order; then `stored` or `storeFailed` names this generation. */
  | ({ readonly do: 'store' } & Group)
  /** Remove every record after `index`, before any later `store`. No event reports completion. */
  | { readonly do: 'truncate'; readonly index: number }
  | DropEffect
  /**
   * Take the snapshot of this base from the node behind the queue `to` (null: the master), unless it is
   * under way; then report `snapshotTaken`.
   */
  | { readonly do: 'takeSnapshot'; readonly to: string | null; readonly baseIndex: number }
  /** Begin the log anew with the snapshot that was taken: the process has to start again for that. */
  | { readonly do: 'installSnapshot' }
  /** The head or the commit index that readers see has changed. */
  | { readonly do: 'visible' }
  | Trace;

/** An answer to a fetch. `to` is the queue that the fetch named. */
export type FetchEffect =
  | { readonly do: 'send'; readonly to: string; readonly message: WireMessage }
  /** Send the records `header.prevIndex` + 1 … `lastIndex`, at most one batch of `limit`. */
  | {
      readonly do: 'serve';
      readonly to: string;
      readonly node: string;
      readonly header: BatchHeader;
      readonly lastIndex: number;
      readonly limit: number;
      /** Include the checksum at `header.prevIndex`. */
      readonly withChecksum: boolean;
    };

/** An `entries` message without its records. */
export type BatchHeader = Omit<MessageOf<'entries'>, 'records'>;

/** An effects list that takes at least the log's effects: a core's own list is one. */
interface LogEffects {
  push(...effects: LogEffect[]): unknown;
}

/** A run of entries by their seqs, both ends included. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

/** The result of a `diverged` answer. */
interface Truncation {
  /** True: it asked for the removal of a committed record, so nothing was changed. */
  readonly isRefused: boolean;
  /** For traces: the seq at the truncation point, the last seq before it, and the caller's own facts. */
  readonly facts: Trace['facts'];
}

/** The state of the store when the node starts. */
interface ReplicaLogStart {
  /** Outline of the records in the store, all durable. Only the ReplicaLog changes it later. */
  readonly outline: LogOutline;
  /** Running CRC-32 of all records' bytes. */
  readonly checksum: number;
  /** `part` of the last record; left out: it has none, or was dropped. */
  readonly lastPart?: LogRecord['part'];
  /** The saved commit index; a store that lost records may hold fewer. */
  readonly commit: number;
  /** The saved trim point. */
  readonly trimmed?: HardState['trimmed'];
  /** Last record that the store has dropped from the beginning of the log; left out: none. */
  readonly baseIndex?: number;
  /** The store drops nothing: it is lost with the process, and could not take a snapshot. */
  readonly isInMemory?: boolean;
}

/** One node's copy of the log. */
export class ReplicaLog {
  readonly trimPoint: TrimPoint;
  readonly drops: Drops;
  private readonly shape: LogOutline;
  private readonly groups: GroupCommit;
  private readonly trail: ChecksumTrail;
  private committed: number;
  /** `outline.lastIndex` without an incomplete unit. */
  private wholeIndex: number;
  /** `durableIndex` without an incomplete unit. */
  private visibleIndex: number;
  /** The base at the start if it may lie inside a unit; otherwise 0. */
  private readonly unalignedBase: number;
  private removals = 0;
  private removed: SeqRange | null = null;
  private first: number;
  private base: number;
  /** Commit index of the last hard state that is durable. */
  private savedCommit: number;
  private readonly dropsRecords: boolean;
  /** This node needs a snapshot, and cannot take one. */
  private isStuck = false;

  constructor({ outline, checksum, lastPart, commit, trimmed, baseIndex = 0, isInMemory = false }: ReplicaLogStart) {
    this.shape = outline;
    this.trimPoint = new TrimPoint(trimmed);
    this.groups = new GroupCommit(outline.lastIndex);
    this.trail = new ChecksumTrail({ index: outline.lastIndex, checksum });
    this.wholeIndex = Math.max(wholeIndexAt({ index: outline.lastIndex, part: lastPart }), baseIndex);
    this.visibleIndex = this.wholeIndex;
    this.unalignedBase = outline.formatAt(baseIndex) === 3 ? baseIndex : 0;
    this.committed = Math.max(Math.min(commit, this.wholeIndex), baseIndex);
    this.base = baseIndex;
    this.drops = new Drops(outline, baseIndex);
    this.savedCommit = Math.min(commit, this.wholeIndex);
    this.dropsRecords = !isInMemory;
    this.first = Math.max(outline.firstSeqAt(this.committed), outline.seqAt(baseIndex) + 1);
  }

  /** Outline of the whole log, including records that are not durable. */
  get outline(): OutlineView {
    return this.shape;
  }

  /** Every record up to here is durable in this node's store. */
  get durableIndex(): number {
    return this.groups.durableIndex;
  }

  get durableEnd(): LogEnd {
    const { shape, durableIndex: index } = this;
    return { index, epoch: shape.epochAt(index) ?? 0, reign: shape.reignAt(index), log: shape.identity };
  }

  /** Seq of the last durable entry outside an incomplete unit: up to here readers see the log. */
  get durableSeq(): number {
    return this.shape.seqAt(this.visibleIndex);
  }

  /** Seq of the last entry, durable or not, that this node would keep as a master. */
  get wholeSeq(): number {
    return this.shape.seqAt(this.wholeIndex);
  }

  /** Raft's commitIndex: index of the last record that is known to be committed; 0: none. */
  get commitIndex(): number {
    return this.committed;
  }

  /**
   * The commit index for other nodes. After a snapshot it is only the base, and a node that retains
   * the start of that unit would show part of it as committed.
   */
  get advertisedCommit(): number {
    return this.committed > this.unalignedBase ? this.committed : 0;
  }

  /** `commitIndex`, at most the visible head: the index to save. Records up to it are never truncated. */
  get durableCommitIndex(): number {
    return Math.min(this.committed, this.visibleIndex);
  }

  /** Seq of the last entry that readers see as committed. */
  get commitSeq(): number {
    return this.shape.seqAt(this.durableCommitIndex);
  }

  /** Number of the epochs after the first that have committed a record. */
  get masterChanges(): number {
    return Math.max(0, this.shape.epochCountAt(this.durableCommitIndex) - 1);
  }

  /** Seq of the first entry that readers see; one above `durableSeq` when they see none. */
  get firstVisibleSeq(): number {
    return Math.max(this.firstSeq, Math.min(this.trimPoint.firstSeqOf(this.shape.identity), this.durableSeq + 1));
  }

  /** Seq of the first entry that this copy retains, by its base, its trim records and the trim point. */
  get firstSeq(): number {
    return this.first;
  }

  /** The field `first` of announcements and votes. */
  get saidFirst(): { readonly first?: number; readonly lastInput?: number } {
    const first = Math.max(this.first, this.shape.firstSeqAt(this.durableCommitIndex));
    return first > 1 ? trimmedRange({ first, lastInput: this.lastInputBelow(first) }) : {};
  }

  /** The highest seq below `seq` that may have been input, by the trim records and the trim point. */
  lastInputBelow(seq: number): number {
    return Math.min(this.shape.lastInputBelow(seq), this.trimPoint.lastInputBelow(seq, this.shape.identity));
  }

  /** Seq of the first entry that is kept by the trim records which the hard state calls committed. */
  get recordedFirstSeq(): number {
    return this.shape.firstSeqAt(this.savedCommit);
  }

  /** Seq below which those records purge the entries. */
  get recordedPurgeSeq(): number {
    return this.shape.purgeAt(this.savedCommit);
  }

  /** Seq below which entries are to be purged; 1: none are. */
  get purgeSeq(): number {
    return this.drops.purgeSeq({ first: this.first, savedCommit: this.savedCommit });
  }

  /** Last record that the store has dropped from the beginning of the log; 0: none. */
  get baseIndex(): number {
    return this.base;
  }

  /** Number of truncations. While it is the same, each record keeps its index. */
  get truncations(): number {
    return this.removals;
  }

  /** The entries that were last truncated to follow another node's log; null: none since the start. */
  get lastTruncation(): SeqRange | null {
    return this.removed;
  }

  /** Bytes of the records that are not durable yet. */
  get pendingBytes(): number {
    return this.groups.pendingBytes;
  }

  /** Is every record durable? */
  get isIdle(): boolean {
    return this.groups.isIdle;
  }

  /** @returns the running CRC-32 of the records' bytes up to `index`; null where it is not known */
  checksumAt(index: number): number | null {
    return this.trail.at(index);
  }

  /** Is the record before the batch (Raft's prevLogIndex, prevLogTerm) the last one of this log? */
  isFollowedBy({ prevIndex, prevEpoch, prevReign }: Omit<BatchHeader, keyof Sender>): boolean {
    const { index, epoch, reign } = this.shape.last;
    return prevIndex === index && prevEpoch === epoch && prevReign === reign;
  }

  /** Index up to which a follower holds whole units: its `applied` omits an incomplete one. */
  wholeIndexOf({ index, applied }: Pick<MessageOf<'ack'>, 'index' | 'applied'>): number {
    return index - Math.max(this.shape.seqAt(index) - applied, 0);
  }

  /** Appends a record. Throws when it does not follow the last one in index, epoch and seq. */
  append(record: LogRecord): void {
    this.extend(record);
    this.groups.add(record);
  }

  /** Appends records that become durable together or not at all. Throws as `append` does. */
  appendUnit(records: readonly LogRecord[]): void {
    for (const record of records) this.extend(record);
    this.groups.addUnit(records);
  }

  /** Hands the next group to the store, unless one is under way or every record is durable. */
  flush(out: LogEffects): void {
    const group = this.groups.take();
    if (group !== null) out.push({ do: 'store', ...group });
  }

  /**
   * The group under way is durable.
   * @param checksum running CRC-32 at its last record
   * @returns its records; empty for a late completion, which changes nothing
   */
  recordStored(generation: number, checksum: number): readonly LogRecord[] {
    const records = this.groups.stored(generation);
    const last = records.at(-1);
    if (last === undefined) return records;
    this.visibleIndex = Math.max(this.visibleIndex, wholeIndexAt(last));
    const { durableIndex } = this;
    const { lastIndex } = this.shape;
    if (durableIndex > lastIndex) throw new Error(`durable up to ${durableIndex}, and the log ends at ${lastIndex}`);
    this.trail.record(durableIndex, checksum);
    return records;
  }

  /** Is a completion or a failure of this generation still awaited? */
  isCurrent(generation: number): boolean {
    return this.groups.isCurrent(generation);
  }

  /**
   * A write failed: removes the records that are not durable, and forgets that they are committed. A
   * force may put other records in their places.
   */
  dropUnstored(): void {
    this.truncateAfter(this.durableIndex);
    this.committed = this.durableCommitIndex;
  }

  /**
   * Every record up to `index` is committed. It must lie between units; an index beyond the last
   * whole unit counts as the end of that unit.
   * @returns false when that was known
   */
  recordCommit(index: number): boolean {
    const known = Math.min(index, this.wholeIndex);
    if (known <= this.committed) return false;
    this.committed = known;
    return true;
  }

  /** The hard state with this commit index is durable: the trims up to it count. */
  recordCommitSaved(index: number, out: LogEffects): void {
    this.savedCommit = Math.max(this.savedCommit, Math.min(index, this.durableCommitIndex));
    this.beginAt(this.recordedFirstSeq, out);
  }

  /**
   * Gives up the committed entries below the saved trim point. Only for a log that is known to be a
   * prefix of the one that set the point: another may hold the only copy of its entries.
   */
  followTrimPoint(out: LogEffects): void {
    const point = this.trimPoint.firstSeqOf(this.shape.identity);
    this.beginAt(Math.min(point, this.shape.seqAt(this.savedCommit) + 1), out);
  }

  /** Drops what was trimmed, if that is due. */
  drop(params: DropParams, out: LogEffects): void {
    const effect = this.dropsRecords
      ? this.drops.next({ first: this.first, savedCommit: this.savedCommit }, params)
      : null;
    if (effect !== null) out.push(effect);
  }

  recordDropped(dropped: Dropped): void {
    this.base = Math.max(this.base, dropped.baseIndex);
    this.drops.recordDropped(dropped);
  }

  /**
   * The node that was asked for the next records has dropped them: they were trimmed. Only a snapshot
   * helps; `out` gets the effect that takes it, or once the reason why this node cannot.
   * @param from as in the effect
   */
  takeSnapshot({ baseIndex }: MessageOf<'trimmed'>, from: string | null, out: LogEffects): void {
    if (!this.isIdle || this.shape.lastIndex >= baseIndex) return;
    if (this.dropsRecords) out.push({ do: 'takeSnapshot', to: from, baseIndex });
    else if (!this.isStuck) out.push(trace('error', 'snapshot.impossible', { baseIndex }));
    this.isStuck = !this.dropsRecords;
  }

  /**
   * Can this log be replaced by one that begins with the snapshot of these records? It has to end
   * within them, and to agree with them there: so all that it gives up was trimmed.
   */
  isWithin(snapshot: OutlineView): boolean {
    const { last } = this.shape;
    return this.isIdle && last.index < snapshot.lastIndex && snapshot.has(last);
  }

  /**
   * Truncates this log so that it can agree with one that answered `diverged`: the follower's half
   * of KIP-595's truncation. A truncation below the commit index is refused and changes nothing.
   * Otherwise `out` gets a trace and the effects for the store and the readers.
   * @param about further facts for the trace
   * @returns null when there is nothing to truncate, or a write is under way
   */
  truncateFor(ends: MessageOf<'diverged'>, about: Trace['facts'], out: LogEffects): Truncation | null {
    const { lastIndex, lastSeq, identity } = this.shape;
    const index = this.shape.truncationIndexFor(ends);
    if (!this.isIdle || index >= lastIndex) return null;
    const afterSeq = this.shape.seqAt(index);
    const facts = { afterSeq, lastSeq, ...about };
    if (index < this.committed) return { isRefused: true, facts };
    const event = ends.log === identity ? 'log.truncated' : 'log.truncated-to-branch';
    this.truncateAfter(index);
    if (afterSeq < lastSeq) this.removed = { from: afterSeq + 1, to: lastSeq };
    out.push(trace('warn', event, facts), { do: 'truncate', index }, { do: 'visible' });
    return { isRefused: false, facts };
  }

  /** Truncates an incomplete unit at the end. Only for an elected master, whose log is durable. */
  truncateIncompleteUnit(out: LogEffects): void {
    const { wholeIndex: index, durableSeq: afterSeq } = this;
    const { lastIndex, lastSeq } = this.shape;
    if (index === lastIndex) return;
    if (!this.isIdle) throw new Error(`the unit after record ${index} is to be truncated during a write`);
    this.truncateAfter(index);
    this.removed = { from: afterSeq + 1, to: lastSeq };
    out.push(trace('warn', 'log.unit-truncated', { afterSeq, lastSeq }), { do: 'truncate', index });
  }

  /** Header of a batch that follows `prevIndex` and is sent by `sender`. */
  header(prevIndex: number, sender: Sender): BatchHeader {
    const [prevEpoch, prevReign] = [this.shape.epochAt(prevIndex) ?? 0, this.shape.reignAt(prevIndex)];
    return { type: 'entries', ...sender, prevIndex, prevEpoch, prevReign, commit: this.advertisedCommit };
  }

  /**
   * Answers a fetch: with durable records, or with the position where the two logs part (the
   * leader's half of KIP-595).
   * @param asked `to`: the queue for the answer; `sender`, `store`: those of this node
   * @returns null when the fetch expects another store, or a log that goes further than this one's
   *   durable end: a log that has lost records is no evidence of what is committed
   */
  answerFetch(
    fetch: MessageOf<'fetch'>,
    asked: { readonly to: string; readonly sender: Sender; readonly store: string },
  ): FetchEffect | null {
    const { to, sender, store } = asked;
    if (fetch.expects !== undefined && !this.meets(fetch.expects, store)) return null;
    const { node, from, lastEpoch: epoch, lastReign: reign, limit, withChecksum = false } = fetch;
    const prevIndex = from - 1;
    const parting = this.shape.partingPoint({ index: prevIndex, epoch, reign });
    if (parting !== null) return { do: 'send', to, message: { type: 'diverged', ...sender, ...parting } };
    if (prevIndex < this.base) return { do: 'send', to, message: { type: 'trimmed', ...sender, baseIndex: this.base } };
    const lastIndex = fetch.probe ? prevIndex : this.durableIndex;
    const header = this.header(prevIndex, sender);
    return { do: 'serve', to: fetch.answerTo ?? to, node, header, lastIndex, limit, withChecksum };
  }

  toString(): string {
    return `${this.shape} commit ${this.committed} ${this.groups}`;
  }

  /** Has this store the log that the candidate expects, durably and as far as its end was named? */
  private meets(expected: NonNullable<MessageOf<'fetch'>['expects']>, store: string): boolean {
    return store === expected.store && isAtLeastAsUpToDate(this.durableEnd, endOf(expected));
  }

  private beginAt(first: number, out: LogEffects): void {
    if (first <= this.first) return;
    this.first = first;
    out.push(trace('info', 'log.trimmed', { first }), { do: 'visible' });
  }

  private extend(record: LogRecord): void {
    this.shape.append(record);
    this.wholeIndex = Math.max(this.wholeIndex, wholeIndexAt(record));
  }

  /** `index` is the durable end, or lies between units as the end of an epoch does. */
  private truncateAfter(index: number): void {
    if (index < this.durableCommitIndex)
      throw new Error(`a truncation after ${index} would remove committed records up to ${this.durableCommitIndex}`);
    this.removals += 1;
    this.visibleIndex = Math.min(this.visibleIndex, index);
    this.wholeIndex = this.visibleIndex;
    this.shape.truncateAfter(index);
    this.groups.dropAfter(index);
    this.trail.truncateAfter(index);
  }
}
