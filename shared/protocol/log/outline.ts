/**
 * Summarizes a log in memory, without its entries (Kafka: leader epoch cache). The outline holds the log's
 * last index, the start of each epoch, and the control records. That is enough to derive the epoch and the
 * seq of every index, the configuration, and the position at which two logs diverge. A core can therefore
 * decide all this without reading the store.
 *
 * Memory grows with the control records (epochs, configurations, trims and erasures), not with the entries.
 * The epoch history follows KIP-101. `partingPoint` is the leader's half of KIP-595's truncation, and
 * `truncationIndexFor` is the follower's half.
 */
import { lastInputIn } from '../bookkeeping';
import { branchesBetween, branchOf, extendsLog, type Identity, logIdOf } from '../identity';
import type { Control, LogFormat, LogRecord, MembersControl, TrimControl, Voter } from '../record';
import { includesVoter } from '../voters';

/**
 * A position in a log: the record at `index` with its epoch and reign (0 and '' at index 0). Logs
 * are compared by the pair of epoch and reign, because two logs may use one epoch number.
 */
interface LogPosition {
  readonly index: number;
  readonly epoch: number;
  readonly reign: string;
}

/** The end of a log. `log` is the identity of that log, or null if the log has no record. */
export interface LogEnd extends LogPosition {
  readonly log: Identity | null;
}

/** The end of an epoch (Kafka: diverging epoch): the last position at which two logs can agree. */
interface EpochEnd {
  readonly endEpoch: number;
  readonly endReign: string;
  readonly endIndex: number;
}

/**
 * The placeholder for a trim record that a later trim supersedes. When a store saves the outline of its
 * dropped records, it keeps only the index of such a record, because no release reads its fields. That takes
 * about 30 bytes. The placeholder cannot be left out, because an entry's seq is its index less the number of
 * control records before it, and the format has one element for each of those.
 */
type SupersededTrim = { readonly control?: never; readonly forced?: never };

interface ControlPosition {
  readonly index: number;
  readonly control: Control | SupersededTrim;
}

interface EpochStart {
  readonly epoch: number;
  readonly index: number;
  /** Reign that opened the epoch; '' when the epoch's first record is not its control record. */
  readonly reign: string;
}

/** A configuration and the index of its record. If the log has no configuration, they are null and 0. */
interface MembersPosition {
  readonly index: number;
  readonly members: MembersControl | null;
}

/** The content of an outline as plain values, which can be stored and sent. */
export interface OutlineFacts {
  readonly lastIndex: number;
  readonly epochs: readonly EpochStart[];
  readonly controls: readonly ControlPosition[];
}

/** The outline of one log. Positions are indexes of records unless they say `seq`. */
export class LogOutline {
  /** The index of the last record, or 0 if the log is empty. */
  lastIndex = 0;
  /** Ascending by index and by epoch. */
  private epochs: EpochStart[] = [];
  /** Ascending by index. */
  private controls: ControlPosition[] = [];
  /** The erase records among `controls`. */
  private erasures: ControlPosition[] = [];
  /** The cached result of `identity`. Undefined means that it must be recomputed. */
  private knownIdentity: Identity | null | undefined = null;
  /**
   * The newest configuration is cached, because each append reads it many times, and the search must pass all
   * later trim records. Undefined means that it must be recomputed.
   */
  private knownConfiguration: MembersPosition | undefined;

  /** The index of the format record, or null if the log has none. */
  formatIndex: number | null = null;

  /**
   * Returns the facts about the records after `after` and up to `index`, which must not be above `lastIndex`.
   */
  factsUpTo(index: number, after = 0): OutlineFacts {
    const within = <Position extends { readonly index: number }>(positions: readonly Position[]): Position[] =>
      positions.slice(lastAtOrBelow(positions, after) + 1, lastAtOrBelow(positions, index) + 1);
    return { lastIndex: index, epochs: within(this.epochs), controls: within(this.controls) };
  }

  /** Returns the number of control records up to `index`, which must not be above `lastIndex`. */
  controlCountAt(index: number): number {
    return index - this.seqAt(index);
  }

  /** Returns the number of epochs that have a record at or below `index`. */
  epochCountAt(index: number): number {
    return this.epochs.findLastIndex((start) => start.index <= index) + 1;
  }

  /** Replaces the content of this outline with the given facts. */
  restore({ lastIndex, epochs, controls }: OutlineFacts): void {
    this.lastIndex = lastIndex;
    this.epochs = [...epochs];
    this.controls = [...controls];
    this.erasures = controls.filter(({ control }) => control.control === 'erase');
    this.formatIndex = controls.find(({ control }) => control.control === 'format')?.index ?? null;
    this.knownIdentity = undefined;
    this.knownConfiguration = undefined;
  }

  get lastEpoch(): number {
    return this.epochs.at(-1)?.epoch ?? 0;
  }

  /** The seq of the last entry, or 0 if there is none. */
  get lastSeq(): number {
    return this.lastIndex - this.controls.length;
  }

  get lastReign(): string {
    return this.epochs.at(-1)?.reign ?? '';
  }

  get last(): LogEnd {
    return { index: this.lastIndex, epoch: this.lastEpoch, reign: this.lastReign, log: this.identity };
  }

  /**
   * The log's identity according to its records: the reign of the first record, followed by the reign of each
   * force. That includes earlier forces whose own records were lost (`EpochControl.lost`). Null for a log
   * without records.
   */
  get identity(): Identity | null {
    if (this.knownIdentity === undefined) this.knownIdentity = this.computeIdentity();
    return this.knownIdentity;
  }

  /**
   * Whether the record can be appended: its index and seq must continue the log, and its epoch must not be
   * lower.
   */
  isFollowedBy({ index, epoch, seq, control }: Pick<LogRecord, 'index' | 'epoch' | 'seq' | 'control'>): boolean {
    const expectedSeq = control === null ? this.lastSeq + 1 : this.lastSeq;
    return index === this.lastIndex + 1 && epoch >= this.lastEpoch && seq === expectedSeq;
  }

  /** Appends a record. Throws when it does not follow the last one. */
  append(record: Pick<LogRecord, 'index' | 'epoch' | 'seq' | 'control'>): void {
    const { index, epoch, seq, control } = record;
    if (!this.isFollowedBy(record)) {
      throw new Error(
        `record (index ${index}, epoch ${epoch}, seq ${seq}) does not follow (index ${this.lastIndex}, epoch ${this.lastEpoch}, seq ${this.lastSeq})`,
      );
    }
    if (epoch > this.lastEpoch) {
      this.epochs.push({ epoch, index, reign: control?.control === 'epoch' ? control.reign : '' });
    }
    if (control !== null) {
      // A selection can be long, and the outline is kept for ever.
      const kept = control.control === 'erase' ? { control: control.control, upTo: control.upTo } : control;
      this.controls.push({ index, control: kept });
      if (kept.control === 'erase') this.erasures.push({ index, control: kept });
      this.knownIdentity = undefined;
      if (control.control === 'members') this.knownConfiguration = undefined;
      if (control.control === 'format') this.formatIndex ??= index;
    }
    if (index === 1) this.knownIdentity = undefined;
    this.lastIndex = index;
  }

  /** Forgets every record after `index`. */
  truncateAfter(index: number): void {
    if (index >= this.lastIndex) return;
    while ((this.epochs.at(-1)?.index ?? 0) > index) this.epochs.pop();
    while ((this.controls.at(-1)?.index ?? 0) > index) this.controls.pop();
    while ((this.erasures.at(-1)?.index ?? 0) > index) this.erasures.pop();
    // If the remaining log has format 2, the truncation has removed any format record.
    if (this.formatAt(index) === 2) this.formatIndex = null;
    this.lastIndex = index;
    this.knownIdentity = undefined;
    this.knownConfiguration = undefined;
  }

  /** The format at the end of the log, or null if the log has no configuration yet. */
  get format(): LogFormat | null {
    return this.newestConfiguration().members === null ? null : this.formatAt(this.lastIndex);
  }

  /** The format of the log up to `index`. */
  formatAt(index: number): LogFormat {
    return this.formatIndex !== null && this.formatIndex <= index ? 3 : 2;
  }

  /** Returns the epoch of the record at `index`. Returns 0 at index 0, and null beyond the end. */
  epochAt(index: number): number | null {
    if (index > this.lastIndex) return null;
    return this.epochs[lastAtOrBelow(this.epochs, index)]?.epoch ?? 0;
  }

  /** Returns the reign that wrote the record at `index`. Returns '' at index 0 and beyond the end. */
  reignAt(index: number): string {
    if (index > this.lastIndex) return '';
    return this.epochs[lastAtOrBelow(this.epochs, index)]?.reign ?? '';
  }

  /** Returns the seq of the last entry at or below `index`. An index beyond the end counts as the end. */
  seqAt(index: number): number {
    const within = Math.min(index, this.lastIndex);
    return within - (lastAtOrBelow(this.controls, within) + 1);
  }

  /** Returns the index of the entry with this seq, or null if there is no such entry. */
  indexOf(seq: number): number | null {
    if (seq < 1 || seq > this.lastSeq) return null;
    // The index is the seq plus the number of control records before the entry, which the search finds. The
    // control record at `middle` has `middle` others before it, so the next entry has the seq
    // `position.index - middle`.
    let low = 0;
    let high = this.controls.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const position = this.controls[middle];
      if (position !== undefined && position.index - middle <= seq) low = middle + 1;
      else high = middle;
    }
    return seq + low;
  }

  /** The newest configuration in the log, committed or not. */
  newestConfiguration(): MembersPosition {
    this.knownConfiguration ??= this.findConfiguration(this.lastIndex);
    return this.knownConfiguration;
  }

  /** The voters of the newest configuration that are also voters of the last committed one. */
  committedVoters(commitIndex: number): readonly Voter[] {
    const { index, members } = this.newestConfiguration();
    const voters = members?.voters ?? [];
    if (index <= commitIndex) return voters;
    const committed = this.findConfiguration(commitIndex).members?.voters ?? [];
    return voters.filter((voter) => includesVoter(committed, voter));
  }

  /** The newest configuration at or below the index. */
  findConfiguration(upTo: number): MembersPosition {
    for (let at = lastAtOrBelow(this.controls, upTo); at >= 0; at -= 1) {
      const position = this.controls[at];
      if (position?.control.control === 'members') {
        return { index: position.index, members: position.control };
      }
    }
    return { index: 0, members: null };
  }

  /** Returns the index of the newest erase record at or below `index`, or 0 if there is none. */
  erasureAt(index = this.lastIndex): number {
    return this.erasures[lastAtOrBelow(this.erasures, index)]?.index ?? 0;
  }

  /** Returns the indexes of the erase records above `after` and up to `index`, in ascending order. */
  erasuresBetween(after: number, index: number): number[] {
    const { erasures } = this;
    return erasures
      .slice(lastAtOrBelow(erasures, after) + 1, lastAtOrBelow(erasures, index) + 1)
      .map((each) => each.index);
  }

  /** Returns the seq of the first entry that the trims up to `index` keep, or 1 if there is no trim. */
  firstSeqAt(index: number): number {
    return this.lastTrimAt(index)?.first ?? 1;
  }

  /**
   * Returns the seq of the first entry whose id is still known after the trims up to `index`, or 1 if all ids
   * are known.
   */
  idsFromAt(index: number): number {
    return this.lastTrimAt(index)?.idsFrom ?? 1;
  }

  /** Returns the seq below which the trims up to `index` purge the entries, or 1 if nothing is purged. */
  purgeAt(index: number): number {
    return this.lastTrimAt(index)?.purge ?? 1;
  }

  /**
   * Returns the highest seq below `seq` whose entry may have been input for a consumer rather than
   * bookkeeping (bookkeeping.ts). The entries may be gone, so the answer comes from the trim records.
   * Uncommitted trim records count too, because the entries that they describe are committed.
   */
  lastInputBelow(seq: number): number {
    let lastInput = seq - 1;
    for (let at = this.controls.length - 1; at >= 0 && lastInput > 0; at -= 1) {
      const { control } = this.controls[at] as ControlPosition;
      if (control.control !== 'trim') continue;
      // A trim describes only the entries below its `first`, which never decreases. So neither this trim nor
      // an earlier one describes the entry just below `seq`.
      if (control.first < seq) break;
      lastInput = Math.min(lastInput, lastInputIn(control, seq));
    }
    return lastInput;
  }

  /** The last epoch that an operator forced, or null if the log was never forced. */
  get forcedEpoch(): number | null {
    const position = this.forcedPositions().at(-1);
    return position === undefined ? null : this.epochAt(position.index);
  }

  /** The time (ISO 8601) at which the log was last restored from a backup, or null if it never was. */
  get restoredAt(): string | null {
    const times = this.controls.flatMap(({ control }) => (control.control === 'epoch' ? [control.restoredAt] : []));
    return times.findLast((time) => time !== undefined) ?? null;
  }

  /** The node and store that bootstrapped the log, or null if the first record does not name them. */
  get bootstrapVoter(): Voter | null {
    const [first] = this.controls;
    return first?.index === 1 && first.control.control === 'epoch' ? first.control : null;
  }

  /** The ids of the logs from which this log was made by restores, oldest first. */
  get formerLogs(): readonly string[] {
    const control = this.controls[0]?.control;
    return (control?.control === 'epoch' && control.formerLogs) || [];
  }

  /** Whether the restore that made this log has erased entries. */
  get isErasedInRestore(): boolean {
    const control = this.controls[0]?.control;
    return control?.control === 'epoch' && control.erasedInRestore === true;
  }

  /** For each of `formerLogs`, the last epoch that can hold entries copied from that log. */
  get formerEpochs(): readonly number[] {
    const control = this.controls[0]?.control;
    const stored = (control?.control === 'epoch' && control.formerEpochs) || [];
    // A restore copies no force, so a forced epoch is this log's own. After `--same-log --until`, its number
    // can lie within the stored ones.
    const lastUnforced = this.lastEpochOfBranch(logIdOf(this.identity ?? ''));
    return this.formerLogs.map((_, at) => Math.min(stored[at] ?? lastUnforced, lastUnforced));
  }

  /**
   * Returns the epoch before the force with which this log has left `branch`, or infinity if it has not left
   * that branch.
   */
  lastEpochOfBranch(branch: Identity): number {
    const laterForces = branchesBetween(branch, this.identity ?? '');
    const force = this.forcedPositions().find(({ index }) => laterForces.includes(this.reignAt(index)));
    return force === undefined ? Number.POSITIVE_INFINITY : (this.epochAt(force.index) ?? 0) - 1;
  }

  /** Every node that was ever a voter of this log. */
  get everVoters(): ReadonlySet<string> {
    const names = new Set<string>();
    for (const { control } of this.controls)
      if (control.control === 'members') for (const { node } of control.voters) names.add(node);
    return names;
  }

  /**
   * Whether this log has a record with that index, epoch and reign. If so, it is equal up to there to every
   * other log that has the record (Raft: log matching).
   */
  has({ index, epoch, reign }: LogPosition): boolean {
    return this.epochAt(index) === epoch && this.reignAt(index) === reign;
  }

  /**
   * Finds the last position at which this log can agree with another log that has a record at `position`.
   * @returns null if the logs are equal up to `position`. Otherwise it returns the end of this log's highest
   * epoch that is not above `position.epoch`. An epoch with the same number but another reign is skipped.
   */
  partingPoint(position: LogPosition): EpochEnd | null {
    if (this.has(position)) return null;
    const end = this.endOfEpoch(position.epoch);
    const isOtherReign = end.epoch === position.epoch && end.reign !== position.reign;
    const { epoch, reign, index } = isOtherReign ? this.endOfEpoch(position.epoch - 1) : end;
    return { endEpoch: epoch, endReign: reign, endIndex: index };
  }

  /**
   * Returns the index after which this log must be truncated, given the `diverged` answer of another node.
   * This is the follower's half of KIP-595's truncation.
   */
  truncationIndexFor({ endEpoch, endReign, endIndex }: EpochEnd): number {
    const own = this.endOfEpoch(endEpoch);
    if (own.epoch !== endEpoch) return own.index;
    return own.reign === endReign ? Math.min(own.index, endIndex) : this.endOfEpoch(endEpoch - 1).index;
  }

  /**
   * Returns the last record of this log's highest epoch that is not above `epoch`, or index 0 if there is no
   * such epoch.
   */
  endOfEpoch(epoch: number): LogPosition {
    for (let at = this.epochs.length - 1; at >= 0; at -= 1) {
      const start = this.epochs[at];
      if (start !== undefined && start.epoch <= epoch) {
        const next = this.epochs[at + 1];
        const index = next === undefined ? this.lastIndex : next.index - 1;
        return { epoch: start.epoch, reign: start.reign, index };
      }
    }
    return { epoch: 0, reign: '', index: 0 };
  }

  private lastTrimAt(index: number): TrimControl | null {
    for (let at = lastAtOrBelow(this.controls, index); at >= 0; at -= 1) {
      const control = this.controls[at]?.control;
      if (control?.control === 'trim') return control;
    }
    return null;
  }

  private computeIdentity(): Identity | null {
    const [first] = this.epochs;
    if (first === undefined) return null;
    const forced = this.forcedPositions().flatMap(({ index, control }) => {
      const lost = control.control === 'epoch' ? (control.lost ?? []) : [];
      return [...lost, this.reignAt(index)];
    });
    // A force marks both its epoch record and its configuration, so its reign can occur twice.
    return [...new Set(forced)].reduce(branchOf, first.reign);
  }

  private forcedPositions(): ControlPosition[] {
    return this.controls.filter(({ control }) => control.forced === true);
  }

  toString(): string {
    return `log ${this.lastIndex}@${this.lastEpoch} seq ${this.lastSeq}`;
  }
}

/** Returns the facts with every trim but the last reduced to its index (`SupersededTrim`). */
export function withoutSupersededTrims(facts: OutlineFacts): OutlineFacts {
  const last = facts.controls.findLast(({ control }) => control.control === 'trim');
  const controls = facts.controls.map((position) =>
    position.control.control === 'trim' && position !== last ? { index: position.index, control: {} } : position,
  );
  return { ...facts, controls };
}

/** Returns the facts of `base`, followed by those facts of `later` that lie beyond the end of `base`. */
export function continuedFacts(base: OutlineFacts, later: OutlineFacts): OutlineFacts {
  const isLater = ({ index }: { readonly index: number }): boolean => index > base.lastIndex;
  const epochs = base.epochs.concat(later.epochs.filter(isLater));
  return { lastIndex: later.lastIndex, epochs, controls: base.controls.concat(later.controls.filter(isLater)) };
}

/** A read-only outline. */
export type OutlineView = Omit<LogOutline, 'append' | 'restore' | 'truncateAfter'>;

/**
 * Whether `ours` is at least as up to date as `theirs`, by the ends of the two logs (Raft §5.4.1). A later
 * branch is ahead of the branch that it began from, even if its epoch is lower. Foreign logs are not
 * comparable, and neither are logs that end in the same epoch number with different reigns. For those the
 * answer is false both ways.
 */
export function isAtLeastAsUpToDate(ours: LogEnd, theirs: LogEnd): boolean {
  if (ours.log !== theirs.log) return extendsLog(ours.log, theirs.log);
  if (ours.epoch !== theirs.epoch) return ours.epoch > theirs.epoch;
  return ours.reign === theirs.reign && ours.index >= theirs.index;
}

/** Returns the array index of the last of `positions` at or below `index`, or −1 if there is none. */
function lastAtOrBelow(positions: readonly { readonly index: number }[], index: number): number {
  let low = 0;
  let high = positions.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((positions[middle]?.index ?? Number.POSITIVE_INFINITY) <= index) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
