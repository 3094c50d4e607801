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
      yield convert(chunk);
      continue;
    }
    start = Buffer.concat([start, chunk]);
    // A pipe can deliver a mark in pieces.
    if (start.length < UTF8_MARK.length && (start[0] ?? MARK_START_MIN) >= MARK_START_MIN) continue;
    convert = converterFor(decoderFor(start));
    yield withoutNul(convert(UTF8_MARK.equals(start.subarray(0, 3)) ? start.subarray(3) : start));
  }
  yield convert === null ? converterFor(decoderFor(start))(start, true) : convert(Buffer.alloc(0), true);
}

type Converter = (chunk: Uint8Array, isLast?: boolean) => Uint8Array;

function converterFor(decoder: TextDecoder): Converter {
  if (decoder.encoding === 'utf-8') return (chunk) => chunk;
  let line = 1;
  return (chunk, isLast = false) => {
    try {
      const text = decoder.decode(chunk, { stream: !isLast });
      line += text.split('\n').length - 1;
      return Buffer.from(text);
    } catch {
      // The decoder refuses a chunk as a whole, so only the first line that is not delivered is known.
      throw new InputError(
        line,
        'or a later line is not valid UTF-16, which the byte order mark announces: it has half of a character',
      );
    }
  };
}

function withoutNul(first: Uint8Array): Uint8Array {
  const at = first.indexOf(0);
  if (at < 0) return first;
  const line = Buffer.from(first.subarray(0, at)).toString().split('\n').length;
  // The error's own line is the one at which to resume, and nothing is stored yet.
  throw new InputError(1, `was not stored, because the input has a NUL on line ${line}: ${NUL_ADVICE}`);
}
