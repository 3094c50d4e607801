/**
 * Reads a file or standard input by lines. `node:readline` does not do: from Node 24 on it ends a line at
 * U+2028 and U+2029 too, which a message may hold, and it replaces what is not UTF-8.
 */
import { RlogError } from '#client/errors';

const LINE_FEED = 0x0a;

/**
 * Yields each line without its end, LF or CRLF.
 * @throws RlogError for a line that is not UTF-8
 */
export async function* linesIn(input: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let at = 1;
  let begun: Uint8Array[] = [];
  for await (const chunk of input) {
    let from = 0;
    for (let end = chunk.indexOf(LINE_FEED); end >= 0; end = chunk.indexOf(LINE_FEED, from)) {
      yield textOf([...begun, chunk.subarray(from, end)], at);
      begun = [];
      from = end + 1;
      at += 1;
    }
    if (from < chunk.length) begun.push(chunk.subarray(from));
  }
  if (begun.length > 0) yield textOf(begun, at);
}

const decoder = new TextDecoder('utf-8', { fatal: true });

function textOf(parts: readonly Uint8Array[], at: number): string {
  try {
    return decoder.decode(Buffer.concat(parts)).replace(/\r$/, '');
  } catch (cause) {
    throw new RlogError(`line ${at} is not UTF-8`, false, { cause });
  }
}
