/**
 * Defines the lookups of a stream index, and implements them in memory for the memory store and the
 * simulator. All positions in the log are record indexes.
 */
import { partitionPoint } from './partition-point';
import type { LogRecord } from './record';
import type { StreamPosting } from './stream';

/** Record indexes, both ends inclusive. With `desc`, `limit` keeps the newest. */
export interface StreamRange {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  readonly order: 'asc' | 'desc';
}

/** Lookups see every appended record, durable or not. */
export interface StreamLookups {
  /**
   * The stream's newest entry at or below `upToIndex`, even if it was dropped; null: none.
   * `upToIndex` must not be below the log's base.
   */
  streamAt(stream: string, upToIndex: number): StreamPosting | null;
  /** The newest position in the stream, under the same rules; null: none. */
  positionAt(stream: string, upToIndex: number): number | null;
  /** The stream's entries in a range, which must begin above the log's base. */
  streamPostings(stream: string, range: StreamRange): StreamPosting[];
}

interface Indexed {
  readonly index: number;
}

/** A stream index in memory. Its size follows the retained entries, plus one posting for each stream. */
export class StreamIndex implements StreamLookups {
  /** Each list is ascending by index, and never empty. */
  private readonly versions = new Map<string, StreamPosting[]>();
  private readonly positions = new Map<string, (Indexed & { readonly position: number })[]>();

  /** Adds the log's next record; one without a stream is ignored. */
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
    const [start, end] = [countUpTo(postings, from - 1), countUpTo(postings, to)];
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

  /** Keeps only each stream's newest version and position among the records up to `index`. */
  dropUpTo(index: number): void {
    for (const lists of [this.versions, this.positions])
      for (const postings of lists.values()) postings.splice(0, countUpTo(postings, index) - 1);
  }

  /** An independent index of the records up to `index`. */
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
