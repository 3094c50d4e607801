/**
 * Defines the lookups of a stream index, and implements them in memory for the memory store and the
 * simulator. The index maps each stream to its *postings*: the record index and the version of each of its
 * entries. Places in the log are given as record indexes, and a `position` is a consumer's position.
 */
import { partitionPoint } from './partition-point';
import type { LogRecord } from './record';
import type { StreamPosting } from './stream';

/**
 * A range of record indexes, both ends inclusive. `limit` keeps the oldest entries with `asc`, and the newest
 * with `desc`.
 */
export interface StreamRange {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  readonly order: 'asc' | 'desc';
}

/** Lookups see every appended record, durable or not. */
export interface StreamLookups {
  /**
   * Returns the stream's newest entry at or below `upToIndex`, even if the store has dropped it, or null if
   * there is none. `upToIndex` must not be below the log's base.
   */
  streamAt(stream: string, upToIndex: number): StreamPosting | null;
  /**
   * Returns the newest consumer position that the stream stores at or below `upToIndex`, even if the store
   * has dropped that entry, or null if there is none. `upToIndex` must not be below the log's base.
   */
  positionAt(stream: string, upToIndex: number): number | null;
  /** Returns the stream's entries in a range, which must begin above the log's base. */
  streamPostings(stream: string, range: StreamRange): StreamPosting[];
}

interface Indexed {
  readonly index: number;
}

/**
 * A stream index in memory. It holds the postings of the retained entries, and of each stream's newest
 * dropped entry.
 */
export class StreamIndex implements StreamLookups {
  /** Each list is ascending by index, and never empty. */
  private readonly versions = new Map<string, StreamPosting[]>();
  private readonly positions = new Map<string, (Indexed & { readonly position: number })[]>();

  /** Adds the log's next record. A record without a stream is ignored. */
  add({ index, stream, version, position }: Pick<LogRecord, 'index' | 'stream' | 'version' | 'position'>): void {
    if (stream === undefined || version === undefined) return;
    push(this.versions, stream, { index, version });
    if (position !== undefined) push(this.positions, stream, { index, position });
  }

  streamAt(stream: string, upToIndex: number): StreamPosting | null {
    const postings = this.versions.get(stream) ?? [];
    return postings[countUpTo(postings, upToIndex) - 1] ?? null;
  }

  positionAt(stream: string, upToIndex: number): number | null {
    const postings = this.positions.get(stream) ?? [];
    return postings[countUpTo(postings, upToIndex) - 1]?.position ?? null;
  }

  streamPostings(stream: string, { from, to, limit, order }: StreamRange): StreamPosting[] {
    const postings = this.versions.get(stream) ?? [];
    const start = countUpTo(postings, from - 1);
    const end = countUpTo(postings, to);
    if (order === 'asc') return postings.slice(start, Math.min(end, start + limit));
    return postings.slice(Math.max(start, end - limit), end).reverse();
  }

  truncateAfter(index: number): void {
    for (const lists of [this.versions, this.positions]) {
      for (const [stream, postings] of lists) {
        postings.length = countUpTo(postings, index);
        if (postings.length === 0) lists.delete(stream);
      }
    }
  }

  /**
   * Forgets the records up to `index`, except for each stream's newest version and newest position among
   * them.
   */
  dropUpTo(index: number): void {
    for (const lists of [this.versions, this.positions])
      for (const postings of lists.values()) postings.splice(0, countUpTo(postings, index) - 1);
  }

  /** Returns an independent copy of the index that covers the records up to `index`. */
  copyUpTo(index: number): StreamIndex {
    const copy = new StreamIndex();
    for (const [stream, postings] of this.versions) copy.versions.set(stream, [...postings]);
    for (const [stream, postings] of this.positions) copy.positions.set(stream, [...postings]);
    copy.truncateAfter(index);
    return copy;
  }
}

function push<Posting>(lists: Map<string, Posting[]>, stream: string, posting: Posting): void {
  const postings = lists.get(stream);
  if (postings === undefined) lists.set(stream, [posting]);
  else postings.push(posting);
}

function countUpTo(postings: readonly Indexed[], index: number): number {
  return partitionPoint(0, postings.length, (at) => (postings[at] as Indexed).index <= index);
}
