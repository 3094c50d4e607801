/**
 * Decides which entries a read of one stream returns, from the store's stream index and the log's outline.
 * The index works with record indexes, and this file translates them to and from seqs. A read either returns
 * the same as filtering the whole log would, or reports that one of those entries was trimmed.
 *
 * Versions have no gaps, so two lookups suffice to count a stream's entries between two seqs. The size of an
 * answer is therefore known before any entry is read.
 */
import type { OutlineView } from './log/outline';
import type { StreamPosting } from './stream';
import type { StreamRange } from './stream-index';

/** The stream index of a store, which works with record indexes. `StreamLookups` describes the methods. */
export interface StreamSource {
  readonly baseIndex: number;
  streamAt(stream: string, upToIndex: number): StreamPosting | null;
  positionAt(stream: string, upToIndex: number): number | null;
  streamPostings(stream: string, range: StreamRange): readonly StreamPosting[];
}

/** The seqs that a reader sees: from the first retained one to the head or the commit. */
export interface ReadWindow {
  readonly first: number;
  readonly end: number;
}

/** The newest entry of a stream. Both fields are 0 if the stream has no entry. */
interface StreamHead {
  readonly version: number;
  readonly seq: number;
}

/** The answer to `GET /streams/:name`. */
export interface StreamSummary extends StreamHead {
  readonly stream: string;
  /** The version of the first retained entry, or `version` + 1 if no entry is retained. */
  readonly firstVersion: number;
  /** The newest position, if the stream is a consumer's. Otherwise it is null. */
  readonly position: number | null;
}

/**
 * The page that a reader requests. `from` is the lowest seq of an ascending read, and the highest seq of a
 * descending read. Null means that the reader has set no bound.
 */
export interface PageRequest {
  readonly from: number | null;
  readonly limit: number | null;
  readonly order: StreamRange['order'];
}

/**
 * Describes an answer: it consists of the stream's `count` entries between the seqs `from` and `to`,
 * inclusive. The newest entry has the seq `to`, but `from` may be lower than the oldest entry's seq.
 */
export interface Page {
  readonly kind: 'range';
  readonly from: number;
  readonly to: number;
  readonly count: number;
  /** The `from` with which to request the next page, or null on the last page. */
  readonly next: number | null;
}

interface Trimmed {
  readonly kind: 'trimmed';
  readonly first: number;
  readonly firstVersion: number;
}

export const EMPTY_PAGE: Page = { kind: 'range', from: 1, to: 0, count: 0, next: null };
const UNWRITTEN: StreamHead = { version: 0, seq: 0 };

/** Looks up the streams of one log by seq. The methods pass on any error that the index throws. */
export class StreamLookup {
  constructor(
    private readonly index: StreamSource,
    private readonly outline: Pick<OutlineView, 'indexOf' | 'seqAt'>,
  ) {}

  /**
   * Returns the stream's newest entry up to `seq`, even if that entry was trimmed. `seq` must be visible, or
   * be the last trimmed seq.
   */
  headAt(stream: string, seq: number): StreamHead {
    const posting = this.index.streamAt(stream, this.indexAt(seq));
    return posting === null ? UNWRITTEN : { version: posting.version, seq: this.outline.seqAt(posting.index) };
  }

  /** @param head the stream's head at the end of the window; a caller that knows it saves a lookup */
  summary(stream: string, window: ReadWindow, head: StreamHead = this.headAt(stream, window.end)): StreamSummary {
    const { version, seq } = head;
    const firstVersion = this.lastTrimmed(stream, window).version + 1;
    return { stream, version, seq, firstVersion, position: this.index.positionAt(stream, this.indexAt(window.end)) };
  }

  /** Whether a trimmed entry of the stream has a seq of `from` or more. */
  isTrimmedFrom(stream: string, from: number, window: ReadWindow): boolean {
    return from < window.first && this.lastTrimmed(stream, window).seq >= from;
  }

  /**
   * Returns the seq at which a read from `version` begins. For a future version, that is the seq after the
   * stream's last entry. For a trimmed version whose seq is no longer known, it is 1.
   */
  startOf(stream: string, version: number, window: ReadWindow): number {
    const head = this.headAt(stream, window.end);
    if (version > head.version) return head.seq + 1;
    const trimmed = this.lastTrimmed(stream, window);
    if (version <= trimmed.version) return version === trimmed.version ? trimmed.seq : 1;
    return version === head.version ? head.seq : this.seqOfVersion(stream, version, { ...window, end: head.seq });
  }

  /** Returns the page that answers a finite read, or `trimmed` if the page would include a trimmed entry. */
  select(stream: string, request: PageRequest, window: ReadWindow): Page | Trimmed {
    const page =
      request.order === 'asc' ? this.ascending(stream, request, window) : this.descending(stream, request, window);
    return page ?? { kind: 'trimmed', first: window.first, firstVersion: this.lastTrimmed(stream, window).version + 1 };
  }

  /**
   * Returns the stream's head, and the seqs of up to `limit` entries from `version` on. The list is empty if
   * that version was trimmed or does not exist yet.
   */
  seqsFrom(stream: string, version: number, limit: number, window: ReadWindow): { head: StreamHead; seqs: number[] } {
    const head = this.headAt(stream, window.end);
    if (version > head.version || version <= this.lastTrimmed(stream, window).version) return { head, seqs: [] };
    const from = window.first;
    const to = head.seq;
    const count = head.version - version + 1;
    // Counting back from the head needs no search for the first seq.
    if (count <= limit) return { head, seqs: this.seqs(stream, { from, to, limit: count, order: 'desc' }).reverse() };
    return { head, seqs: this.seqs(stream, { from: this.startOf(stream, version, window), to, limit, order: 'asc' }) };
  }

  /**
   * Returns the seqs of the stream's entries in `scan`, whose bounds are seqs here. The list is empty if the
   * store has dropped one of those entries, or if the log ends below `scan.to`.
   */
  seqs(stream: string, scan: StreamRange): number[] {
    const { index, outline } = this;
    const from = outline.indexOf(scan.from);
    const to = outline.indexOf(scan.to);
    const { baseIndex } = index;
    if (from === null || to === null || to <= baseIndex) return [];
    const hasDroppedEntry = from <= baseIndex && (index.streamAt(stream, baseIndex)?.index ?? 0) >= from;
    if (hasDroppedEntry) return [];
    const postings = index.streamPostings(stream, { ...scan, from: Math.max(from, baseIndex + 1), to });
    return postings.map((posting) => outline.seqAt(posting.index));
  }

  /** Returns null if the page would include a trimmed entry. */
  private ascending(stream: string, { from: asked, limit }: PageRequest, window: ReadWindow): Page | null {
    if (this.isTrimmedFrom(stream, asked ?? 1, window)) return null;
    const from = Math.max(asked ?? 1, window.first);
    const head = this.headAt(stream, window.end);
    if (head.seq < from) return EMPTY_PAGE;
    const before = this.headAt(stream, from - 1).version;
    const count = head.version - before;
    if (limit === null || count <= limit) return { kind: 'range', from, to: head.seq, count, next: null };
    const to = this.seqOfVersion(stream, before + limit, { first: from, end: head.seq });
    return { kind: 'range', from, to, count: limit, next: to + 1 };
  }

  /** Returns null if the page would include a trimmed entry. */
  private descending(stream: string, { from: asked, limit }: PageRequest, window: ReadWindow): Page | null {
    const { first, end } = window;
    // `headAt` does not look below the last trimmed seq. A read from further down therefore counts as trimmed
    // if the stream has any trimmed entry.
    const highestSeq = Math.min(Math.max(asked ?? end, first - 1), end);
    const head = this.headAt(stream, highestSeq);
    if (head.version === 0) return EMPTY_PAGE;
    const count = Math.min(limit ?? head.version, head.version);
    const oldest = head.version - count + 1;
    if (oldest <= this.lastTrimmed(stream, window).version) return null;
    if (oldest === 1) return { kind: 'range', from: first, to: head.seq, count, next: null };
    const from = count === 1 ? head.seq : this.seqOfVersion(stream, oldest, { first, end: head.seq });
    return { kind: 'range', from, to: head.seq, count, next: from - 1 };
  }

  /**
   * Returns the seq of a version, which must lie in the window. It uses binary search, so that the cost does
   * not grow with the size of a page.
   */
  private seqOfVersion(stream: string, version: number, { first, end }: ReadWindow): number {
    let low = first;
    let high = end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      const head = this.headAt(stream, middle);
      if (head.version === version) return head.seq;
      if (head.version < version) low = middle + 1;
      else high = head.seq - 1;
    }
    return low;
  }

  /**
   * Returns the stream's newest trimmed entry. The lookup stops at `end`, because a node that is catching up
   * can know of a trim beyond the end of its own log.
   */
  private lastTrimmed(stream: string, { first, end }: ReadWindow): StreamHead {
    return first === 1 ? UNWRITTEN : this.headAt(stream, Math.min(first - 1, end));
  }

  /**
   * Returns the record index of `seq`, or the log's base if that is higher, because the stream index allows
   * no lookup below the base. The base can be a control record that follows the last dropped entry.
   */
  private indexAt(seq: number): number {
    return Math.max(this.outline.indexOf(seq) ?? 0, this.index.baseIndex);
  }
}
