/**
 * Hashes the text of an entry whose id a client chose, so that a repeated append can be told from
 * another text under the same id when the entry itself was dropped.
 *
 * 48 bits: the CRC-32 of the message's JSON, and the lower half of its length. It is computed for
 * each such append, and a CRC takes a tenth of the time of a cryptographic hash. A client that
 * constructs two texts with one hash deceives itself alone: it is told that its second text is there.
 */

import type { EntryContent } from '#protocol/entry';
import { crcOf } from '../segments/crc';

/** Begins the last field of an entry's line. A quote within a string is escaped. */
const MESSAGE_KEY = Buffer.from(',"message":');
const LENGTH_FACTOR = 2 ** 32;

/** A whole number below 2⁴⁸, from an entry's line (record.ts). */
export function textHashOf(line: Uint8Array): number {
  const bytes = Buffer.from(line.buffer, line.byteOffset, line.length);
  // The line ends with the message and a brace.
  return hashOf(bytes, bytes.indexOf(MESSAGE_KEY) + MESSAGE_KEY.length, bytes.length - 1);
}

/** The same number, from the message alone. */
export function messageHashOf({ message }: EntryContent): number {
  const json = Buffer.from(JSON.stringify(message));
  return hashOf(json, 0, json.length);
}

function hashOf(bytes: Uint8Array, start: number, end: number): number {
  return ((end - start) % 2 ** 16) * LENGTH_FACTOR + crcOf(bytes, start, end);
}
