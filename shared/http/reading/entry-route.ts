/** Serves `GET /messages/:seq`, and has the checks that other routes about one entry share. */
import { createHash } from 'node:crypto';
import type { Context } from 'koa';
import { isRestricted, permitEntry } from '../grants/permit';
import { invalidRequest, PROBLEM_KINDS, ProblemError } from '../problem';
import { respondInSlices } from '../sliced-response';
import { JSON_CONTENT_TYPE } from '../text-response';
import { setPosition, setStaleness } from './headers';
import { pinHistory } from './history-check';
import { SLICE_BYTES } from './limits/chunks';
import { entryAt, type LogReader, type ReaderPosition } from './log-reader';
import { trimmed } from './page';
import { parseLogQuery } from './query';
import { EntryBody } from './sending/entry-body';
import { checkLog, type Reading } from './shown';

export async function sendEntry(ctx: Context, reading: Reading, seq: number): Promise<void> {
  const { reader } = reading;
  const log = logOf(ctx);
  const read = reading.reads.of(ctx);
  const work = async () => {
    checkLog(log, reader);
    setStaleness(ctx, reader);
    return { isIntact: pinHistory(reader, seq), position: reader.position(), entry: await entryAt(reader, seq) };
  };
  await read.untilTaken();
  // `step` makes the read wait its turn among the other readers.
  const { isIntact, position, entry } = await read.step(work, (found) => found.entry?.length ?? 0);
  if (!isIntact()) return sendEntry(ctx, reading, seq);
  setPosition(ctx, position);
  if (entry === undefined) throw noSuchEntry(seq, reader.position());
  permitEntry(ctx, entry);
  ctx.status = 200;
  ctx.set({ ETag: etagOf(entry), 'Cache-Control': 'no-cache', 'Content-Type': JSON_CONTENT_TYPE });
  const bytes = Buffer.from(entry.buffer, entry.byteOffset, entry.byteLength);
  if (ctx.fresh) ctx.status = 304;
  else if (bytes.length <= SLICE_BYTES) ctx.body = bytes;
  else {
    ctx.length = bytes.length;
    respondInSlices(ctx, new EntryBody(seq, bytes, { reader, read, mayContinue: isIntact }));
  }
}

/**
 * The ETag is a hash of the entry's bytes, so it is the same on every node. The seq would not do, because a
 * later master may replace an uncommitted entry with another one at the same seq.
 */
function etagOf(entry: Uint8Array): string {
  return `"${createHash('sha256').update(entry).digest('base64url')}"`;
}

function logOf(ctx: Context): string | null {
  if (ctx.querystring === '') return null;
  const read = parseLogQuery(ctx.query);
  if ('faults' in read) throw new ProblemError(invalidRequest(read.faults));
  return read.log;
}

/** Parses the seq in a path. Throws a `ProblemError` (400) if it is not a whole number. */
export function seqParameter(text: string | undefined): number {
  if (text !== undefined && /^[0-9]+$/.test(text)) return Number(text);
  throw new ProblemError(invalidRequest([{ path: 'seq', message: 'must be a whole number of 1 or more' }]));
}

/** Returns the error for a seq that has no entry here: 410 if the entry was trimmed, and otherwise 404. */
export function noSuchEntry(seq: number, position: ReaderPosition): ProblemError {
  const { first, head } = position;
  if (seq >= 1 && seq < first) return trimmed(seq, position);
  const detail = `there is no entry ${seq} here; the head is ${head}`;
  return new ProblemError({ kind: PROBLEM_KINDS.notFound, detail });
}

/**
 * Checks that the caller's grant covers the entry `seq`, for a route that reports on an entry without sending
 * it. For a restricted caller, throws a `ProblemError` if the entry is missing or not covered.
 */
export async function permitSeq(ctx: Context, reader: LogReader, seq: number): Promise<void> {
  if (!isRestricted(ctx)) return;
  const entry = await entryAt(reader, seq);
  if (entry === undefined) throw noSuchEntry(seq, reader.position());
  permitEntry(ctx, entry);
}
