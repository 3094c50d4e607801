/**
 * Splits input into the texts of JSON values, in constant memory: NDJSON, pretty-printed objects as
 * `jq` writes them, or the elements of arrays as `GET /messages` returns them. It only finds where
 * each value ends and on which line it begins; `JSON.parse` validates it.
 */
import type { Batches } from './batches';
import { asUtf8, type Bytes } from './encoding';
import { InputError, LINE_FEED, type Line, PendingText } from './lines';

/** The largest message, 2.5 MiB, takes 15 MiB if every character is escaped. */
const VALUE_MIB_MAX = 16;

/** A table with 1 at each of their bytes. */
function bytesOf(characters: string): Uint8Array {
  const table = new Uint8Array(256);
  for (const byte of Buffer.from(characters)) table[byte] = 1;
  return table;
}

/** White space, and the byte order mark of concatenated files. */
const BLANK = bytesOf(' \t\r\n\ufeff');
const AFTER_SCALAR = bytesOf(' \t\r\n]');
const BEFORE_VALUE = bytesOf(':,[');
const [QUOTE, BACKSLASH, COMMA, OPEN_ARRAY, CLOSE_ARRAY, OPEN_OBJECT, CLOSE_OBJECT] = Buffer.from('"\\,[]{}');

/** @throws InputError */
export async function* jsonValuesIn(input: Bytes): Batches<Line> {
  const splitter = new Splitter();
  for await (const chunk of asUtf8(input)) yield splitter.split(chunk);
  yield splitter.end();
}

/**
 * Within a string, returns the next position whose byte can change the state, or the chunk's last position.
 */
function skipText(chunk: Uint8Array, from: number): number {
  const last = chunk.length - 1;
  let at = from;
  for (; at < last; at += 1) {
    const byte = chunk[at];
    if (byte === QUOTE || byte === LINE_FEED) break;
    if (byte !== BACKSLASH) continue;
    if (at + 1 === last || chunk[at + 1] === LINE_FEED) break;
    at += 1;
  }
  return at;
}

export class Splitter {
  /** Values that have begun outside any list, and lists. */
  topValues = 0;
  /** An array was split into its elements. */
  hasList = false;
  private readonly pending = new PendingText(VALUE_MIB_MAX);
  private isInArray = false;
  private isInValue = false;
  private isInString = false;
  private isEscaped = false;
  /** Open brackets of the current value. */
  private depth = 0;
  /** The last byte outside strings that is not blank. */
  private previous = 0;

  /** @param keepArrays an array is one value @param line on which the first chunk begins */
  constructor(
    private readonly keepArrays: boolean = false,
    private line: number = 1,
  ) {}

  *split(chunk: Uint8Array): Generator<Line> {
    for (let at = this.collect(chunk, 0); at >= 0; at = this.collect(chunk, at)) yield this.pending.take();
  }

  *end(): Generator<Line> {
    if (this.isInValue) yield this.pending.take();
    if (this.isInArray) throw new InputError(this.line, 'ends the input inside a JSON array: the input is truncated');
  }

  /**
   * Collects up to the end of the next value.
   * @returns the position behind it, or -1 if the chunk ended first
   */
  private collect(chunk: Uint8Array, start: number): number {
    let from = start;
    for (let at = start; at < chunk.length; at += 1) {
      if (this.isInValue && this.isInString && !this.isEscaped) at = skipText(chunk, at);
      const byte = chunk[at] as number;
      if (!this.isInValue && this.beginsValue(byte)) from = at;
      if (byte === LINE_FEED) this.line += 1;
      if (!this.isInValue) continue;
      const isBehind = this.followsScalar(byte);
      if (!isBehind && !this.endsValue(byte)) continue;
      this.isInValue = false;
      if (isBehind && byte === CLOSE_ARRAY) this.isInArray = false;
      this.pending.add(chunk.subarray(from, isBehind || byte === LINE_FEED || byte === COMMA ? at : at + 1));
      return at + 1;
    }
    if (this.isInValue) this.pending.add(chunk.subarray(from));
    return -1;
  }

  private beginsValue(byte: number): boolean {
    if (BLANK[byte] === 1 || byte === COMMA) return false;
    if (!this.isInArray) this.topValues += 1;
    if (!this.keepArrays && byte === (this.isInArray ? CLOSE_ARRAY : OPEN_ARRAY)) this.isInArray = !this.isInArray;
    else this.isInValue = true;
    this.hasList ||= this.isInArray;
    this.pending.line = this.line;
    return this.isInValue;
  }

  /** In an array, white space or the closing bracket ends a number, string or literal. */
  private followsScalar(byte: number): boolean {
    return this.depth === 0 && this.isInArray && !this.isInString && AFTER_SCALAR[byte] === 1;
  }

  private endsValue(byte: number): boolean {
    if (this.isInString) {
      this.isInString = this.isEscaped || byte !== QUOTE;
      this.isEscaped = !this.isEscaped && byte === BACKSLASH;
      // No string holds a raw line feed: the line is truncated.
      return byte === LINE_FEED;
    }
    // Without this check, an NDJSON line that lacks its "}" would swallow all later lines.
    if (byte === OPEN_OBJECT && this.depth > 0 && BEFORE_VALUE[this.previous] === 0) return true;
    if (BLANK[byte] === 0) this.previous = byte;
    if (byte === QUOTE) this.isInString = true;
    else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) this.depth += 1;
    else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) {
      this.depth -= 1;
      return this.depth <= 0;
    }
    // Outside an array, `1,2,3` is a line of CSV and not three values.
    return this.depth === 0 && (byte === LINE_FEED || (byte === COMMA && this.isInArray));
  }
}
