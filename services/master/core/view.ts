/**
 * Reports a master's state to `/health`, the metrics, admission and the driver. The view is read-only. The
 * part that concerns elections is in election-view.ts.
 */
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
import type { EraseObstacle, ErasureProgress } from './events';
import type { Leadership } from './leadership/leadership';
import type { MemberState } from './members/member-table';
import type { WhatIf } from './members/what-if';
import type { Quorum } from './quorum';
import { type LostVoters, type Refused, refused, type Situation } from './refusals';
import type { SizeLimit } from './size-limit';
import type { TimeStep } from './timestamps';

/**
 * The state of a master, as clients see it:
 *
 * - `standby`: another process has the lock.
 * - `recovering`: the master accepts no appends yet.
 * - `leader`: the master accepts appends, unless another availability condition refuses them.
 *
 * `/health` reports `standby` and `recovering` as its status, so those two names are public. The values are
 * not the phases of raft.ts. Any phase reports `standby` while it is locked out, even a `Leader`. Otherwise
 * the phase `Standby` reports `recovering`.
 */
type PhaseName = 'standby' | 'recovering' | 'leader';

export class MasterView extends ElectionView implements AvailabilityFacts {
  /**
   * Whether this node's log has a durable configuration, and so survives a crash. The log must not be
   * declared at the broker before that, or the broker could remember a log that no node has.
   */
  get holdsLog(): boolean {
    return this.outline.findConfiguration(this.durableIndex).members !== null;
  }

  /** The index up to which this node's log is durable. */
  get durableIndex(): number {
    return this.state.log.durableIndex;
  }

  /** The epoch of this node's leadership, or else the current epoch of its hard state. */
  get epoch(): EpochId {
    return this.raft.epoch;
  }

  /**
   * The nodes that may never have held the log, because it is still being set up (it is *young*). They are
   * the members that have never been voters, and the nodes on which the setting SECONDARIES and the
   * configuration disagree. With open membership, a node becomes a member by joining, so the list omits nodes
   * that have not joined yet.
   */
  get young(): readonly string[] {
    return this.outline.newestConfiguration().members === null ? [] : this.state.membership.young;
  }

  get counters(): Readonly<Counters> {
    return this.state.counters;
  }

  /** The nodes that an operator has removed. */
  get removed(): readonly string[] {
    return this.state.membership.removed;
  }

  /** The seq of the first entry that readers see. It is above `head` if they see none. */
  get firstVisible(): number {
    return this.state.log.firstVisibleSeq;
  }

  /**
   * The seq of the last entry below `firstVisible` that a consumer may have to handle, or 0 if there is none.
   * The entries between the two are only consumers' positions and fences.
   */
  get lastInput(): number {
    return this.state.log.lastInputBelow(this.firstVisible);
  }

  /**
   * The seq of the first entry that this node retains. An announced trim point can put `firstVisible` higher.
   */
  get first(): number {
    return this.state.log.firstSeq;
  }

  /**
   * The seq from which the ids that clients chose are remembered. The ids of earlier entries have expired.
   */
  get idsFrom(): number {
    return this.outline.idsFromAt(this.commitIndex);
  }

  /** The seq of the last durable entry, or 0 if there is none. Readers see the log up to this seq. */
  get head(): number {
    return this.state.log.durableSeq;
  }

  /**
   * The seq up to which any node may show this leader's log, or null unless this node leads. It is above
   * `head` while a published group is being synced.
   */
  get logHead(): number | null {
    const { leadership } = this;
    if (leadership === null || this.phaseName !== 'leader') return null;
    return this.outline.seqAt(leadership.publishableIndex);
  }

  /** The seq of the log's last entry, durable or not, or 0 if there is none. */
  get lastSeq(): number {
    return this.outline.lastSeq;
  }

  /** The seq up to which entries are known to be committed, or 0 if none is. */
  get commit(): number {
    return this.state.log.commitSeq;
  }

  /** The number of epochs that have committed a record, not counting the first. */
  get masterChanges(): number {
    return this.state.log.masterChanges;
  }

  /** The index up to which records are both durable on this node and known to be committed. */
  get commitIndex(): number {
    return this.state.log.durableCommitIndex;
  }

  get phaseName(): PhaseName {
    if (this.raft.isLockedOut) return 'standby';
    // An elected master is still recovering until its leadership is `open`, that is, may accept appends.
    return this.leadership?.open === true ? 'leader' : 'recovering';
  }

  get sizeLimit(): SizeLimit {
    return this.state.sizeLimit;
  }

  /** The step back of `ts` that this node has written recently, or null if there is none. */
  get timeStep(): TimeStep | null {
    return this.state.timestamps.recentStep;
  }

  /** This node's leadership, or null while the node does not lead. */
  get leadership(): Leadership | null {
    return this.raft.leader?.leadership ?? null;
  }

  get link(): { readonly connected: boolean; readonly blocked: boolean; readonly trouble?: string } {
    const { blocked, trouble, hasReleased } = this.state.broker;
    // Releasing the lock closes the connection on purpose, so it is not reported as a lost broker.
    const connected = this.state.broker.connected || (hasReleased && trouble === null);
    return trouble === null ? { connected, blocked } : { connected, blocked, trouble };
  }

  get quorum(): Quorum {
    return this.state.membership.quorum;
  }

  /**
   * The quorum that is reported to operators. Unlike `quorum`, it also fails if enough nodes are alive but
   * too few of their stores have a vote.
   */
  get commitQuorum(): Quorum {
    const { quorum } = this;
    return { ...quorum, ok: quorum.ok && this.hasEnoughVoters && this.candidate?.campaign.lacksVoters !== true };
  }

  /**
   * The voters whose node has come back with a new store. With LOG_STORE=memory, that happens at every
   * restart, so a leader may *readmit* such nodes: their new stores get the votes without an operator
   * (members/readmission.ts).
   */
  get lostVoters(): LostVoters {
    const { membership, readmission, settings } = this.state;
    const { leader } = this.raft;
    const nodes = this.candidate?.campaign.lostVoters ?? membership.lostVoters;
    if (leader === null || !settings.inMemory) return { nodes, isReadmitting: false, obstacle: null };
    return { nodes, isReadmitting: nodes.length > 0 && leader.canReadmit, obstacle: readmission.obstacle };
  }

  /** The master that was last heard to lead while this node is locked out. Otherwise it is null. */
  get otherLeader(): LockOwner | null {
    return this.raft.isLockedOut ? this.state.broker.owner : null;
  }

  /**
   * Whether this node is a standby with a fixed role, in a log whose nodes are all promotable. Such a standby
   * never leads, because leading would add it to the configuration permanently.
   */
  get isStandbyForever(): boolean {
    return this.otherLeader?.isAllPromotable === true && this.state.settings.promotable !== true;
  }

  /** The epoch in which an operator last forced a configuration, or null if this log was never forced. */
  get forcedEpoch(): number | null {
    return this.outline.forcedEpoch;
  }

  /** The number of truncations of the log. While it stays the same, every record keeps its index. */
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

  /**
   * The members that have not confirmed the last recorded purge. The list is empty unless this node leads.
   */
  get unpurged(): readonly string[] {
    const { log, membership } = this.state;
    if (this.phaseName !== 'leader') return [];
    return this.members.filter((node) => membership.table.purgedSeqOf(node) < log.recordedPurgeSeq);
  }

  /** The time at which a write last failed without breaking the store, or -Infinity if none has. */
  get storeFailedAt(): number {
    return this.state.storeFailedAt;
  }

  /** Whether full disks, this node's or the members', keep new entries from being stored or committed. */
  get isOutOfSpace(): boolean {
    return this.state.isOutOfSpace;
  }

  /**
   * Whether the next write may use the space that a full disk keeps in reserve. A candidate may, because it
   * stores only records that another master has already accepted. A master with a full disk may too, because
   * the only entries that it still accepts are consumers' positions and fences.
   */
  get mayUseReserve(): boolean {
    return this.raft.phase.name === 'candidate' || !this.state.hasSpace;
  }

  get canTrim(): boolean {
    return this.raft.leader?.accepts('trim') === true;
  }

  /** Returns what would refuse any erasure now, or null if nothing would. */
  eraseObstacle(now: number): EraseObstacle | Refused | null {
    const { leader } = this.raft;
    return leader?.accepts('erase') ? leader.erasing.obstacle(now) : this.requestRefusal(now);
  }

  /** Only a leader knows which erasures are committed and finished, so any other phase names every node. */
  get erasureProgress(): ErasureProgress {
    const { leader, isLockedOut } = this.raft;
    if (leader !== null && !isLockedOut) return leader.erasing.progress;
    const { self, log } = this.state;
    const unfinished = [self.node, ...this.members].map((node) => ({ node, isReachable: node === self.node }));
    return { index: log.committedErasure, unfinished };
  }

  /** The unfinished nodes as they are reported to operators. The list is empty unless this node leads. */
  get unerased(): ErasureProgress['unfinished'] {
    return this.phaseName === 'leader' ? this.erasureProgress.unfinished : [];
  }

  /** The number of requests that wait for their write concern. */
  get waiting(): number {
    return this.leadership?.clients.size ?? 0;
  }

  /** The bytes of the records that are not yet durable, or not yet confirmed by the broker. */
  get inFlightBytes(): number {
    const retainedBytes = this.raft.leader?.publisher.window.retainedBytes ?? 0;
    // The window ends with the group that is being synced, which must not count twice.
    return this.state.log.pendingBytes + Math.max(0, retainedBytes - (this.leadership?.unsyncedBytes ?? 0));
  }

  /** Whether this promotable node cannot send, so that another node may be elected meanwhile. */
  get isCutOff(): boolean {
    return this.state.settings.promotable === true && !this.raft.canSend;
  }

  /**
   * Whether this leader has heard no majority for an election timeout. It is always false unless the nodes
   * elect by pre-vote, which takes PROMOTABLE=true and QUORUM_APPEND=true.
   */
  get isUnheard(): boolean {
    return this.raft.leader?.stalls?.isUnheard === true;
  }

  /**
   * Whether this node can assume that no other master exists, so that an id which its log lacks is in no log.
   * A promotable node without a quorum cannot: it may have been replaced before noticing that its connection
   * is dead.
   */
  get isAuthoritative(): boolean {
    const mayBeReplaced = this.state.settings.promotable === true && (!this.quorum.ok || this.isUnheard);
    return this.phaseName === 'leader' && this.raft.canSend && !mayBeReplaced;
  }

  /**
   * Whether a graceful shutdown should keep replicating. That is so while there are uncommitted entries,
   * which a failover could lose, and this master can still commit them.
   */
  get canDrain(): boolean {
    return this.commit < this.lastSeq && this.isAuthoritative && this.hasEnoughVoters && !this.state.broker.blocked;
  }

  /**
   * The node to which the leadership is being transferred, once that node has answered. Otherwise it is null.
   */
  get successor(): string | null {
    return this.raft.leader?.transfer.transferee ?? null;
  }

  /** Whether some node is up that could take over the leadership. */
  get hasSuccessor(): boolean {
    const successorOrRefusal = this.state.membership.successor(null);
    return !('detail' in successorOrRefusal);
  }

  get inFlightBytesMax(): number {
    return this.state.settings.inFlightBytesMax;
  }

  /**
   * Returns the record with this client-chosen id if it is in the log but not durable yet, and otherwise
   * null.
   */
  pendingRecord(id: string): LogRecord | null {
    return this.state.pendingIds.get(id);
  }

  /** Returns the stream's newest entry if it is not durable yet, and otherwise null. */
  pendingHead(stream: string): StreamPosting | null {
    return this.state.pendingIds.headOf(stream);
  }

  /**
   * Returns the write concern as a number, and the number of nodes, if the concern exceeds the nodes. Returns
   * null if the concern can be met, or if this node does not lead.
   */
  unsatisfiable(writeConcern: WriteConcern): { readonly w: number; readonly nodes: number } | null {
    if (this.phaseName !== 'leader') return null;
    // The *unlisted* nodes are in SECONDARIES, but not yet in the configuration. They already count.
    const nodes = nodeCount(this.members.length + this.state.membership.unlistedCount);
    const w = requiredAcks(writeConcern, nodes);
    return w > nodes ? { w, nodes } : null;
  }

  /**
   * Returns a member's state as it is reported. The member counts as a voter only if it is among the
   * `committedVoters`, and the seq that it has acked is limited to the head.
   */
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

  /** Whether the newest configuration is committed, and has every node as a voter. */
  get isConfigurationComplete(): boolean {
    // `unlistedCount` counts the nodes in SECONDARIES that the configuration does not name yet.
    const { promotions, unlistedCount } = this.state.membership;
    const isCommitted = this.outline.newestConfiguration().index <= this.commitIndex;
    return isCommitted && unlistedCount === 0 && promotions.withoutVote(this.commitIndex).length === 0;
  }

  /**
   * Returns a message that says why this master is not ready, or null if it is ready.
   *
   * A log whose nodes are all ready should survive the loss of one node (members/promotions.ts). So while any
   * node lacks its vote, at least one node must report that it is not ready. If no member does so, the master
   * does.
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

  /**
   * Returns the seq up to which the member is known to hold this log, or 0 if nothing is known yet. It is
   * above `head` if the member has synced a group sooner than this node.
   */
  ackedBy(node: string): number {
    return Math.min(this.state.membership.table.tracker.appliedOf(node), this.logHead ?? this.head);
  }

  /**
   * Returns the nodes that are known to hold the entry, and whether it is committed. Returns null if the
   * entry is above the head or was trimmed.
   */
  replication(seq: number): { readonly acks: readonly string[]; readonly committed: boolean } | null {
    const index = this.outline.indexOf(seq);
    if (index === null || seq > this.head || seq < this.first) return null;
    const acks = [this.state.self.node, ...this.state.membership.table.tracker.holdersOf(index)];
    return { acks, committed: index <= this.state.log.commitIndex };
  }

  /**
   * Returns what would be left if the `lost` nodes and their disks were lost now. Returns a refusal if this
   * node does not lead, because only a leader knows the members' positions.
   * @param standbys the standby masters that are up
   */
  whatIf(now: number, lost: readonly string[], standbys: readonly string[] = []): WhatIf | Refused {
    const { firstVisible: first, head, commit, phaseName } = this;
    const canReadmit = this.raft.leader?.canReadmit === true;
    const refusal = phaseName === 'leader' ? null : this.refusal(now);
    return refusal ?? this.state.membership.whatIf(lost, { first, head, commit, standbys, canReadmit });
  }

  /** The names of this node, its members, and any other voters. */
  get nodes(): readonly string[] {
    return this.state.membership.nodes;
  }

  /** Returns the refusal that an append would get now, or null if it would be accepted. */
  refusal(now: number, entries?: readonly NewEntry[]): Refused | null {
    return refusalOf(this, now, entries);
  }

  /** Returns the refusal of an operator's request that no leader accepts. */
  requestRefusal(now: number): Refused {
    return this.refusal(now) ?? refused('recovering', 'Not ready yet.', this.situation(now));
  }

  /**
   * Returns the refusal that names an outage which keeps the stored entries from being committed, or null if
   * there is none. Load is no such outage, and neither is a full disk of this node alone.
   */
  commitObstacle(now: number): Refused | null {
    const isHindered = this.state.broker.blocked || !this.hasEnoughVoters || this.state.membership.lacksSpace;
    return isHindered ? this.refusal(now) : null;
  }

  /**
   * Returns whether this master should stay with its broker, rather than try the next one, when it hears no
   * other node. It should if it can still commit entries, or if an operator waits for a force, which the loss
   * of the lock would revoke.
   */
  worksAlone(now: number): boolean {
    const { force } = this.state;
    const canCommit = this.phaseName === 'leader' && this.quorum.ok && this.hasEnoughVoters;
    return canCommit || force.keepsLock(now);
  }

  /**
   * Returns the state of the nodes that accompanies a refusal, such as the quorum and the missing members.
   */
  situation(now: number): Situation {
    return this.state.membership.situation(now);
  }

  override toString(): string {
    const { self, log, membership } = this.state;
    return `${self.node} ${this.raft.phase} e${this.epoch.epoch} ${log} [${membership.table.tracker}]`;
  }
}
