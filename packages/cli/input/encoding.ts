/**
 * Converts input to UTF-8 according to its byte order mark.
 *
 * UTF-8 passes unchanged. lines.ts decodes it line by line, so that an error can name its line.
 */
import type { TextDecoder } from 'node:util';
import { decoderFor, ENCODING_ADVICE } from '#process/text-decoder';
import { InputError } from './input-error';

export type Bytes = AsyncIterable<Uint8Array>;

/** A NUL does not tell which of its causes applies, so the advice covers all of them. */
export const NUL_ADVICE = `remove the NUL, or decompress the input, or ${ENCODING_ADVICE}`;

const UTF8_MARK = Buffer.from('\ufeff');
/** Every byte order mark begins with this byte or a higher one. */
const MARK_START_MIN = 0xef;

/**
 * Yields the input as UTF-8 without a byte order mark.
 * @throws InputError if the input is invalid UTF-16, or if its first chunk has a NUL, as binary files and
 * UTF-16 without a mark do
 */
export async function* asUtf8(input: Bytes): AsyncGenerator<Uint8Array> {
  let convert: Converter | null = null;
  let start = Buffer.alloc(0);
  for await (const chunk of input) {
    if (convert !== null) {
      yield* convert(chunk);
      continue;
    }
    start = Buffer.concat([start, chunk]);
    // A pipe can deliver a mark in pieces.
    if (start.length < UTF8_MARK.length && (start[0] ?? MARK_START_MIN) >= MARK_START_MIN) continue;
    convert = converterFor(decoderFor(start));
    for (const first of convert(UTF8_MARK.equals(start.subarray(0, 3)) ? start.subarray(3) : start))
      yield withoutNul(first);
  }
  yield* convert === null ? converterFor(decoderFor(start))(start, true) : convert(Buffer.alloc(0), true);
}

/**
 * Yields the chunk as UTF-8, in one piece. If the chunk is invalid, it yields the valid lines and then
 * throws.
 */
type Converter = (chunk: Uint8Array, isLast?: boolean) => Iterable<Uint8Array>;

function converterFor(decoder: TextDecoder): Converter {
  if (decoder.encoding === 'utf-8') return (chunk) => [chunk];
  const lineFeed = Buffer.from(decoder.encoding === 'utf-16le' ? [0x0a, 0] : [0, 0x0a]);
  let line = 1;
  return function* (chunk, isLast = false) {
    let text = '';
    let isValid = true;
    let rest = Buffer.from(chunk);
    try {
      // The decoder refuses its argument as a whole, so it gets one line at a time.
      do {
        const feed = rest.indexOf(lineFeed);
        const end = feed < 0 ? rest.length : feed + lineFeed.length;
        text += decoder.decode(rest.subarray(0, end), { stream: !isLast || end < rest.length });
        rest = rest.subarray(end);
      } while (rest.length > 0);
    } catch {
      isValid = false;
    }
    line += text.split('\n').length - 1;
    yield Buffer.from(text);
    // If a line feed lies across two chunks, the fault can be in the next line.
    if (!isValid)
      throw new InputError(
        line,
        'or a later line is not valid UTF-16: it has half of a character, such as a lone surrogate',
      );
  };
}

function withoutNul(first: Uint8Array): Uint8Array {
  const at = first.indexOf(0);
  if (at < 0) return first;
  const line = Buffer.from(first.subarray(0, at)).toString().split('\n').length;
  // The error's own line is the one at which to resume, and nothing is stored yet.
  throw new InputError(1, `was not stored, because the input has a NUL on line ${line}: ${NUL_ADVICE}`);
}
