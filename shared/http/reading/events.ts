/**
 * Formats the server-sent events of a tail: entries, resets, progress reports and errors. The id of an event
 * is a resume token (#protocol/resume-token), which the client sends back as `Last-Event-ID` when it
 * reconnects.
 */
import { isBookkeeping, trimmedRange } from '#protocol/bookkeeping';
import { ownBytes } from '#protocol/own-bytes';
import type { LogRecord } from '#protocol/record';
import { type ReignRun, type ResetReason, reignRunAt, tokenAt, tokenRest, tokenText } from '#protocol/resume-token';
import { escapeLineBreaks } from '../line-breaks';
import { type Problem, problemBody } from '../problem';
import type { Progress } from './filters/progress';
import type { Slice, SliceEntry } from './filters/slices';
import { CHUNK_BYTES } from './limits/chunks';
import type { LogReader, ReaderPosition } from './log-reader';
import { type EntryScan, joinLines, readScan } from './scan';
import type { Staleness } from './staleness';

/** An empty comment line, which keeps a silent connection open (HTML standard, server-sent events). */
export const COMMENT = ':\n\n';
const LINE_FEED = 0x0a;

/** Entries that are formatted as events, ready to be written to a response. */
export interface EventChunk {
  readonly bytes: Buffer;
  /** Number of entries in `bytes`. */
  readonly count: number;
  /** The seq of the last entry in `bytes`, or 0 if there is none. */
  readonly last: number;
  /**
   * How far the log was scanned, including the entries that the tail omits. It is absent if the tail omits
   * nothing, so that the scan ends at `last`.
   */
  readonly scanned?: Progress;
}

export const NOTHING: EventChunk = { bytes: Buffer.alloc(0), count: 0, last: 0 };

/**
 * Reads about `maxBytes` of the entries with the seqs `from` to `to`, and formats them as events. The chunk
 * is empty if the first entry is gone. If the log is truncated during the read, the caller must drop the
 * result, because its ids may belong to other entries. Rejects with a `StorageError`.
 */
export async function readEvents(
  reader: LogReader,
  from: number,
  to: number,
  maxBytes = CHUNK_BYTES,
): Promise<EventChunk> {
  const { bytes, count } = await reader.readJoined({ from, to, maxBytes, separator: LINE_FEED });
  const position = reader.position();
  const prefixes: string[] = [];
  for (let next = from; next < from + count;) {
    const run = reignRunAt(reader.outline, next);
    if (run === null) return NOTHING;
    const end = Math.min(run.last + 1, from + count);
    const afterSeq = `${idSuffixOf(run, position)}\ndata: `;
    for (; next < end; next += 1) prefixes.push(`id: ${next}${afterSeq}`);
  }
  const lines = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return { bytes: interleaved(prefixes, lines), count, last: count === 0 ? 0 : from + count - 1 };
}

/** Reads the first entries of an ascending scan of one stream as events. The rules of `readEvents` apply. */
export async function readStreamEvents(reader: LogReader, scan: EntryScan, maxBytes: number): Promise<EventChunk> {
  return eventsOf(reader, await readScan(reader, scan, maxBytes));
}

/**
 * Returns the events for the first `limit` matches in a slice, which is a chunk of decoded entries. The
 * entries must be in ascending order.
 */
export function matchingEvents(
  reader: LogReader,
  { bytes, entries }: Slice,
  { isMatch, limit }: { readonly isMatch: (line: SliceEntry) => boolean; readonly limit: number },
): EventChunk {
  const records = [];
  const scanned = { seq: 0, input: 0 };
  for (const line of entries) {
    const { fields, start, end } = line;
    scanned.seq = fields.seq;
    // A consumer stores no new position for bookkeeping alone, so `input` counts only the other entries.
    if (!isBookkeeping(fields)) scanned.input = fields.seq;
    if (isMatch(line)) records.push({ seq: fields.seq, bytes: bytes.subarray(start, end) });
    if (records.length === limit) break;
  }
  if (records.length === 0) return { ...NOTHING, scanned };
  const events = eventsOf(reader, records);
  return events === NOTHING ? NOTHING : { ...events, scanned };
}

/** Formats the records as events. Returns `NOTHING` if the log no longer has one of their seqs. */
function eventsOf(reader: LogReader, records: readonly Pick<LogRecord, 'seq' | 'bytes'>[]): EventChunk {
  const position = reader.position();
  const prefixes: string[] = [];
  let run: ReignRun | null = null;
  let afterSeq = '';
  for (const { seq } of records) {
    if (run === null || seq > run.last) {
      run = reignRunAt(reader.outline, seq);
      if (run === null) return NOTHING;
      afterSeq = idSuffixOf(run, position);
    }
    prefixes.push(`id: ${seq}${afterSeq}\ndata: `);
  }
  const bytes = interleaved(prefixes, joinLines(records, LINE_FEED));
  return { bytes, count: records.length, last: records.at(-1)?.seq ?? 0 };
}

/**
 * Builds one event from each prefix (`id: …\ndata: `) and the next line of `lines`, and ends it with an empty
 * line.
 */
function interleaved(prefixes: readonly string[], lines: Buffer): Buffer {
  const size = prefixes.reduce((sum, { length }) => sum + length + 1, lines.length);
  const events = Buffer.allocUnsafe(size);
  let end = 0;
  let start = 0;
  for (const prefix of prefixes) {
    const lineEnd = lines.indexOf(LINE_FEED, start) + 1;
    end += events.write(prefix, end, 'latin1');
    end += lines.copy(events, end, start, lineEnd);
    events[end++] = LINE_FEED;
    start = lineEnd;
  }
  // Hundreds of small chunks can wait in the response to a reader that has stalled.
  const { buffer, byteOffset, length } = ownBytes(escapeLineBreaks(events));
  return Buffer.from(buffer, byteOffset, length);
}

/** An instruction to the client to drop its entries from the seq `from` on. The tail continues at `from`. */
export interface Reset {
  readonly reason: ResetReason;
  readonly from: number;
}

/**
 * Returns the event that tells a client to drop every entry from the seq `from` on.
 *
 * The event's id is the token of the last entry that the client keeps. If the connection breaks now, the
 * client therefore resumes at `from` on any node. If the client keeps nothing, the id is a token with seq 0.
 * With an empty id, the client would instead reconnect at the start that its URL names.
 *
 * A client that has resumed with a plain seq instead of a token may keep an entry that this node lacks. The
 * id is then only the seq of that entry.
 */
export function resetEvent({ reason, from }: Reset, reader: LogReader): string {
  const position = reader.position();
  const kept = from - 1 > position.head ? null : tokenAt(from - 1, position, reader.outline);
  const id = kept === null ? `${from - 1}` : tokenText(kept);
  // `logHead` is the head of the master's log, which may be ahead of this node's.
  const head = Math.max(position.head, position.logHead ?? 0);
  // The trimmed entries after `lastInput` were bookkeeping. A consumer that has got that far misses nothing.
  const lastInput = reason === 'trimmed' ? trimmedRange(position).lastInput : undefined;
  return `event: reset\nid: ${id}\ndata: ${JSON.stringify({ reason, from, head, lastInput })}\n\n`;
}

/**
 * Returns the event that tells a client how far a filtered tail has scanned. Its id resumes after that seq.
 */
export function progressEvent(progress: Progress, reader: LogReader): string {
  const token = tokenAt(progress.seq, reader.position(), reader.outline);
  return `event: progress\nid: ${token === null ? progress.seq : tokenText(token)}\ndata: ${JSON.stringify(progress)}\n\n`;
}

/** Returns the notice that this node is stale. It is a comment line, which generic SSE clients ignore. */
export function staleComment(stale: Staleness): string {
  return `: stale ${stale}\n\n`;
}

/** Returns the last event of a tail that is cut off. Its data is the problem. */
export function errorEvent(problem: Problem): string {
  return `event: error\ndata: ${problemBody(problem)}\n\n`;
}

/** Returns the part of an event's id after the seq. All entries that one reign wrote share that part. */
function idSuffixOf({ epoch, reign }: ReignRun, { commit, log }: ReaderPosition): string {
  return tokenRest({ epoch, reign, commit, log: log ?? '' });
}
