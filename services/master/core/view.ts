/**
 * Reads a master's state: for `/health`, the gates, the driver, and for questions of master.ts that
 * concern several parts. What elections need of it is in election-view.ts.
 */

import type { NewEntry } from '#protocol/entry';
import type { SeqRange } from '#protocol/log/replica-log';
import { nodeLabel } from '#protocol/node-label';
import type { LogRecord } from '#protocol/record';
import type { StreamPlace } from '#protocol/stream';
import type { EpochId } from '#protocol/wire/messages';
import { nodeCount, requiredAcks, type WriteConcern } from '#protocol/write-concern';
import { type GateFacts, refusalOf } from './admission/gates';
import type { LockOwner } from './broker-link';
import type { Counters } from './counters';
import type { Refuser } from './election/election';
import { ElectionView } from './election-view';
import type { Reign } from './leadership/reign';
import type { MemberState } from './members/member-table';
import type { WhatIf } from './members/what-if';
import type { Quorum } from './quorum-gate';
import type { LostVoters, Refused, Situation } from './refusals';
import type { SizeLimit } from './size-limit';

/**
 * State of a master, as clients see it. standby: another process has the lock. recovering: no
 * appends yet. reigning: appends are accepted unless another gate refuses them.
 */
type PhaseName = 'standby' | 'recovering' | 'reigning';

/** The facts by which a promotable node decides to become a secondary again. */
export interface Tenure {
  /** Another node leads, or has a better claim. */
  readonly isSuperseded: boolean;
  /** Another process has the lock, and this node needs it. */
  readonly isLockedOut: boolean;
  /** … and stands for election, or leads. */
  readonly hasRival: boolean;
  /** The core has released the lock, because it could not be elected or could not commit. */
  readonly hasReleasedLock: boolean;
  /** It takes appends, or would if the other gates let it. */
  readonly isLeading: boolean;
  /** Changes with each step of a candidate without the lock; null: it is elected, or has the lock. */
  readonly progress: number | null;
  /** False while a candidate waits for the syncs of the votes. */
  readonly canAct: boolean;
  /** A write has waited for long, as last seen in its reign. */
  readonly isDiskStalled: boolean;
}

/** A read-only view of one master. */
export class MasterView extends ElectionView implements GateFacts {
  /**
   * Does this node hold a log that a crash does not take back? Only then may the broker be told of
   * it: it would remember a log that no node has.
   */
  get holdsLog(): boolean {
    return this.outline.findConfiguration(this.durableIndex).members !== null;
  }

  /** The node whose log this candidate fetches; null: none. */
  get catchUpSource(): Refuser | null {
    return this.state.claiming?.source ?? null;
  }

  /** Index up to which this node's log is durable. */
  get durableIndex(): number {
    return this.state.log.durableIndex;
  }

  /** The epoch of this node's reign, or else the epoch that it promised last. */
  get epoch(): EpochId {
    return this.state.reigning?.id ?? this.state.promised;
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
    const { membership, listening } = this.state;
    const members = this.members.filter((node) => membership.table.knowsStreams(node) === false);
    return [...new Set([...members, ...listening.heard.older(now)])].filter((node) => !this.removed.includes(node));
  }

  get counters(): Readonly<Counters> {
    return this.state.counters;
  }

  /** Elections that have ended since the process started, with this node as the candidate. */
  get elections(): { readonly won: number; readonly lost: number } {
    const { electionsStarted: started, electionsWon: won } = this.state.counters;
    return { won, lost: started - won - (this.state.claiming === null ? 0 : 1) };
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
    if (this.state.isLockedOut) return 'standby';
    return this.state.reigning?.open === true ? 'reigning' : 'recovering';
  }

  /** The entries that the broker would not take. */
  get sizeLimit(): SizeLimit {
    return this.state.sizeLimit;
  }

  /** The reign of this node; null: it does not reign. */
  get reign(): Reign | null {
    return this.state.reigning;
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
    return { ...quorum, ok: quorum.ok && this.hasVoters && this.state.claiming?.lacksVoters !== true };
  }

  /** Would in-memory voters that restart get their votes back without an operator? */
  get canReadmit(): boolean {
    const { reigning, readmission, settings } = this.state;
    return settings.inMemory && reigning?.open === true && readmission.obstacle === null;
  }

  get lostVoters(): LostVoters {
    const { reigning, claiming, membership, readmission, settings } = this.state;
    const nodes = claiming?.lostVoters ?? membership.lostVoters;
    const obstacle = settings.inMemory && reigning !== null ? readmission.obstacle : null;
    return { nodes, isReadmitting: nodes.length > 0 && this.canReadmit, obstacle };
  }

  /** The master that reigns instead, as last heard; null: none. */
  get reigningElsewhere(): LockOwner | null {
    return this.state.isLockedOut ? this.state.broker.owner : null;
  }

  /** Is this a standby beside nodes of which any may lead? It would be one node more, so it never leads. */
  get isUseless(): boolean {
    return this.reigningElsewhere?.equal === true && this.state.settings.promotable !== true;
  }

  /** Epoch in which an operator last forced a configuration; null: never in this log. */
  get forcedEpoch(): number | null {
    return this.outline.forcedEpoch;
  }

  /** Number of truncations of the log. */
  get cuts(): number {
    return this.state.log.cuts;
  }

  /** As `ReplicaLog.lastCut`. */
  get lastCut(): SeqRange | null {
    return this.state.log.lastCut;
  }

  get isStopping(): boolean {
    return this.state.isStopping;
  }

  /** The nodes that are known to have a full disk, this one included. */
  get fullNodes(): readonly string[] {
    const { hasRoom, self, membership } = this.state;
    return hasRoom ? membership.full : [self.node, ...membership.full];
  }

  /** The members that have not confirmed the purge which an operator ordered last. */
  get unpurged(): readonly string[] {
    const { log, membership } = this.state;
    if (this.phaseName !== 'reigning') return [];
    return this.members.filter((node) => membership.table.purgedSeqOf(node) < log.recordedPurgeSeq);
  }

  get storeFailedAt(): number {
    return this.state.storeFailedAt;
  }

  get isOutOfRoom(): boolean {
    return !this.state.hasRoom || this.state.membership.lacksRoom;
  }

  /**
   * As in `LogStore.append`: a candidate stores what another master has accepted, a full master only
   * positions.
   */
  get mayUseReserve(): boolean {
    return this.state.claiming !== null || !this.state.hasRoom;
  }

  /**
   * Does this master take trims? One that is elected takes them before its reign opens, if full disks
   * keep the reign from opening.
   */
  get canTrim(): boolean {
    const { reigning, isStopping, isLockedOut } = this.state;
    if (reigning === null || isStopping || isLockedOut) return false;
    return reigning.open || (reigning.isBegun && this.isOutOfRoom);
  }

  /** Requests that wait for their write concern. */
  get waiting(): number {
    return this.state.reigning?.clients.size ?? 0;
  }

  /** Bytes of entries that are not yet durable or not yet confirmed by the broker. */
  get inFlightBytes(): number {
    return this.state.log.pendingBytes + this.state.publisher.window.retainedBytes;
  }

  get isCutOff(): boolean {
    return this.state.settings.promotable === true && !this.state.canSend;
  }

  get isUnheard(): boolean {
    return this.state.stalls?.isUnheard === true;
  }

  /**
   * Is an id that this log lacks in no other log either? A promotable node without a quorum may have
   * been replaced, and not yet have noticed that its connection is dead.
   */
  get isAuthoritative(): boolean {
    const { canSend, settings } = this.state;
    const isBacked = settings.promotable !== true || (this.quorum.ok && !this.isUnheard);
    return this.phaseName === 'reigning' && canSend && isBacked;
  }

  /** Are there entries that a failover could lose, and enough voters to commit them now? */
  get canDrain(): boolean {
    return this.commit < this.lastSeq && this.isAuthoritative && this.hasVoters && !this.state.broker.blocked;
  }

  get successor(): string | null {
    const { isHearing, successor } = this.state.handover;
    return isHearing ? null : (successor?.node ?? null);
  }

  /** Whether this node can go on as a master, where another node could lead (succession.ts). */
  get tenure(): Tenure {
    const { broker, claiming, reigning, isLockedOut, isSuperseded } = this.state;
    const { hasRival, hasReleased: hasReleasedLock } = broker;
    const progress = reigning !== null || broker.hasLock ? null : (claiming?.progress ?? 0);
    const isLeading = reigning?.open === true;
    // One that is cut off must time out, or it would claim at its return without a pre-vote.
    const canAct = !this.state.canSend || claiming?.waitsForDisks !== true;
    const isDiskStalled = this.state.stalls?.isDiskStalled === true;
    return { isSuperseded, isLockedOut, hasRival, hasReleasedLock, isLeading, progress, canAct, isDiskStalled };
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
  pendingHead(stream: string): StreamPlace | null {
    return this.state.pendingIds.headOf(stream);
  }

  /** The resolved write concern if it exceeds the number of nodes; null: it can be met. */
  unsatisfiable(writeConcern: WriteConcern): { readonly w: number; readonly nodes: number } | null {
    if (this.phaseName !== 'reigning') return null;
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
    if (this.phaseName !== 'reigning') return this.voters;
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
   * What would be left if these nodes were lost now, disks included. A refusal: this node does not
   * reign, and knows no positions.
   * @param standbys the standby masters that are up
   */
  whatIf(now: number, lost: readonly string[], standbys: readonly string[] = []): WhatIf | Refused {
    const { head, commit, phaseName, canReadmit } = this;
    const refusal = phaseName === 'reigning' ? null : this.refusal(now);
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
    const canCommit = this.phaseName === 'reigning' && this.quorum.ok && this.hasVoters;
    return canCommit || force.keepsLock(now);
  }

  situation(now: number): Situation {
    return this.state.membership.situation(now);
  }

  override toString(): string {
    const { self, phase, log, publisher, membership } = this.state;
    const what = phase.name === 'claiming' ? `claiming (${phase.candidacy})` : phase.name;
    const { tracker } = membership.table;
    return `${self.node} ${what} e${this.epoch.epoch} ${log} ${publisher.window} [${tracker}]`;
  }
}
