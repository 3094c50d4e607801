/**
 * Splits a file or standard input into lines.
 *
 * `node:readline` is not used, for two reasons. It ends a line at U+2028 and U+2029, which a message may
 * contain. It also replaces invalid UTF-8 instead of refusing it.
 */
import type { Batches } from './batches';
import { asUtf8, type Bytes, NUL_ADVICE } from './encoding';
import { InputError } from './input-error';

export const LINE_FEED = 0x0a;
/** The limit on the size of a line. It is above the highest MAX_MESSAGE_BYTES, which is 2.5 MiB. */
const LINE_MIB_MAX = 4;

export interface Line {
  /** The number of the line on which the text begins, counted from 1. */
  readonly line: number;
  readonly text: string;
}

/**
 * Yields each line without its LF or CRLF.
 * @throws InputError
 */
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

/**
 * The decoder throws on invalid UTF-8. It also drops a byte order mark at the start of a line, where
 * concatenated files have one.
 */
const decoder = new TextDecoder('utf-8', { fatal: true });

/** Collects the bytes of one line or JSON value across chunks. */
export class PendingText {
  /** The line on which the text begins. */
  line = 1;
  private parts: Uint8Array[] = [];
  private size = 0;

  constructor(private readonly mibMax: number) {}

  get isEmpty(): boolean {
    return this.size === 0;
  }

  /** Adds bytes to the text. Throws an `InputError` if the text becomes too long. */
  add(bytes: Uint8Array): void {
    this.parts.push(bytes);
    this.size += bytes.length;
    if (this.size > this.mibMax * 2 ** 20) throw new InputError(this.line, `is too long: over ${this.mibMax} MiB`);
  }

  /**
   * Returns the decoded text without a final CR, and begins the next text. Throws an `InputError` if the
   * bytes are not UTF-8, or have a NUL.
   */
  take(): Line {
    const { line } = this;
    const bytes = this.parts.length === 1 ? (this.parts[0] as Uint8Array) : Buffer.concat(this.parts);
    this.parts = [];
    this.size = 0;
    const text = decodeLine(bytes, line);
    return { line, text: text.endsWith('\r') ? text.slice(0, -1) : text };
  }
}

function decodeLine(bytes: Uint8Array, line: number): string {
  // PowerShell's `>>` can append UTF-16 to a UTF-8 file, and the decoder would accept that with its NULs.
  if (bytes.includes(0)) throw new InputError(line, `has a NUL: ${NUL_ADVICE}`);
  try {
    return decoder.decode(bytes);
  } catch {
    throw new InputError(line, 'is not UTF-8: convert such lines, for example with iconv -f WINDOWS-1252 -t UTF-8');
  }
}
