/**
 * Validates an entry's line as JSON and as UTF-8, and extracts the few members that a node needs,
 * without decoding the message. It accepts every line of writer.ts, and only lines in which
 * `JSON.parse` finds the same values.
 */
import type { Entry, Part } from '../entry';
import { KEYS } from './keys';

/** The members of an entry that replication and the indexes use. */
export type EntryHead = Pick<Entry, 'seq' | 'epoch' | 'id' | 'part' | 'stream' | 'version' | 'position'>;

const QUOTE = 0x22;
const COMMA = 0x2c;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const CLOSE_ARRAY = 0x5d;
const LETTER_U = 0x75;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** An offset beyond any line, at which every further step fails too. */
const FAILED = 2 ** 29;

const decoder = new TextDecoder();

function byteSet(pattern: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));
}

/** Bytes that stand for themselves in a JSON string. */
const PLAIN = byteSet(/(?!["\\])[ -\x7f]/);
const ESCAPED = byteSet(/["\\/bfnrt]/);
const HEX = byteSet(/[0-9a-f]/i);

/** An argument list for `String.fromCharCode` of each length that an id or a stream's name can have. */
const CHAR_CODES = Array.from({ length: 129 }, (_, length) => Array.from({ length }, () => 0));

/** Null when the line is not an entry as writer.ts encodes it. */
export function scanEntry(bytes: Uint8Array): EntryHead | null {
  const line = new Cursor(bytes);
  const seq = line.after(KEYS.seq).count();
  const epoch = line.after(KEYS.epoch).count();
  const id = line.after(KEYS.id).string();
  line.after(KEYS.ts).skipString();
  const part = line.skip(KEYS.part) ? line.part() : undefined;
  const stream = line.skip(KEYS.stream) ? line.string() : undefined;
  const version = line.skip(KEYS.version) ? line.count() : undefined;
  if (line.skip(KEYS.type)) line.skipString();
  if (line.skip(KEYS.headers)) line.skipHeaders();
  const position = line.skip(KEYS.position) ? line.count() : undefined;
  line.after(KEYS.message).skipString();
  line.expect(CLOSE_OBJECT);
  return line.at === bytes.length ? { seq, epoch, id, part, stream, version, position } : null;
}

/** The members of an entry that filters compare. */
export type EntryFields = Pick<Entry, 'seq' | 'stream' | 'version' | 'type' | 'position'>;

/**
 * The fields of the valid line at offset `start`; its message is not read. Null when the line does
 * not begin as writer.ts encodes it.
 */
export function scanFields(bytes: Uint8Array, start: number): EntryFields | null {
  const line = new Cursor(bytes);
  line.at = start;
  const seq = line.after(KEYS.seq).count();
  line.after(KEYS.epoch).count();
  line.after(KEYS.id).skipString();
  line.after(KEYS.ts).skipString();
  if (line.skip(KEYS.part)) line.part();
  const stream = line.skip(KEYS.stream) ? line.string() : undefined;
  const version = line.skip(KEYS.version) ? line.count() : undefined;
  const type = line.skip(KEYS.type) ? line.string() : undefined;
  if (line.skip(KEYS.headers)) line.skipHeaders();
  const position = line.skip(KEYS.position) ? line.count() : undefined;
  return line.skip(KEYS.message) ? new Fields(seq, stream, version, type, position) : null;
}

/**
 * A class has a V8 shape of its own. A literal shares it with unrelated ones that begin with `seq`, and its
 * first use can then cost more than the scan of the line.
 */
class Fields implements EntryFields {
  constructor(
    readonly seq: number,
    readonly stream: string | undefined,
    readonly version: number | undefined,
    readonly type: string | undefined,
    readonly position: number | undefined,
  ) {}
}

/** The offsets of the member `headers` with the comma before it. Null: the line has none where writer.ts puts it. */
export function headersSpan(bytes: Uint8Array): { readonly start: number; readonly end: number } | null {
  const line = beforeHeaders(bytes, 0);
  const start = line.at;
  if (!line.skip(KEYS.headers)) return null;
  line.skipHeaders();
  return line.at === FAILED ? null : { start, end: line.at };
}

/**
 * The value of a header in the valid line at offset `start`; undefined if it has none. Null when the
 * line does not begin as writer.ts encodes it.
 */
export function scanHeader(bytes: Uint8Array, start: number, name: string): string | undefined | null {
  const line = beforeHeaders(bytes, start);
  let value: string | undefined;
  if (line.skip(KEYS.headers)) value = line.skipHeaders(name);
  if (line.skip(KEYS.position)) line.count();
  return line.skip(KEYS.message) ? value : null;
}

function beforeHeaders(bytes: Uint8Array, start: number): Cursor {
  const line = new Cursor(bytes);
  line.at = start;
  line.after(KEYS.seq).count();
  line.after(KEYS.epoch).count();
  line.after(KEYS.id).skipString();
  line.after(KEYS.ts).skipString();
  if (line.skip(KEYS.part)) line.part();
  if (line.skip(KEYS.stream)) line.skipString();
  if (line.skip(KEYS.version)) line.count();
  if (line.skip(KEYS.type)) line.skipString();
  return line;
}

class Cursor {
  at = 0;

  constructor(private readonly bytes: Uint8Array) {}

  /** Skips the key if it comes next. */
  skip(key: Uint8Array): boolean {
    const { bytes, at } = this;
    const { length } = key;
    if (at + length > bytes.length) return false;
    for (let each = 0; each < length; each += 1) if (bytes[at + each] !== key[each]) return false;
    this.at = at + length;
    return true;
  }

  after(key: Uint8Array): this {
    if (!this.skip(key)) this.at = FAILED;
    return this;
  }

  expect(byte: number): void {
    this.at = byteAt(this.bytes, this.at) === byte ? this.at + 1 : FAILED;
  }

  count(): number {
    const { bytes, at: start } = this;
    let count = 0;
    let at = start;
    for (let byte = byteAt(bytes, at); byte >= ZERO && byte <= NINE; byte = byteAt(bytes, ++at))
      count = count * 10 + (byte - ZERO);
    const hasLeadingZero = at > start + 1 && bytes[start] === ZERO;
    this.at = at === start || hasLeadingZero || count > Number.MAX_SAFE_INTEGER ? FAILED : at;
    return count;
  }

  part(): Part {
    const number = this.count();
    this.expect(COMMA);
    const count = this.count();
    this.expect(CLOSE_ARRAY);
    return [number, count];
  }

  string(): string {
    const start = this.at;
    this.skipString();
    return this.at === FAILED ? '' : decodeString(this.bytes, start, this.at);
  }

  skipString(): void {
    this.expect(QUOTE);
    this.at = stringEnd(this.bytes, this.at);
  }

  /** @returns the value of the header `wanted`, which is the only one that is decoded */
  skipHeaders(wanted?: string): string | undefined {
    let value: string | undefined;
    this.expect(OPEN_OBJECT);
    for (let isFirst = true; this.at !== FAILED && this.bytes[this.at] !== CLOSE_OBJECT; isFirst = false) {
      if (!isFirst) this.expect(COMMA);
      let isWanted = false;
      if (wanted === undefined) this.skipString();
      else isWanted = this.string() === wanted;
      this.expect(COLON);
      if (isWanted) value = this.string();
      else this.skipString();
    }
    this.expect(CLOSE_OBJECT);
    return value;
  }
}

/** 0 beyond the end, which is valid nowhere in a line. */
function byteAt(bytes: Uint8Array, at: number): number {
  return at < bytes.length ? (bytes[at] as number) : 0;
}

/** The offset after the closing quote. */
function stringEnd(bytes: Uint8Array, start: number): number {
  const { length } = bytes;
  const plain = PLAIN;
  for (let at = start; at < length; ) {
    const byte = bytes[at] as number;
    if (plain[byte] === 1) at += 1;
    else if (byte === QUOTE) return at + 1;
    else at = byte === BACKSLASH ? escapeEnd(bytes, at) : characterEnd(bytes, at);
  }
  return FAILED;
}

function escapeEnd(bytes: Uint8Array, start: number): number {
  const kind = byteAt(bytes, start + 1);
  if (ESCAPED[kind] === 1) return start + 2;
  if (kind !== LETTER_U) return FAILED;
  for (let at = start + 2; at < start + 6; at += 1) if (HEX[byteAt(bytes, at)] === 0) return FAILED;
  return start + 6;
}

/** The smallest code point with so many continuation bytes; a smaller one is overlong (RFC 3629). */
const POINT_MIN = [0, 0x80, 0x800, 0x10000] as const;

function characterEnd(bytes: Uint8Array, start: number): number {
  const first = bytes[start] as number;
  if (first < 0xc2 || first > 0xf4) return FAILED;
  const following = first < 0xe0 ? 1 : first < 0xf0 ? 2 : 3;
  let point = first & (0x3f >> following);
  for (let at = start + 1; at <= start + following; at += 1) {
    const byte = byteAt(bytes, at);
    if ((byte & 0xc0) !== 0x80) return FAILED;
    point = (point << 6) | (byte & 0x3f);
  }
  const isSurrogate = point >= 0xd800 && point <= 0xdfff;
  return point < POINT_MIN[following] || point > 0x10ffff || isSurrogate ? FAILED : start + following + 1;
}

/** Decodes a valid string, quotes included. For a short one, `TextDecoder` costs more than the whole scan. */
function decodeString(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start - 2;
  const codes = CHAR_CODES[length] ?? [];
  let copied = 0;
  for (; copied < codes.length; copied += 1) {
    const byte = bytes[start + 1 + copied] as number;
    if (byte >= 0x80 || byte === BACKSLASH) break;
    codes[copied] = byte;
  }
  if (copied === length) return String.fromCharCode.apply(null, codes);
  return JSON.parse(decoder.decode(bytes.subarray(start, end))) as string;
}
