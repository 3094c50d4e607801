/**
 * Checks the safety rules of every node's log while a run goes on, and throws a `Violation` at the first
 * broken rule. The simulated world calls it for each change of a disk and each step of a state machine. It
 * reads only disks, messages and the state that a node *shows* (`process.shown`: its commit, its first
 * visible seq, and so on). It does not depend on the machines' algorithms.
 *
 * Logs are compared within one log and branch. A record is identified by (index, epoch, reign), and a commit
 * belongs to the identity that the committing node follows. README.md lists all rules. The main ones
 * that are checked here are:
 *
 * - S1: Two logs with the same (index, epoch, reign) hold the same record there, after the same predecessor.
 * - S2: Seqs have no gaps, and every visible record is durable. A node deletes or hides only entries that a
 *   request has trimmed (trim-book.ts). It deletes them only once its disk knows them as committed, and its
 *   first retained seq does not move back.
 * - S3: An acknowledgement names at least `w` nodes. Each has held the record durably, in the store that it
 *   last reported to the master, with or without the reports that arrived after their store's end. If a
 *   master answers a timed-out append with `stored: true`, its disk has the entry.
 * - S4: A new leader has every record that was committed in earlier epochs.
 * - S5: No log holds an id twice, unless a trim has expired the id.
 * - S6: A process never moves its commit back, and each epoch has one master. No disk truncates a record that
 *   is committed in the log that it follows, or that it has saved as committed.
 * - S8: No disk truncates for the master of another log, or mixes the records of two logs. A node shows every
 *   record that its disk holds.
 * - E1, E2: Only selected entries are erased, and none is left after a finished erasure (erasure-book.ts).
 * - F1: A leadership opens only once the format record is committed.
 * - S10: A group that is published before it is durable misleads no node and no reader (unsynced.ts).
 * - S11: No member gives up its store id unless a disk was rolled back.
 * - removal: A removed node does not lead, and is no member until an operator admits it.
 * - transfer: The successor in a leadership transfer has held the master's last record.
 * - bounds: The bytes in flight and the reorder buffers stay within their limits.
 *
 * A run loses its *guarantee* at a force, or at a fault that the log need not survive, such as the loss of
 * most stores. guarantee-ledger.ts says which rules remain then. Many rules are skipped once
 * `ledger.hasNoRollback` is false, which means that a disk was rolled back and has forgotten its votes and
 * acks.
 */
import type { AppendAnswer, EraseLog, MasterEffect, MasterEvent, TrimLog } from '#master/core/events';
import { MasterMachine } from '#master/core/master';
import type { HardState } from '#protocol/hard-state';
import { type Identity, isPrefixOf } from '#protocol/identity';
import type { LogOutline, OutlineView } from '#protocol/log/outline';
import type { LogRecord } from '#protocol/record';
import type { MessageOf, WireMessage } from '#protocol/wire/messages';
import { SecondaryView } from '#secondary/core/view';
import type { DiskModel } from '../model/disk';
import type { MasterProcess } from '../model/master-process';
import { isInsideUnit, isSame, lineOf, positionOf } from '../model/records';
import type { SimProcess } from '../model/sim-process';
import type { Watcher } from '../model/world';
import { CommitBook } from './commit-book';
import { ErasureBook } from './erasure-book';
import type { GuaranteeLedger } from './guarantee-ledger';
import { TrimBook } from './trim-book';
import { checkBoundary, checkNewRecord } from './units';
import { checkUnsynced, NeverSynced } from './unsynced';
import { Violation } from './violation';

/** A record that some disk has stored. */
interface KnownRecord {
  readonly record: LogRecord;
  /** The reign of the preceding record. */
  readonly prevReign: string;
  /** The stores that have held the record durably, each as `node/store`. */
  readonly holders: string[];
}

/** The checker's own model of a disk, which follows the changes that the disk reports. */
interface TrackedDisk {
  /** The disk's current store, as `node/store`. */
  readonly holder: string;
  readonly outline: LogOutline;
  readonly ids: Map<string, LogRecord>;
  /** The highest commit index that was saved on the disk. */
  savedCommit: number;
  /** The first retained seq that the node has shown. It must not decrease. */
  first: number;
}

/** The stores that a member has reported to one master. */
interface ReportedStores {
  readonly last: string;
  /** The last store that the node still had when the report arrived. A master may ignore other reports. */
  readonly timely: string;
}

interface LogEvents {
  /** Called when a disk stores a record that no disk had before. */
  appeared(record: LogRecord): void;
  halted(node: string): void;
  /** Called before a node changes its role, which ends the connections of its clients. */
  changing(process: SimProcess): void;
  /** Called after a step that broke none of this checker's rules. */
  stepped?(process: SimProcess, effects: readonly { readonly do: string }[]): void;
}

const isRenewal = (effect: { readonly do: string }): boolean => effect.do === 'renewStore';

export class LogChecker implements Watcher {
  /** The number of entries that were truncated from a disk. */
  truncations = 0;
  /**
   * The number of truncated entries that were the last of their unit. Any other truncated entry may belong to
   * a unit that was never stored completely. The entries that their master has never synced are not counted.
   */
  wholeTruncations = 0;
  /** The number of leaderships that took appends. */
  leaderships = 0;
  readonly committed = new CommitBook();
  readonly trims = new TrimBook();
  readonly erasures = new ErasureBook();
  private readonly neverSynced = new NeverSynced();
  /**
   * The highest trim point that each disk has saved in its hard state. The master announces this point, so a
   * node can know of a trim without holding a trim record.
   */
  private readonly trimPoints = new Map<DiskModel, number>();
  /** Every record that any disk has stored, by reign and then by index. */
  private readonly known = new Map<string, Map<number, KnownRecord>>();
  private readonly tracked = new Map<DiskModel, TrackedDisk>();
  private readonly processes = new Map<DiskModel, SimProcess>();
  /** The identity that each reign has named in its messages. */
  private readonly logOf = new Map<string, Identity>();
  /** The reign of each epoch, by identity and epoch. */
  private readonly reignOf = new Map<string, string>();
  /** The nodes that an operator has admitted. */
  private readonly admitted = new Set<string>();
  /** For each master, the stores that each member has last reported to it. */
  private readonly reportedStores = new WeakMap<object, Map<string, ReportedStores>>();

  constructor(
    private readonly ledger: GuaranteeLedger,
    private readonly bounds: { readonly inFlightBytes: number; readonly bufferedRecords: number },
    private readonly events: LogEvents,
  ) {}

  /** Forgets all records. It is called when every store was lost at once, so that another log follows. */
  reset(): void {
    this.committed.clear();
    this.known.clear();
    this.tracked.clear();
    this.reignOf.clear();
  }

  /**
   * Rebuilds the model of a disk that was wiped, damaged or replaced. Its former records count as lost, not
   * as truncated, and its current records count as held by its current store.
   */
  lost(disk: DiskModel): void {
    this.tracked.delete(disk);
    const { holder, outline } = this.trackedOf(disk);
    for (const record of disk.durableRecords) {
      const reign = outline.reignAt(record.index);
      const known = this.known.get(reign)?.get(record.index);
      if (known !== undefined) known.holders.push(holder);
      else this.learn(reign, { record, prevReign: outline.reignAt(record.index - 1), holders: [holder] });
    }
  }

  /** Records that an operator admits the node, which may then rejoin after a removal. */
  admitting(node: string): void {
    this.admitted.add(node);
  }

  started(process: SimProcess): void {
    this.processes.set(process.disk, process);
    this.committed.started(process.shown);
  }

  halted(node: string): void {
    this.events.halted(node);
  }

  changing(process: SimProcess): void {
    this.events.changing(process);
  }

  /** Is called after a store has got a new id, and after an attempt to install a snapshot. */
  renewed(disk: DiskModel): void {
    this.lost(disk);
  }

  /**
   * Checks that a snapshot covers every record of the log that it replaces. The store keeps its id, so it
   * must not lose an acknowledged record unless that record was trimmed. `kept` is the disk's log without the
   * records that a queued truncation will remove.
   */
  installing({ node, kept }: DiskModel, snapshot: readonly LogRecord[]): void {
    const last = kept.at(-1);
    const counterpart = snapshot[kept.length - 1];
    if (last !== undefined && (counterpart === undefined || !isSame(last, counterpart)))
      throw new Violation('S3', `${node} gives up ${positionOf(last)} for a snapshot of ${snapshot.length} records`);
  }

  savedHardState(disk: DiskModel, { commit, trimmed }: HardState): void {
    const tracked = this.trackedOf(disk);
    tracked.savedCommit = Math.max(tracked.savedCommit, commit);
    if (trimmed !== undefined) this.trims.check(trimmed.log, trimmed.first, `${disk.node} saves the trim point`);
    this.trimPoints.set(disk, Math.max(this.trimPoints.get(disk) ?? 1, trimmed?.first ?? 1));
  }

  stored(disk: DiskModel, record: LogRecord): void {
    this.neverSynced.recordStored(disk, record);
    const before = disk.durableRecords[record.index - 2];
    this.checkPosition(disk, record, before);
    this.erasures.checkStored(disk, record);
    const tracked = this.trackedOf(disk);
    const { outline, holder } = tracked;
    const prevReign = outline.lastReign;
    if (record.control?.control === 'members' && this.ledger.hasNoRollback) this.checkRemoved(disk, record, outline);
    if (record.control?.control === 'trim' && record.control.first > record.seq + 1)
      throw new Violation('S2', `${disk.node} has a trim to ${record.control.first} behind seq ${record.seq}`);
    if (record.control?.control === 'trim')
      this.trims.check(outline.identity, record.control.first, `${disk.node} stores a trim to`);
    outline.append(record);
    const reign = outline.lastReign;
    if (reign === '')
      throw new Violation('S1', `${disk.node} has ${positionOf(record)} of an epoch without its first record`);
    this.checkOneLog(disk, reign, outline.identity);
    if (record.control?.control === 'epoch') this.checkEpochStart(record.epoch, reign, outline.identity);
    this.checkId(disk, record, tracked);
    const known = this.known.get(reign)?.get(record.index);
    if (known === undefined) {
      this.learn(reign, { record, prevReign, holders: [holder] });
      if (this.ledger.hasNoRollback) checkNewRecord(disk, record, outline.formatAt(record.index));
      this.events.appeared(record);
      return;
    }
    known.holders.push(holder);
    if (known.prevReign === prevReign && isSame(known.record, record)) return;
    if (this.ledger.hasNoRollback)
      throw new Violation(
        'S1',
        `${disk.node} has ${lineOf(record)} at ${positionOf(record)}, another has ${lineOf(known.record)}`,
      );
  }

  rewriting(disk: DiskModel, record: LogRecord): void {
    this.erasures.checkRewrite(disk, record);
  }

  /**
   * Checks the nodes on which a leader calls its erasures finished (E2). The leader cannot vouch for a store
   * that has replaced the one that it has heard.
   */
  checkErased({ disk, machine }: MasterProcess): void {
    const { erasureProgress: progress, members } = machine.view;
    if (progress.index === 0 || !this.ledger.hasNoRollback) return;
    const stores = this.reportedStores.get(machine);
    const isVouchedFor = ({ node, store }: DiskModel): boolean =>
      members.includes(node) && (stores?.get(node)?.timely ?? store) === store;
    this.erasures.checkFinished(disk, progress, [...this.processes.keys()].filter(isVouchedFor));
  }

  /** Checks that a disk drops the records up to `index` only after a committed trim (S2). */
  dropped(disk: DiskModel, index: number): void {
    const { outline, savedCommit } = this.trackedOf(disk);
    // A disk that was rolled back after a trim may lack the trim record, and know of the trim only by its
    // base.
    const first = Math.max(outline.firstSeqAt(savedCommit), outline.seqAt(disk.base) + 1, this.trimPointOf(disk));
    if (outline.seqAt(index) >= first)
      throw new Violation('S2', `${disk.node} drops ${index}, and its disk knows of no committed trim that says so`);
  }

  lostUnsynced(disk: DiskModel, records: readonly LogRecord[]): void {
    if (this.processes.get(disk)?.machine instanceof MasterMachine) this.neverSynced.recordLost(disk, records);
  }

  truncated(disk: DiskModel, record: LogRecord): void {
    const { outline, ids, savedCommit } = this.trackedOf(disk);
    outline.truncateAfter(record.index - 1);
    if (record.id !== null) {
      this.truncations += 1;
      if (!isInsideUnit(record) && !this.neverSynced.has(record)) this.wholeTruncations += 1;
      if (ids.get(record.id) === record) ids.delete(record.id);
    }
    if (!this.ledger.hasNoRollback) return;
    if (record.index <= savedCommit)
      throw new Violation('S6', `${disk.node} truncates ${positionOf(record)}, and had saved that it is committed`);
    const identity = this.processes.get(disk)?.shown.identity ?? null;
    const committed = this.committed.at(identity, record.index);
    if (committed !== null && isSame(committed, record))
      throw new Violation('S6', `${disk.node} truncates ${positionOf(record)}, which is committed`);
  }

  stepped(process: SimProcess, event: { type: string }, effects: readonly { do: string }[]): void {
    const { machine, disk, node } = process;
    if (machine instanceof MasterMachine && event.type === 'wire')
      this.recordStore(machine, (event as Extract<MasterEvent, { type: 'wire' }>).message);
    if (event.type === 'trim') this.trims.record(event as TrimLog, process.shown, effects as readonly MasterEffect[]);
    if (event.type === 'erase') this.erasures.recordRequest((event as EraseLog).control, process.shown.commit);
    if ('message' in event) this.checkTruncation(process, event.message as WireMessage, effects);
    const durable = process.shown.durableIndex;
    if (durable > disk.durableRecords.length)
      throw new Violation('S2', `${node} shows ${durable} records and has ${disk.durableRecords.length}`);
    this.committed.check(process, this.ledger.hasNoRollback);
    this.checkFirstSeq(process);
    if (this.ledger.hasNoRollback) {
      // Neither the head nor the commit may lie inside a unit (rule U2).
      checkBoundary(process, 'head', process.head);
      checkBoundary(process, 'commit', process.shown.commit);
    }
    if (machine instanceof MasterMachine) this.checkMaster(process, machine, effects as readonly MasterEffect[]);
    if (machine instanceof SecondaryView && machine.buffered > this.bounds.bufferedRecords)
      throw new Violation('bounds', `${node} buffers ${machine.buffered} records`);
    if (machine instanceof SecondaryView && this.ledger.hasNoRollback && effects.some(isRenewal))
      throw new Violation('S11', `${node} gives up its store id, and no disk was rolled back`);
    this.events.stepped?.(process, effects);
  }

  /**
   * Returns the seq below which the disk's saved trim point allows it to give up entries. A node may give up
   * only entries that its disk knows as committed, so the result is at most the seq after the saved commit.
   */
  private trimPointOf(disk: DiskModel): number {
    const { outline, savedCommit } = this.trackedOf(disk);
    // A disk that came from elsewhere brings a trim point that this checker has not seen saved.
    const point = Math.max(this.trimPoints.get(disk) ?? 1, disk.hardState.trimmed?.first ?? 1);
    return Math.min(point, outline.seqAt(savedCommit) + 1);
  }

  /**
   * Checks that a trim justifies where a node's log begins (S2). `first` is the first seq that the node
   * retains, and must not move back. `firstVisible` is the first seq that readers see. It can be higher,
   * because a saved trim point hides entries before the node gives them up.
   */
  private checkFirstSeq({ node, shown: { first, firstVisible, outline }, disk }: SimProcess): void {
    if (firstVisible > 1) this.trims.check(outline.identity, firstVisible, `${node} begins at`);
    const tracked = this.trackedOf(disk);
    if (first === tracked.first) return;
    if (first < tracked.first) throw new Violation('S2', `${node} shows ${first} again, and began at ${tracked.first}`);
    const isOnlyByTrimPoint =
      first <= this.trimPointOf(disk) && first > tracked.outline.firstSeqAt(tracked.savedCommit);
    // Without a committed trim record, `first` may be lower again after a restart, and the saved trim point
    // alone then hides the entries. So this value is not remembered.
    if (isOnlyByTrimPoint) return;
    // A log may begin right after its base, as it does after a snapshot. Drops are checked in `dropped`.
    const isBase = disk.base > 0 && first === tracked.outline.seqAt(disk.base) + 1;
    const trim = disk.durableRecords.find(({ control }) => control?.control === 'trim' && control.first === first);
    if (!isBase && (trim === undefined || trim.index > tracked.savedCommit))
      throw new Violation('S2', `${node} begins at ${first}, and its disk knows of no committed trim that says so`);
    tracked.first = first;
  }

  /** Checks that the node shows every record on its disk (S8). No write may be in progress. */
  checkShown({ node, shown, disk }: SimProcess): void {
    if (shown.durableIndex !== disk.durableRecords.length)
      throw new Violation('S8', `${node} shows ${shown.durableIndex} records and holds ${disk.durableRecords.length}`);
  }

  /**
   * Checks that `records` hold everything that was committed in the node's log before `epoch` (S4).
   *
   * For a new leader, `epoch` is its own, because it may lack what later epochs have committed. A master that
   * was frozen can still receive the acks of its own epoch, and so begin to lead after its successor has
   * committed more.
   */
  checkComplete(
    { node, shown }: Pick<SimProcess, 'node' | 'shown'>,
    records: readonly LogRecord[],
    epoch = Number.POSITIVE_INFINITY,
  ): void {
    const expected = this.committed.lastBefore(shown.identity, epoch);
    if (expected === null) return;
    const own = records[expected.index - 1];
    if (own === undefined || !isSame(own, expected))
      throw new Violation(
        'S4',
        `${node} lacks ${positionOf(expected)}, which is committed; has ${own === undefined ? records.length : positionOf(own)}`,
      );
  }

  private learn(reign: string, known: KnownRecord): void {
    const records = this.known.get(reign);
    if (records === undefined) this.known.set(reign, new Map([[known.record.index, known]]));
    else records.set(known.record.index, known);
  }

  private checkPosition(disk: DiskModel, record: LogRecord, before: LogRecord | undefined): void {
    const { index, seq, epoch, control } = record;
    const expectedSeq = (before?.seq ?? 0) + (control === null ? 1 : 0);
    if (index !== (before?.index ?? 0) + 1 || seq !== expectedSeq || epoch < (before?.epoch ?? 0))
      throw new Violation(
        'S2',
        `${disk.node} stores seq ${seq}, ${positionOf(record)} behind ${before === undefined ? 'nothing' : positionOf(before)}`,
      );
  }

  /**
   * Checks that a disk stores no record of another log (S8). The disk's identity must be a prefix of the
   * identity that the record's reign has named.
   */
  private checkOneLog(disk: DiskModel, reign: string, identity: Identity | null): void {
    const log = this.logOf.get(reign);
    if (log !== undefined && !isPrefixOf(identity, log))
      throw new Violation('S8', `${disk.node} holds the log ${identity} and a record of ${log}`);
  }

  /** Checks that a node truncates only for a sender of its own log, or of a later branch of that log (S8). */
  private checkTruncation({ node, disk }: SimProcess, message: WireMessage, effects: readonly { do: string }[]): void {
    // `diverged` is the answer to a fetch if the sender's log differs from this node's.
    if (message.type !== 'diverged' || !effects.some((effect) => effect.do === 'truncate')) return;
    const { identity } = this.trackedOf(disk).outline;
    if (!isPrefixOf(identity, message.log))
      throw new Violation('S8', `${node} truncates its log ${identity} on the word of one that has ${message.log}`);
  }

  /** Checks that a new configuration brings back no removed node that an operator has not admitted. */
  private checkRemoved({ node }: DiskModel, { control }: LogRecord, outline: OutlineView): void {
    const removed = outline.newestConfiguration().members?.removed ?? [];
    if (control?.control !== 'members' || removed.length === 0) return;
    // `nodes` includes the master, and is present only if any node may lead.
    const nodes = control.nodes ?? control.members;
    const back = removed.find((each) => nodes.includes(each) && !this.admitted.has(each));
    if (back !== undefined)
      throw new Violation('removal', `${node} has a list with ${back}, which was removed for good`);
  }

  /**
   * Checks that a log holds an id only once, unless a trim before the second record has expired the id (S5).
   */
  private checkId(disk: DiskModel, record: LogRecord, { ids, outline }: TrackedDisk): void {
    if (record.id === null) return;
    const there = ids.get(record.id);
    // The trims up to this record have expired the ids of the entries below the seq `idsFromAt`.
    if (there !== undefined && this.ledger.hasNoRollback && there.seq >= outline.idsFromAt(record.index))
      throw new Violation(
        'S5',
        `${disk.node} has id ${record.id} at ${positionOf(there)} and at ${positionOf(record)}`,
      );
    ids.set(record.id, record);
  }

  /**
   * Checks the effects of one step of a master. The trace event `member.differs` means that the master has
   * found a member whose log differs from its own, which must not happen while the guarantee holds.
   */
  private checkMaster(process: SimProcess, machine: MasterMachine, effects: readonly MasterEffect[]): void {
    const { node, disk } = process;
    // Only a leader is checked, because a candidate fetches at most one batch.
    if (machine.view.phaseName === 'leader' && machine.view.inFlightBytes > this.bounds.inFlightBytes)
      throw new Violation('bounds', `${node} has ${machine.view.inFlightBytes} bytes in flight`);
    checkUnsynced(disk, machine.view, effects);
    if (!this.ledger.hasNoRollback) return;
    for (const effect of effects) {
      if (effect.do === 'broadcast' && effect.message.type === 'announce') this.checkReign(effect.message);
      else if (effect.do === 'publish') this.checkReign(effect.header);
      else if (effect.do === 'answer' && effect.answer.outcome === 'acknowledged')
        this.checkHolders(machine, disk, effect.answer);
      else if (effect.do === 'answer' && effect.answer.outcome === 'unresolved') this.checkStored(disk, effect.answer);
      else if (effect.do === 'reply' && effect.to === 'transfer' && effect.reply.outcome === 'ready')
        this.checkSuccessor(machine, effect.reply.to);
      else if (effect.do === 'trace' && effect.event === 'leader.elected') {
        this.leaderships += 1;
        if (machine.view.removed.includes(node)) throw new Violation('removal', `${node} leads, and was removed`);
        this.checkMigrated(disk, machine);
        this.checkComplete(process, disk.durableRecords, machine.view.epoch.epoch);
      } else if (effect.do === 'trace' && effect.event === 'member.differs' && this.ledger.isGuaranteed)
        throw new Violation('S1', `${node} takes a log for another: ${JSON.stringify(effect.facts)}`);
      else if (effect.do === 'renewStore' && this.ledger.isGuaranteed)
        throw new Violation('S10', `${node} takes its disk for rolled back, and has lost nothing that it synced`);
    }
  }

  /** Checks that the format record is committed when a leadership opens (F1). */
  private checkMigrated(disk: DiskModel, { view }: MasterMachine): void {
    const { formatIndex } = this.trackedOf(disk).outline;
    if (formatIndex === null || formatIndex > view.commitIndex)
      throw new Violation('F1', `${disk.node} opens, and the format record is not committed`);
  }

  /**
   * Checks that a master's message names a log (S8), and that no other reign has stored a record of its epoch
   * (S6). Only `checkEpochStart` assigns an epoch to a reign.
   */
  private checkReign({ epoch, reign, log }: Pick<MessageOf<'announce'>, 'epoch' | 'reign' | 'log'>): void {
    if (log === null) throw new Violation('S8', `reign ${reign} of epoch ${epoch} says no log`);
    if (!this.logOf.has(reign)) this.logOf.set(reign, log);
    const known = this.reignOf.get(`${log} ${epoch}`);
    if (known !== undefined && known !== reign)
      throw new Violation('S6', `two reigns of epoch ${epoch}: ${known} and ${reign}`);
  }

  /**
   * Checks at an epoch's first record that no other reign has stored a record of that epoch (S6). A
   * leadership that has stored no record does not count, because all nodes can forget it and use its epoch
   * again. The check is skipped after a force, because the record alone does not say to which branch it
   * belongs.
   */
  private checkEpochStart(epoch: number, reign: string, log: Identity | null): void {
    if (this.ledger.isForced || !this.ledger.hasNoRollback) return;
    const key = `${log} ${epoch}`;
    const known = this.reignOf.get(key);
    if (known === undefined) this.reignOf.set(key, reign);
    else if (known !== reign) throw new Violation('S6', `two reigns of epoch ${epoch}: ${known} and ${reign}`);
  }

  private checkHolders(
    machine: MasterMachine,
    disk: DiskModel,
    { seq, w, acks }: { seq: number; w: number; acks: readonly string[] },
  ): void {
    const index = machine.view.outline.indexOf(seq) ?? 0;
    if (disk.durableRecords[index - 1] === undefined)
      throw new Violation('S3', `${disk.node} acknowledges ${seq} and has not stored it`);
    const held = this.known.get(machine.view.outline.reignAt(index))?.get(index)?.holders ?? [];
    const stores = this.reportedStores.get(machine);
    const isHolder = (node: string): boolean => {
      if (node === disk.node) return held.includes(`${node}/${disk.store}`);
      const { last = '', timely = '' } = stores?.get(node) ?? {};
      return held.includes(`${node}/${last}`) || held.includes(`${node}/${timely}`);
    };
    const nonHolders = acks.filter((node) => !isHolder(node));
    if (nonHolders.length > 0)
      throw new Violation('S3', `${seq} is acknowledged in the name of ${nonHolders.join(', ')}, which never held it`);
    if (new Set(acks).size < w)
      throw new Violation('S3', `${seq} is acknowledged with w=${w} and held by ${acks.join(', ')}`);
  }

  /**
   * Checks that the successor in a transfer, who skips the election timeout, has held the master's last
   * record.
   */
  private checkSuccessor({ view: { outline } }: MasterMachine, to: string): void {
    const { index } = outline.last;
    const held = this.known.get(outline.reignAt(index))?.get(index)?.holders ?? [];
    if (!held.some((holder) => holder.startsWith(`${to}/`)))
      throw new Violation('transfer', `${to} takes over, and never held record ${index}`);
  }

  private checkStored(
    { node, durableRecords }: DiskModel,
    answer: Extract<AppendAnswer, { outcome: 'unresolved' }>,
  ): void {
    const { seq, id, stored } = answer;
    if (stored === true && !durableRecords.some((record) => record.id === id && record.seq === seq))
      throw new Violation('S3', `${node} says that ${id} is stored as ${seq}, and does not have it`);
  }

  /**
   * Returns the model of a disk, and builds it from the disk's contents at first use. `disk.outline` returns
   * a new outline each time, so the checker may change its copy.
   */
  private trackedOf(disk: DiskModel): TrackedDisk {
    const known = this.tracked.get(disk);
    if (known !== undefined) return known;
    const ids = new Map(disk.durableRecords.flatMap((each) => (each.id === null ? [] : [[each.id, each] as const])));
    const { node, store, outline, hardState } = disk;
    const tracked = { holder: `${node}/${store}`, outline, ids, savedCommit: hardState.commit, first: 1 };
    this.tracked.set(disk, tracked);
    return tracked;
  }

  /** Records the store that a member has reported to this master. The member's acks count for that store. */
  private recordStore(machine: object, message: WireMessage): void {
    if (message.type !== 'ack' && message.type !== 'join' && message.type !== 'heartbeat') return;
    const { node, store } = message;
    const stores = this.reportedStores.get(machine) ?? new Map<string, ReportedStores>();
    const known = stores.get(node);
    if (known?.last === store && known.timely === store) return;
    const isTimely = this.processes.keys().some((disk) => disk.node === node && disk.store === store);
    stores.set(node, { last: store, timely: isTimely ? store : (known?.timely ?? store) });
    this.reportedStores.set(machine, stores);
  }
}
