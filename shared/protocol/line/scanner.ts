/**
 * Reads an entry's JSON line without decoding its message. A node needs only a few members of each entry that
 * it stores, replicates or filters.
 *
 * `scanEntry` also validates the whole line as JSON and as UTF-8. It accepts every line that writer.ts
 * produces, and accepts a line only if `JSON.parse` would find the same values in it. The other functions
 * expect a valid line, and stop before the message.
 */
import type { Entry, EveryField, Part } from '../entry';

const encoder = new TextEncoder();

/** The bytes that precede each member's value in an entry's JSON line, in the order of the line. */
const KEYS = {
  seq: encoder.encode('{"seq":'),
  epoch: encoder.encode(',"epoch":'),
  id: encoder.encode(',"id":'),
  ts: encoder.encode(',"ts":'),
  part: encoder.encode(',"part":['),
  stream: encoder.encode(',"stream":'),
  version: encoder.encode(',"version":'),
  type: encoder.encode(',"type":'),
  headers: encoder.encode(',"headers":'),
  position: encoder.encode(',"position":'),
  message: encoder.encode(',"message":'),
} satisfies EveryField<Entry>;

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

/**
 * The offset that marks a failed scan. It lies beyond any line, so every further step fails too, and one
 * check at the end suffices.
 */
const FAILED = 2 ** 29;

const decoder = new TextDecoder();

/**
 * Returns a lookup table that holds 1 for each byte whose character matches the pattern, and 0 for the
 * others.
 */
function byteSet(pattern: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => Number(pattern.test(String.fromCharCode(byte))));
}

/** Bytes that stand for themselves in a JSON string. */
const PLAIN = byteSet(/(?!["\\])[ -\x7f]/);
/** Bytes that can follow a backslash in a two-byte escape, such as `\n`. */
const ESCAPED = byteSet(/["\\/bfnrt]/);
const HEX = byteSet(/[0-9a-f]/i);

/**
 * Reusable argument lists for `String.fromCharCode`, one for each length that an id or a stream's name can
 * have.
 */
const CHAR_CODES = Array.from({ length: 129 }, (_, length) => Array.from({ length }, () => 0));

/**
 * Validates the line and extracts the members of `EntryHead`. Returns null if the line is not an entry as
 * writer.ts encodes it.
 */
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
 * Extracts the fields of the valid line at offset `start`, without reading its message. Returns null if the
 * line does not begin as writer.ts encodes it.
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
 * This is a class so that its instances have a V8 shape of their own. An object literal would share its shape
 * with unrelated literals that begin with `seq`, and the first read of a field could then cost more than the
 * scan of the line.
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

/**
 * Returns the byte range of the member `headers`, including the comma before it. Returns null if the line has
 * no headers where writer.ts puts them.
 */
export function headersSpan(bytes: Uint8Array): { readonly start: number; readonly end: number } | null {
  const line = beforeHeaders(bytes, 0);
  const start = line.at;
  if (!line.skip(KEYS.headers)) return null;
  line.skipHeaders();
  return line.at === FAILED ? null : { start, end: line.at };
}

/**
 * Returns the value of one header in the valid line at offset `start`, or undefined if the entry lacks that
 * header. Returns null if the line does not begin as writer.ts encodes it.
 */
export function scanHeader(bytes: Uint8Array, start: number, name: string): string | undefined | null {
  const line = beforeHeaders(bytes, start);
  let value: string | undefined;
  if (line.skip(KEYS.headers)) value = line.skipHeaders(name);
  if (line.skip(KEYS.position)) line.count();
  return line.skip(KEYS.message) ? value : null;
}

/**
 * Finds the JSON of the members that filters compare, in the valid line at offset `start`. It stores their
 * starts and ends in `spans`: the stream, the type, and each header with its name. An absent stream or type
 * has an empty span.
 *
 * Returns the number of stored offsets. Returns 0 if the line does not begin as writer.ts encodes it, if it
 * has a position, or if those members contain an escape, with which equal values can have different bytes.
 */
export function scanSpans(bytes: Uint8Array, start: number, spans: number[]): number {
  const line = beforeStream(bytes, start);
  const hasStream = line.skip(KEYS.stream);
  spans[0] = line.at;
  if (hasStream) line.skipUnescaped();
  spans[1] = line.at;
  if (line.skip(KEYS.version)) line.count();
  const hasType = line.skip(KEYS.type);
  spans[2] = line.at;
  if (hasType) line.skipUnescaped();
  spans[3] = line.at;
  let length = 4;
  if (line.skip(KEYS.headers)) {
    for (let opener = OPEN_OBJECT; line.at !== FAILED && bytes[line.at] !== CLOSE_OBJECT; opener = COMMA) {
      line.expect(opener);
      spans[length++] = line.at;
      line.skipUnescaped();
      line.expect(COLON);
      line.skipUnescaped();
      spans[length++] = line.at;
    }
    line.expect(CLOSE_OBJECT);
  }
  return line.skip(KEYS.message) ? length : 0;
}

function beforeStream(bytes: Uint8Array, start: number): Cursor {
  const line = new Cursor(bytes);
  line.at = start;
  line.after(KEYS.seq).count();
  line.after(KEYS.epoch).count();
  line.after(KEYS.id).skipString();
  line.after(KEYS.ts).skipString();
  if (line.skip(KEYS.part)) line.part();
  return line;
}

function beforeHeaders(bytes: Uint8Array, start: number): Cursor {
  const line = beforeStream(bytes, start);
  if (line.skip(KEYS.stream)) line.skipString();
  if (line.skip(KEYS.version)) line.count();
  if (line.skip(KEYS.type)) line.skipString();
  return line;
}

/**
 * Steps through a line. No method throws on unexpected bytes: `at` becomes `FAILED`, and results are then
 * meaningless.
 */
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

  /** Skips the key, which must come next. */
  after(key: Uint8Array): this {
    if (!this.skip(key)) this.at = FAILED;
    return this;
  }

  expect(byte: number): void {
    this.at = byteAt(this.bytes, this.at) === byte ? this.at + 1 : FAILED;
  }

  /** Reads a whole number of 0 or more. */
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

  /**
   * Reads an entry's place in its atomic append, such as `[2,3]`. `KEYS.part` includes the opening bracket.
   */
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

  /** Skips a string that is known to be valid, and fails if it has an escape. */
  skipUnescaped(): void {
    this.expect(QUOTE);
    const { bytes } = this;
    let { at } = this;
    while (at < bytes.length && bytes[at] !== QUOTE && bytes[at] !== BACKSLASH) at += 1;
    this.at = at;
    this.expect(QUOTE);
  }

  /**
   * Skips the object of headers. Returns the value of the header `wanted`, which is the only value that is
   * decoded.
   */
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

/** Returns 0 beyond the end, because that byte is valid nowhere in a line. */
function byteAt(bytes: Uint8Array, at: number): number {
  return at < bytes.length ? (bytes[at] as number) : 0;
}

/**
 * Validates a string whose content begins at `start`. Returns the offset after its closing quote, or
 * `FAILED`.
 */
function stringEnd(bytes: Uint8Array, start: number): number {
  const { length } = bytes;
  const plain = PLAIN;
  for (let at = start; at < length;) {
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

/**
 * The smallest code point for each number of continuation bytes. A smaller one is an overlong encoding (RFC
 * 3629).
 */
const POINT_MIN = [0, 0x80, 0x800, 0x10000] as const;

/** Validates a multi-byte UTF-8 character. Returns the offset after it, or `FAILED`. */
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

/**
 * Decodes a valid JSON string, whose range includes the quotes. A short ASCII string without escapes is
 * copied by hand, because a call of `TextDecoder` would cost more than the whole scan.
 */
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
