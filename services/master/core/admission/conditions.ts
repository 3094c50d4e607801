/**
 * Checks the conditions of new entries and gives them their versions. The order is: the log's format,
 * `expectedSeq`, every `expectedVersion` of an entry or a check by its line, every `position`.
 *
 * A condition is compared with the end of the log, durable or not, in the step that would give the seq. So of
 * several appends that expect the same head or version, one leader appends one at most. The version is
 * written into the record, and followers decide nothing.
 *
 * Each stream is looked up once per call, and nothing is kept between calls.
 */
import { hasPosition, isPlainContent, type NewEntry } from '#protocol/entry';
import type { OutlineView } from '#protocol/log/outline';
import { type StreamPosting, UNIT_STREAMS_MAX } from '#protocol/stream';
import type { Check, StreamVersions } from '../append';
import type { Append, AppendAnswer } from '../events';

/**
 * The newest entry of a stream among all entries that the store was given, trimmed ones included.
 * Null: the stream was never written. `unreadable`: the store cannot tell.
 */
export type HeadOf = (stream: string) => StreamPosting | null | 'unreadable';

/** The facts about the log that conditions are compared with. */
export interface LogEnd {
  readonly outline: OutlineView;
  /** Seq up to which readers see the log; 0: no entry. */
  readonly head: number;
  /** Seq of the last entry of the log, durable or not; 0: none. */
  readonly lastSeq: number;
  /** Seq up to which entries are known to be committed. */
  readonly commit: number;
  /** How often the log was truncated. */
  readonly truncations: number;
  /** The stream's newest entry if it is not durable yet; otherwise null. */
  pendingHead(stream: string): StreamPosting | null;
}

/** The entries may be appended. */
export interface Admitted {
  readonly outcome: 'admitted';
  /** The versions, indexed by each entry's position in the append. An entry without a stream has none. */
  readonly versions: readonly (number | undefined)[];
  /** Of an atomic append that writes a stream. */
  readonly written?: StreamVersions | undefined;
}

/** A stream while the lines of one append are checked. */
interface Tally {
  /** Its newest entry in the log. */
  readonly head: StreamPosting;
  /** Its version, counting the lines so far. */
  version: number;
}

type Tallies = Map<string, Tally>;
type Unmet = Extract<AppendAnswer, { outcome: 'wrong-expected-version' | 'unreadable' }>;

const NO_CHECKS: readonly Check[] = [];
const NEVER_WRITTEN: StreamPosting = { index: 0, version: 0 };
const WITHOUT_STREAMS: Admitted = { outcome: 'admitted', versions: [] };

export class Conditions {
  constructor(
    private readonly log: LogEnd,
    private readonly storedHead: HeadOf,
  ) {}

  check({ entries, expectedSeq, checks = NO_CHECKS }: Append): Admitted | AppendAnswer {
    const { lastSeq: head } = this.log;
    const isPlain = checks.length === 0 && entries.every(isPlainContent);
    if (!isPlain && !this.isUpgraded) return { outcome: 'not-upgraded' };
    if ((expectedSeq ?? head) !== head) return { outcome: 'wrong-expected-seq', head };
    return isPlain ? WITHOUT_STREAMS : this.checkUnit(entries, checks);
  }

  /**
   * Admits separate appends up to the first one that fails `mayShare` or a condition; `check` says why.
   * `versions` has an item for each admitted entry.
   */
  checkPrefix(entries: readonly NewEntry[], mayShare: (entry: NewEntry, at: number) => boolean): Admitted {
    const { isUpgraded } = this;
    const { commit } = this.log;
    const tallies: Tallies = new Map();
    const versions: (number | undefined)[] = [];
    for (const entry of entries) {
      const { stream, expectedVersion, position = 0 } = entry;
      if (!mayShare(entry, versions.length) || !(isUpgraded || isPlainContent(entry)) || position > commit) break;
      const tally = stream === undefined ? undefined : this.expect(stream, expectedVersion, 1, tallies);
      if (tally !== undefined && 'outcome' in tally) break;
      versions.push(tally && ++tally.version);
    }
    return { outcome: 'admitted', versions };
  }

  private get isUpgraded(): boolean {
    const { outline } = this.log;
    return outline.formatAt(outline.lastIndex) !== 2;
  }

  private checkUnit(entries: readonly NewEntry[], checks: readonly Check[]): Admitted | AppendAnswer {
    const { commit } = this.log;
    const tallies: Tallies = new Map();
    const versions = new Array<number | undefined>(entries.length);
    const written = new Map<string, number>();
    for (let at = 0, checked = 0; at <= entries.length; at += 1) {
      for (let check = checks[checked]; check?.at === at; check = checks[++checked]) {
        const tally = this.expect(check.stream, check.expectedVersion, check.line, tallies);
        if ('outcome' in tally) return tally.outcome === 'unreadable' ? tally : { ...tally, isCheck: true };
      }
      const entry = entries[at];
      if (entry?.stream === undefined) continue;
      const tally = this.expect(entry.stream, entry.expectedVersion, at + 1, tallies);
      if ('outcome' in tally) return tally;
      versions[at] = ++tally.version;
      written.set(entry.stream, tally.version);
    }
    if (entries.some(({ position = 0 }) => position > commit)) return { outcome: 'position-ahead', commit };
    return { outcome: 'admitted', versions, written: written.size > 0 ? written : undefined };
  }

  /** The stream's tally, if it has the expected version. */
  private expect(stream: string, expected: number | undefined, line: number, tallies: Tallies): Tally | Unmet {
    const tally = this.tallyOf(stream, tallies);
    if (tally === 'unreadable') return { outcome: 'unreadable' };
    const { head, version } = tally;
    if ((expected ?? version) === version) return tally;
    return { outcome: 'wrong-expected-version', stream, version, seq: this.log.outline.seqAt(head.index), line };
  }

  private tallyOf(stream: string, tallies: Tallies): Tally | 'unreadable' {
    const known = tallies.get(stream);
    if (known !== undefined) return known;
    const head = this.log.pendingHead(stream) ?? this.storedHead(stream) ?? NEVER_WRITTEN;
    if (head === 'unreadable') return head;
    const tally = { head, version: head.version };
    tallies.set(stream, tally);
    return tally;
  }
}

/** Whether an atomic append names more streams than one step may look up, besides that of a position. */
export function hasTooManyStreams({ entries, separate, checks = NO_CHECKS }: Append): boolean {
  if (separate === true || entries.length + checks.length <= UNIT_STREAMS_MAX) return false;
  const free = entries.findLastIndex(hasPosition);
  const streams = new Set<string>();
  const isBeyond = ({ stream }: Check | NewEntry) =>
    stream !== undefined && streams.add(stream).size > UNIT_STREAMS_MAX;
  return entries.some((entry, at) => at !== free && isBeyond(entry)) || checks.some(isBeyond);
}
