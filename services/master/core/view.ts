/** Reports a master's state to `/health`, the availability conditions and the driver. It decides nothing. */
import type { NewEntry } from '#protocol/entry';
import type { SeqRange } from '#protocol/log/replica-log';
import { nodeLabel } from '#protocol/node-label';
import type { LogRecord } from '#protocol/record';
import type { StreamPosting } from '#protocol/stream';
import type { EpochId } from '#protocol/wire/messages';
import { nodeCount, requiredAcks, type WriteConcern } from '#protocol/write-concern';
import { type AvailabilityFacts, refusalOf } from './admission/availability';
import type { LockOwner } from './broker-link';
import type { Counters } from './counters';
import { ElectionView } from './election-view';
import type { Leadership } from './leadership/leadership';
import type { MemberState } from './members/member-table';
import type { WhatIf } from './members/what-if';
import { olderNodesOf } from './phases/log-format';
import type { Quorum } from './quorum';
import type { LostVoters, Refused, Situation } from './refusals';
import type { SizeLimit } from './size-limit';

/**
 * State of a master, as clients see it. standby: another process has the lock. recovering: no appends yet.
 * leader: appends are accepted unless another availability condition refuses them.
 *
 * `/health` reports `standby` and `recovering` as its status, so those two are released. The values are not
 * the phases of raft.ts. `standby` is reported in any phase that needs the lock and lacks it, even by a
 * `Leader`. The phase `Standby` otherwise reports `recovering`.
 */
type PhaseName = 'standby' | 'recovering' | 'leader';

/** A read-only view of one master. */
export class MasterView extends ElectionView implements AvailabilityFacts {
  /**
   * Does this node hold a log that a crash does not take back? Only then may the broker be told of
   * it: it would remember a log that no node has.
   */
  get holdsLog(): boolean {
    return this.outline.findConfiguration(this.durableIndex).members !== null;
  }

  /** Index up to which this node's log is durable. */
  get durableIndex(): number {
    return this.state.log.durableIndex;
  }

  /** The epoch of this node's leadership, or else the current epoch of its hard state. */
  get epoch(): EpochId {
    return this.raft.epoch;
  }

  /**
   * Members that make the log young (membership.ts). With open membership, nodes that have not
   * joined yet are missing here.
   */
  get young(): readonly string[] {
    return this.outline.newestConfiguration().members === null ? [] : this.state.membership.young;
  }

  /** Nodes that cannot follow a log of format 3: members, and other nodes that were heard lately. */
  olderNodes(now: number): readonly string[] {
    return olderNodesOf(this.state, now);
  }

  get counters(): Readonly<Counters> {
    return this.state.counters;
  }

  /** The nodes that an operator has removed. */
  get removed(): readonly string[] {
    return this.state.membership.removed;
  }

  /** Seq of the first entry that readers see; above `head` when they see none. */
  get firstVisible(): number {
    return this.state.log.firstVisibleSeq;
  }

  /** The highest seq below `firstVisible` that may have been input; 0: none. */
  get lastInput(): number {
    return this.state.log.lastInputBelow(this.firstVisible);
  }

  /** As `ReplicaLog.firstSeq`. */
  get first(): number {
    return this.state.log.firstSeq;
  }

  /** Seq of the first entry whose id is known, of those that clients chose. */
  get idsFrom(): number {
    return this.outline.idsFromAt(this.commitIndex);
  }

  /** Seq of the last durable entry: up to here readers see the log; 0: none. */
  get head(): number {
    return this.state.log.durableSeq;
  }

  /** Seq of the last entry of the log, durable or not; 0: none. */
  get lastSeq(): number {
    return this.outline.lastSeq;
  }

  /** Seq up to which entries are known to be committed; 0: none. */
  get commit(): number {
    return this.state.log.commitSeq;
  }

  get masterChanges(): number {
    return this.state.log.masterChanges;
  }

  /** Index up to which records are durable here and known to be committed. */
  get commitIndex(): number {
    return this.state.log.durableCommitIndex;
  }

  get phaseName(): PhaseName {
    if (this.raft.isLockedOut) return 'standby';
    return this.leadership?.open === true ? 'leader' : 'recovering';
  }

  /** The entries that the broker would not take. */
  get sizeLimit(): SizeLimit {
    return this.state.sizeLimit;
  }

  /** This node's leadership; null while the node does not lead. */
  get leadership(): Leadership | null {
    return this.raft.leader?.leadership ?? null;
  }

  get link(): { readonly connected: boolean; readonly blocked: boolean; readonly trouble?: string } {
    const { blocked, trouble, hasReleased } = this.state.broker;
    // Releasing the lock is no loss of the broker.
    const connected = this.state.broker.connected || (hasReleased && trouble === null);
    return trouble === null ? { connected, blocked } : { connected, blocked, trouble };
  }

  get quorum(): Quorum {
    return this.state.membership.quorum;
  }

  /** The quorum as it is reported: live nodes are not enough if their stores have no vote. */
  get commitQuorum(): Quorum {
    const { quorum } = this;
    return { ...quorum, ok: quorum.ok && this.hasVoters && this.candidate?.campaign.lacksVoters !== true };
  }

  get lostVoters(): LostVoters {
    const { membership, readmission, settings } = this.state;
    const { leader } = this.raft;
    const nodes = this.candidate?.campaign.lostVoters ?? membership.lostVoters;
    if (leader === null || !settings.inMemory) return { nodes, isReadmitting: false, obstacle: null };
    return { nodes, isReadmitting: nodes.length > 0 && leader.canReadmit, obstacle: readmission.obstacle };
  }

  /** The master that leads instead, as last heard; null: none. */
  get otherLeader(): LockOwner | null {
    return this.raft.isLockedOut ? this.state.broker.owner : null;
  }

  /** Is this a standby beside nodes of which any may lead? It would be one node more, so it never leads. */
  get isUseless(): boolean {
    return this.otherLeader?.isAllPromotable === true && this.state.settings.promotable !== true;
  }

  /** Epoch in which an operator last forced a configuration; null: never in this log. */
  get forcedEpoch(): number | null {
    return this.outline.forcedEpoch;
  }

  /** Number of truncations of the log. */
  get truncations(): number {
    return this.state.log.truncations;
  }

  /**
   * The entries that were last truncated to follow another node's log, or null if none were since the start.
   */
  get lastTruncation(): SeqRange | null {
    return this.state.log.lastTruncation;
  }

  get isStopping(): boolean {
    return this.state.isStopping;
  }

  /** The nodes that are known to have a full disk, this one included. */
  get fullNodes(): readonly string[] {
    return this.state.fullNodes;
  }

  /** The members that have not confirmed the purge which an operator ordered last. */
  get unpurged(): readonly string[] {
    const { log, membership } = this.state;
    if (this.phaseName !== 'leader') return [];
    return this.members.filter((node) => membership.table.purgedSeqOf(node) < log.recordedPurgeSeq);
  }

  get storeFailedAt(): number {
    return this.state.storeFailedAt;
  }

  get isOutOfSpace(): boolean {
    return this.state.isOutOfSpace;
  }

  /**
   * As in `LogStore.append`: a candidate stores what another master has accepted, a full master only
   * positions.
   */
  get mayUseReserve(): boolean {
    return this.raft.phase.name === 'candidate' || !this.state.hasSpace;
  }

  get canTrim(): boolean {
    return this.raft.leader?.accepts('trim') === true;
  }

  /** Requests that wait for their write concern. */
  get waiting(): number {
    return this.leadership?.clients.size ?? 0;
  }

  /** Bytes of entries that are not yet durable or not yet confirmed by the broker. */
  get inFlightBytes(): number {
    return this.state.log.pendingBytes + (this.raft.leader?.publisher.window.retainedBytes ?? 0);
  }

  get isCutOff(): boolean {
    return this.state.settings.promotable === true && !this.raft.canSend;
  }

  get isUnheard(): boolean {
    return this.raft.leader?.stalls?.isUnheard === true;
  }

  /**
   * Is an id that this log lacks in no other log either? A promotable node without a quorum may have
   * been replaced, and not yet have noticed that its connection is dead.
   */
  get isAuthoritative(): boolean {
    const isBacked = this.state.settings.promotable !== true || (this.quorum.ok && !this.isUnheard);
    return this.phaseName === 'leader' && this.raft.canSend && isBacked;
  }

  /** Are there entries that a failover could lose, and enough voters to commit them now? */
  get canDrain(): boolean {
    return this.commit < this.lastSeq && this.isAuthoritative && this.hasVoters && !this.state.broker.blocked;
  }

  get successor(): string | null {
    return this.raft.leader?.transfer.transferee ?? null;
  }

  /** Is a node up that could lead next? */
  get hasSuccessor(): boolean {
    return !('detail' in this.state.membership.successor(null));
  }

  get inFlightBytesMax(): number {
    return this.state.settings.inFlightBytesMax;
  }

  /** The record with this client's id that is in the log and not durable yet; null: none. */
  pendingRecord(id: string): LogRecord | null {
    return this.state.pendingIds.get(id);
  }

  /** The stream's newest entry if it is not durable yet; otherwise null. */
  pendingHead(stream: string): StreamPosting | null {
    return this.state.pendingIds.headOf(stream);
  }

  /** The resolved write concern if it exceeds the number of nodes; null: it can be met. */
  unsatisfiable(writeConcern: WriteConcern): { readonly w: number; readonly nodes: number } | null {
    if (this.phaseName !== 'leader') return null;
    const nodes = nodeCount(this.members.length + this.state.membership.unlistedCount);
    const w = requiredAcks(writeConcern, nodes);
    return w > nodes ? { w, nodes } : null;
  }

  member(now: number, id: string): MemberState & { readonly voter: boolean } {
    const state = this.state.membership.stateOf(now, id);
    return {
      ...state,
      voter: state.voter && this.committedVoters.includes(id),
      acked: Math.min(state.acked, this.head),
    };
  }

  /** The voters, without those whose promotion this master has yet to commit. */
  get committedVoters(): readonly string[] {
    if (this.phaseName !== 'leader') return this.voters;
    return this.outline.committedVoters(this.commitIndex).map(({ node }) => node);
  }

  /** Is the newest configuration committed, with every node as a voter? */
  get isConfigurationComplete(): boolean {
    const { promotions, unlistedCount } = this.state.membership;
    const isCommitted = this.outline.newestConfiguration().index <= this.commitIndex;
    return isCommitted && unlistedCount === 0 && promotions.withoutVote(this.commitIndex).length === 0;
  }

  /**
   * Why this master is not ready, as a sentence; null: it is. While a node lacks its vote, some node
   * must be unready (members/learners.ts). If no member is, the master is.
   */
  whyNotReady(now: number): string | null {
    const refusal = this.refusal(now);
    if (refusal !== null) return refusal.detail;
    const { promotions } = this.state.membership;
    if (!this.state.settings.quorumAppend || promotions.hasUnreadyMember(this.commitIndex)) return null;
    const nodes = promotions.withoutVote(this.commitIndex);
    return nodes.length === 0
      ? null
      : `Waiting for a committed configuration in which ${nodes.map(nodeLabel).join(', ')} can vote.`;
  }

  /** Seq up to which the member is known to hold this log; 0: nothing yet. */
  ackedBy(node: string): number {
    return Math.min(this.state.membership.table.tracker.appliedOf(node), this.head);
  }

  /** Nodes known to hold the entry, and whether it is committed; null: readers do not see it. */
  replication(seq: number): { readonly acks: readonly string[]; readonly committed: boolean } | null {
    const index = this.outline.indexOf(seq);
    if (index === null || seq > this.head || seq < this.first) return null;
    const acks = [this.state.self.node, ...this.state.membership.table.tracker.holdersOf(index)];
    return { acks, committed: index <= this.state.log.commitIndex };
  }

  /**
   * What would be left if these nodes were lost now, disks included. A refusal: this node does not lead, and
   * knows no positions.
   * @param standbys the standby masters that are up
   */
  whatIf(now: number, lost: readonly string[], standbys: readonly string[] = []): WhatIf | Refused {
    const { head, commit, phaseName } = this;
    const canReadmit = this.raft.leader?.canReadmit === true;
    const refusal = phaseName === 'leader' ? null : this.refusal(now);
    return refusal ?? this.state.membership.whatIf(lost, { head, commit, standbys, canReadmit });
  }

  /** Names of all nodes that matter to the log: this one, the members, and other voters. */
  get nodes(): readonly string[] {
    return this.state.membership.nodes;
  }

  /** Why an append is refused now; null: it is accepted. */
  refusal(now: number, entries?: readonly NewEntry[]): Refused | null {
    return refusalOf(this, now, entries);
  }

  /**
   * Has this master work that needs no node which it does not hear? It can commit entries, or an
   * operator waits for a force, which a lost lock would revoke.
   */
  worksAlone(now: number): boolean {
    const { force } = this.state;
    const canCommit = this.phaseName === 'leader' && this.quorum.ok && this.hasVoters;
    return canCommit || force.keepsLock(now);
  }

  situation(now: number): Situation {
    return this.state.membership.situation(now);
  }

  override toString(): string {
    const { self, log, membership } = this.state;
    return `${self.node} ${this.raft.phase} e${this.epoch.epoch} ${log} [${membership.table.tracker}]`;
  }
}
