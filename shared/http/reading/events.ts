/**
 * Formats entries as server-sent events, and the other events of a tail. The id of an event is a
 * resume token (#protocol/resume-token).
 */
import { isBookkeeping, trimmedRange } from '#protocol/bookkeeping';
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

/** A comment line: keeps a silent connection open (HTML standard, server-sent events). */
export const COMMENT = ':\n\n';
const LINE_FEED = 0x0a;

/** Entries as events. */
export interface EventChunk {
  readonly bytes: Buffer;
  /** Number of entries in `bytes`. */
  readonly count: number;
  /** Seq of the last one; 0 for none. */
  readonly last: number;
  /** With a filter: how far it has looked. Left out: to `last`. */
  readonly scanned?: Progress;
}

export const NOTHING: EventChunk = { bytes: Buffer.alloc(0), count: 0, last: 0 };

/**
 * Reads a chunk of events for entries `from`…`to` (seqs), at least the first one and at most about
 * `maxBytes`. If the log is truncated during the read the result is meaningless, and the caller
 * must drop it. Rejects like `LogReader.read`.
 */
export async function readEvents(
  reader: LogReader,
  from: number,
  to: number,
  maxBytes = CHUNK_BYTES,
): Promise<EventChunk> {
  const { bytes, count } = await reader.readJoined({ from, to, maxBytes, separator: LINE_FEED });
  const position = reader.position();
  const heads: string[] = [];
  for (let next = from; next < from + count; ) {
    const run = reignRunAt(reader.outline, next);
    if (run === null) return NOTHING;
    const end = Math.min(run.last + 1, from + count);
    const rest = `${restOf(run, position)}\ndata: `;
    for (; next < end; next += 1) heads.push(`id: ${next}${rest}`);
  }
  const lines = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  return { bytes: interleaved(heads, lines), count, last: count === 0 ? 0 : from + count - 1 };
}

/** Like `readEvents`, for an ascending scan of one stream. */
export async function readStreamEvents(reader: LogReader, scan: EntryScan, maxBytes: number): Promise<EventChunk> {
  return eventsOf(reader, await readScan(reader, scan, maxBytes));
}

/** The events for the first `limit` matches in an ascending slice. */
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
    if (!isBookkeeping(fields)) scanned.input = fields.seq;
    if (isMatch(line)) records.push({ seq: fields.seq, bytes: bytes.subarray(start, end) });
    if (records.length === limit) break;
  }
  if (records.length === 0) return { ...NOTHING, scanned };
  const events = eventsOf(reader, records);
  return events === NOTHING ? NOTHING : { ...events, scanned };
}

function eventsOf(reader: LogReader, records: readonly Pick<LogRecord, 'seq' | 'bytes'>[]): EventChunk {
  const position = reader.position();
  const heads: string[] = [];
  let run: ReignRun | null = null;
  let rest = '';
  for (const { seq } of records) {
    if (run === null || seq > run.last) {
      run = reignRunAt(reader.outline, seq);
      if (run === null) return NOTHING;
      rest = restOf(run, position);
    }
    heads.push(`id: ${seq}${rest}\ndata: `);
  }
  const bytes = interleaved(heads, joinLines(records, LINE_FEED));
  return { bytes, count: records.length, last: records.at(-1)?.seq ?? 0 };
}

/** Each head with its line behind it, and an empty line. */
function interleaved(heads: readonly string[], lines: Buffer): Buffer {
  const size = heads.reduce((sum, { length }) => sum + length + 1, lines.length);
  const events = Buffer.allocUnsafe(size);
  let [end, start] = [0, 0];
  for (const head of heads) {
    const behind = lines.indexOf(LINE_FEED, start) + 1;
    end += events.write(head, end, 'latin1');
    end += lines.copy(events, end, start, behind);
    events[end++] = LINE_FEED;
    start = behind;
  }
  return escapeLineBreaks(events);
}

/** A reset of a reader: it drops what it has from seq `from` on. */
export interface Reset {
  readonly reason: ResetReason;
  readonly from: number;
}

/**
 * The event that tells a reader to drop every entry from seq `from` on.
 *
 * Its id is the token of what the reader keeps, so that a reader that loses the connection now
 * resumes at `from` on any node. With `from` 1 it is a token with seq 0, which, unlike an empty id,
 * also takes precedence over the `from` of the query. When the reader keeps an entry that this node
 * lacks, which can only follow a bare seq, the id is that seq.
 */
export function resetEvent({ reason, from }: Reset, reader: LogReader): string {
  const position = reader.position();
  const kept = from - 1 > position.head ? null : tokenAt(from - 1, position, reader.outline);
  const id = kept === null ? `${from - 1}` : tokenText(kept);
  const head = Math.max(position.head, position.logHead ?? 0);
  const lastInput = reason === 'trimmed' ? trimmedRange(position).lastInput : undefined;
  return `event: reset\nid: ${id}\ndata: ${JSON.stringify({ reason, from, head, lastInput })}\n\n`;
}

/** Tells a filtered tail how far the log was scanned. Its id resumes there. */
export function progressEvent(progress: Progress, reader: LogReader): string {
  const token = tokenAt(progress.seq, reader.position(), reader.outline);
  return `event: progress\nid: ${token === null ? progress.seq : tokenText(token)}\ndata: ${JSON.stringify(progress)}\n\n`;
}

/** Tells a reader that new entries do not reach this node. A comment, which other clients ignore. */
export function staleComment(stale: Staleness): string {
  return `: stale ${stale}\n\n`;
}

/** The last event of a tail that is cut off, with a problem as its data. */
export function errorEvent(problem: Problem): string {
  return `event: error\ndata: ${problemBody(problem)}\n\n`;
}

function restOf({ epoch, reign }: ReignRun, { commit, log }: ReaderPosition): string {
  return tokenRest({ epoch, reign, commit, log: log ?? '' });
}
