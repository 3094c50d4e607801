/**
 * Decides how large an NDJSON body may be. MAX_BODY_BYTES has two exemptions, so a body is read with an
 * allowance for them and judged once it is parsed: the line of one position entry in a bulk append, and the
 * growth of an import (`Rlog-Import: true`).
 *
 * An exported append is larger than the request that stored it: every line is an object with an id and its
 * writer, each stream has a condition, and a message from AMQP gains escapes. So MAX_BODY_BYTES limits the
 * *content* of an import, which leaves these out. No accepted request is smaller than its content, and an
 * export does not change it, so an imported log can be exported and imported again.
 */
import type { IncomingMessage } from 'node:http';
import { type RawBody, readRawBody, tooLarge } from '#http/body/raw';
import { PROBLEM_KINDS } from '#http/problem';
import { sliceEnd } from '#master/core/admission/slices';
import type { Sliced } from '#master/requests/scheduler';
import { contentOf, hasPosition, type NewEntry, parseGeneratedId } from '#protocol/entry';
import { HEADERS_BYTES_MAX, POSITION_BYTES_MAX } from '#protocol/stream';
import { WRITER_HEADER, WRITER_LENGTH_MAX, withoutWriter, writerOf } from '#protocol/writer';
import { BULK_LINES_MAX, type BulkBody } from './bulk-request';
import { type AppendOptions, boundsOf } from './options';
import type { RequestHead } from './request-head';

/** A line gains up to 54 bytes. The rest covers a position entry, and the conditions of 1,000 streams. */
const LINE_GROWTH_BYTES = 60;
const WRITER_BYTES_MAX = `"headers":{"${WRITER_HEADER}":""},`.length + WRITER_LENGTH_MAX;
/** Bytes that JSON takes for one byte of a message, at most. */
const ESCAPED_BYTES_MAX = 6;
/** Bytes of a line besides its message, at most. */
const FIELDS_BYTES_MAX = HEADERS_BYTES_MAX + 4 * 1024;
/** A line that is only a string does without this. */
const OBJECT_BYTES = '{"message":}'.length;

/** Reads the body, with an allowance for its exemption. */
export async function readLines(
  request: IncomingMessage,
  requestHead: RequestHead,
  options: AppendOptions,
): Promise<RawBody> {
  const { bodyBytesMax } = options;
  const { 'content-encoding': encoding, 'content-length': length } = request.headers;
  const fits = encoding === undefined && Number(length) <= bodyBytesMax;
  const forPosition = requestHead.framing === 'bulk' && !fits ? POSITION_BYTES_MAX : 0;
  const overdraftBytes = requestHead.isImport ? importBytesMax(options) - bodyBytesMax : forPosition;
  const bytesMax = bodyBytesMax + overdraftBytes;
  const body = await readRawBody(request, { ...boundsOf(options), bytesMax, overdraftBytes });
  const isTooLarge = 'problem' in body && body.problem.kind === PROBLEM_KINDS.tooLarge;
  return isTooLarge && !requestHead.isImport ? { problem: tooLarge(bodyBytesMax) } : body;
}

/** Bytes of a bulk append that count against MAX_BODY_BYTES. */
export function countedBytes(body: Buffer, parsed: BulkBody): number {
  return body.length - ('entries' in parsed ? Math.min(parsed.positionBytes ?? 0, POSITION_BYTES_MAX) : 0);
}

/** The largest export of an accepted append. */
function importBytesMax({ bodyBytesMax, messageBytesMax, hasGrants }: AppendOptions): number {
  return Math.max(
    bodyBytesMax + (LINE_GROWTH_BYTES + (hasGrants ? WRITER_BYTES_MAX : 0)) * BULK_LINES_MAX,
    ESCAPED_BYTES_MAX * messageBytesMax + FIELDS_BYTES_MAX,
  );
}

/** Whether an atomic append has more content than `bytesMax`. One entry is limited by its fields alone. */
export function* hasMoreContent(entries: readonly NewEntry[], bytesMax: number): Sliced<boolean> {
  if (entries.length === 1) return false;
  const free = entries.findLast(hasPosition);
  let bytes = free === undefined ? 0 : -Math.min(contentBytes(free), POSITION_BYTES_MAX);
  for (let start = 0; start < entries.length && bytes <= bytesMax; ) {
    yield;
    const end = sliceEnd(entries, start);
    for (const entry of entries.slice(start, end)) bytes += contentBytes(entry);
    start = end;
  }
  return bytes > bytesMax;
}

/** Separate appends can be sent in several requests, so only a single one may exceed MAX_BODY_BYTES. */
export function hasSeveralLines(body: Buffer): boolean {
  return body.subarray(0, -1).includes('\n');
}

function contentBytes(entry: NewEntry): number {
  const id = entry.id === null || parseGeneratedId(entry.id) !== null ? undefined : entry.id;
  const headers = writerOf(entry) === undefined ? entry.headers : withoutWriter(entry.headers);
  return Buffer.byteLength(JSON.stringify({ id, ...contentOf(entry), headers })) - OBJECT_BYTES;
}
