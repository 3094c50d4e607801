/**
 * Decides how large the NDJSON body of an append may be. MAX_BODY_BYTES has two exemptions, so a body is
 * first read with an allowance for them, and is checked exactly once it is parsed:
 *
 * - In a bulk append, the line of one *position entry* (an entry that stores a consumer's position) does not
 *   count.
 * - An import (`Rlog-Import: true`) may exceed the limit by what the export has added.
 *
 * An exported append is larger than the request that stored it. The export writes every line as an object
 * with an id, and includes the header that names the entry's writer. It adds a condition (`expectedVersion`)
 * for each stream. A message that arrived over AMQP also gains JSON escapes.
 *
 * So for an import, MAX_BODY_BYTES limits only the *content*: the size without these additions. The content
 * of an append is at most as large as its request was, and an export does not change it. An imported log can
 * therefore be exported and imported again.
 */
import type { IncomingMessage } from 'node:http';
import { contentBytes } from '#http/body/content-bytes';
import { type RawBody, readRawBody, tooLarge } from '#http/body/raw';
import { PROBLEM_KINDS } from '#http/problem';
import { sliceEnd } from '#master/core/admission/slices';
import type { Sliced } from '#master/requests/scheduler';
import { hasPosition, type NewEntry } from '#protocol/entry';
import { HEADERS_BYTES_MAX, POSITION_BYTES_MAX } from '#protocol/stream';
import { WRITER_HEADER, WRITER_LENGTH_MAX } from '#protocol/writer';
import { BULK_LINES_MAX, type BulkBody } from './bulk-request';
import { type AppendOptions, boundsOf } from './options';
import type { RequestHead } from './request-head';

/**
 * The allowance for each line of an import. An export adds up to 54 bytes to a line. The rest of the
 * allowance, multiplied by `BULK_LINES_MAX`, covers a position entry and the conditions of 1,000 streams.
 */
const LINE_GROWTH_BYTES = 60;
const WRITER_BYTES_MAX = `"headers":{"${WRITER_HEADER}":""},`.length + WRITER_LENGTH_MAX;
/** The most bytes that JSON needs for one byte of a message, as in `\u0000`. */
const ESCAPED_BYTES_MAX = 6;
/** An upper bound on the bytes of a line apart from its message. */
const FIELDS_BYTES_MAX = HEADERS_BYTES_MAX + 4 * 1024;

/** Reads an NDJSON body, with an allowance for the exemption that may apply to it. */
export async function readLines(
  request: IncomingMessage,
  requestHead: RequestHead,
  options: AppendOptions,
): Promise<RawBody> {
  const { bodyBytesMax } = options;
  const { 'content-encoding': encoding, 'content-length': length } = request.headers;
  const isKnownToFit = encoding === undefined && Number(length) <= bodyBytesMax;
  const positionAllowance = requestHead.framing === 'bulk' && !isKnownToFit ? POSITION_BYTES_MAX : 0;
  const allowance = requestHead.isImport ? importBytesMax(options) - bodyBytesMax : positionAllowance;
  const bytesMax = bodyBytesMax + allowance;
  // The bodies in flight share a memory budget that is sized without the allowance, so this body may overdraw
  // the budget by that much.
  const body = await readRawBody(request, { ...boundsOf(options), bytesMax, overdraftBytes: allowance });
  // Except for an import, the problem names the configured limit and not the limit with the allowance.
  const isTooLarge = 'problem' in body && body.problem.kind === PROBLEM_KINDS.tooLarge;
  return isTooLarge && !requestHead.isImport ? { problem: tooLarge(bodyBytesMax) } : body;
}

/** Returns the bytes of a bulk append that count against MAX_BODY_BYTES. */
export function countedBytes(body: Buffer, parsed: BulkBody): number {
  return body.length - ('entries' in parsed ? Math.min(parsed.positionBytes ?? 0, POSITION_BYTES_MAX) : 0);
}

/**
 * Returns the size of the largest export of an append that these limits accept. That is either a bulk append
 * with the most lines, or a single message in which every byte is escaped.
 */
function importBytesMax({ bodyBytesMax, messageBytesMax, hasGrants }: AppendOptions): number {
  return Math.max(
    bodyBytesMax + (LINE_GROWTH_BYTES + (hasGrants ? WRITER_BYTES_MAX : 0)) * BULK_LINES_MAX,
    ESCAPED_BYTES_MAX * messageBytesMax + FIELDS_BYTES_MAX,
  );
}

/**
 * Returns whether an atomic append has more than `bytesMax` bytes of content. An append of one entry is
 * exempt, and is bounded only by the limits of its fields.
 */
export function* hasMoreContent(entries: readonly NewEntry[], bytesMax: number): Sliced<boolean> {
  if (entries.length === 1) return false;
  const positionEntry = entries.findLast(hasPosition);
  let bytes = positionEntry === undefined ? 0 : -Math.min(contentBytes(positionEntry), POSITION_BYTES_MAX);
  for (let start = 0; start < entries.length && bytes <= bytesMax;) {
    yield;
    const end = sliceEnd(entries, start);
    for (const entry of entries.slice(start, end)) bytes += contentBytes(entry);
    start = end;
  }
  return bytes > bytesMax;
}

/**
 * Returns whether the body has more than one line. An import with `atomic=false` may exceed MAX_BODY_BYTES
 * only with a single line, because several independent appends can be split over several requests.
 */
export function hasSeveralLines(body: Buffer): boolean {
  return body.subarray(0, -1).includes('\n');
}
