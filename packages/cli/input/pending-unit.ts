/** Collects the entries of one atomic append, within limits, in their shortest form. */
import { getHeapStatistics } from 'node:v8';
import { contentLength, hasPosition } from '#protocol/entry';
import { sizeOf } from '../output';
import type { InputEntry, InputUnit } from '../produce';
import { InputError } from './lines';

/** No master accepts more, besides one entry with a position. */
const ENTRIES_MAX = 100_000;
/** A request is one string, which V8 limits to 512 MiB, and sending it takes several copies. */
const BYTES_MAX = Math.min(500 * 2 ** 20, getHeapStatistics().heap_size_limit / 12);

/** Of a line: its names, punctuation and numbers; and of one character, as `\u0000`. */
const FRAME_BYTES_MAX = 200;
const ESCAPED_BYTES_MAX = 6;

export class PendingUnit {
  private entries: InputEntry[] = [];
  /** The exact size of the first entries, and an upper bound for the others, which is cheaper. */
  private size = { entries: 0, bytes: 0, othersMax: 0 };
  /** The version of each stream after the entries so far, where a condition has fixed it. */
  private readonly versions = new Map<string, number>();

  constructor(private readonly bytesMax: number = BYTES_MAX) {}

  /** @throws InputError for the unit's first line */
  add(given: InputEntry): void {
    const entry = this.withoutImpliedVersion(given);
    const { line } = this.entries[0] ?? entry;
    this.entries.push(entry);
    if (this.entries.length > ENTRIES_MAX && this.entries.length > ENTRIES_MAX + Number(this.entries.some(hasPosition)))
      throw new InputError(line, `begins an atomic append of over ${ENTRIES_MAX} entries, which no log accepts`);
    if (this.isTooLargeWith(entry))
      throw new InputError(
        line,
        `begins an atomic append of over ${sizeOf(this.bytesMax)}: split it (in an export, remove "part" from its lines), or raise --max-old-space-size in NODE_OPTIONS (for up to 500 MiB)`,
      );
  }

  /** Returns the unit, unless it is empty, and begins the next. */
  take(): [InputUnit] | [] {
    const [first, ...others] = this.entries;
    this.entries = [];
    this.size = { entries: 0, bytes: 0, othersMax: 0 };
    this.versions.clear();
    return first === undefined ? [] : [[first, ...others]];
  }

  private isTooLargeWith(added: InputEntry): boolean {
    const { size, entries, bytesMax } = this;
    size.othersMax += FRAME_BYTES_MAX + ESCAPED_BYTES_MAX * (contentLength(added) + (added.id?.length ?? 0));
    if (size.bytes + size.othersMax <= bytesMax) return false;
    const bytes = size.bytes + requestBytes(entries.slice(size.entries));
    this.size = { entries: entries.length, bytes, othersMax: 0 };
    return bytes > bytesMax;
  }

  /** Nothing can come between the entries, so one condition for each stream is enough. */
  private withoutImpliedVersion(entry: InputEntry): InputEntry {
    const { stream, expectedVersion } = entry;
    if (stream === undefined) return entry;
    const implied = this.versions.get(stream);
    const before = expectedVersion ?? implied;
    if (before !== undefined) this.versions.set(stream, before + 1);
    return expectedVersion === implied ? { ...entry, expectedVersion: undefined } : entry;
  }
}

/** The size of these entries as NDJSON. */
export function requestBytes(entries: readonly InputEntry[]): number {
  return entries.reduce((sum, { line: _, ...entry }) => sum + Buffer.byteLength(JSON.stringify(entry)) + 1, 0);
}
