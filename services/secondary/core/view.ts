/**
 * Shows the state of a secondary's machine: what health, readers, drivers and tests may read at any
 * moment. It changes nothing. Positions are seqs unless they say `Index`; 0 is "nothing yet".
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

/** What keeps a secondary from being `ok`, the gravest first; `/health` shows it. */
export type SecondaryStatus =
  /** Its log is not the master's, and nothing is appended any more. */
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
  /** It has not reached the head first announced after connecting, or awaits its promotion to voter. */
  | 'catching-up'
  | 'ok';

/** Every read is of the current state. */
export class SecondaryView {
  constructor(private readonly parts: SecondaryParts) {}

  /** Counts since the process started. */
  get counters(): Readonly<Counters> {
    return this.parts.counters;
  }

  /** Entries that were discarded as duplicates since the process started. */
  get duplicateEntries(): number {
    return this.parts.placement.duplicateEntries;
  }

  /** The shape of the log, records that are not durable included. */
  get outline(): OutlineView {
    return this.parts.log.outline;
  }

  /** Index up to which this node's log is durable. */
  get durableIndex(): number {
    return this.parts.log.durableIndex;
  }

  /** Index up to which this node may ack: 0 until its log is checked against the master's. */
  get ackedIndex(): number {
    return this.isSynced && this.parts.ballot.isDurable && this.parts.integrity.agrees ? this.durableIndex : 0;
  }

  /** Records in the reorder buffer. */
  get buffered(): number {
    return this.parts.placement.buffer.size;
  }

  /** Seqs of the entries in the reorder buffer, as runs without a gap. */
  get bufferedRanges(): readonly SeqRange[] {
    return this.parts.placement.buffer.ranges;
  }

  /**
   * The entries that were last truncated to follow another node's log, or null if none were since the start.
   */
  get lastTruncation(): SeqRange | null {
    return this.parts.log.lastTruncation;
  }

  /** Seq of the first entry that readers see; above `applied` when they see none. */
  get firstVisible(): number {
    return this.parts.log.firstVisibleSeq;
  }

  /** The highest seq below `firstVisible` that may have been input; 0: none. */
  get lastInput(): number {
    return this.parts.log.lastInputBelow(this.firstVisible);
  }

  /** As `ReplicaLog.firstSeq`. */
  get first(): number {
    return this.parts.log.firstSeq;
  }

  /** Seq of the last entry that readers see. */
  get applied(): number {
    return this.parts.log.durableSeq;
  }

  /** Seq of the last entry that readers see as committed. */
  get commit(): number {
    return this.parts.log.commitSeq;
  }

  get masterChanges(): number {
    return this.parts.log.masterChanges;
  }

  /** Index up to which records are durable here and known to be committed. */
  get commitIndex(): number {
    return this.parts.log.durableCommitIndex;
  }

  /** The master's commit index as last announced; 0: no master is known. */
  get masterCommitIndex(): number {
    return this.parts.master.commitIndex;
  }

  /** The epoch followed (Raft: currentTerm); 0: none yet. */
  get epoch(): number {
    return this.parts.ballot.epoch;
  }

  /** The epoch that this node follows, as its messages name it. */
  get sender(): Sender {
    return this.parts.ballot.id;
  }

  /** The queue in which the master takes messages; null: the one under the lock's name. */
  get masterQueue(): string | null {
    return this.parts.master.queue;
  }

  /** The master's head as last announced, never below `applied`. */
  get head(): number {
    return Math.max(this.parts.master.head, this.applied);
  }

  /** The master's HTTP address as last announced; null: no master is known. */
  get masterUrl(): string | null {
    return this.parts.master.httpUrl;
  }

  /** The master, if it was heard within the last heartbeat intervals; null: it was not. */
  leaderAt(now: number): { readonly node: string; readonly httpUrl: string } | null {
    const { lastLeader: node, httpUrl } = this.parts.master;
    return httpUrl === null || this.parts.master.isSilent(now) ? null : { node, httpUrl };
  }

  /** The log that this node belongs to, as far as it knows; null: it is blank. */
  get identity(): Identity | null {
    return this.parts.ballot.identity;
  }

  /** As `ForeignWatch.master`. */
  get foreignMaster(): ForeignMaster | null {
    return this.parts.foreign.master;
  }

  /** As `Integrity.differsAt`. */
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
    if (!master.isKnown || !this.isSynced) return 'joining';
    return master.isReached && !this.awaitsPromotion ? 'ok' : 'catching-up';
  }

  /** It has caught up, but is neither a voter of a committed configuration nor a learner. */
  get awaitsPromotion(): boolean {
    const { master, self } = this.parts;
    if (!master.isReached || master.isLearner(self)) return false;
    // A force replaces the voters, so a configuration of the former branch does not count.
    return (
      this.outline.identity !== this.identity || !includesVoter(this.outline.committedVoters(this.commitIndex), self)
    );
  }

  /** Whether it has reached the head first announced after connecting, and awaits no promotion. */
  get ready(): boolean {
    const { integrity, foreign, master } = this.parts;
    const isFollowing = this.isConnected && integrity.agrees && foreign.master === null && !this.isRemoved;
    return isFollowing && master.isReached && !this.awaitsPromotion;
  }

  get isConnected(): boolean {
    return this.parts.session.connected;
  }

  /** Whether the log has been checked against the log of the epoch followed. */
  get isSynced(): boolean {
    return this.parts.placement.isSynced;
  }

  /** Whether an operator has removed this node from the log. */
  get isRemoved(): boolean {
    return this.parts.master.hasRemoved(this.parts.self.node);
  }

  /** As in `LogStore.append`. */
  get mayUseReserve(): boolean {
    return this.parts.master.needsReserve;
  }

  /** This node's eligibility to succeed the master, or null if the node must not lead now. */
  get eligibility(): Eligibility | null {
    return eligibilityOf(this.parts);
  }

  /** One line for traces and failed tests. */
  toString(): string {
    const { self, session, log, placement, gap } = this.parts;
    const state = `${this.isSynced ? 'synced' : 'unchecked'}${session.consuming ? ' consuming' : ''}`;
    return `${self.node} ${state} e${this.epoch} ${log} ${placement.buffer} ${gap}`;
  }
}
