/**
 * Defines streams: named subsequences of the log, whose entries have the versions 1, 2, 3 …
 * A consumer is a stream whose entries carry a position.
 */

import { showInvisible } from './names';

/**
 * The pattern of a stream's name. Such a name needs no escaping in a URL path, a JSON string, a metric label
 * or a shell.
 */
export const STREAM_NAME = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
export const HEADER_NAME = /^[a-z][a-z0-9._-]{0,63}$/;
export const HEADERS_MAX = 32;
/** The most bytes that an entry's headers may have as JSON. */
export const HEADERS_BYTES_MAX = 8 * 1024;
/**
 * The most streams that one atomic append may write to or check. Each costs an index lookup within one step
 * of the core.
 */
export const UNIT_STREAMS_MAX = 1_000;
/**
 * A consumer adds a position entry to its handler's output, and that entry should not push the append over a
 * limit. The last position entry of a unit is therefore exempt from the unit's limits, up to this many bytes.
 * That is enough for the longest filter, which the entry's message holds.
 */
export const POSITION_BYTES_MAX = 16 * 1024;

/** An entry of a stream, by the index of its record. */
export interface StreamPosting {
  readonly index: number;
  readonly version: number;
}

/** The fault of an invalid name, for a message that quotes the name itself. */
export const STREAM_NAME_RULE =
  'must have 1 to 128 characters from A-Z a-z 0-9 . _ : @ - and begin with a letter or digit';

/** Checks a stream's name. Returns the fault as a phrase that follows the field's name, or null. */
export function streamNameFault(name: string): string | null {
  if (STREAM_NAME.test(name)) return null;
  // A name with an invisible character seems to follow the rule, so the rule alone would not help.
  const start = name.slice(0, 128).replace(/\p{Cs}$/u, '');
  const shown = showInvisible(start);
  return shown === start ? STREAM_NAME_RULE : `${STREAM_NAME_RULE}, but is "${shown}"`;
}

const encoder = new TextEncoder();

/** Checks an entry's headers. Returns the fault as a phrase that follows the field's name, or null. */
export function headersFault(headers: unknown): string | null {
  if (typeof headers !== 'object' || headers === null || Array.isArray(headers)) return 'must be an object of strings';
  const members = Object.entries(headers);
  if (members.length > HEADERS_MAX) return `must have at most ${HEADERS_MAX} members`;
  let length = 0;
  for (const [name, value] of members) {
    if (!HEADER_NAME.test(name)) {
      const rule = 'a name has 1 to 64 characters from a-z 0-9 . _ - and begins with a letter';
      return `has the invalid name ${showInvisible(JSON.stringify(name.slice(0, 80)))}: ${rule}`;
    }
    if (typeof value !== 'string') return `must have a string as the value of "${name}"`;
    length += value.length;
  }
  // The lengths are checked first, because a value may be as large as the request's body and is then not
  // worth encoding.
  return length <= HEADERS_BYTES_MAX && isWithinBytes(JSON.stringify(headers))
    ? null
    : `must have at most ${HEADERS_BYTES_MAX} bytes as JSON`;
}

/**
 * Whether the text fits into `HEADERS_BYTES_MAX` as UTF-8. A UTF-16 unit takes one to three bytes, so the
 * length alone decides for most texts.
 */
function isWithinBytes(json: string): boolean {
  if (json.length > HEADERS_BYTES_MAX) return false;
  return json.length * 3 <= HEADERS_BYTES_MAX || encoder.encode(json).length <= HEADERS_BYTES_MAX;
}

/** Whether a stream's name begins with one of the prefixes. An entry without a stream matches none. */
export function hasPrefixIn(prefixes: readonly string[], stream: string | undefined): boolean {
  return stream !== undefined && prefixes.some((prefix) => stream.startsWith(prefix));
}
