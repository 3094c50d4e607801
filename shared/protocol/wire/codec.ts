/**
 * Encodes and decodes wire messages as JSON, so that a person can read the content of a queue. The AMQP
 * `type` property names the kind of message.
 *
 * In a batch, each record is on a line of its own. JSON allows line feeds between values, and no record
 * contains one. The receiver can therefore cut out each record's bytes unchanged, and it stores and serves
 * these very bytes.
 *
 *     {"epoch":3,"reign":"…","prevIndex":4,"prevEpoch":3,"commit":4,"records":[
 *     {"seq":4,"epoch":3,"id":"…","ts":"…","message":"…"},
 *     {"seq":5,"epoch":3,"id":"…","ts":"…","message":"…"}
 *     ]}
 *
 * Decoding throws a `WireError` if a body does not parse or contradicts itself. The receiver counts such a
 * message and drops it.
 */

import { z } from 'zod';
import { JsonLimitError, parseBoundedJson } from '../bounded-json';
import { IDENTITY_LENGTH_MAX } from '../identity';
import { MESSAGE_BYTES_MAX } from '../limits';
import { ownBytes } from '../own-bytes';
import { decodeRecord, type LogRecord, RecordError } from '../record';
import { NAME_PATTERN } from '../topology';
import { type EntriesMessage, type WireMessage, wireSchemas } from './messages';

/** A wire message that this version cannot accept. */
export class WireError extends Error {
  override readonly name = 'WireError';
}

/**
 * The largest body that is decoded. It is well above what any release sends, but a broker can be configured
 * to deliver up to 512 MiB.
 */
const RECEIVED_BYTES_MAX = 2 * MESSAGE_BYTES_MAX;
/** The text of a schema error is cut to this length, because it is logged and lists every bad element. */
const FAULT_LENGTH_MAX = 2_000;

const LINE_FEED = 0x0a;
const COMMA = 0x2c;
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
const OPEN = '"records":[\n';
const CLOSE = encoder.encode('\n]}');
const CLOSE_EMPTY = encoder.encode(']}');
const SEPARATOR = encoder.encode(',\n');

const count = z.number().int().min(0).max(Number.MAX_SAFE_INTEGER);
const entriesHeader = z.object({
  epoch: count.min(1),
  reign: z.string().max(64),
  log: z.string().min(1).max(IDENTITY_LENGTH_MAX).nullable(),
  prevIndex: count,
  prevEpoch: count,
  prevReign: z.string().max(64),
  commit: count,
  prevChecksum: count.exactOptional(),
  probed: z.string().regex(NAME_PATTERN).exactOptional(),
  records: z.array(z.never()),
});

/** Encodes the AMQP body of a wire message. The message's `type` is not part of the body. */
export function encodeWire(message: WireMessage): Uint8Array {
  if (message.type === 'entries') return encodeEntries(message);
  const { type: _, ...body } = message;
  return encoder.encode(JSON.stringify(body));
}

/**
 * Decodes the body of a message of the kind that the AMQP `type` property names. Records may share
 * memory with `body`. Throws a `WireError`.
 */
export function decodeWire(type: unknown, body: Uint8Array): WireMessage {
  if (body.length > RECEIVED_BYTES_MAX) throw new WireError(`larger than ${RECEIVED_BYTES_MAX} bytes`);
  if (type === 'entries') return decodeEntries(body);
  const schema =
    typeof type === 'string' && Object.hasOwn(wireSchemas, type) ? wireSchemas[type as keyof typeof wireSchemas] : null;
  if (schema === null) throw new WireError(`unknown type ${JSON.stringify(type)?.slice(0, 80)}`);
  const value = parseJson(body);
  const parsed = schema.safeParse(value);
  if (!parsed.success) throw faultOf(parsed.error);
  return { type, ...parsed.data } as WireMessage;
}

function faultOf(error: z.ZodError): WireError {
  return new WireError(z.prettifyError(error).slice(0, FAULT_LENGTH_MAX).replaceAll('\n', ' '));
}

function encodeEntries({ type: _, records, ...fields }: EntriesMessage): Uint8Array {
  const header = JSON.stringify(fields);
  const parts: Uint8Array[] = [encoder.encode(`${header.slice(0, -1)},${OPEN}`)];
  records.forEach(({ bytes }, at) => {
    if (at > 0) parts.push(SEPARATOR);
    parts.push(bytes);
  });
  parts.push(records.length > 0 ? CLOSE : CLOSE_EMPTY);
  return concatenate(parts);
}

function decodeEntries(body: Uint8Array): EntriesMessage {
  const headerEnd = body.indexOf(LINE_FEED);
  if (headerEnd < 0) throw new WireError('entries without a line for each record');
  const value = parseJson(concatenate([body.subarray(0, headerEnd), CLOSE_EMPTY]));
  const parsed = entriesHeader.safeParse(value);
  if (!parsed.success) throw faultOf(parsed.error);
  const header = parsed.data;
  const { prevIndex, prevEpoch } = header;
  // The store keeps the records for long, and they are views of these lines.
  const records = decodeLines(ownBytes(body.subarray(headerEnd + 1)), prevIndex);
  checkSequence({ index: prevIndex, epoch: prevEpoch }, parsed.data.epoch, records);
  return { type: 'entries', ...header, records };
}

function decodeLines(body: Uint8Array, prevIndex: number): LogRecord[] {
  const records: LogRecord[] = [];
  const { buffer, byteOffset } = body;
  const lastEnd = body.lastIndexOf(LINE_FEED);
  let from = 0;
  for (let end = body.indexOf(LINE_FEED, from); end >= 0; end = body.indexOf(LINE_FEED, from)) {
    // Every record but the last must be followed by a comma. Otherwise the body would not be JSON.
    const hasComma = body[end - 1] === COMMA;
    const isLast = end === lastEnd;
    if (hasComma === isLast) throw new WireError(`record ${prevIndex + records.length + 1} ends its line wrongly`);
    const line = new Uint8Array(buffer, byteOffset + from, (hasComma ? end - 1 : end) - from);
    records.push(decodeLine(prevIndex + records.length + 1, line));
    from = end + 1;
  }
  const rest = body.subarray(from);
  if (rest.length !== 2 || rest[0] !== CLOSE_EMPTY[0] || rest[1] !== CLOSE_EMPTY[1])
    throw new WireError('entries cut short');
  return records;
}

function decodeLine(index: number, bytes: Uint8Array): LogRecord {
  try {
    return decodeRecord(index, bytes);
  } catch (cause) {
    if (cause instanceof RecordError) throw new WireError(cause.message, { cause });
    throw cause;
  }
}

/**
 * Throws a `WireError` unless the batch is consistent. Epochs must not fall or exceed the sender's epoch,
 * each entry must have the next seq, and a control record must repeat the seq before it.
 */
function checkSequence(prev: { index: number; epoch: number }, epoch: number, records: readonly LogRecord[]): void {
  let lastEpoch = prev.epoch;
  let lastSeq: number | null = prev.index === 0 ? 0 : null;
  if (lastEpoch > epoch || (prev.index === 0) !== (lastEpoch === 0))
    throw new WireError(`prevEpoch ${lastEpoch} at index ${prev.index}`);
  for (const record of records) {
    if (record.epoch < lastEpoch || record.epoch > epoch || record.epoch < 1) {
      throw new WireError(`record ${record.index} of epoch ${record.epoch} after ${lastEpoch}, sent in ${epoch}`);
    }
    const step = record.control === null ? 1 : 0;
    if (lastSeq !== null && record.seq !== lastSeq + step) {
      throw new WireError(`record ${record.index} has seq ${record.seq} after ${lastSeq}`);
    }
    if (record.seq > record.index) throw new WireError(`record ${record.index} has a seq above its index`);
    lastEpoch = record.epoch;
    lastSeq = record.seq;
  }
}

function parseJson(body: Uint8Array): unknown {
  try {
    return parseBoundedJson(decoder.decode(body));
  } catch (cause) {
    throw new WireError(cause instanceof JsonLimitError ? cause.message : 'not JSON in UTF-8', { cause });
  }
}

function concatenate(parts: readonly Uint8Array[]): Uint8Array {
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    bytes.set(part, at);
    at += part.length;
  }
  return bytes;
}
