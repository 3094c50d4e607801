/**
 * Replaces the headers of a delivery with a marker if they are unusable, so that the consumer can reject the
 * message. There are two cases:
 *
 * - amqplib cannot decode a header. It would close the connection, and would do so again at every redelivery.
 * - The headers are nested too deeply. amqplib decodes them, but one frame can hold enough levels to overflow
 *   the stack of code that walks the headers.
 *
 * amqplib has no hook for this, so its private `recvFrame` is wrapped.
 */
import { dirname, join } from 'node:path';
import { JSON_DEPTH_MAX } from '#protocol/bounded-json';

/** The marker that replaces headers which are nested too deeply. */
export const TOO_DEEP_HEADER = 'rlog-headers-too-deep';
/** The marker that replaces headers which cannot be decoded. */
export const UNDECODABLE_HEADER = 'rlog-headers-undecodable';

interface Frame {
  readonly fields?: { headers?: unknown };
}

interface RawFrame {
  readonly type: number;
  readonly payload: Buffer;
}

interface Receiver {
  /** The received bytes, from the start of the next frame. */
  readonly unparsed: { readonly bytes: Buffer };
  recvFrame?(): Frame | false;
}

interface Framing {
  parseFrame(bytes: Buffer): RawFrame | false;
  decodeFrame(frame: RawFrame): Frame;
}

/** The layout of a content header's payload (AMQP 0-9-1, 4.2.6.1). */
const CONTENT_HEADER = { type: 2, flagsAt: 12, propertiesAt: 14 };
const FLAGS = { contentType: 0x8000, contentEncoding: 0x4000, headers: 0x2000 };

/** Installs the wrapper. Must be called once per process. */
export function limitHeaderDepth(): void {
  const lib = join(dirname(require.resolve('amqplib')), 'lib');
  const { Connection } = require(join(lib, 'connection.js')) as { Connection?: { readonly prototype: Receiver } };
  const { parseFrame, decodeFrame } = require(join(lib, 'frame.js')) as Framing;
  const receive = Connection?.prototype.recvFrame;
  if (Connection === undefined || receive === undefined) return;
  Connection.prototype.recvFrame = function (this: Receiver): Frame | false {
    const { bytes } = this.unparsed;
    try {
      const frame = receive.call(this);
      if (frame !== false && frame.fields && isDeeper(frame.fields.headers, JSON_DEPTH_MAX))
        frame.fields.headers = { [TOO_DEEP_HEADER]: '' };
      return frame;
    } catch (error) {
      // Recovery is possible only for a complete content header that amqplib has already consumed. That frame
      // is decoded again without its headers.
      const raw = parseFrame(bytes);
      const isContentHeader = raw !== false && raw.type === CONTENT_HEADER.type;
      const isConsumed = this.unparsed.bytes !== bytes;
      if (!isContentHeader || !isConsumed) throw error;
      const frame = decodeFrame({ ...raw, payload: withoutHeaders(raw.payload) });
      return { ...frame, fields: { ...frame.fields, headers: { [UNDECODABLE_HEADER]: '' } } };
    }
  };
}

function isDeeper(value: unknown, levels: number): boolean {
  if (typeof value !== 'object' || value === null || Buffer.isBuffer(value)) return false;
  return levels === 0 || Object.values(value).some((member) => isDeeper(member, levels - 1));
}

/** Returns a copy of a content header's payload without the headers table and its flag. */
function withoutHeaders(payload: Buffer): Buffer {
  const flags = payload.readUInt16BE(CONTENT_HEADER.flagsAt);
  let at = CONTENT_HEADER.propertiesAt;
  // Two optional strings precede the table. A string starts with a 1-byte length, and the table with a 4-byte
  // length.
  for (const flag of [FLAGS.contentType, FLAGS.contentEncoding]) if (flags & flag) at += 1 + payload.readUInt8(at);
  const tableEnd = at + 4 + payload.readUInt32BE(at);
  const shorter = Buffer.concat([payload.subarray(0, at), payload.subarray(tableEnd)]);
  shorter.writeUInt16BE(flags & ~FLAGS.headers, CONTENT_HEADER.flagsAt);
  return shorter;
}
