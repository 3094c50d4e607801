/**
 * Parses JSON within limits of nesting and member count. A size limit alone is not enough:
 * `JSON.parse` needs some 50 bytes of heap for each byte of `[[[[…`, and cannot be interrupted.
 * The text is therefore scanned first, without allocating. Callers limit its size.
 */

/**
 * A text up to this length is parsed unchecked, because it takes less than 1 MiB of heap whatever its shape.
 */
export const JSON_UNCHECKED_LENGTH_MAX = 4_096;

/** The deepest nesting of arrays and objects. Requests, records and wire messages need only a few levels. */
export const JSON_DEPTH_MAX = 64;

/**
 * The most object members and array elements, summed over all levels. A configuration of 1,024 nodes has
 * about 6,200.
 */
export const JSON_MEMBERS_MAX = 16_384;

/**
 * A text exceeds a limit. The error's message is a phrase that completes a sentence such as "the body is …".
 */
export class JsonLimitError extends Error {
  override readonly name = 'JsonLimitError';
}

/** Like `JSON.parse`, but throws a `JsonLimitError` for a text beyond the limits. */
export function parseBoundedJson(text: string, membersMax: number = JSON_MEMBERS_MAX): unknown {
  if (text.length > JSON_UNCHECKED_LENGTH_MAX) checkShape(text, membersMax);
  return JSON.parse(text);
}

/** Returns why `parseBoundedJson` threw, as a phrase that continues "the body is …". */
export function jsonFault(error: unknown): string {
  const { message } = error as Error;
  return error instanceof JsonLimitError ? message : `not JSON: ${message}`;
}

const SPACE = 0x20;
const QUOTE = 0x22;
const COMMA = 0x2c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/**
 * Throws a `JsonLimitError` if the text is nested too deeply or has too many members. The counts are exact up
 * to the first syntax error, where `JSON.parse` stops anyway.
 */
function checkShape(text: string, membersMax: number): void {
  let depth = 0;
  let members = 0;
  let hasJustOpened = false;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code <= SPACE) continue;
    if (code === CLOSE_ARRAY || code === CLOSE_OBJECT) depth -= 1;
    else if (hasJustOpened || code === COMMA) members += 1;
    hasJustOpened = code === OPEN_ARRAY || code === OPEN_OBJECT;
    if (hasJustOpened) depth += 1;
    else if (code === QUOTE) at = closingQuote(text, at);
    if (depth > JSON_DEPTH_MAX) throw new JsonLimitError(`nested deeper than ${JSON_DEPTH_MAX} levels`);
    if (members > membersMax) throw new JsonLimitError(`over the limit of ${membersMax} members and elements`);
  }
}

/**
 * Matches a quote after an even number of backslashes. A message that is itself JSON has many escaped quotes,
 * which one search skips.
 */
const UNESCAPED_QUOTE = /[^\\](?:\\\\)*"/g;

/** Returns the offset of the quote that closes the string at `opening`, or the text's length if none does. */
function closingQuote(text: string, opening: number): number {
  UNESCAPED_QUOTE.lastIndex = opening;
  return UNESCAPED_QUOTE.test(text) ? UNESCAPED_QUOTE.lastIndex - 1 : text.length;
}
