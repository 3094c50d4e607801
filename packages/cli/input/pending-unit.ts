/**
 * Collects the entries of one atomic append (a unit) in memory, for `rlog import` and `rlog append --bulk`.
 * It refuses a unit that is too large to send, and omits redundant expected versions to keep the request
 * short.
 */
import { getHeapStatistics } from 'node:v8';
import { contentLength, hasPosition } from '#protocol/entry';
import { sizeOf } from '../io/output';
import { InputError } from './input-error';
import type { InputEntry, InputUnit } from './produce';

/**
 * The most entries that a master accepts in one unit. It accepts one more if an entry stores a consumer's
 * position.
 */
const ENTRIES_MAX = 100_000;
/**
 * The limit on the size of a unit's request. The request is one string, which V8 limits to 512 MiB, and
 * sending it needs several copies on the heap.
 */
const BYTES_MAX = Math.min(500 * 2 ** 20, getHeapStatistics().heap_size_limit / 12);

/** An upper bound on the bytes of an entry's NDJSON line that are member names, punctuation and numbers. */
const FRAME_BYTES_MAX = 200;
/** The most bytes that one character takes in JSON, as in `\u0000`. */
const ESCAPED_BYTES_MAX = 6;

export class PendingUnit {
  private entries: InputEntry[] = [];
  /**
   * The size of the request so far. Measuring an entry is slow, so new entries only get an upper bound. They
   * are measured when the unit may have exceeded the limit.
   */
  private size = { measuredEntries: 0, measuredBytes: 0, unmeasuredBytesMax: 0 };
  /**
   * The version that each stream has after the entries so far. A stream is listed only if an expected version
   * has determined it.
   */
  private readonly versions = new Map<string, number>();

  constructor(private readonly bytesMax: number = BYTES_MAX) {}

  /**
   * Adds an entry. If the unit becomes too large, throws an `InputError` that names the unit's first line.
   */
  add(given: InputEntry): void {
    const entry = this.withoutImpliedVersion(given);
    const { line } = this.entries[0] ?? entry;
    this.entries.push(entry);
    if (this.hasTooManyEntries())
      throw new InputError(line, `begins an atomic append of over ${ENTRIES_MAX} entries, which no log accepts`);
    if (this.isTooLargeWith(entry))
      throw new InputError(
        line,
        `begins an atomic append of over ${sizeOf(this.bytesMax)}: split it (in an export, remove "part" from its lines), or raise --max-old-space-size in NODE_OPTIONS (for up to 500 MiB)`,
      );
  }

  /** Returns the unit in a list, or an empty list if there are no entries, and begins the next unit. */
  take(): [InputUnit] | [] {
    const [first, ...others] = this.entries;
    this.entries = [];
    this.size = { measuredEntries: 0, measuredBytes: 0, unmeasuredBytesMax: 0 };
    this.versions.clear();
    return first === undefined ? [] : [[first, ...others]];
  }

  private hasTooManyEntries(): boolean {
    const { entries } = this;
    if (entries.length <= ENTRIES_MAX) return false;
    return entries.length > ENTRIES_MAX + 1 || !entries.some(hasPosition);
  }

  private isTooLargeWith(added: InputEntry): boolean {
    const { size, entries, bytesMax } = this;
    size.unmeasuredBytesMax += FRAME_BYTES_MAX + ESCAPED_BYTES_MAX * (contentLength(added) + (added.id?.length ?? 0));
    if (size.measuredBytes + size.unmeasuredBytesMax <= bytesMax) return false;
    const bytes = size.measuredBytes + requestBytes(entries.slice(size.measuredEntries));
    this.size = { measuredEntries: entries.length, measuredBytes: bytes, unmeasuredBytesMax: 0 };
    return bytes > bytesMax;
  }

  /**
   * Removes an expected version that follows from an earlier entry of the unit. No other append can come
   * between the entries of a unit, so one condition for each stream is enough.
   */
  private withoutImpliedVersion(entry: InputEntry): InputEntry {
    const { stream, expectedVersion } = entry;
    if (stream === undefined) return entry;
    const implied = this.versions.get(stream);
    const before = expectedVersion ?? implied;
    if (before !== undefined) this.versions.set(stream, before + 1);
    return expectedVersion === implied ? { ...entry, expectedVersion: undefined } : entry;
  }
}

/** Returns the size of these entries as NDJSON, in bytes. */
export function requestBytes(entries: readonly InputEntry[]): number {
  return entries.reduce((sum, { line: _, ...entry }) => sum + Buffer.byteLength(JSON.stringify(entry)) + 1, 0);
}
