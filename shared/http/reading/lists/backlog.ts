/**
 * Measures how far a consumer is behind the committed log, for `GET /consumers` and the metrics. The
 * *backlog* is the consumer's input after its position.
 *
 * The commit minus the position would overstate the backlog. It includes the entries that the consumer
 * filters out, and *bookkeeping* (the positions and fences of consumers). The entries after the position are
 * therefore read, unless the filter index rules them out. One measurement reads only a bounded part, and the next measurement continues from there.
 * Until an entry has been read, it counts as input.
 */
import { isBookkeeping, isRetirement } from '#protocol/bookkeeping';
import {
  type ConsumerInput,
  consumerInputIn,
  type DeclaredInput,
  isInputOf,
  prefixesOf,
} from '#protocol/consumer-input';
import type { Identity } from '#protocol/identity';
import { entryOf, entryWithoutHeadersOf } from '#protocol/record';
import { POSITION_BYTES_MAX } from '#protocol/stream';
import type { ReadWindow, StreamSummary } from '#protocol/stream-lookup';
import { readNarrowed } from '../filters/narrowing';
import { CHUNK_BYTES } from '../limits/chunks';
import type { LogReader } from '../log-reader';
import { readScan } from '../scan';

/**
 * The maximum number of entries that are searched backwards for a consumer's last position entry. Fences and
 * the entries of other writers may follow that entry in the consumer's stream.
 */
const SEARCHED_MAX = 100;

/** The state of a measurement. The consumer's lag is `count` + `unread`. */
export interface Backlog {
  readonly log: Identity | null;
  /** Seq of the last entry in the consumer's stream. */
  readonly seq: number;
  /** The last seq that the consumer has processed, or null if it has never stored a position. */
  readonly position: number | null;
  /** The consumer's filter, or null if it is not known. The whole log then counts as input. */
  readonly input: DeclaredInput | null;
  /** Whether the last entry in the consumer's stream is the fence of `rlog consumer retire`. */
  readonly isRetired: boolean;
  /** First seq that has not been examined. */
  readonly next: number;
  /** The number of unprocessed input entries below `next`. */
  readonly count: number;
  /** The number of entries from `next` on that may be input. */
  readonly unread: number;
  /** Whether all `unread` entries are known to be input, so that counting them needs no read. */
  readonly isCounted: boolean;
  /**
   * The time at which the oldest unprocessed entry was appended, in milliseconds since 1970. It is null if no
   * such entry has been read, and -Infinity if the entry was trimmed before it was read.
   */
  readonly oldestMs: number | null;
  /** Whether entries after the position that may have been input were trimmed. */
  readonly isTrimmed: boolean;
}

interface Measured {
  /** The summary of the consumer's own stream. */
  readonly summary: StreamSummary;
  /**
   * The input stream from `WATCHED_CONSUMERS`, which overrides the stream that the consumer's entries name.
   */
  readonly stream?: string | null;
  /** The result of the last measurement. */
  readonly known: Backlog | undefined;
}

/**
 * Returns the backlog in this window, without reading any input. The last measurement is continued if the
 * log, the position and the input are unchanged. Rejects if a lookup or a read fails.
 */
export async function backlogOf(reader: LogReader, window: ReadWindow, measured: Measured): Promise<Backlog> {
  const { summary, stream = null } = measured;
  const { seq, position } = summary;
  const { log } = reader.position();
  const previous = measured.known?.log === log ? measured.known : undefined;
  const facts = previous?.seq === seq ? previous : await factsOf(reader, summary, window);
  const { isRetired } = facts;
  const declaredInput = facts.input ?? previous?.input ?? null;
  const input = stream === null ? declaredInput : { ...declaredInput, stream };
  const isUnchanged = previous?.position === position && isSameInput(previous.input, input);
  // If the last measurement has read past the end of this window, its count may include entries outside it.
  const canContinue = isUnchanged && previous.next <= window.end + 1;
  if (canContinue) return withCounts({ ...previous, seq, isRetired }, reader, window);
  const next = skipOwnEntry(position === null ? window.first : position + 1, seq);
  return withCounts({ log, seq, position, input, isRetired, next, count: 0, oldestMs: null }, reader, window);
}

function isSameInput(a: ConsumerInput | null, b: ConsumerInput | null): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

/**
 * Returns `from`, or the seq after it if `from` is the last entry of the consumer's own stream (`ownSeq`).
 * The index knows that seq even after a trim, so trimming the entry does not look like lost input.
 */
function skipOwnEntry(from: number, ownSeq: number): number {
  return from === ownSeq ? from + 1 : from;
}

/**
 * Reads one more chunk of the backlog, of at most `limit` entries. Returns the new state and the bytes that
 * were read.
 */
export async function readMoreBacklog(
  backlog: Backlog,
  reader: LogReader,
  window: ReadWindow,
  limit = backlog.unread,
): Promise<{ readonly backlog: Backlog; readonly bytes: number }> {
  const { next, count, oldestMs } = backlog;
  const input = backlog.input ?? {};
  const scan = {
    stream: input.stream ?? null,
    from: next,
    to: window.end,
    limit,
    order: 'asc',
  } as const;
  const selector = { prefixes: prefixesOf(input), types: input.types };
  const { bytes, entries, reached } = await readNarrowed(reader, scan, { selector });
  const unprocessed = entries.filter(({ fields }) => isInputOf(input, fields));
  const [oldest] = unprocessed;
  const read = {
    ...backlog,
    next: reached === 0 ? next : reached + 1,
    count: count + unprocessed.length,
    oldestMs: oldestMs ?? (oldest ? Date.parse(entryOf(bytes.subarray(oldest.start, oldest.end)).ts) : null),
  };
  return { backlog: await withCounts(read, reader, window), bytes: bytes.length };
}

/**
 * Finds the consumer's input, and whether the consumer is retired. The input comes from the last position
 * entry, or else from the store's list of consumers, or else from a fence. It is null if none of these states
 * it, or if it is longer than any valid filter.
 */
async function factsOf(
  reader: LogReader,
  { stream, seq }: StreamSummary,
  { first }: ReadWindow,
): Promise<Pick<Backlog, 'input' | 'isRetired'>> {
  const stored = reader.consumers.factsOf(stream, seq);
  // The consumer's stream has no entry.
  if (seq === 0) return stored;
  let records = await reader.readAt([seq], 1);
  // If the stream's last entry is retained but stores no position, the stream is searched backwards.
  if (records[0]?.position === undefined && seq >= first)
    records = await readScan(reader, { stream, from: first, to: seq, limit: SEARCHED_MAX, order: 'desc' }, CHUNK_BYTES);
  const entries = records.map(({ bytes }) => entryWithoutHeadersOf(bytes));
  if (entries[0] === undefined) return stored;
  const fence =
    stored.input === null ? entries.find((entry) => isBookkeeping(entry) && !isRetirement(entry)) : undefined;
  const namingEntry = entries.find(({ position }) => position !== undefined) ?? fence;
  const named = namingEntry === undefined ? stored.input : consumerInputIn(namingEntry.message);
  const input = JSON.stringify(named).length > POSITION_BYTES_MAX ? null : named;
  const isRetired = isRetirement(entries[0]);
  // The store's list may know only the consumer's name, if the name comes from a search (name-search.ts) or
  // from a checkpoint of release 0.5.0. So the facts that were read here are added to the list.
  if (input !== null || isRetired)
    reader.consumers.note(stream, seq, { input: input && JSON.stringify(input), isRetired, since: seq });
  return { input, isRetired };
}

/**
 * Completes a backlog: skips the trimmed entries, and counts the unread entries with the index. Trimmed input
 * is counted in full only for an unfiltered consumer of the whole log. For other consumers it counts as one
 * entry, because the number of matches is unknown.
 */
function withCounts(
  backlog: Omit<Backlog, 'unread' | 'isCounted' | 'isTrimmed'>,
  reader: LogReader,
  { end }: ReadWindow,
): Promise<Backlog> {
  const { streams } = reader;
  const { stream, prefix, types } = backlog.input ?? {};
  const isUnfiltered = prefix === undefined && types === undefined;
  return reader.lookUp(() => {
    // `lastTrimmedInput` is the highest trimmed seq that may have been input for any consumer. The trimmed
    // entries above it were bookkeeping, so no consumer has missed them.
    const { first, lastInput: lastTrimmedInput } = reader.position();
    const window = { first, end: Math.max(end, first - 1) };
    const mayHaveLostInputFrom = (from: number): boolean =>
      from < first && from <= lastTrimmedInput && (stream === undefined || streams.isTrimmedFrom(stream, from, window));
    const readsEverything = stream === undefined && isUnfiltered;
    const trimmedCount = readsEverything ? lastTrimmedInput - backlog.next + 1 : 1;
    const lost = mayHaveLostInputFrom(backlog.next) ? trimmedCount : 0;
    const next = Math.max(backlog.next, first);
    const inputStream = stream === undefined || next > end ? null : streams.summary(stream, window);
    const unread =
      inputStream === null
        ? end - next + 1
        : inputStream.version - streams.headAt(inputStream.stream, next - 1).version;
    const oldestMs = backlog.oldestMs ?? (lost > 0 ? Number.NEGATIVE_INFINITY : null);
    const { position, seq } = backlog;
    return {
      ...backlog,
      next,
      count: backlog.count + lost,
      unread: Math.max(0, unread),
      // If the input stream has no position entry, it is assumed to be no consumer's own stream, and so to
      // have no bookkeeping. Without a filter, all its entries are then input.
      isCounted: unread <= 0 || (isUnfiltered && inputStream?.position === null),
      oldestMs,
      isTrimmed: position !== null && mayHaveLostInputFrom(skipOwnEntry(position + 1, seq)),
    };
  });
}
