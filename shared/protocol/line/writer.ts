/**
 * Encodes entries as JSON lines. Each line is byte for byte what `JSON.stringify` and UTF-8 would give, but
 * escaping and encoding take one pass and create no intermediate string of the message.
 *
 * Each `write…` function takes an offset, and returns the offset after the bytes that it wrote.
 */
import { contentLength, type Entry } from '../entry';
import { KEYS } from './keys';

const QUOTE = 0x22;
const COMMA = 0x2c;
const ZERO = 0x30;
const BACKSLASH = 0x5c;
const CLOSE_ARRAY = 0x5d;
const CLOSE_OBJECT = 0x7d;

/** The most bytes that one UTF-16 unit can take in JSON, as in `\u0000`. */
const CODE_UNIT_BYTES_MAX = 6;
/** The most bytes that a line has besides its texts: keys, numbers and punctuation. */
const SYNTAX_BYTES_MAX = 256;
/** Lines are written here and then copied out at their exact size. */
const SCRATCH = new Uint8Array(256 * 1024);

const encoder = new TextEncoder();

/** Returns the line of each entry. Neighbouring lines are views of one buffer. */
export function encodeLines(entries: readonly Entry[]): Uint8Array[] {
  const lines: Uint8Array[] = [];
  while (lines.length < entries.length) encodeSome(entries, lines);
  return lines;
}

/** Encodes the next entries that `lines` lacks: as many as fit into the scratch buffer, and at least one. */
function encodeSome(entries: readonly Entry[], lines: Uint8Array[]): void {
  const needed = bytesMaxOf(entries[lines.length] as Entry);
  const into = needed <= SCRATCH.length ? SCRATCH : new Uint8Array(needed);
  const ends: number[] = [];
  let at = 0;
  for (let next = lines.length; next < entries.length; next += 1) {
    const entry = entries[next] as Entry;
    if (at + bytesMaxOf(entry) > into.length) break;
    at = writeEntry(into, at, entry);
    ends.push(at);
  }
  const { buffer } = into.slice(0, at);
  let start = 0;
  for (const end of ends) {
    lines.push(new Uint8Array(buffer, start, end - start));
    start = end;
  }
}

function bytesMaxOf(entry: Entry): number {
  return SYNTAX_BYTES_MAX + CODE_UNIT_BYTES_MAX * (entry.id.length + entry.ts.length + contentLength(entry));
}

function writeEntry(into: Uint8Array, start: number, entry: Entry): number {
  const { part, stream, version, type, headers, position } = entry;
  let at = writeCount(into, writeBytes(into, start, KEYS.seq), entry.seq);
  at = writeCount(into, writeBytes(into, at, KEYS.epoch), entry.epoch);
  at = writeString(into, writeBytes(into, at, KEYS.id), entry.id);
  at = writeString(into, writeBytes(into, at, KEYS.ts), entry.ts);
  if (part !== undefined) {
    at = writeCount(into, writeBytes(into, at, KEYS.part), part[0]);
    at = writeCount(into, writeByte(into, at, COMMA), part[1]);
    at = writeByte(into, at, CLOSE_ARRAY);
  }
  if (stream !== undefined) at = writeString(into, writeBytes(into, at, KEYS.stream), stream);
  if (version !== undefined) at = writeCount(into, writeBytes(into, at, KEYS.version), version);
  if (type !== undefined) at = writeString(into, writeBytes(into, at, KEYS.type), type);
  if (headers !== undefined) at = writeJson(into, writeBytes(into, at, KEYS.headers), headers);
  if (position !== undefined) at = writeCount(into, writeBytes(into, at, KEYS.position), position);
  at = writeString(into, writeBytes(into, at, KEYS.message), entry.message);
  return writeByte(into, at, CLOSE_OBJECT);
}

function writeByte(into: Uint8Array, at: number, byte: number): number {
  into[at] = byte;
  return at + 1;
}

function writeBytes(into: Uint8Array, at: number, bytes: Uint8Array): number {
  const { length } = bytes;
  for (let each = 0; each < length; each += 1) into[at + each] = bytes[each] as number;
  return at + length;
}

function writeJson(into: Uint8Array, at: number, value: unknown): number {
  return at + encoder.encodeInto(JSON.stringify(value), into.subarray(at)).written;
}

function writeCount(into: Uint8Array, start: number, count: number): number {
  // The loops below use 32-bit arithmetic, so any other number is left to `JSON.stringify`.
  if (count !== (count & 0x7fffffff)) return writeJson(into, start, count);
  let end = start + 1;
  for (let rest = count; rest >= 10; rest = (rest / 10) | 0) end += 1;
  for (let at = end - 1, rest = count; at >= start; at -= 1, rest = (rest / 10) | 0) into[at] = ZERO + (rest % 10);
  return end;
}

function writeString(into: Uint8Array, start: number, text: string): number {
  const { length } = text;
  let at = writeByte(into, start, QUOTE);
  for (let each = 0; each < length; each += 1) {
    const unit = text.charCodeAt(each);
    if (unit >= 0x20 && unit < 0x80) {
      if (unit === QUOTE || unit === BACKSLASH) into[at++] = BACKSLASH;
      into[at++] = unit;
    } else {
      const point = text.codePointAt(each) as number;
      at = writeCodePoint(into, at, point);
      if (point > 0xffff) each += 1;
    }
  }
  return writeByte(into, at, QUOTE);
}

const CONTROL_ESCAPES = Array.from({ length: 0x20 }, (_, point) =>
  encoder.encode(JSON.stringify(String.fromCharCode(point)).slice(1, -1)),
);
const ESCAPE_START = encoder.encode('\\u');
const HEX_DIGITS = encoder.encode('0123456789abcdef');

/** Writes a control character or a character beyond ASCII. */
function writeCodePoint(into: Uint8Array, start: number, point: number): number {
  if (point < 0x20) return writeBytes(into, start, CONTROL_ESCAPES[point] as Uint8Array);
  if (point >= 0xd800 && point <= 0xdfff) return writeLoneSurrogate(into, start, point);
  const following = point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
  // The first byte begins with as many ones as the character has bytes (RFC 3629).
  let at = writeByte(into, start, (0xff << (7 - following)) | (point >> (6 * following)));
  for (let shift = 6 * (following - 1); shift >= 0; shift -= 6) into[at++] = 0x80 | ((point >> shift) & 0x3f);
  return at;
}

function writeLoneSurrogate(into: Uint8Array, start: number, unit: number): number {
  let at = writeBytes(into, start, ESCAPE_START);
  for (let shift = 12; shift >= 0; shift -= 4) into[at++] = HEX_DIGITS[(unit >> shift) & 0xf] as number;
  return at;
}
