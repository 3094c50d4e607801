/**
 * Checks the conditions of an append (optimistic concurrency), and gives each entry its version within its
 * stream.
 *
 * The conditions are checked in this order:
 *
 * 1. The log ends at `expectedSeq`.
 * 2. Each `expectedVersion` matches, in the order of the request's lines. A line is an entry or a *check*,
 *    which tests a stream's version without writing to the stream.
 * 3. No consumer's `position` is beyond the commit.
 *
 * The conditions are compared with the end of the log, durable or not, in the same step that assigns the
 * seqs. So if several appends expect the same seq or version, a leader accepts at most one of them. The
 * version is written into the record, and followers check nothing.
 *
 * Each stream is looked up once per call, and nothing is cached between calls.
 */
import { hasPosition, type NewEntry } from '#protocol/entry';
import type { OutlineView } from '#protocol/log/outline';
import { type StreamPosting, UNIT_STREAMS_MAX } from '#protocol/stream';
import type { Check, StreamVersions } from '../append';
import type { Append, AppendAnswer } from '../events';

/**
 * Returns the stream's newest entry in the store, even if that entry has been trimmed. Returns null if the
 * stream was never written, and `unreadable` if the store cannot tell.
 */
export type HeadOf = (stream: string) => StreamPosting | null | 'unreadable';

/** The facts about the log that conditions are compared with. */
export interface LogEnd {
  readonly outline: OutlineView;
  /** The seq of the last durable entry, up to which readers see the log, or 0 if there is none. */
  readonly head: number;
  /** The seq of the last entry, durable or not, or 0 if there is none. */
  readonly lastSeq: number;
  /** The seq up to which entries are known to be committed. */
  readonly commit: number;
  /** The number of times that the log has been truncated. */
  readonly truncations: number;
  /** Returns the stream's newest entry if that entry is not durable yet, and null otherwise. */
  pendingHead(stream: string): StreamPosting | null;
}

/** The verdict that the entries may be appended. */
export interface Admitted {
  readonly outcome: 'admitted';
  /** The version of each entry, in the order of the append. An entry without a stream has no version. */
  readonly versions: readonly (number | undefined)[];
  /**
   * The last version that the append gives each stream. Only an atomic append that writes a stream has this
   * field.
   */
  readonly written?: StreamVersions | undefined;
}

/** The state of a stream while the lines of one append are checked. */
interface Tally {
  /** The stream's newest entry in the log. */
  readonly head: StreamPosting;
  /** The stream's version, including the entries of this append that have been checked so far. */
  version: number;
}

type Tallies = Map<string, Tally>;
type Unmet = Extract<AppendAnswer, { outcome: 'wrong-expected-version' | 'unreadable' }>;

const NO_CHECKS: readonly Check[] = [];
const NEVER_WRITTEN: StreamPosting = { index: 0, version: 0 };

export class Conditions {
  constructor(
    private readonly log: LogEnd,
    private readonly storedHead: HeadOf,
  ) {}

  /** Checks an atomic append, and returns either its versions or the first condition that is not met. */
  check({ entries, expectedSeq, checks = NO_CHECKS }: Append): Admitted | AppendAnswer {
    const { lastSeq } = this.log;
    if ((expectedSeq ?? lastSeq) !== lastSeq) return { outcome: 'wrong-expected-seq', head: lastSeq };
    return this.checkUnit(entries, checks);
  }

  /**
   * Admits independent appends up to the first one that fails `mayShare` or a condition. The result has one
   * item in `versions` for each admitted entry. To learn which condition an entry fails, pass it to `check`.
   * @param mayShare returns whether an entry can get the same outcome as the entries before it, apart from
   * its conditions. The caller decides all admitted entries together.
   */
  checkPrefix(entries: readonly NewEntry[], mayShare: (entry: NewEntry, at: number) => boolean): Admitted {
    const { commit } = this.log;
    const tallies: Tallies = new Map();
    const versions: (number | undefined)[] = [];
    for (const entry of entries) {
      const { stream, expectedVersion, position = 0 } = entry;
      if (!mayShare(entry, versions.length)) break;
      if (position > commit) break;
      // Each entry is an append of its own, so it is line 1.
      const tally = stream === undefined ? undefined : this.expect(stream, expectedVersion, 1, tallies);
      if (tally !== undefined && 'outcome' in tally) break;
      versions.push(tally === undefined ? undefined : ++tally.version);
    }
    return { outcome: 'admitted', versions };
  }

  private checkUnit(entries: readonly NewEntry[], checks: readonly Check[]): Admitted | AppendAnswer {
    const { commit } = this.log;
    const tallies: Tallies = new Map();
    const versions = new Array<number | undefined>(entries.length);
    const written = new Map<string, number>();
    // Each turn handles the checks that precede entry `at`, and then that entry. The last turn handles only
    // the checks that follow the last entry.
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

  /**
   * Returns the stream's tally if the stream has the expected version or none is expected, and the failure
   * otherwise.
   */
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

/**
 * Returns whether an atomic append names more streams than one step may look up.
 *
 * One entry with a position does not count. A consumer adds that entry to its handler's output, and output
 * that is just within the limit must not fail because of it.
 */
export function hasTooManyStreams({ entries, separate, checks = NO_CHECKS }: Append): boolean {
  if (separate === true || entries.length + checks.length <= UNIT_STREAMS_MAX) return false;
  const exemptAt = entries.findLastIndex(hasPosition);
  const streams = new Set<string>();
  const exceedsLimit = ({ stream }: Check | NewEntry) =>
    stream !== undefined && streams.add(stream).size > UNIT_STREAMS_MAX;
  return entries.some((entry, at) => at !== exemptAt && exceedsLimit(entry)) || checks.some(exceedsLimit);
}
