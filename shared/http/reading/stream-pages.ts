/**
 * Serves `GET /stream-pages`: the first page of each of several streams, all at one commit. The client uses
 * it to gather concurrent reads of streams into one request.
 *
 * A stream that is long, slow, trimmed or damaged does not fail the request, and delays it only briefly. It
 * gets a short or empty page with a `next`. The client then asks `GET /messages`, which sends the rest or the
 * problem.
 */

import type { Context } from 'koa';
import { tokenAt, tokenText } from '#protocol/resume-token';
import { StorageError } from '#storage/log-store';
import { permitRead } from '../grants/permit';
import { invalidRequest, ProblemError } from '../problem';
import { parseQuery, queryIn } from '../query';
import { respondInSlices } from '../sliced-response';
import { JSON_CONTENT_TYPE, respondWithText } from '../text-response';
import { positionHeaders, setHeaders } from './headers';
import { pinHistory } from './history-check';
import { SLICE_BYTES } from './limits/chunks';
import type { ListParts } from './lists/routes';
import { isOvertaken, type LogReader, type ReaderPosition } from './log-reader';
import { trimmed } from './page';
import { EVERYTHING, STREAM_PAGES_QUERY, type StreamStart } from './query';
import { type EntryScan, seqsIn } from './scan';
import type { EntryText } from './sending/entry-text';
import { type BodyPart, framed, LINE_FEED, ScansBody } from './sending/scans-body';
import { staleNode } from './staleness';
import { JSON_ARRAY } from './stream';

/**
 * The maximum number of entries in a response, divided equally among its streams. They take about 20 ms to
 * read.
 */
const ENTRIES_MAX = 8_192;
/**
 * The size of a response as a multiple of `Read.chunkBytes`: 2 MiB, unless many readers are slow. It is
 * divided equally among the streams, so each of 32 streams has room for 200 small events.
 */
const CHUNKS_MAX = 8;
/** Once the first page is ready, the response waits this long for the other pages. */
const STRAGGLER_MS = 100;

const AT_IS_FIXED = { path: 'at', message: 'cannot be combined with linearizable, or with a higher minSeq' };

const NO_ENTRIES: EntryScan = { stream: null, from: 1, to: 0, limit: 0, order: 'asc' };

interface PagesParts extends Pick<ListParts, 'reader' | 'reads' | 'shown'> {
  readonly role?: 'master' | 'secondary';
}

interface Page {
  /** The stream's version at the commit, or null if the stream was not read. */
  readonly version: number | null;
  readonly token: string | null;
  /** The entries and the bracket that closes them, or null if the page has no entries. */
  readonly text: EntryText | null;
  /** The bytes that were read for the page, even if they were too many to be sent. */
  readonly readBytes: number;
}

interface Reading {
  readonly reader: LogReader;
  /** The limits of each page. */
  readonly share: { readonly entries: number; readonly bytes: number };
  /** True once the response no longer waits for pages. A page that is not ready then skips its read. */
  readonly isOver: boolean;
}

const UNREAD: Page = { version: null, token: null, text: null, readBytes: 0 };

export async function sendStreamPages(ctx: Context, parts: PagesParts): Promise<void> {
  const { reader, reads, shown, role } = parts;
  const query = parseQuery(STREAM_PAGES_QUERY, queryIn(ctx));
  if ('faults' in query) throw new ProblemError(invalidRequest(query.faults));
  const { stream: starts, at, ...asked } = query.data;
  for (const start of starts) permitRead(ctx, start);
  // With `at`, the client asks for the streams as they were at that commit, which an earlier response has
  // named.
  if (at !== null && (asked.linearizable || asked.minSeq > at)) throw new ProblemError(invalidRequest([AT_IS_FIXED]));
  // `shown` waits until the log satisfies `linearizable` and `minSeq`, and returns the log's position then.
  const current = await shown(ctx, { ...EVERYTHING, ...asked, minSeq: Math.max(asked.minSeq, at ?? 0) }, 'query');
  const position = at === null ? current : { ...current, commit: at };
  const isIntact = pinHistory(reader, position.commit);
  const read = reads.of(ctx);
  // The streams are read concurrently, so each takes one of the node's MAX_READERS slots.
  read.admit(starts.length);
  // All pages are read in one step of the read queue (limits/step-queue.ts). A stream with a step of its own
  // could wait in that queue, and be dropped as a straggler although it is not slow.
  const work = async () => {
    const needsNewerCommit = at === null && isOvertaken(position, reader);
    return needsNewerCommit ? null : readPages(starts, position, { reader, bytesMax: CHUNKS_MAX * read.chunkBytes });
  };
  await read.untilTaken();
  const pages = await read.step(work, (all) => all?.reduce((sum, { readBytes }) => sum + readBytes, 0) ?? 0);
  // A trim has passed the commit while the request waited in the queue. A new attempt takes a newer commit.
  if (pages === null) return sendStreamPages(ctx, parts);
  // If entries up to the commit were replaced during the read, the pages may mix two histories of the log.
  if (!isIntact()) throw new ProblemError(staleNode('catching-up'));
  const headers = [...positionHeaders(position), 'Cache-Control', 'no-cache', 'Content-Type', JSON_CONTENT_TYPE];
  const token = tokenAt(position.commit, position, reader.outline);
  if (token !== null) headers.push('Rlog-Position', tokenText(token));
  if (role !== undefined) headers.push('Rlog-Role', role);
  const body = partsOf(starts, pages);
  const length = body.reduce((sum, { open, text }) => sum + Buffer.byteLength(open) + (text?.bytes.length ?? 0), 0);
  if (length <= SLICE_BYTES) {
    const pieces = body.flatMap(({ open, text }) => (text ? [Buffer.from(open), text.bytes] : [Buffer.from(open)]));
    return respondWithText(ctx, { status: 200, headers, text: Buffer.concat(pieces) });
  }
  setHeaders(ctx, [...headers, 'Content-Length', String(length)]);
  respondInSlices(ctx, new ScansBody(body, JSON_ARRAY, { reader, read, mayContinue: isIntact }, true));
}

function readPages(
  starts: readonly StreamStart[],
  position: ReaderPosition,
  { reader, bytesMax }: { readonly reader: LogReader; readonly bytesMax: number },
): Promise<readonly Page[]> {
  const share = {
    entries: Math.floor(ENTRIES_MAX / starts.length),
    bytes: Math.floor(bytesMax / starts.length),
  };
  const reading = { reader, share, isOver: false };
  return withoutStragglers(starts.map((start) => pageOf(start, position, reading))).finally(() => {
    reading.isOver = true;
  });
}

/** Reads the page of one stream. Returns `UNREAD` after a `StorageError`. */
async function pageOf(start: StreamStart, position: ReaderPosition, reading: Reading): Promise<Page> {
  const { reader, share } = reading;
  const { commit: end } = position;
  try {
    const { head, seqs } = await reader.lookUp(() => {
      // A trim may pass the commit while the lookup waits for the disk. The index then no longer knows the
      // versions of any stream at that commit, so the whole request fails with 410.
      const range = reader.position();
      if (end < range.first - 1) throw trimmed(end + 1, range);
      return reader.streams.seqsFrom(start.stream, start.fromVersion, share.entries, { first: range.first, end });
    });
    if (reading.isOver) return UNREAD;
    const token = tokenAt(head.seq, position, reader.outline);
    const { bytes, count } = await reader.readJoinedAt(seqs, share.bytes, LINE_FEED);
    // A read includes the entry that exceeds the share, and that entry may have any size. An oversized page
    // is sent without entries.
    const hasEntries = count > 0 && bytes.length <= 2 * share.bytes;
    return {
      version: head.version,
      token: token && tokenText(token),
      text: hasEntries ? framed(bytes, JSON_ARRAY, { seqAt: seqsIn(seqs), limit: count }) : null,
      readBytes: bytes.length,
    };
  } catch (error) {
    if (error instanceof StorageError) return UNREAD;
    throw error;
  }
}

/** Awaits the pages. A page that is not ready `STRAGGLER_MS` after the first one is replaced by `UNREAD`. */
async function withoutStragglers(reading: readonly Promise<Page>[]): Promise<readonly Page[]> {
  const pages = reading.map(() => UNREAD);
  let timer: NodeJS.Timeout | undefined;
  await new Promise((resolve, reject) => {
    const keep = async (page: Promise<Page>, at: number): Promise<void> => {
      pages[at] = await page;
      if (reading.length > 1) timer ??= setTimeout(resolve, STRAGGLER_MS);
    };
    Promise.all(reading.map(keep)).then(resolve, reject);
  });
  clearTimeout(timer);
  return pages;
}

function partsOf(starts: readonly StreamStart[], pages: readonly Page[]): BodyPart[] {
  const parts = starts.map(({ stream, fromVersion }, at): BodyPart => {
    const { version, token, text } = pages[at] as Page;
    const count = text?.ends.length ?? 0;
    const mayHaveMore = version === null || fromVersion + count <= version;
    const next = mayHaveMore ? fromVersion + count : null;
    const members = JSON.stringify({ stream, version, token, next }).slice(0, -1);
    const open = `${at === 0 ? '[' : '},'}${members},"entries":[`;
    if (text === null) return { open: `${open}]`, scan: NO_ENTRIES, text };
    return { open, scan: { stream, from: text.seqAt(0), to: text.seqAt(count - 1), limit: count, order: 'asc' }, text };
  });
  return [...parts, { open: '}]', scan: NO_ENTRIES, text: null }];
}
