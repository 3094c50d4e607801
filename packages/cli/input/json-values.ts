/**
 * Splits input into the texts of JSON values, and holds only one value in memory at a time.
 *
 * The input may be NDJSON, pretty-printed objects as `jq` writes them, or arrays as `GET /messages` returns
 * them. An array is split into its elements. The splitter only finds where each value ends and on which line
 * it begins. The caller validates the text with `JSON.parse`.
 */
import type { Batches } from './batches';
import { asUtf8, type Bytes } from './encoding';
import { InputError } from './input-error';
import { LINE_FEED, type Line, PendingText } from './lines';

/**
 * The limit on the size of one value. The largest message, 2.5 MiB, takes 15 MiB if every character is
 * escaped.
 */
const VALUE_MIB_MAX = 16;

/** Returns a lookup table that has a 1 for each byte in the UTF-8 encoding of these characters. */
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

/**
 * Yields the text and the first line of each JSON value in the input.
 * @throws InputError
 */
export async function* jsonValuesIn(input: Bytes): Batches<Line> {
  const splitter = new Splitter();
  for await (const chunk of asUtf8(input)) yield splitter.split(chunk);
  yield splitter.end();
}

/** Returns whether the first byte before `end` that is not blank opens an array. */
export function beginsArray(bytes: Uint8Array, end: number): boolean {
  let at = 0;
  while (at < end && BLANK[bytes[at] as number] === 1) at += 1;
  return bytes[at] === OPEN_ARRAY;
}

/**
 * Skips the ordinary bytes inside a string. Returns the position of the next byte that can change the
 * splitter's state, or the chunk's last position.
 */
function skipText(chunk: Uint8Array, from: number): number {
  const last = chunk.length - 1;
  let at = from;
  for (; at < last; at += 1) {
    const byte = chunk[at];
    if (byte === QUOTE || byte === LINE_FEED) break;
    if (byte !== BACKSLASH) continue;
    // The escaped byte is skipped too, unless it is the chunk's last byte or a line feed, which must be
    // counted.
    if (at + 1 === last || chunk[at + 1] === LINE_FEED) break;
    at += 1;
  }
  return at;
}

/**
 * Finds the boundaries of JSON values across chunks. A *list* is a top-level array that is split into its
 * elements.
 */
export class Splitter {
  /** The number of top-level values that have begun. A list counts as one value. */
  topValues = 0;
  /** The line on which the last top-level value began. */
  topLine = 0;
  /** Whether a list has begun. */
  hasList = false;
  private readonly pending = new PendingText(VALUE_MIB_MAX);
  /** Whether the splitter is inside a list. Arrays within a value are counted by `depth` instead. */
  private isInList = false;
  private isInValue = false;
  private isInString = false;
  private isEscaped = false;
  /** The number of open brackets and braces in the current value. */
  private depth = 0;
  /** The last byte outside strings that is not blank. */
  private previous = 0;

  /**
   * @param keepArrays whether a top-level array is one value instead of a list
   * @param line the line on which the first chunk begins
   */
  constructor(
    private readonly keepArrays: boolean = false,
    private line: number = 1,
  ) {}

  *split(chunk: Uint8Array): Generator<Line> {
    for (let at = this.collect(chunk, 0); at >= 0; at = this.collect(chunk, at)) yield this.pending.take();
  }

  *end(): Generator<Line> {
    if (this.isInValue) yield this.pending.take();
    if (this.isInList) throw new InputError(this.line, 'ends the input inside a JSON array: the input is truncated');
  }

  /**
   * Adds the bytes of the next value to `pending`. Returns the position after the value, or -1 if the chunk
   * ends first.
   */
  private collect(chunk: Uint8Array, start: number): number {
    let from = start;
    for (let at = start; at < chunk.length; at += 1) {
      if (this.isInValue && this.isInString && !this.isEscaped) at = skipText(chunk, at);
      const byte = chunk[at] as number;
      if (!this.isInValue && this.beginsValue(byte)) from = at;
      if (byte === LINE_FEED) this.line += 1;
      if (!this.isInValue) continue;
      const isAfterScalar = this.followsScalar(byte);
      if (!isAfterScalar && !this.endsValue(byte)) continue;
      this.isInValue = false;
      if (isAfterScalar && byte === CLOSE_ARRAY) this.isInList = false;
      const isDelimiter = isAfterScalar || byte === LINE_FEED || byte === COMMA;
      this.pending.add(chunk.subarray(from, isDelimiter ? at : at + 1));
      return at + 1;
    }
    if (this.isInValue) this.pending.add(chunk.subarray(from));
    return -1;
  }

  /** Processes a byte between two values, and returns whether the byte begins a value. */
  private beginsValue(byte: number): boolean {
    if (BLANK[byte] === 1 || byte === COMMA) return false;
    if (!this.isInList) {
      this.topValues += 1;
      this.topLine = this.line;
    }
    if (!this.keepArrays && byte === (this.isInList ? CLOSE_ARRAY : OPEN_ARRAY)) this.isInList = !this.isInList;
    else this.isInValue = true;
    this.hasList ||= this.isInList;
    this.pending.line = this.line;
    return this.isInValue;
  }

  /**
   * Returns whether the byte comes just after a number, string or literal in a list. White space or the
   * list's closing bracket ends such a value.
   */
  private followsScalar(byte: number): boolean {
    return this.depth === 0 && this.isInList && !this.isInString && AFTER_SCALAR[byte] === 1;
  }

  /** Processes a byte inside a value, and returns whether the value ends there. */
  private endsValue(byte: number): boolean {
    if (this.isInString) {
      this.isInString = this.isEscaped || byte !== QUOTE;
      this.isEscaped = !this.isEscaped && byte === BACKSLASH;
      // A valid string cannot hold a raw line feed, so the line must be truncated. The value ends here and
      // fails to parse.
      return byte === LINE_FEED;
    }
    // An object can only begin after ":", "," or "[". Without this check, an NDJSON line that lacks its "}"
    // would swallow all later lines.
    if (byte === OPEN_OBJECT && this.depth > 0 && BEFORE_VALUE[this.previous] === 0) return true;
    if (BLANK[byte] === 0) this.previous = byte;
    if (byte === QUOTE) this.isInString = true;
    else if (byte === OPEN_OBJECT || byte === OPEN_ARRAY) this.depth += 1;
    else if (byte === CLOSE_OBJECT || byte === CLOSE_ARRAY) {
      this.depth -= 1;
      return this.depth <= 0;
    }
    // Outside a list, `1,2,3` is a line of CSV and not three values.
    return this.depth === 0 && (byte === LINE_FEED || (byte === COMMA && this.isInList));
  }
}
