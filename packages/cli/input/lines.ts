/**
 * Reads a file or standard input by lines. `node:readline` is not used: from Node 24 on it also ends
 * a line at U+2028 and U+2029, which a message may hold, and it replaces invalid UTF-8.
 */
import { RlogError } from '#client/errors';
import type { Batches } from './batches';
import { asUtf8, type Bytes } from './encoding';

export const LINE_FEED = 0x0a;
/** Above the highest MAX_MESSAGE_BYTES, 2.5 MiB. */
const LINE_MIB_MAX = 4;

export interface Line {
  /** From 1 on. */
  readonly line: number;
  readonly text: string;
}

/** Options with which the same command accepts the input. */
export interface Remedy {
  /** Continues with ", run: COMMAND". */
  readonly lead: string;
  readonly options: readonly string[];
}

export class InputError extends RlogError {
  constructor(
    readonly line: number,
    fault: string,
    readonly remedy?: Remedy,
  ) {
    super(`line ${line} ${fault}`, false);
  }
}

/** Yields each line without its end, LF or CRLF. @throws InputError */
export async function* linesIn(input: Bytes): Batches<Line> {
  const pending = new PendingText(LINE_MIB_MAX);
  for await (const chunk of asUtf8(input)) yield linesEndingIn(chunk, pending);
  if (pending.isEmpty) return;
  const last = pending.take();
  if (last.line === 1 && last.text.includes('\r'))
    throw new InputError(1, "is the whole input, whose line ends are CR alone: convert them with tr '\\r' '\\n'");
  yield [last];
}

function* linesEndingIn(chunk: Uint8Array, pending: PendingText): Generator<Line> {
  let from = 0;
  for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, from)) {
    pending.add(chunk.subarray(from, end));
    yield pending.take();
    pending.line += 1;
    from = end + 1;
  }
  pending.add(chunk.subarray(from));
}

/** Also drops a byte order mark at the start of a line, which concatenated files have. */
const decoder = new TextDecoder('utf-8', { fatal: true });
/** ASCII in UTF-16 or UTF-32 is valid UTF-8, with NULs between the characters. */
const WIDE_CHARACTERS = /^\0{0,3}[^\0]\0{1,3}(?:[^\0]\0|$)/;
/** Four Latin, Greek, Cyrillic, Hebrew or Arabic characters in UTF-16, which `>>` can add to any file. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: these are the high bytes of the characters
const WIDE_RUN = /^[\0\x03-\x06]?(?:[^\0-\x06][\0\x03-\x06]){4}/;
const GZIP = '\x1f\x8b';
/** `GZIP` and `WIDE_RUN` have a control character, a byte below this one, among their first two. */
const SPACE = 0x20;

/** @throws InputError */
function checkStart(bytes: Uint8Array, line: number): void {
  if (line > 1 && (bytes[0] ?? 0) >= SPACE && (bytes[1] ?? 0) >= SPACE) return;
  const start = String.fromCharCode(...bytes.subarray(0, 16));
  if (start.startsWith(GZIP)) throw new InputError(line, 'is compressed: pipe the input through gunzip');
  if (WIDE_RUN.test(start) || (line === 1 && WIDE_CHARACTERS.test(start)))
    throw new InputError(line, 'looks like UTF-16 without a byte order mark, or UTF-32: convert the input to UTF-8');
}

/** Collects the bytes of one line or JSON value across chunks. */
export class PendingText {
  /** The line on which it begins. */
  line = 1;
  private parts: Uint8Array[] = [];
  private size = 0;

  constructor(private readonly mibMax: number) {}

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /** @throws InputError */
  add(bytes: Uint8Array): void {
    this.parts.push(bytes);
    this.size += bytes.length;
    if (this.size > this.mibMax * 2 ** 20) throw new InputError(this.line, `is too long: over ${this.mibMax} MiB`);
  }

  /** @throws InputError */
  take(): Line {
    const { line } = this;
    const bytes = this.parts.length === 1 ? (this.parts[0] as Uint8Array) : Buffer.concat(this.parts);
    this.parts = [];
    this.size = 0;
    checkStart(bytes, line);
    try {
      const text = decoder.decode(bytes);
      return { line, text: text.endsWith('\r') ? text.slice(0, -1) : text };
    } catch {
      throw new InputError(line, 'is not UTF-8: convert such lines, for example with iconv -f WINDOWS-1252 -t UTF-8');
    }
  }
}
