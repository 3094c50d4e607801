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
import { JSON_CONTENT_TYPE, respondWithText } from '../text-response';
import { positionHeaders } from './headers';
import { pinHistory } from './history-check';
import { SMALL_CHUNK_BYTES } from './limits/chunks';
import { Charge } from './limits/held-bytes';
import type { ListParts } from './lists/routes';
import { isOvertaken, type LogReader, type ReaderPosition } from './log-reader';
import { trimmed } from './page';
import { EVERYTHING, STREAM_PAGES_QUERY, type StreamStart } from './query';
import { staleNode } from './staleness';

/**
 * The maximum number of entries in a response, divided equally among its streams. They take about 20 ms to
 * read.
 */
const ENTRIES_MAX = 8_192;
/**
 * The size of a response as a multiple of `Read.chunkBytes`: 2 MiB, unless the node is short of memory. It is
 * divided equally among the streams, so each of 32 streams has room for 200 small events.
 */
const CHUNKS_MAX = 8;
/** Once the first page is ready, the response waits this long for the other pages. */
const STRAGGLER_MS = 100;

const AT_IS_FIXED = { path: 'at', message: 'cannot be combined with linearizable, or with a higher minSeq' };

const COMMA = 0x2c;
const NOTHING = new Uint8Array(0);

interface PagesParts extends Pick<ListParts, 'reader' | 'reads' | 'shown'> {
  readonly role?: 'master' | 'secondary';
}

interface Page {
  /** The stream's version at the commit, or null if the stream was not read. */
  readonly version: number | null;
  readonly token: string | null;
  readonly count: number;
  /** The entries, separated by commas. */
  readonly bytes: Uint8Array;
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

const UNREAD: Page = { version: null, token: null, count: 0, bytes: NOTHING, readBytes: 0 };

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
    // A small response never waits for memory, and the client reads the rest in small chunks.
    const bytesMax = read.isContended ? SMALL_CHUNK_BYTES : CHUNKS_MAX * read.chunkBytes;
    return needsNewerCommit ? null : readPages(starts, position, { reader, bytesMax });
  };
  // `hold` charges the response to the node's memory limit for reads. If there is no place, it drops the pages
  // and reads them again later.
  const pages = await read.hold(
    () => read.step(work, (each) => each?.readBytes ?? 0),
    (each) => new Charge(each?.text.length ?? 0),
  );
  // A trim has passed the commit while the request waited in the queue. A new attempt takes a newer commit.
  if (pages === null) return sendStreamPages(ctx, parts);
  // If entries up to the commit were replaced during the read, the pages may mix two histories of the log.
  if (!isIntact()) throw new ProblemError(staleNode('catching-up'));
  const headers = [...positionHeaders(position), 'Cache-Control', 'no-cache', 'Content-Type', JSON_CONTENT_TYPE];
  const token = tokenAt(position.commit, position, reader.outline);
  if (token !== null) headers.push('Rlog-Position', tokenText(token));
  if (role !== undefined) headers.push('Rlog-Role', role);
  respondWithText(ctx, { status: 200, headers, text: pages.text });
}

/** Reads all pages. Returns the body of the response, and the number of bytes that were read for it. */
async function readPages(
  starts: readonly StreamStart[],
  position: ReaderPosition,
  { reader, bytesMax }: { readonly reader: LogReader; readonly bytesMax: number },
): Promise<{ readonly text: Buffer; readonly readBytes: number }> {
  const share = {
    entries: Math.floor(ENTRIES_MAX / starts.length),
    bytes: Math.floor(bytesMax / starts.length),
  };
  const reading = { reader, share, isOver: false };
  const pages = await withoutStragglers(starts.map((start) => pageOf(start, position, reading))).finally(() => {
    reading.isOver = true;
  });
  return { text: bodyOf(starts, pages), readBytes: pages.reduce((sum, { readBytes }) => sum + readBytes, 0) };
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
    const { bytes, count } = await reader.readJoinedAt(seqs, share.bytes, COMMA);
    // A read includes the entry that exceeds the share, and that entry may have any size. An oversized page
    // is sent without entries.
    const fits = bytes.length <= 2 * share.bytes;
    return {
      version: head.version,
      token: token && tokenText(token),
      count: fits ? count : 0,
      bytes: fits ? bytes.subarray(0, -1) : NOTHING,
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

function bodyOf(starts: readonly StreamStart[], pages: readonly Page[]): Buffer {
  const pieces = starts.flatMap(({ stream, fromVersion }, at) => {
    const { version, token, count, bytes } = pages[at] as Page;
    const mayHaveMore = version === null || fromVersion + count <= version;
    const next = mayHaveMore ? fromVersion + count : null;
    const members = JSON.stringify({ stream, version, token, next }).slice(0, -1);
    return [Buffer.from(`${at === 0 ? '[' : ']},'}${members},"entries":[`), bytes];
  });
  return Buffer.concat([...pieces, Buffer.from(']}]')]);
}
