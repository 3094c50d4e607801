/**
 * Converts input to UTF-8 according to its byte order mark. PowerShell's `>` writes UTF-16 with such a mark.
 */
import { StringDecoder } from 'node:string_decoder';

export type Bytes = AsyncIterable<Uint8Array>;

/**
 * A byte that is invalid in UTF-8. It replaces invalid UTF-16, so that the later decoding refuses the line
 * that holds it.
 */
const INVALID = Buffer.from([0xff]);

/** Yields the input as UTF-8 without a byte order mark. Invalid input stays invalid. */
export async function* asUtf8(input: Bytes): AsyncGenerator<Uint8Array> {
  let convert: Converter | null = null;
  let start = Buffer.alloc(0);
  for await (const chunk of input) {
    if (convert !== null) {
      yield convert(chunk);
      continue;
    }
    start = Buffer.concat([start, chunk]);
    const hex = start.toString('hex', 0, 3);
    // The bytes so far may be the start of a mark, so the decision needs more input.
    if (MARKS.some(({ mark }) => mark.length > hex.length && mark.startsWith(hex))) continue;
    const { mark, converter } = MARKS.find((each) => hex.startsWith(each.mark)) ?? { mark: '', converter: fromUtf8 };
    convert = converter();
    const markBytes = mark.length / 2;
    yield convert(start.subarray(markBytes));
  }
  yield convert === null ? start : convert(null);
}

/** Converts the next chunk to UTF-8. It is called with null at the end of the input. */
type Converter = (chunk: Uint8Array | null) => Uint8Array;

/** The byte order marks of UTF-8, UTF-16LE and UTF-16BE, in hex. */
const MARKS = [
  { mark: 'efbbbf', converter: fromUtf8 },
  { mark: 'fffe', converter: () => fromUtf16((units) => units) },
  { mark: 'feff', converter: () => fromUtf16((units) => units.swap16()) },
];

function fromUtf8(): Converter {
  return (chunk) => chunk ?? Buffer.alloc(0);
}

function fromUtf16(toLittleEndian: (units: Buffer) => Buffer): Converter {
  const decoder = new StringDecoder('utf16le');
  // The first byte of a code unit that the end of a chunk has split.
  let odd = Buffer.alloc(0);
  return (chunk) => {
    if (chunk === null) {
      const endsMidCharacter = odd.length + decoder.end().length > 0;
      return endsMidCharacter ? INVALID : Buffer.alloc(0);
    }
    const bytes = Buffer.concat([odd, chunk]);
    odd = bytes.subarray(bytes.length - (bytes.length % 2));
    const text = decoder.write(toLittleEndian(bytes.subarray(0, bytes.length - odd.length)));
    // The pattern matches only unpaired surrogates. Each is replaced by `INVALID`.
    const validParts = text.split(/\p{Surrogate}/u);
    return Buffer.concat(validParts.flatMap((part) => [INVALID, Buffer.from(part)]).slice(1));
  };
}
