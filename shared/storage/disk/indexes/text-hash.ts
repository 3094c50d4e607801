/**
 * Hashes the text of an entry whose id a client chose, so that a repeated append can be told from
 * another text under the same id when the entry itself was dropped.
 *
 * 48 bits: the CRC-32 of the members `stream`, `type` and `position`, if present, and of the message's
 * JSON; and the lower 16 bits of the latter's length. A retry may change `headers`. It is computed for
 * each such append, and a CRC takes a tenth of the time of a cryptographic hash. A client that
 * constructs two texts with one hash deceives itself alone: it is told that its second text is there.
 */

import type { EntryContent } from '#protocol/entry';
import { crcOf } from '../format/crc';

const LENGTH_FACTOR = 2 ** 32;
const MESSAGE_KEY_BYTES = '"message":'.length;
const [QUOTE, BACKSLASH, COMMA, OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY] = Buffer.from('"\\,{}[]');
const [MESSAGE, STREAM, TYPE, POSITION] = ['message', 'stream', 'type', 'position'].map((name) =>
  tagAt(Buffer.from(name), 0),
);

/** A whole number below 2⁴⁸, from an entry's line (record.ts), whose last member is the message. */
export function textHashOf(line: Uint8Array): number {
  let crc = 0;
  let at = 1;
  while (at < line.length) {
    const tag = tagAt(line, at + 1);
    if (tag === MESSAGE) break;
    const end = memberEnd(line, at);
    if (tag === STREAM || tag === TYPE || tag === POSITION) crc = crcOf(line, at, end, crc);
    at = end + 1;
  }
  const end = line.length - 1;
  const start = Math.min(at + MESSAGE_KEY_BYTES, end);
  return ((end - start) % 2 ** 16) * LENGTH_FACTOR + crcOf(line, start, end, crc);
}

/** The same number, from the content alone. */
export function messageHashOf({ stream, type, position, message }: EntryContent): number {
  return textHashOf(Buffer.from(JSON.stringify({ stream, type, position, message })));
}

/** The first two letters of a member's name, which tell the members of an entry apart. */
function tagAt(line: Uint8Array, at: number): number {
  return ((line[at] as number) << 8) | (line[at + 1] as number);
}

/** Offset of the comma after the member that begins at `start`. */
function memberEnd(line: Uint8Array, start: number): number {
  let depth = 0;
  for (let at = start; at < line.length; at += 1) {
    const byte = line[at];
    if (byte === QUOTE) at = stringEnd(line, at);
    else if (byte === COMMA && depth === 0) return at;
    else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) depth += 1;
    else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) depth -= 1;
  }
  return line.length;
}

function stringEnd(line: Uint8Array, start: number): number {
  let at = start + 1;
  while (at < line.length && line[at] !== QUOTE) at += line[at] === BACKSLASH ? 2 : 1;
  return at;
}
