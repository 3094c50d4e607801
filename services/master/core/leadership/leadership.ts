/**
 * Runs one *leadership*: the time for which this master leads in one epoch (Raft's term). It appends records,
 * advances the commit index from the members' acks, and passes records to the publisher once they are
 * written. phases/leader.ts owns it. entry-writer.ts and control-writer.ts build the records, and
 * waiting-clients.ts answers the clients.
 *
 *     opening ──its first records are committed──▶ open ──the master steps down or stops──▶ over (`end`)
 *
 * Raft's commit rule applies (§5.4.2): a record is committed once a majority of the voters holds it, provided
 * that it is of this epoch. All earlier records are then committed too. The voters are those of the newest
 * configuration in the log, whether or not that configuration is committed (thesis §4.1).
 *
 * A group of entries is published while this node syncs it (thesis §10.2.1), so members can be ahead of the
 * durable log. The commit index and every receipt still wait for this node's own sync.
 */

import { InvariantError } from '#protocol/invariant';
import type { BatchHeader, ReplicaLog } from '#protocol/log/replica-log';
import { othersOf } from '#protocol/nodes';
import {
  type EraseControl,
  type LogRecord,
  type MembersControl,
  type TrimBounds,
  trimControl,
  type Voter,
} from '#protocol/record';
import { trace } from '#protocol/trace';
import { majorityIndex, sameVoter } from '#protocol/voters';
import type { EpochId, Sender } from '#protocol/wire/messages';
import { majority, nodeCount } from '#protocol/write-concern';
import type { Encoded, StreamVersions } from '../append';
import type { Append, ChangeMember, MasterEffect, Read } from '../events';
import type { Timestamps } from '../timestamps';
import { AwaitedRecords } from './awaited-records';
import { ControlWriter, type Opening } from './control-writer';
import { EntryWriter, type Versions } from './entry-writer';
import { PendingChanges } from './pending-changes';
import type { PendingIds } from './pending-ids';
import { PendingReplies } from './pending-replies';
import type { PublishWindow } from './publish-window';
import { ReadRounds } from './read-rounds';
import { type Holders, WaitingClients } from './waiting-clients';

/** The indexes that the members have acknowledged. Only the acks of a member's current store count. */
interface Positions extends Holders {
  /**
   * Returns the index up to which the voter holds the log, not counting an incomplete atomic append. Returns
   * 0 if the voter has acknowledged nothing, or if its node has another store by now.
   */
  indexOf(voter: Voter): number;
  /** Returns the voter's last durable index, which may lie inside an atomic append. */
  receivedBy(voter: Voter): number;
}

/** The parts of the master that a leadership works on. The leadership owns none of them. */
interface LeadershipParts {
  readonly log: ReplicaLog;
  readonly window: PublishWindow;
  readonly positions: Positions;
  /** The client-chosen ids and the stream heads of the records that are not durable yet. */
  readonly pending: PendingIds;
  readonly timestamps: Timestamps;
  /**
   * `unlistedCount` is the number of nodes in SECONDARIES that the configuration does not name yet. They
   * count towards the size of the cluster. If `membership` is absent, there are none.
   */
  readonly membership?: { readonly unlistedCount: number };
}

/** The stream versions that admission has assigned: one for each entry, and the last one of each stream. */
interface AssignedVersions {
  readonly versions?: Versions;
  readonly written?: StreamVersions | undefined;
}

interface LeadershipStart extends Opening {
  /** If true, appends are accepted as soon as the epoch record is durable (QUORUM_APPEND=false). */
  readonly withoutQuorum: boolean;
}

/**
 * A trim request that waits until its record is committed, and the hard state with that commit index is
 * durable. A purge also waits for the nodes to delete the bytes.
 */
export interface PendingTrim {
  readonly request: number;
  /** The log's last index after the request was handled. The trim record is at or before this index. */
  readonly index: number;
  /** The seq of the first entry that is kept. */
  readonly first: number;
  readonly isPurge: boolean;
  /** The time of the request, in milliseconds. */
  readonly since: number;
}

/**
 * An erase request that waits until its record at `index` is committed. `since` is the time of the request.
 */
export type PendingErasure = Pick<PendingTrim, 'request' | 'index' | 'since'>;

/** Positions are indexes of records unless they are named `seq`. An index of 0 means "nothing yet". */
export class Leadership {
  readonly entries: EntryWriter;
  readonly clients: WaitingClients;
  private readonly controls: ControlWriter;
  /** The linearizable reads, and other answers, that wait for a majority to confirm this leader. */
  readonly reads = new ReadRounds();
  readonly trims = new PendingReplies<'trim', PendingTrim>(
    'trim',
    'This master stepped down before the trim was complete. Repeat it at the next master.',
  );
  readonly erasures = new PendingReplies<'erase', PendingErasure>(
    'erase',
    'This master stepped down before the erasure was committed. Repeat it at the next master.',
  );
  /**
   * The index up to which a majority of the voters has stored the log, whether or not it is committed. It may
   * lie inside an atomic append. It paces batches and announcements.
   */
  replicatedIndex = 0;
  /** The bytes of the group that has gone to the publisher and is not durable yet, or 0 without one. */
  unsyncedBytes = 0;
  /** The last index of the latest group that went to the publisher before its sync had ended. */
  private writtenIndex = 0;
  private isOpen = false;
  private readonly changes = new PendingChanges();
  private readonly awaited = new AwaitedRecords();

  constructor(
    readonly id: EpochId,
    private readonly self: Voter,
    private readonly parts: LeadershipParts,
    private readonly start: LeadershipStart,
  ) {
    this.entries = new EntryWriter(id, parts);
    // Every control record is awaited, because the leadership itself or an operator waits for its commit.
    this.controls = new ControlWriter(parts.log, { ...start, id, self }, (index) => this.awaitOthers(index));
    this.clients = new WaitingClients(this, self.node, parts);
  }

  /** The highest index that is known to be committed (Raft's commitIndex). */
  get commitIndex(): number {
    return this.parts.log.commitIndex;
  }

  get durableIndex(): number {
    return this.parts.log.durableIndex;
  }

  /** The index up to which records have gone to the publisher, so that members may hold them. */
  get publishableIndex(): number {
    return Math.max(this.writtenIndex, this.durableIndex);
  }

  /**
   * Whether the configuration with which this leadership bootstraps or forces the log is durable. It is true
   * if the leadership writes no such configuration. The leadership is not announced before that: a crash
   * could remove the new log or branch, while the nodes that had heard of it would stay bound to it.
   */
  get isConfigurationDurable(): boolean {
    return this.controls.firstConfigurationIndex <= this.parts.log.durableIndex;
  }

  /** Whether the epoch record and the leadership's first configuration, if it has one, are durable. */
  get isOpeningDurable(): boolean {
    return (
      this.controls.openingIndex > 0 &&
      this.controls.openingIndex <= this.parts.log.durableIndex &&
      this.isConfigurationDurable
    );
  }

  /** The epoch, its random id (`reign`) and the log, as every message of this leader names them. */
  get sender(): Sender {
    return { ...this.id, log: this.parts.log.outline.identity };
  }

  /**
   * Whether the leadership may accept appends. The availability conditions (admission/availability.ts) may
   * still refuse them.
   */
  get open(): boolean {
    return this.isOpen;
  }

  /** The number of nodes, which includes the master. */
  get nodes(): number {
    return nodeCount(this.members.length + (this.parts.membership?.unlistedCount ?? 0));
  }

  /**
   * Appends the epoch record, a configuration if the log has none or the leadership was forced, and the
   * format record if the log has none. The caller calls it again after a failed write. It does nothing while
   * the records are in the log.
   */
  begin(members: readonly string[], out: MasterEffect[]): void {
    if (!this.controls.writeOpening(members)) return;
    this.parts.log.flush(out);
  }

  /**
   * Appends a client's entries, and makes the client wait until the last entry meets the write concern. The
   * caller must have checked the availability conditions. Throws if there are no entries.
   *
   * With `deferFlush`, the driver flushes the log at the end of the event loop turn, so that the appends of
   * that turn share a sync.
   */
  append(event: Append, out: MasterEffect[], assigned: AssignedVersions = {}, encoded?: Encoded): void {
    const { versions = [], written } = assigned;
    const { request, writeConcern, deferFlush = false } = event;
    const records = this.entries.write(event, versions, encoded);
    const last = records.at(-1);
    if (last === undefined) throw new Error(`request ${request} appends nothing`);
    const { index, seq } = last;
    const first = seq - records.length + 1;
    this.parts.timestamps.recordAppended(first, event.ts, out);
    // This key tells clients apart, so that the next batch can wait briefly for those that were just
    // answered. The `false` below means that the entries are new, and were not stored by an earlier attempt.
    const client = event.order?.producer ?? event.requestId;
    this.clients.add({ request, first, seq, id: last.id ?? '', writeConcern, versions: written, client }, index, false);
    if (!deferFlush) this.parts.log.flush(out);
  }

  /**
   * Sends a final answer that writes no record, such as a version conflict, once a majority has confirmed
   * that this node still leads. With QUORUM_APPEND=false the answer is sent at once.
   */
  answerConfirmed(read: Read, out: MasterEffect[]): void {
    if (this.start.withoutQuorum) out.push(read.result);
    else this.reads.begin(read);
  }

  /**
   * Handles a group whose write has succeeded, and whose sync is running. A full disk has refused the group
   * by now, and a failed sync stops the node. So this epoch will never put other records at these indexes.
   */
  recordWritten(records: readonly LogRecord[]): void {
    const last = records.at(-1);
    if (last === undefined || !this.mayPublishUnsynced(records)) return;
    this.writtenIndex = last.index;
    this.unsyncedBytes = this.offer(records);
  }

  /**
   * Returns whether the group may be published before it is durable, although a power loss could then leave
   * the members with a longer log than this node.
   *
   * That is harmless only if this node will need their votes, and catch up with them. A sole voter would take
   * the longer log as proof that its disk was rolled back (phases/candidate.ts), and with QUORUM_APPEND=false
   * no votes are needed. A control record waits, because nodes act on it as soon as they hold it.
   */
  mayPublishUnsynced(records: readonly LogRecord[]): boolean {
    const { index, members } = this.parts.log.outline.newestConfiguration();
    const needsVotes = !this.start.withoutQuorum && index <= this.commitIndex && (members?.voters.length ?? 0) > 1;
    return needsVotes && records.every(({ control }) => control === null);
  }

  /** Handles records that have become durable. From now on they count as this node's copy. */
  recordStored(records: readonly LogRecord[], out: MasterEffect[]): void {
    if (this.writtenIndex < this.durableIndex) this.offer(records);
    this.unsyncedBytes = 0;
    this.advance(out);
    // A client whose timeout has expired is answered only once its record is durable on this node.
    this.clients.answerExpired(out);
  }

  /** Passes records to the publisher, and returns their bytes. */
  private offer(records: readonly LogRecord[]): number {
    const { window } = this.parts;
    this.awaited.recordPublishable(this.publishableIndex);
    if (this.members.length > 0) return window.add(records);
    // Without members, the records that wait to be published are dropped. If they were kept, a member that is
    // added later would get them, followed by a gap.
    window.clear();
    return 0;
  }

  /** Returns the header for a batch that follows `prevIndex`. */
  header(prevIndex: number): BatchHeader {
    return this.parts.log.header(prevIndex, this.sender);
  }

  /**
   * Returns whether the record at `index` may be committed by counting the nodes that hold it. That is safe
   * only for a record of this epoch (Raft §5.4.2). A record of an earlier epoch could still be overwritten,
   * even if a majority holds it.
   */
  mayCount(index: number): boolean {
    return this.parts.log.outline.epochAt(index) === this.id.epoch;
  }

  /**
   * Returns whether a write concern of `required` nodes must also wait for the commit. That is so for a
   * majority or more, because such an acknowledgement must survive every election.
   */
  needsCommit(required: number): boolean {
    return required >= majority(this.nodes);
  }

  /**
   * Advances the commit index as far as the voters' acks allow, and opens the leadership once its epoch
   * record and the log's format record are committed. Then it answers the clients and operators whose
   * conditions are met.
   */
  advance(out: MasterEffect[]): void {
    const { log } = this.parts;
    this.replicatedIndex = this.majorityOf('receivedBy');
    // Unlike `replicatedIndex`, this index leaves out an atomic append that a voter holds only in part.
    const heldByMajority = this.majorityOf('indexOf');
    // `visible` tells the driver that the part of the log that readers see has changed.
    if (this.mayCount(heldByMajority) && log.recordCommit(heldByMajority)) out.push({ do: 'visible' });
    const { commitIndex: commit, durableIndex: durable } = log;
    if (commit > durable) throw new InvariantError('a leader commits only what it has stored', { commit, durable });
    // With QUORUM_APPEND=false, it is enough that the first records are durable.
    const reachedIndex = this.start.withoutQuorum ? log.durableIndex : log.commitIndex;
    if (!this.isOpen && this.opensAt(reachedIndex)) {
      this.isOpen = true;
      const { epoch, reign } = this.id;
      out.push(trace('info', 'leader.elected', { epoch, reign, log: `${log.outline}` }));
    }
    this.clients.release(out);
    const { index, members } = log.outline.newestConfiguration();
    if (members !== null && index <= log.commitIndex) this.changes.finish(this.members, out);
  }

  /**
   * Returns whether the log has the epoch record and the format record up to `index`. No entry may precede
   * the format record: a store assumes that the entries before it have no stream and belong to no unit.
   */
  private opensAt(index: number): boolean {
    const { openingIndex } = this.controls;
    return openingIndex > 0 && index >= openingIndex && this.parts.log.outline.formatAt(index) === 3;
  }

  /** Whether the configuration may change now. A change must wait until the previous one is committed. */
  get canChangeConfiguration(): boolean {
    return this.isOpen && this.parts.log.outline.newestConfiguration().index <= this.commitIndex;
  }

  /**
   * Appends a configuration whose `members` are the nodes other than this master. The caller must then update
   * the membership and call `clients.recount`.
   */
  appendConfiguration(configuration: MembersControl, out: MasterEffect[]): void {
    this.controls.writeConfiguration(configuration);
    const voters = configuration.voters.map(({ node }) => node);
    out.push(trace('info', 'configuration.changed', { members: configuration.members, voters }));
    this.parts.log.flush(out);
  }

  /**
   * Appends a trim record. The caller must have checked that all entries below `bounds.first` are committed.
   */
  trim(bounds: TrimBounds, out: MasterEffect[]): void {
    this.controls.write(trimControl(bounds));
    this.parts.log.flush(out);
  }

  /** Appends an erase record, and returns its index. The entries up to `control.upTo` must be committed. */
  erase(control: EraseControl, out: MasterEffect[]): number {
    const index = this.controls.write(control);
    this.parts.log.flush(out);
    return index;
  }

  /**
   * Marks the record at `index`, durable or not, as one whose replication somebody waits for. The publisher
   * then does not hold it back for the next tick (awaited-records.ts).
   */
  awaitOthers(index: number): void {
    this.awaited.add(index, this.publishableIndex);
  }

  /** Returns whether somebody waits for the replication of a publishable record after `index`. */
  needsOthersAfter(index: number): boolean {
    return this.awaited.lastPublishable > index;
  }

  /** Keeps the request until a configuration with the change is committed. */
  awaitChange(change: ChangeMember, out: MasterEffect[]): void {
    this.changes.add(change, this.members.includes(change.node), out);
  }

  /**
   * Ends the leadership, and answers every waiting request. A client that waits for its write concern is told
   * that its entry may or may not be kept.
   */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    this.clients.end(problem, out);
    this.changes.end(problem, out);
    this.trims.end(problem, out);
    this.erasures.end(problem, out);
    this.reads.end(problem, out);
  }

  /**
   * Returns the highest index that a majority of the newest configuration's voters holds, but at most this
   * node's durable index. Returns 0 if the log has no configuration. `position` names the method of
   * `Positions` that gives each voter's index.
   */
  private majorityOf(position: 'indexOf' | 'receivedBy'): number {
    const { log, positions } = this.parts;
    const { members } = log.outline.newestConfiguration();
    if (members === null) return 0;
    const held = (voter: Voter): number =>
      sameVoter(voter, this.self) ? log.durableIndex : positions[position](voter);
    return Math.min(majorityIndex(members.voters, held), log.durableIndex);
  }

  /**
   * The nodes of the newest configuration other than this one. The list is empty if there is no
   * configuration.
   */
  private get members(): readonly string[] {
    const { members } = this.parts.log.outline.newestConfiguration();
    return members === null ? [] : othersOf(members, this.self.node);
  }
}
