/**
 * Tracks a node's own copy of the log: which records it has, and which of them are durable, committed and
 * trimmed. The cores of both roles change their log only through this class. It does no I/O, but adds effects
 * for the store to the caller's list `out`.
 *
 *     append ──▶ collecting ──flush──▶ storing ──stored──▶ durable
 *                    └──────────┬─────────┴───────────────────┘
 *                               ├─ dropUnstored: a write failed; durable records stay
 *                               └─ truncateFor: the log is truncated to follow another node's log
 *
 * The class owns the outline (epochs and control records), the group commit, the running checksums at recent
 * indexes, and the commit index. Positions are record indexes unless their name says `Seq`, and 0 means
 * "nothing yet". The *visible head* is the last durable record that is not part of an incomplete unit
 * (units.ts). These invariants hold, and each change checks the order of the indexes (`checkOrder`):
 *
 * - `durableIndex` ≤ `outline.lastIndex`, and they are equal exactly when `isIdle`.
 * - `commitIndex` can rise up to `outline.lastIndex`, so it may be above `durableIndex`. It falls only after
 *   a failed write, and never below `durableCommitIndex`.
 * - No record at or below `durableCommitIndex` is ever truncated.
 * - The visible head and `commitIndex` lie between units. The exception is the base, which may lie inside a
 *   unit because a trim may split one.
 * - Checksums are known at durable indexes only.
 * - `firstSeq` never falls, and within a branch `firstVisibleSeq` survives restarts. A trim therefore takes
 *   effect only once the saved hard state proves it. The hard state must hold either the trim point, or a
 *   commit index at or above the trim record.
 *
 * Sources: Raft §5.3 (log matching, commitIndex); KIP-595 (`diverged`, and the truncation that answers it).
 */
import { trimmedRange } from '../bookkeeping';
import type { HardState } from '../hard-state';
import { InvariantError } from '../invariant';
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
  /** Make the records durable in order, and then report `stored` or `storeFailed` with this generation. */
  | ({ readonly do: 'store' } & Group)
  /** Remove every record after `index`, before any later `store`. No event reports completion. */
  | { readonly do: 'truncate'; readonly index: number }
  | DropEffect
  /**
   * Fetch the snapshot of this base from the node behind the queue `to`, or from the master if `to` is null.
   * Then report `snapshotTaken`. Nothing happens if that transfer is already under way.
   */
  | { readonly do: 'takeSnapshot'; readonly to: string | null; readonly baseIndex: number }
  /** Replace the log with the snapshot that was fetched. The node has to reopen its store for that. */
  | { readonly do: 'installSnapshot' }
  /** The head or the commit index that readers see has changed. */
  | { readonly do: 'visible' }
  | Trace;

/** An answer to a fetch. `to` is the queue that the fetch named. */
export type FetchEffect =
  | { readonly do: 'send'; readonly to: string; readonly message: WireMessage }
  /**
   * Send one batch of at most `limit` records, which begins after `header.prevIndex` and ends no later than
   * `lastIndex`.
   */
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

/** A list that accepts the log's effects. Each core passes its own list, which also holds other effects. */
interface LogEffects {
  push(...effects: LogEffect[]): unknown;
}

/** A range of seqs, both ends included. */
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

/** The result of a `diverged` answer. */
interface Truncation {
  /** Whether the truncation would have removed a committed record. If so, nothing was changed. */
  readonly isRefused: boolean;
  /**
   * The fields for a trace: the last seq that is kept, the last seq before the truncation, and the caller's
   * own fields.
   */
  readonly facts: Trace['facts'];
}

/** The state of the store when the node starts. */
interface ReplicaLogStart {
  /** Outline of the records in the store, all durable. Only the ReplicaLog changes it later. */
  readonly outline: LogOutline;
  /** Running CRC-32 of all records' bytes. */
  readonly checksum: number;
  /** The `part` of the last record. It is absent if that record is in no unit, or was dropped. */
  readonly lastPart?: LogRecord['part'];
  /** The saved commit index; a store that lost records may hold fewer. */
  readonly commit: number;
  /** The saved trim point. */
  readonly trimmed?: HardState['trimmed'];
  /**
   * The index of the last record that the store has dropped from the beginning of the log. The default is 0.
   */
  readonly baseIndex?: number;
  /** Whether the store is in memory. Such a store drops no records, and cannot install a snapshot. */
  readonly isInMemory?: boolean;
}

/** One node's copy of the log. */
export class ReplicaLog {
  readonly trimPoint: TrimPoint;
  readonly drops: Drops;
  /** The outline, which the getter `outline` hands out read-only. */
  private readonly mutableOutline: LogOutline;
  private readonly groups: GroupCommit;
  private readonly trail: ChecksumTrail;
  private committed: number;
  /** The last index, durable or not, that is not part of an incomplete unit. */
  private wholeIndex: number;
  /** The visible head: the last durable index that is not part of an incomplete unit. */
  private visibleIndex: number;
  /**
   * The base that the log had when the node started, if that base may lie inside a unit. It is 0 in a log of
   * format 2, which has no units.
   */
  private readonly unalignedBase: number;
  private truncationCount = 0;
  private lastTruncatedSeqs: SeqRange | null = null;
  private first: number;
  private base: number;
  /** Commit index of the last hard state that is durable. */
  private savedCommit: number;
  private readonly dropsRecords: boolean;
  private hasLoggedImpossibleSnapshot = false;

  constructor({ outline, checksum, lastPart, commit, trimmed, baseIndex = 0, isInMemory = false }: ReplicaLogStart) {
    this.mutableOutline = outline;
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
    return this.mutableOutline;
  }

  /** Every record up to here is durable in this node's store. */
  get durableIndex(): number {
    return this.groups.durableIndex;
  }

  get durableEnd(): LogEnd {
    const { mutableOutline, durableIndex: index } = this;
    return {
      index,
      epoch: mutableOutline.epochAt(index) ?? 0,
      reign: mutableOutline.reignAt(index),
      log: mutableOutline.identity,
    };
  }

  /** The seq of the visible head, up to which readers see the log. */
  get durableSeq(): number {
    return this.mutableOutline.seqAt(this.visibleIndex);
  }

  /**
   * The seq of the last entry, durable or not, that this node would keep as a master. An elected master
   * truncates an incomplete unit.
   */
  get wholeSeq(): number {
    return this.mutableOutline.seqAt(this.wholeIndex);
  }

  /** The index of the last record that is known to be committed (Raft: commitIndex), or 0 if none is. */
  get commitIndex(): number {
    return this.committed;
  }

  /**
   * The commit index that this node tells other nodes. Just after a snapshot, the commit index is the base,
   * which may lie inside a unit. A node that retains the start of that unit would show a part of it as
   * committed, so 0 is sent until the commit index has passed the base.
   */
  get advertisedCommit(): number {
    return this.committed > this.unalignedBase ? this.committed : 0;
  }

  /**
   * The commit index, limited to the visible head. The hard state saves this index, and the records up to it
   * are never truncated.
   */
  get durableCommitIndex(): number {
    return Math.min(this.committed, this.visibleIndex);
  }

  /** The index of the newest erase record that is durable and committed, or 0 if there is none. */
  get committedErasure(): number {
    return this.mutableOutline.erasureAt(this.durableCommitIndex);
  }

  /** Whether the store cannot apply a committed erase record yet, because the commit index is not saved. */
  get isErasureUnsaved(): boolean {
    return this.committedErasure > this.savedCommit;
  }

  /** Seq of the last entry that readers see as committed. */
  get commitSeq(): number {
    return this.mutableOutline.seqAt(this.durableCommitIndex);
  }

  /** The number of epochs that have committed a record, not counting the first epoch. */
  get masterChanges(): number {
    return Math.max(0, this.mutableOutline.epochCountAt(this.durableCommitIndex) - 1);
  }

  /**
   * The seq of the first entry that readers see, or `durableSeq` + 1 if they see none. It can be above
   * `firstSeq`: a saved trim point hides entries at once, but the node retains them until `followTrimPoint`
   * or a trim record gives them up.
   */
  get firstVisibleSeq(): number {
    return Math.max(
      this.firstSeq,
      Math.min(this.trimPoint.firstSeqOf(this.mutableOutline.identity), this.durableSeq + 1),
    );
  }

  /**
   * The seq of the first entry that this node retains, according to its base, its trim records and
   * `followTrimPoint`.
   */
  get firstSeq(): number {
    return this.first;
  }

  /**
   * The fields `first` and `lastInput` for announcements and votes. Both are absent if nothing is trimmed.
   */
  get trimFields(): { readonly first?: number; readonly lastInput?: number } {
    const first = Math.max(this.first, this.mutableOutline.firstSeqAt(this.durableCommitIndex));
    return first > 1 ? trimmedRange({ first, lastInput: this.lastInputBelow(first) }) : {};
  }

  /**
   * Returns the highest seq below `seq` that may have been input for a consumer (bookkeeping.ts), according
   * to the trim records and the trim point.
   */
  lastInputBelow(seq: number): number {
    // Each source gives an upper bound, which is `seq` − 1 if it knows nothing. The smaller of the two is
    // the more precise.
    return Math.min(
      this.mutableOutline.lastInputBelow(seq),
      this.trimPoint.lastInputBelow(seq, this.mutableOutline.identity),
    );
  }

  /** The seq of the first entry that is kept by the trim records up to the saved commit index. */
  get recordedFirstSeq(): number {
    return this.mutableOutline.firstSeqAt(this.savedCommit);
  }

  /** The seq below which the trim records up to the saved commit index purge the entries. */
  get recordedPurgeSeq(): number {
    return this.mutableOutline.purgeAt(this.savedCommit);
  }

  /**
   * The seq below which entries are to be purged, by a trim record or an announcement. It is 1 if nothing is.
   */
  get purgeSeq(): number {
    return this.drops.purgeSeq({ first: this.first, savedCommit: this.savedCommit });
  }

  /**
   * The index of the last record that the store has dropped from the beginning of the log, or 0 if none was
   * dropped.
   */
  get baseIndex(): number {
    return this.base;
  }

  /**
   * The number of truncations so far, including those after a failed write. As long as it is unchanged, each
   * index still names the same record.
   */
  get truncations(): number {
    return this.truncationCount;
  }

  /**
   * The entries that were last truncated, to follow another node's log or as an incomplete unit. Null if that
   * has not happened since the start.
   */
  get lastTruncation(): SeqRange | null {
    return this.lastTruncatedSeqs;
  }

  /** Bytes of the records that are not durable yet. */
  get pendingBytes(): number {
    return this.groups.pendingBytes;
  }

  /** Whether every record is durable. */
  get isIdle(): boolean {
    return this.groups.isIdle;
  }

  /**
   * Returns the running CRC-32 of the records' bytes up to `index`, for a comparison with another node.
   * Returns null if it is not known at that index, or is private because an erase record follows
   * (erasure.ts).
   */
  checksumAt(index: number): number | null {
    return index < this.mutableOutline.erasureAt() ? null : this.trail.at(index);
  }

  /**
   * Whether the batch continues this log: the record before it (Raft: prevLogIndex, prevLogTerm) is this
   * log's last one.
   */
  isFollowedBy({ prevIndex, prevEpoch, prevReign }: Omit<BatchHeader, keyof Sender>): boolean {
    const { index, epoch, reign } = this.mutableOutline.last;
    return prevIndex === index && prevEpoch === epoch && prevReign === reign;
  }

  /**
   * Returns the index up to which the sender of an ack holds whole units. The ack's `index` may lie inside a
   * unit, but its `applied` omits an incomplete unit, so the difference in seqs is subtracted.
   */
  wholeIndexOf({ index, applied }: Pick<MessageOf<'ack'>, 'index' | 'applied'>): number {
    return index - Math.max(this.mutableOutline.seqAt(index) - applied, 0);
  }

  /** Appends a record. Throws when it does not follow the last one in index, epoch and seq. */
  append(record: LogRecord): void {
    this.extend(record);
    this.groups.add(record);
  }

  /**
   * Appends the records of a unit, which are written in one group. Throws if a record does not follow the
   * last one.
   */
  appendUnit(records: readonly LogRecord[]): void {
    for (const record of records) this.extend(record);
    this.groups.addUnit(records);
  }

  /** Hands the next group to the store, unless one is under way or every record is durable. */
  flush(out: LogEffects): void {
    const group = this.groups.take();
    if (group === null) return;
    this.checkOrder();
    out.push({ do: 'store', ...group });
  }

  /** Returns the group that the store is writing, or an empty list if the log was truncated since. */
  groupUnderWay(generation: number): readonly LogRecord[] {
    return this.groups.underWay(generation);
  }

  /**
   * Marks the group that was being written as durable.
   * @param generation the number from the write's `store` effect. Each truncation begins a new generation.
   * @param checksum the running CRC-32 at the group's last record
   * @returns the group's records. If the log was truncated since the write began, the list is empty and
   * nothing changes.
   */
  recordStored(generation: number, checksum: number): readonly LogRecord[] {
    const records = this.groups.stored(generation);
    const last = records.at(-1);
    if (last === undefined) return records;
    this.visibleIndex = Math.max(this.visibleIndex, wholeIndexAt(last));
    this.checkOrder();
    this.trail.record(this.durableIndex, checksum);
    return records;
  }

  /**
   * Whether the result of a write of this generation still counts, which it does until the next truncation.
   */
  isCurrent(generation: number): boolean {
    return this.groups.isCurrent(generation);
  }

  /**
   * Removes the records that are not durable, after a write has failed. The commit index falls with them,
   * because a force may put other records in their places.
   */
  dropUnstored(): void {
    this.truncateAfter(this.durableIndex);
    this.committed = this.durableCommitIndex;
    this.checkOrder();
  }

  /**
   * Raises the commit index to `index`, which must lie between units. An index beyond this log's last whole
   * unit counts as the end of that unit.
   * @returns whether the commit index has risen
   */
  recordCommit(index: number): boolean {
    const known = Math.min(index, this.wholeIndex);
    if (known <= this.committed) return false;
    this.committed = known;
    this.checkOrder();
    return true;
  }

  /**
   * Notes that a hard state with this commit index is durable, so the trim records up to that index take
   * effect.
   */
  recordCommitSaved(index: number, out: LogEffects): void {
    this.savedCommit = Math.max(this.savedCommit, Math.min(index, this.durableCommitIndex));
    this.advanceFirstSeq(this.recordedFirstSeq, out);
  }

  /**
   * Gives up the committed entries below the saved trim point. Call it only if this log is known to be a
   * prefix of the log that set the point. Otherwise this node may hold different entries at those seqs, and
   * would delete their only copy.
   */
  followTrimPoint(out: LogEffects): void {
    const point = this.trimPoint.firstSeqOf(this.mutableOutline.identity);
    this.advanceFirstSeq(Math.min(point, this.mutableOutline.seqAt(this.savedCommit) + 1), out);
  }

  /** Asks the store to drop trimmed records, if a drop is due (drops.ts). */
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
   * Handles the answer `trimmed`: the node that was asked for the next records has dropped them, so this node
   * needs a snapshot. Adds the effect that fetches the snapshot. A memory store cannot install one, and logs
   * an error once.
   * @param from the queue of the node that has the snapshot, or null for the master
   */
  takeSnapshot({ baseIndex }: MessageOf<'trimmed'>, from: string | null, out: LogEffects): void {
    if (!this.isIdle || this.mutableOutline.lastIndex >= baseIndex) return;
    if (this.dropsRecords) out.push({ do: 'takeSnapshot', to: from, baseIndex });
    else if (!this.hasLoggedImpossibleSnapshot) out.push(trace('error', 'snapshot.impossible', { baseIndex }));
    this.hasLoggedImpossibleSnapshot = !this.dropsRecords;
  }

  /**
   * Whether this log may be replaced by the snapshot. The log must end before the snapshot does, and its last
   * record must be in the snapshot's outline. Everything that the node gives up has then been trimmed.
   */
  isWithin(snapshot: OutlineView): boolean {
    const { last } = this.mutableOutline;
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
    const { lastIndex, lastSeq, identity } = this.mutableOutline;
    const index = this.mutableOutline.truncationIndexFor(ends);
    if (!this.isIdle || index >= lastIndex || this.isOutdated(ends)) return null;
    const afterSeq = this.mutableOutline.seqAt(index);
    const facts = { afterSeq, lastSeq, ...about };
    if (index < this.committed) return { isRefused: true, facts };
    const event = ends.log === identity ? 'log.truncated' : 'log.truncated-to-branch';
    this.truncateAfter(index);
    this.checkOrder();
    if (afterSeq < lastSeq) this.lastTruncatedSeqs = { from: afterSeq + 1, to: lastSeq };
    out.push(trace('warn', event, facts), { do: 'truncate', index }, { do: 'visible' });
    return { isRefused: false, facts };
  }

  /**
   * Returns whether a `diverged` answer is about a record that this log has truncated since. The records that
   * took its place came from the sender, and must not be truncated on a late or repeated answer.
   */
  isOutdated({ lacks }: MessageOf<'diverged'>): boolean {
    return lacks !== undefined && !this.mutableOutline.has(lacks);
  }

  /**
   * Truncates an incomplete unit at the end of the log. Only an elected master calls this, and its log must
   * be durable.
   */
  truncateIncompleteUnit(out: LogEffects): void {
    const { wholeIndex: index, durableSeq: afterSeq } = this;
    const { lastIndex, lastSeq } = this.mutableOutline;
    if (index === lastIndex) return;
    if (!this.isIdle) throw this.broken('a unit is truncated only in a durable log');
    this.truncateAfter(index);
    this.checkOrder();
    this.lastTruncatedSeqs = { from: afterSeq + 1, to: lastSeq };
    out.push(trace('warn', 'log.unit-truncated', { afterSeq, lastSeq }), { do: 'truncate', index });
  }

  /** Returns the header of a batch that follows `prevIndex` and is sent by `sender`. */
  header(prevIndex: number, sender: Sender): BatchHeader {
    const prevEpoch = this.mutableOutline.epochAt(prevIndex) ?? 0;
    const prevReign = this.mutableOutline.reignAt(prevIndex);
    return { type: 'entries', ...sender, prevIndex, prevEpoch, prevReign, commit: this.advertisedCommit };
  }

  /**
   * Answers a fetch with durable records, with `trimmed` if the store has dropped them, or with the position
   * at which the two logs diverge (the leader's half of KIP-595).
   * @param asked `to` is the queue for the answer, and `sender` and `store` describe this node
   * @returns null if the fetch expects another store, or a log that goes beyond this node's durable end. This
   * node has then lost records that may be committed, so the asker must not truncate its log to match.
   */
  answerFetch(
    fetch: MessageOf<'fetch'>,
    asked: { readonly to: string; readonly sender: Sender; readonly store: string },
  ): FetchEffect | null {
    const { to, sender, store } = asked;
    if (fetch.expects !== undefined && !this.meetsExpectation(fetch.expects, store)) return null;
    const { node, from, lastEpoch: epoch, lastReign: reign, limit } = fetch;
    const prevIndex = from - 1;
    // The asker may hold published records that are not durable here yet, and so have no checksum.
    const withChecksum = fetch.withChecksum === true && prevIndex <= this.durableIndex;
    const asksAfter = { index: prevIndex, epoch, reign };
    const parting = this.mutableOutline.partingPoint(asksAfter);
    if (parting !== null)
      return { do: 'send', to, message: { type: 'diverged', ...sender, ...parting, lacks: asksAfter } };
    // The search for a difference must skip private checksums, just as it skips dropped records.
    const lastPrivate = withChecksum ? this.mutableOutline.erasureAt() - 1 : -1;
    if (prevIndex < this.base || prevIndex <= lastPrivate)
      return { do: 'send', to, message: { type: 'trimmed', ...sender, baseIndex: Math.max(this.base, lastPrivate) } };
    // A fetch with `probe` asks for a batch without records.
    const lastIndex = fetch.probe ? prevIndex : this.durableIndex;
    const header = this.header(prevIndex, sender);
    // `answerTo` names a separate queue for the records, so that they delay no other message.
    return { do: 'serve', to: fetch.answerTo ?? to, node, header, lastIndex, limit, withChecksum };
  }

  toString(): string {
    return `${this.mutableOutline} commit ${this.committed} ${this.groups}`;
  }

  /**
   * Whether this node has the store that a candidate expects, and its durable log reaches at least the
   * expected end.
   */
  private meetsExpectation(expected: NonNullable<MessageOf<'fetch'>['expects']>, store: string): boolean {
    return store === expected.store && isAtLeastAsUpToDate(this.durableEnd, endOf(expected));
  }

  private checkOrder(): void {
    const { savedCommit, committed, visibleIndex, durableIndex } = this;
    const { lastIndex } = this.mutableOutline;
    if (visibleIndex > durableIndex || durableIndex > lastIndex) throw this.broken('visible <= durable <= last');
    if (this.isIdle !== (durableIndex === lastIndex)) throw this.broken('every record is durable or waits for a write');
    if (committed > lastIndex) throw this.broken('commit <= last');
    if (savedCommit > this.durableCommitIndex) throw this.broken('only a durable commit is saved');
  }

  private broken(rule: string, more: Readonly<Record<string, number>> = {}): InvariantError {
    const { base, savedCommit, committed: commit, visibleIndex: visible, durableIndex: durable, isIdle } = this;
    const last = this.mutableOutline.lastIndex;
    return new InvariantError(rule, { ...more, base, savedCommit, commit, visible, durable, last, isIdle });
  }

  private advanceFirstSeq(first: number, out: LogEffects): void {
    if (first <= this.first) return;
    this.first = first;
    out.push(trace('info', 'log.trimmed', { first }), { do: 'visible' });
  }

  private extend(record: LogRecord): void {
    this.mutableOutline.append(record);
    this.wholeIndex = Math.max(this.wholeIndex, wholeIndexAt(record));
  }

  /**
   * Removes the records after `index`. The index must be the durable end, or lie between units, as the end of
   * an epoch does.
   */
  private truncateAfter(index: number): void {
    if (index < this.durableCommitIndex) throw this.broken('no committed record is truncated', { after: index });
    this.truncationCount += 1;
    this.visibleIndex = Math.min(this.visibleIndex, index);
    this.wholeIndex = this.visibleIndex;
    this.mutableOutline.truncateAfter(index);
    this.groups.dropAfter(index);
    this.trail.truncateAfter(index);
  }
}
