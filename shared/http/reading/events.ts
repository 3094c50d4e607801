/**
 * Formats the server-sent events of a tail: entries, resets, progress reports and errors. The id of an event
 * is a resume token (#protocol/resume-token), which the client sends back as `Last-Event-ID` when it
 * reconnects.
 */
import { isBookkeeping, trimmedRange } from '#protocol/bookkeeping';
import { ownBytes } from '#protocol/own-bytes';
import type { LogRecord } from '#protocol/record';
import { type ReignRun, type ResetReason, reignRunAt, tokenAt, tokenRest, tokenText } from '#protocol/resume-token';
import { type Problem, problemBody } from '../problem';
import type { Progress } from './filters/progress';
import type { Slice, SliceEntry } from './filters/slices';
import { CHUNK_BYTES, SLICE_BYTES } from './limits/chunks';
import { Scratch } from './limits/scratch';
import type { LogReader, ReaderPosition } from './log-reader';
import { type EntryScan, readScan, seqsFrom, seqsIn } from './scan';
import type { EntryText } from './sending/entry-text';
import type { Staleness } from './staleness';

/** An empty comment line, which keeps a silent connection open (HTML standard, server-sent events). */
export const COMMENT = ':\n\n';
const LINE_FEED = 0x0a;

/** Entries that are formatted as events. */
export interface EventChunk extends EntryText {
  /** Number of entries in `bytes`. */
  readonly count: number;
  /** The seq of the last entry in `bytes`, or 0 if there is none. */
  readonly last: number;
  /**
   * How far the log was scanned, including the entries that the tail omits. It is absent if the tail omits
   * nothing, so that the scan ends at `last`.
   */
  readonly scanned?: Progress;
  /** The value that `scanned.input` had at each entry, for a tail that sends only the first ones. */
  readonly inputs?: readonly number[];
}

export const NOTHING: EventChunk = interleaved([], { bytes: 0, copy: () => 0 }, () => 0);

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
  let start = 0;
  const copyLine = (_: number, events: Buffer, offset: number): number => {
    const copied = lines.copy(events, offset, start, lines.indexOf(LINE_FEED, start));
    start += copied + 1;
    return copied;
  };
  return interleaved(prefixes, { bytes: lines.length - count, copy: copyLine }, seqsFrom(from));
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
  const inputs = [];
  const scanned = { seq: 0, input: 0 };
  for (const line of entries) {
    const { fields, start, end } = line;
    scanned.seq = fields.seq;
    // A consumer stores no new position for bookkeeping alone, so `input` counts only the other entries.
    if (!isBookkeeping(fields)) scanned.input = fields.seq;
    if (!isMatch(line)) continue;
    records.push({ seq: fields.seq, bytes: bytes.subarray(start, end) });
    inputs.push(scanned.input);
    if (records.length === limit) break;
  }
  if (records.length === 0) return { ...NOTHING, scanned };
  // Tails share no chunk of matches, so its buffer can be reused once the chunk is sent.
  const events = eventsOf(reader, records, new Scratch());
  return events === NOTHING ? NOTHING : { ...events, scanned, inputs };
}

/** Formats the records as events. Returns `NOTHING` if the log no longer has one of their seqs. */
function eventsOf(
  reader: LogReader,
  records: readonly Pick<LogRecord, 'seq' | 'bytes'>[],
  scratch?: Scratch,
): EventChunk {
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
  const copy = (at: number, events: Buffer, offset: number): number => {
    const { bytes } = records[at] as LogRecord;
    events.set(bytes, offset);
    return bytes.length;
  };
  const bytes = records.reduce((sum, record) => sum + record.bytes.length, 0);
  return interleaved(prefixes, { bytes, copy }, seqsIn(records.map(({ seq }) => seq)), scratch);
}

/** The JSON of the entries that are to be formatted. */
interface EntrySource {
  /** The size of all entries together. */
  readonly bytes: number;
  /** Copies the entry with this number to `offset`, and returns its size. It is called for each in turn. */
  readonly copy: (at: number, events: Buffer, offset: number) => number;
}

/** Builds one event from each prefix (`id: …\ndata: `) and its entry, and ends it with an empty line. */
function interleaved(
  prefixes: readonly string[],
  entries: EntrySource,
  seqAt: EntryText['seqAt'],
  scratch?: Scratch,
): EventChunk {
  const size = prefixes.reduce((sum, { length }) => sum + length + 2, entries.bytes);
  const lender = size > SLICE_BYTES ? scratch : undefined;
  const events = lender?.allocate(size) ?? Buffer.allocUnsafe(size);
  const starts: number[] = [];
  const ends: number[] = [];
  let end = 0;
  for (const prefix of prefixes) {
    end += events.write(prefix, end, 'latin1');
    starts.push(end);
    end += entries.copy(ends.length, events, end);
    events[end++] = LINE_FEED;
    events[end++] = LINE_FEED;
    ends.push(end);
  }
  const count = prefixes.length;
  const last = count === 0 ? 0 : seqAt(count - 1);
  // A small event can wait long for a stalled reader, and must not keep a block of Node's pool alive.
  const { buffer, byteOffset } = lender === undefined ? ownBytes(events) : events;
  return {
    bytes: Buffer.from(buffer, byteOffset, size),
    starts,
    ends,
    trailerBytes: 2,
    escapes: true,
    seqAt,
    count,
    last,
    release: lender?.release,
  };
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
