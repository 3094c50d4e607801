/**
 * Hashes the content of an entry whose id a client chose. The id index stores the hash, so that a retry can
 * be told from different content under the same id even after the entry was dropped.
 *
 * The hash has 48 bits. The lower 32 are the CRC-32 of the fields `stream`, `type` and `position`, if
 * present, and of the message's JSON. The upper 16 are the length of that JSON, modulo 2¹⁶. `headers` is left
 * out, because a retry may change it.
 *
 * The hash is computed for every append with an id, and a CRC takes a tenth of the time of a cryptographic
 * hash. A client that constructs a collision harms only itself: it is told that its second message is already
 * stored.
 */

import { crc32 } from 'node:zlib';
import type { EntryContent } from '#protocol/entry';
import { isBlank } from '#protocol/erasure';
import { entryOf } from '#protocol/record';

const LENGTH_FACTOR = 2 ** 32;
const MESSAGE_KEY_BYTES = '"message":'.length;
const [QUOTE, BACKSLASH, COMMA, OPEN_OBJECT, CLOSE_OBJECT, OPEN_ARRAY, CLOSE_ARRAY] = Buffer.from('"\\,{}[]');
const [MESSAGE, STREAM, TYPE, POSITION] = ['message', 'stream', 'type', 'position'].map((name) =>
  tagAt(Buffer.from(name), 0),
);

/**
 * Returns the hash, an integer below 2⁴⁸, of an encoded entry (shared/protocol/record.ts). The message must
 * be the last field.
 */
function textHashOf(line: Uint8Array): number {
  let crc = 0;
  let at = 1;
  while (at < line.length) {
    const tag = tagAt(line, at + 1);
    if (tag === MESSAGE) break;
    const end = memberEnd(line, at);
    if (tag === STREAM || tag === TYPE || tag === POSITION) crc = crc32(line.subarray(at, end), crc);
    at = end + 1;
  }
  const end = line.length - 1;
  const start = Math.min(at + MESSAGE_KEY_BYTES, end);
  return ((end - start) % 2 ** 16) * LENGTH_FACTOR + crc32(line.subarray(start, end), crc);
}

/** The value that replaces the hash of an entry that was, or may have been, erased. */
export const UNKNOWN_TEXT = 0;

/** Returns the value that the id index stores for an entry. A blank does not tell what its text was. */
export function storedHashOf(line: Uint8Array): number {
  const hash = textHashOf(line);
  const mayBeEmpty = Math.floor(hash / LENGTH_FACTOR) === '""'.length;
  return mayBeEmpty && isBlank(entryOf(line)) ? UNKNOWN_TEXT : hash;
}

/** Returns whether a stored hash is that of this content, or null if an erasure has removed the hash. */
export function isTextOf(hash: number, content: EntryContent): boolean | null {
  return hash === UNKNOWN_TEXT ? null : hash === messageHashOf(content);
}

/** Returns the hash that `textHashOf` gives for an entry with this content. */
function messageHashOf({ stream, type, position, message }: EntryContent): number {
  return textHashOf(Buffer.from(JSON.stringify({ stream, type, position, message })));
}

/**
 * Returns the first two letters of a field's name as a number. They are enough to tell an entry's fields
 * apart.
 */
function tagAt(line: Uint8Array, at: number): number {
  return ((line[at] as number) << 8) | (line[at + 1] as number);
}

/** Returns the offset of the comma after the JSON field that begins at `start`. */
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
