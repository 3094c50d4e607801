/**
 * Exposes the state of a secondary's core, read-only, to `/health`, readers, drivers and tests. Positions are
 * seqs unless their name ends in `Index`, and 0 means "nothing yet".
 */
import type { Identity } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import type { SeqRange } from '#protocol/log/replica-log';
import { includesVoter } from '#protocol/voters';
import type { Sender } from '#protocol/wire/messages';
import type { Counters } from './counters';
import type { ForeignMaster } from './identity/foreign-watch';
import type { SecondaryParts } from './parts';
import { type Eligibility, eligibilityOf } from './voting/eligibility';

/** The status that `/health` shows. The first one that applies counts, so the gravest comes first. */
export type SecondaryStatus =
  /** The node's log differs from the master's, and the node has stopped appending. */
  | 'differs'
  /** The master has another log. */
  | 'foreign'
  /** An operator has removed this node from the log. */
  | 'removed'
  /** Another process runs under this node id. */
  | 'passive'
  | 'disconnected'
  /** No master is known, or the logs are not compared yet. */
  | 'joining'
  /** The node has not caught up with the master since it connected, or awaits its promotion to voter. */
  | 'catching-up'
  | 'ok';

/** A live view: every getter reads the current state. */
export class SecondaryView {
  constructor(private readonly parts: SecondaryParts) {}

  get counters(): Readonly<Counters> {
    return this.parts.counters;
  }

  /** The number of entries that this core has discarded as duplicates. */
  get duplicateEntries(): number {
    return this.parts.placement.duplicateEntries;
  }

  /** The outline of the log, including records that are not durable yet. */
  get outline(): OutlineView {
    return this.parts.log.outline;
  }

  /** The index up to which this node's log is durable. */
  get durableIndex(): number {
    return this.parts.log.durableIndex;
  }

  /**
   * The index that this node may ack. It is 0 unless the log is known to match the master's and the epoch is
   * durable.
   */
  get ackedIndex(): number {
    return this.matchesMaster && this.parts.ballot.isDurable && this.parts.integrity.agrees ? this.durableIndex : 0;
  }

  /** The number of records in the reorder buffer. */
  get buffered(): number {
    return this.parts.placement.buffer.size;
  }

  /** The seqs of the entries in the reorder buffer, as contiguous ranges. */
  get bufferedRanges(): readonly SeqRange[] {
    return this.parts.placement.buffer.ranges;
  }

  /**
   * The entries that were last truncated to follow another node's log, or null if this core has truncated
   * none.
   */
  get lastTruncation(): SeqRange | null {
    return this.parts.log.lastTruncation;
  }

  /** The seq of the first entry that readers see. It is above `applied` if they see none. */
  get firstVisible(): number {
    return this.parts.log.firstVisibleSeq;
  }

  /**
   * The last trimmed seq that a consumer may have had to process, or 0 if there is none. The entries in which
   * consumers store their positions and fences do not count.
   */
  get lastInput(): number {
    return this.parts.log.lastInputBelow(this.firstVisible);
  }

  /**
   * The seq of the first entry that this node retains. `firstVisible` can be higher, because a saved trim
   * point hides entries at once, and the node gives them up only later.
   */
  get first(): number {
    return this.parts.log.firstSeq;
  }

  /** The seq of the last entry that readers see. It is durable here, but need not be committed. */
  get applied(): number {
    return this.parts.log.durableSeq;
  }

  /** The seq of the last entry that readers see as committed. */
  get commit(): number {
    return this.parts.log.commitSeq;
  }

  /** The number of epochs that have committed a record, not counting the first epoch. */
  get masterChanges(): number {
    return this.parts.log.masterChanges;
  }

  /** The index up to which records are durable here and known to be committed. */
  get commitIndex(): number {
    return this.parts.log.durableCommitIndex;
  }

  /** The master's commit index as last announced, or 0 if no master is known. */
  get masterCommitIndex(): number {
    return this.parts.master.commitIndex;
  }

  /** The current epoch (Raft: currentTerm), or 0 if there is none yet. */
  get epoch(): number {
    return this.parts.ballot.epoch;
  }

  /** The current epoch, reign and log, as this node's messages name them. */
  get sender(): Sender {
    return this.parts.ballot.sender;
  }

  /** The queue for messages to the master. Null stands for the lock's queue. */
  get masterQueue(): string | null {
    return this.parts.master.queue;
  }

  /** The master's head as last announced, never below `applied`. */
  get head(): number {
    return Math.max(this.parts.master.head, this.applied);
  }

  /** The master's HTTP address as last announced, or null if no master is known. */
  get masterUrl(): string | null {
    return this.parts.master.httpUrl;
  }

  /** The master's log as last announced, or null if no master is known. */
  get masterLog(): Identity | null {
    return this.parts.master.log;
  }

  /**
   * Returns the master if it has announced itself within the last few heartbeat intervals, and otherwise
   * null.
   */
  leaderAt(now: number): { readonly node: string; readonly httpUrl: string } | null {
    const { lastLeader: node, httpUrl } = this.parts.master;
    return httpUrl === null || this.parts.master.isSilent(now) ? null : { node, httpUrl };
  }

  /**
   * Returns whether this node is catching up, and so may have blanks without the erase record that follows
   * them. It is false without a live master, so that a lone survivor can still be backed up.
   */
  mayLackErasureAt(now: number): boolean {
    return this.commitIndex < this.parts.placement.catchUpCommit && this.leaderAt(now) !== null;
  }

  /** The name of the last master that has announced itself, or '' if none has since this role began. */
  get lastLeader(): string {
    return this.parts.master.lastLeader;
  }

  /** Whether the last master confirms the linearizable reads of this node, which one of 0.10.0 does not. */
  get masterAnswersReads(): boolean {
    return this.parts.master.answersReads === true;
  }

  /** The log that this node belongs to, as far as it knows, or null if the node is blank. */
  get identity(): Identity | null {
    return this.parts.ballot.identity;
  }

  /**
   * The master or candidate of another log that this node has met, or null if one of its own log was heard
   * since.
   */
  get foreignMaster(): ForeignMaster | null {
    return this.parts.foreign.master;
  }

  /**
   * The first seq at which this log differs from the master's, 0 during the search for it, or null if they
   * agree.
   */
  get differsAt(): number | null {
    return this.parts.integrity.differsAt;
  }

  get status(): SecondaryStatus {
    const { integrity, foreign, session, master } = this.parts;
    if (!integrity.agrees) return 'differs';
    if (foreign.master !== null) return 'foreign';
    if (this.isRemoved) return 'removed';
    if (session.lockedOut) return 'passive';
    if (!session.connected) return 'disconnected';
    if (!master.isKnown || !this.matchesMaster) return 'joining';
    return master.isReached && !this.awaitsPromotion ? 'ok' : 'catching-up';
  }

  /**
   * Whether the node has caught up, but is neither a voter of a committed configuration nor an announced
   * learner.
   */
  get awaitsPromotion(): boolean {
    const { master, self } = this.parts;
    if (!master.isReached || master.isLearner(self)) return false;
    // A force replaces the voters, so a configuration of the former branch does not count.
    return (
      this.outline.identity !== this.identity || !includesVoter(this.outline.committedVoters(this.commitIndex), self)
    );
  }

  /**
   * Whether the node replicates its log, has caught up with the master since it connected
   * (voting/master-watch.ts), and awaits no promotion.
   */
  get ready(): boolean {
    const { integrity, foreign, master } = this.parts;
    const isFollowing = this.isConnected && integrity.agrees && foreign.master === null && !this.isRemoved;
    return isFollowing && master.isReached && !this.awaitsPromotion;
  }

  get isConnected(): boolean {
    return this.parts.session.connected;
  }

  /** Whether the log is known to be a prefix of the current master's. The node may still lag. */
  get matchesMaster(): boolean {
    return this.parts.placement.matchesMaster;
  }

  /** Whether an operator has removed this node from the log. */
  get isRemoved(): boolean {
    return this.parts.master.hasRemoved(this.parts.self.node);
  }

  /**
   * Whether the store may put entries into the reserve of a full disk, because the master needs them to
   * commit.
   */
  get mayUseReserve(): boolean {
    return this.parts.master.needsReserve;
  }

  /** This node's eligibility to succeed the master, or null if the node must not lead now. */
  get eligibility(): Eligibility | null {
    return eligibilityOf(this.parts);
  }

  /** Returns a one-line summary for traces and failed tests. */
  toString(): string {
    const { self, session, log, placement, gap } = this.parts;
    const state = `${this.matchesMaster ? 'synced' : 'unchecked'}${session.consuming ? ' consuming' : ''}`;
    return `${self.node} ${state} e${this.epoch} ${log} ${placement.buffer} ${gap}`;
  }
}
