/**
 * Runs one leadership of a master (Raft: the leader's part of one term). It counts acks, moves the commit
 * index, and lets only durable records be published. entry-writer.ts and control-writer.ts append the
 * records, and waiting-clients.ts answers the clients.
 *
 *     opening ──the epoch record is committed──▶ open ──a higher epoch is seen──▶ over (`end`)
 *
 * A record is committed by Raft's rule (§5.4.2): it is of this epoch and a majority of the voters
 * holds it; every record before it is then committed too. The voters are those of the newest
 * configuration in the log, committed or not (thesis §4.1).
 */

import type { BatchHeader, ReplicaLog } from '#protocol/log/replica-log';
import { othersOf } from '#protocol/nodes';
import { type LogRecord, type MembersControl, type TrimBounds, trimControl, type Voter } from '#protocol/record';
import { trace } from '#protocol/trace';
import { majorityIndex, sameVoter } from '#protocol/voters';
import type { EpochId, Sender } from '#protocol/wire/messages';
import { majority, nodeCount } from '#protocol/write-concern';
import type { Encoded, StreamVersions } from '../append';
import type { Append, ChangeMember, MasterEffect, Read } from '../events';
import { AwaitedRecords } from './awaited-records';
import { ControlWriter, type Opening } from './control-writer';
import { EntryWriter, type Versions } from './entry-writer';
import { PendingChanges } from './pending-changes';
import type { PendingIds } from './pending-ids';
import { PendingReplies } from './pending-replies';
import type { PublishWindow } from './publish-window';
import { ReadRounds } from './read-rounds';
import { type Holders, WaitingClients } from './waiting-clients';

/** The positions of the members: the indexes that their newest stores have acknowledged. */
interface Positions extends Holders {
  /** Index that this store holds; 0: nothing yet, or not the node's newest store. */
  indexOf(voter: Voter): number;
  /** Like `indexOf`, including an incomplete unit. */
  receivedBy(voter: Voter): number;
}

/** The parts that a leadership works on. All of them outlive the leadership. */
interface LeadershipParts {
  readonly log: ReplicaLog;
  readonly window: PublishWindow;
  readonly positions: Positions;
  /** Receives the ids that clients chose. */
  readonly pending: PendingIds;
  /** Counts the nodes that the configuration does not name yet. Left out: there are none. */
  readonly membership?: { readonly unlistedCount: number };
}

/** The versions that admission gave the entries of an append, and their streams. */
interface Given {
  readonly versions?: Versions;
  readonly written?: StreamVersions | undefined;
}

interface LeadershipStart extends Opening {
  /** Accepts appends before the epoch record is committed (QUORUM_APPEND=false). */
  readonly withoutQuorum: boolean;
}

/** A trim waits until the hard state says that its record is committed; a purge, for the nodes too. */
export interface PendingTrim {
  readonly request: number;
  /** Index of a record at or after the trim's. */
  readonly index: number;
  /** Seq of the first entry that is kept. */
  readonly first: number;
  readonly isPurge: boolean;
  /** Time of the request, in milliseconds. */
  readonly since: number;
}

/** One leadership. Positions are indexes of records unless they say `seq`; 0 is "nothing yet". */
export class Leadership {
  readonly entries: EntryWriter;
  readonly clients: WaitingClients;
  private readonly controls: ControlWriter;
  /** Linearizable reads. */
  readonly reads = new ReadRounds();
  readonly trims = new PendingReplies<'trim', PendingTrim>(
    'trim',
    'This master stepped down before the trim was complete. Repeat it at the next master.',
  );
  /** All of them wait for the commit of the format record. */
  readonly upgrades = new PendingReplies(
    'upgrade',
    'This master stepped down before the upgrade was committed. It may still take effect: repeat it.',
  );
  /** Index that a majority of the voters has stored, even inside a unit. It paces publishing. */
  replicatedIndex = 0;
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
    // The leadership itself or an operator waits for the commit of a control record.
    this.controls = new ControlWriter(parts.log, { ...start, id, self }, (index) => this.awaitOthers(index));
    this.clients = new WaitingClients(this, self.node, parts);
  }

  /** Raft's commitIndex of the log. */
  get commitIndex(): number {
    return this.parts.log.commitIndex;
  }

  get durableIndex(): number {
    return this.parts.log.durableIndex;
  }

  /**
   * Is the leadership's first configuration durable? Before, the leadership is not announced: a crash could
   * remove the log or branch, and nodes that heard of it would be bound to it.
   */
  get isConfigurationDurable(): boolean {
    return this.controls.firstConfigurationIndex <= this.parts.log.durableIndex;
  }

  /** Are the leadership's first records durable? */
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
   * May the leadership accept appends? The availability conditions (availability.ts) may still refuse them.
   */
  get open(): boolean {
    return this.isOpen;
  }

  /** The number of nodes, which includes the master. */
  get nodes(): number {
    return nodeCount(this.members.length + (this.parts.membership?.unlistedCount ?? 0));
  }

  /**
   * Appends the epoch record, and a configuration if the log has none or the leadership was forced. After a
   * failed write the caller calls it again.
   */
  begin(members: readonly string[], out: MasterEffect[]): void {
    if (!this.controls.writeOpening(members)) return;
    this.parts.log.flush(out);
  }

  /**
   * Gives the entries their seqs and appends them; their client waits for the last one. The caller has
   * checked the availability conditions. Throws when there is no entry.
   */
  append(event: Append, out: MasterEffect[], given: Given = {}, encoded?: Encoded): void {
    const { versions = [], written } = given;
    const { request, writeConcern, deferFlush: holds = false } = event;
    const records = this.entries.write(event, versions, encoded);
    const last = records.at(-1);
    if (last === undefined) throw new Error(`request ${request} appends nothing`);
    const { index, seq } = last;
    const first = seq - records.length + 1;
    const client = event.order?.producer ?? event.requestId;
    this.clients.add({ request, first, seq, id: last.id ?? '', writeConcern, versions: written, client }, index, false);
    if (!holds) this.parts.log.flush(out);
  }

  /** Gives a final answer that writes no record, once a majority has confirmed this leader. */
  answerConfirmed(read: Read, out: MasterEffect[]): void {
    if (this.start.withoutQuorum) out.push(read.result);
    else this.reads.begin(read);
  }

  /** The records are durable: they may be published, counted and read. */
  recordStored(records: readonly LogRecord[], out: MasterEffect[]): void {
    if (this.members.length > 0) this.parts.window.add(records);
    // No members: drop the backlog. Otherwise a later member would receive a batch after a gap.
    else this.parts.window.clear();
    this.awaited.recordStored(this.parts.log.durableIndex);
    this.advance(out);
    this.clients.answerExpired(out);
  }

  /** Header of a batch that follows `prevIndex`. */
  header(prevIndex: number): BatchHeader {
    return this.parts.log.header(prevIndex, this.sender);
  }

  /** Only a record of this epoch is committed by counting its holders (Raft §5.4.2). */
  mayCount(index: number): boolean {
    return this.parts.log.outline.epochAt(index) === this.id.epoch;
  }

  /**
   * Does a write concern of so many nodes wait for the commit? It does from a majority on, because
   * such an answer must survive every election.
   */
  needsCommit(required: number): boolean {
    return required >= majority(this.nodes);
  }

  /**
   * Moves the commit index as far as the voters' positions allow. Then it opens the leadership if it can, and
   * answers the clients and the operators whose conditions are met.
   */
  advance(out: MasterEffect[]): void {
    const { log } = this.parts;
    this.replicatedIndex = this.majorityOf('receivedBy');
    const committed = this.majorityOf('indexOf');
    if (this.mayCount(committed) && log.recordCommit(committed)) out.push({ do: 'visible' });
    const openedBy = this.start.withoutQuorum ? log.durableIndex : log.commitIndex;
    if (!this.isOpen && this.controls.openingIndex > 0 && openedBy >= this.controls.openingIndex) {
      this.isOpen = true;
      const { epoch, reign } = this.id;
      out.push(trace('info', 'leader.elected', { epoch, reign, log: `${log.outline}` }));
    }
    this.clients.release(out);
    if (log.outline.formatAt(log.commitIndex) === 3) this.upgrades.finish(() => ({ outcome: 'done' }), out);
    const { index, members } = log.outline.newestConfiguration();
    if (members !== null && index <= log.commitIndex) this.changes.finish(this.members, out);
  }

  /** May the configuration change now? One change at a time, after the last is committed. */
  get canChangeConfiguration(): boolean {
    return this.isOpen && this.parts.log.outline.newestConfiguration().index <= this.commitIndex;
  }

  /**
   * Appends a configuration whose `members` are the nodes beside this master. The caller then updates
   * the members and calls `recount`.
   */
  appendConfiguration(configuration: MembersControl, out: MasterEffect[]): void {
    this.controls.writeConfiguration(configuration);
    const voters = configuration.voters.map(({ node }) => node);
    out.push(trace('info', 'configuration.changed', { members: configuration.members, voters }));
    this.parts.log.flush(out);
  }

  /** Appends a trim. Entries that this leadership may still take back are not to be below `first`. */
  trim(bounds: TrimBounds, out: MasterEffect[]): void {
    this.controls.write(trimControl(bounds));
    this.parts.log.flush(out);
  }

  /** Appends the format record unless the log has it. The request waits for its commit. */
  upgrade(request: number, out: MasterEffect[]): void {
    this.controls.writeFormat();
    this.upgrades.add({ request });
    this.parts.log.flush(out);
  }

  /** Somebody waits until another node holds the record at `index`, durable or not. */
  awaitOthers(index: number): void {
    this.awaited.add(index, this.parts.log.durableIndex);
  }

  /** Is there a durable record after `index` for which somebody waits until another node holds it? */
  needsOthersAfter(index: number): boolean {
    return this.awaited.lastDurable > index;
  }

  /** The change is answered once a configuration with it is committed. */
  awaitChange(change: ChangeMember, out: MasterEffect[]): void {
    this.changes.add(change, this.members.includes(change.node), out);
  }

  /** Ends the leadership. Every waiting client is told that its entry may or may not be kept. */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    this.clients.end(problem, out);
    this.changes.end(problem, out);
    this.trims.end(problem, out);
    this.upgrades.end(problem, out);
    this.reads.end(problem, out);
  }

  /** Index that a majority of the newest configuration's voters holds; 0 without one. */
  private majorityOf(position: 'indexOf' | 'receivedBy'): number {
    const { log, positions } = this.parts;
    const { members } = log.outline.newestConfiguration();
    if (members === null) return 0;
    const held = (voter: Voter): number =>
      sameVoter(voter, this.self) ? log.durableIndex : positions[position](voter);
    return Math.min(majorityIndex(members.voters, held), log.durableIndex);
  }

  /** Nodes of the newest configuration beside this one; empty without one. */
  private get members(): readonly string[] {
    const { members } = this.parts.log.outline.newestConfiguration();
    return members === null ? [] : othersOf(members, this.self.node);
  }
}
