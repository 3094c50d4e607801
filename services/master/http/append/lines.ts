/**
 * Splits the NDJSON body of an append into lines, and parses the JSON of each. A large body is parsed in
 * slices, between which the event loop can do other work.
 */
import { isUtf8 } from 'node:buffer';
import { NUL_FAULT, textOf } from '#http/body/json';
import { SLICE_BYTES } from '#http/body/raw';
import { normalizeAppend } from '#master/appends/request';
import type { Sliced } from '#master/requests/scheduler';
import { jsonFault, parseBoundedJson } from '#protocol/bounded-json';

/** The most faults that one response explains. Explaining a line costs far more than rejecting it. */
export const FAULTS_EXPLAINED_MAX = 1_000;

/**
 * A parsed line: a bare message, an object, or a fault whose text continues "the line …". If the line stores
 * a consumer's position, `positionBytes` is its size including the line feed.
 */
export type ParsedLine =
  { readonly value: string | object; readonly positionBytes?: number } | { readonly fault: string };

/** The number of bytes at each end of a body that `formatFault` looks at. */
const EDGE_BYTES = 4_096;
const LINE_FEED = 0x0a;
const SPACE = 0x20;
/** The white space of JSON. `SPACE` has the highest code, so most characters need no lookup here. */
const BLANKS: readonly number[] = [LINE_FEED, SPACE, 0x0d, 0x09];

/**
 * A slice ends after this many lines, or with the line that reaches `SLICE_BYTES`. In the worst case, parsing
 * a slice takes 20 ms under either limit.
 */
export const SLICE_LINES_MAX = 1_024;

/**
 * Returns the fault of a body that is not NDJSON at all, or null for any other body. Such a body must fail as
 * a whole, because some of its lines can be valid, such as the last element of an indented array.
 */
export function formatFault(body: Buffer): string | null {
  const start = body.subarray(0, EDGE_BYTES);
  if (start.includes(0)) return `the body is ${NUL_FAULT}`;
  // An array that spans several lines has a first line that is only `[`, or that begins with `[` and ends
  // with `,` or `{`. Its last line ends with `]`.
  const isArray =
    /^\s*\[/.test(textOf(start.subarray(0, 16))) &&
    /^\s*\[(?:.*[,{])?[ \t\r]*\n/.test(textOf(start)) &&
    body.subarray(-EDGE_BYTES).toString().trimEnd().endsWith(']');
  return isArray ? "the body is a JSON array: send one element per line, as jq -c '.[]' prints them" : null;
}

/**
 * Calls `visit` for each line that is not blank, with its number from 1, and yields after each slice. Stops
 * and returns false as soon as `visit` returns false. No array of lines is built, because a body can have
 * millions of empty lines.
 */
export function* everyLine(body: Buffer, visit: (parsed: ParsedLine, line: number) => boolean): Sliced<boolean> {
  const lines = new LineCursor(body);
  for (;;) {
    if (!lines.visitSlice(visit)) return false;
    if (lines.isDone) return true;
    yield;
  }
}

/** Iterates over the lines of a body. It decodes the body in pieces, each of which ends with a whole line. */
class LineCursor {
  private readonly isBodyUtf8: boolean;
  /** The offset in the body at which the current piece, `text`, ends. */
  private pieceEnd = 0;
  private text = '';
  /** The offset in `text` at which the next line starts. `line` is the number of that line. */
  private start = 0;
  private line = 1;

  constructor(private readonly body: Buffer) {
    this.isBodyUtf8 = isUtf8(body);
  }

  get isDone(): boolean {
    return this.pieceEnd === this.body.length && this.start >= this.text.length;
  }

  /** Visits the lines of one slice. Returns false as soon as `visit` does. */
  visitSlice(visit: (parsed: ParsedLine, line: number) => boolean): boolean {
    if (this.start >= this.text.length) this.decodePiece();
    const { text } = this;
    const parse = this.isBodyUtf8 ? parseLine : parseLineBytes;
    let count = 0;
    for (let at = this.start; at < text.length; at += 1) {
      const code = text.charCodeAt(at);
      if (code === LINE_FEED) {
        this.line += 1;
        this.start = at + 1;
      } else if (code > SPACE || !BLANKS.includes(code)) {
        if (count === SLICE_LINES_MAX) return true;
        const feed = text.indexOf('\n', at);
        const end = feed < 0 ? text.length : feed;
        const parsed = parse(text.slice(this.start, end));
        if (parsed !== null && !visit(parsed, this.line)) return false;
        if (parsed !== null) count += 1;
        at = end - 1;
      }
    }
    this.start = text.length;
    return true;
  }

  private decodePiece(): void {
    const { body, pieceEnd: pieceStart } = this;
    const feed = body.indexOf(LINE_FEED, pieceStart + SLICE_BYTES);
    this.pieceEnd = feed < 0 ? body.length : feed + 1;
    this.start = 0;
    const piece = body.subarray(pieceStart, this.pieceEnd);
    // In a body with invalid UTF-8, only the affected lines shall fail. Latin-1 keeps every byte, so that
    // each line can be checked and decoded on its own. In a valid body, `textOf` strips a byte order mark
    // from the first piece.
    if (!this.isBodyUtf8) this.text = piece.toString('latin1');
    else this.text = pieceStart === 0 ? textOf(piece) : piece.toString();
  }
}

function parseLineBytes(latin1: string): ParsedLine | null {
  const bytes = Buffer.from(latin1, 'latin1');
  return isUtf8(bytes) ? parseLine(textOf(bytes)) : { fault: 'is not UTF-8' };
}

/** Parses one line. Returns null if it has only Unicode white space. */
function parseLine(text: string): ParsedLine | null {
  if (text.trim() === '') return null;
  let value: unknown;
  try {
    value = parseBoundedJson(text);
  } catch (error) {
    return { fault: `is ${jsonFault(error)}` };
  }
  const parsed = lineOfValue(value);
  return namesPosition(value) ? { ...parsed, positionBytes: Buffer.byteLength(text) + 1 } : parsed;
}

/** Returns whether a parsed line stores a consumer's position. */
export function namesPosition(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'position' in value && value.position !== null;
}

/**
 * Accepts a JSON value as a line if it is a string or an object. In an object, `normalizeAppend` converts
 * quoted numbers and removes optional fields that are null.
 */
export function lineOfValue(value: unknown): ParsedLine {
  if (typeof value === 'string') return { value };
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return { value: normalizeAppend(value) };
  return { fault: 'must be a JSON object with a message, or a JSON string' };
}
