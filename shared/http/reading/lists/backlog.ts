/**
 * Measures how far a consumer is behind the committed log, for `GET /consumers` and the metrics.
 *
 * Commit minus position would be wrong: bookkeeping is no input, and neither are entries that a consumer
 * filters out. The input after the position is therefore read. One measurement reads a bounded part and
 * the next one continues; until then, unread entries count as input.
 */
import { isBookkeeping, isRetirement } from '#protocol/bookkeeping';
import { type ConsumerInput, consumerInputIn, isInputOf } from '#protocol/consumer-input';
import type { Identity } from '#protocol/identity';
import { scanFields } from '#protocol/line/scanner';
import { entryOf, entryWithoutHeadersOf } from '#protocol/record';
import { POSITION_BYTES_MAX } from '#protocol/stream';
import type { ReadWindow, StreamSummary } from '#protocol/stream-lookup';
import { CHUNK_BYTES } from '../limits/chunks';
import type { LogReader } from '../log-reader';
import { readScan } from '../scan';

/** Fences and foreign entries that may follow the last position entry. */
const SEARCHED_MAX = 100;

/** What is known of the input after a consumer's position. */
export interface Backlog {
  readonly log: Identity | null;
  /** Seq of the last entry in the consumer's stream. */
  readonly seq: number;
  /** Null: the consumer has never run. */
  readonly position: number | null;
  /** Null: not known, so the whole log counts. */
  readonly input: ConsumerInput | null;
  readonly isRetired: boolean;
  /** First seq that has not been examined. */
  readonly next: number;
  /** Unprocessed entries below `next`. */
  readonly count: number;
  /** Entries from `next` on that may be input. */
  readonly unread: number;
  /** All of those are input. */
  readonly isCounted: boolean;
  /** When the oldest unprocessed entry was appended; null: none was read; -Infinity: it was trimmed unread. */
  readonly oldestMs: number | null;
  /** Input after the position was trimmed. */
  readonly isTrimmed: boolean;
}

interface Measured {
  readonly summary: StreamSummary;
  /** Replaces the stream that the consumer's entries name. */
  readonly stream?: string | null;
  /** The result of the last measurement. */
  readonly known: Backlog | undefined;
}

/** The backlog in this window, without reading input. Rejects like a lookup or a read. */
export async function backlogOf(reader: LogReader, window: ReadWindow, measured: Measured): Promise<Backlog> {
  const { summary, stream = null } = measured;
  const { seq, position } = summary;
  const { log } = reader.position();
  const known = measured.known?.log === log ? measured.known : undefined;
  const { input: said, isRetired } = known?.seq === seq ? known : await factsOf(reader, summary, window);
  const named = said ?? known?.input ?? null;
  const input = stream === null ? named : { ...named, stream };
  const isSame =
    known?.position === position && (known.input === input || JSON.stringify(known.input) === JSON.stringify(input));
  if (isSame && known.next <= window.end + 1) return counted({ ...known, seq, isRetired }, reader, window);
  const after = position === null ? window.first : position + 1;
  // The index knows the consumer's own position entry even after a trim.
  const next = after === seq ? after + 1 : after;
  return counted({ log, seq, position, input, isRetired, next, count: 0, oldestMs: null }, reader, window);
}

/** The backlog after reading one more chunk of it, and the bytes of that. */
export async function readOn(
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
  const records = await readScan(reader, scan, CHUNK_BYTES);
  const unprocessed = records.filter(({ bytes }) =>
    isInputOf(input, scanFields(bytes, 0) ?? entryWithoutHeadersOf(bytes)),
  );
  const [oldest] = unprocessed;
  const read = {
    ...backlog,
    next: (records.at(-1)?.seq ?? next - 1) + 1,
    count: count + unprocessed.length,
    oldestMs: oldestMs ?? (oldest === undefined ? null : Date.parse(entryOf(oldest.bytes).ts)),
  };
  const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
  return { backlog: await counted(read, reader, window), bytes };
}

/** The input that the last position entry names, or else the store or a fence; null if none does, or no filter is so long. */
async function factsOf(
  reader: LogReader,
  { stream, seq }: StreamSummary,
  { first }: ReadWindow,
): Promise<Pick<Backlog, 'input' | 'isRetired'>> {
  const kept = reader.consumers.factsOf(stream, seq);
  if (seq === 0) return kept;
  let records = await reader.readAt([seq], 1);
  if (records[0]?.position === undefined && seq >= first)
    records = await readScan(reader, { stream, from: first, to: seq, limit: SEARCHED_MAX, order: 'desc' }, CHUNK_BYTES);
  const entries = records.map(({ bytes }) => entryWithoutHeadersOf(bytes));
  if (entries[0] === undefined) return kept;
  const fence = kept.input === null ? entries.find((entry) => isBookkeeping(entry) && !isRetirement(entry)) : undefined;
  const naming = entries.find(({ position }) => position !== undefined) ?? fence;
  const named = naming === undefined ? kept.input : consumerInputIn(naming.message);
  const [input, isRetired] = [
    JSON.stringify(named).length > POSITION_BYTES_MAX ? null : named,
    isRetirement(entries[0]),
  ];
  // A search, and a checkpoint of 0.5.0, give the store only the name.
  if (input !== null || isRetired)
    reader.consumers.note(stream, seq, { input: input && JSON.stringify(input), isRetired, since: seq });
  return { input, isRetired };
}

/**
 * Skips what was trimmed, and counts the rest by the index. Trimmed input counts in full only for a
 * consumer of the whole log. For others, how much matched is unknown.
 */
function counted(
  backlog: Omit<Backlog, 'unread' | 'isCounted' | 'isTrimmed'>,
  reader: LogReader,
  { end }: ReadWindow,
): Promise<Backlog> {
  const { streams } = reader;
  const { stream, prefix, types } = backlog.input ?? {};
  const isUnfiltered = prefix === undefined && types === undefined;
  return reader.lookUp(() => {
    const { first, lastInput } = reader.position();
    const window = { first, end: Math.max(end, first - 1) };
    const isLostFrom = (from: number): boolean =>
      from < first && from <= lastInput && (stream === undefined || streams.isTrimmedFrom(stream, from, window));
    const lost = !isLostFrom(backlog.next)
      ? 0
      : stream === undefined && isUnfiltered
        ? lastInput - backlog.next + 1
        : 1;
    const next = Math.max(backlog.next, first);
    const source = stream === undefined || next > end ? null : streams.summary(stream, window);
    const unread = source === null ? end - next + 1 : source.version - streams.headAt(source.stream, next - 1).version;
    const oldestMs = backlog.oldestMs ?? (lost > 0 ? Number.NEGATIVE_INFINITY : null);
    const { position, seq } = backlog;
    return {
      ...backlog,
      next,
      count: backlog.count + lost,
      unread: Math.max(0, unread),
      isCounted: unread <= 0 || (isUnfiltered && source?.position === null),
      oldestMs,
      isTrimmed: position !== null && isLostFrom(position + 1 === seq ? seq + 1 : position + 1),
    };
  });
}
