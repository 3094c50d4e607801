/**
 * Defines streams: named subsequences of the log, whose entries have the versions 1, 2, 3 …
 * A consumer is a stream whose entries carry a position.
 */

/** A name needs no escaping in a URL path, a JSON string, a metric label or a shell. */
export const STREAM_NAME = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
export const HEADER_NAME = /^[a-z][a-z0-9._-]{0,63}$/;
export const HEADERS_MAX = 32;
/** Bytes of an entry's headers as JSON. */
export const HEADERS_BYTES_MAX = 8 * 1024;
/** Different streams in one atomic append: each costs an index lookup within one step of the core. */
export const UNIT_STREAMS_MAX = 1_000;
/**
 * A consumer adds a position entry to its user's output, so the last such entry of a unit counts against
 * none of the unit's limits. This many of its bytes are free: enough for the longest filter.
 */
export const POSITION_BYTES_MAX = 16 * 1024;

/** An entry of a stream, by the index of its record. */
export interface StreamPosting {
  readonly index: number;
  readonly version: number;
}

/** Checks a stream's name. Returns the fault, to follow the name of the field, or null. */
export function streamNameFault(name: string): string | null {
  if (STREAM_NAME.test(name)) return null;
  return 'must have 1 to 128 characters from A-Z a-z 0-9 . _ : @ - and begin with a letter or digit';
}

const encoder = new TextEncoder();

/** Checks an entry's headers. Returns the fault, to follow the name of the field, or null. */
export function headersFault(headers: unknown): string | null {
  if (typeof headers !== 'object' || headers === null || Array.isArray(headers)) return 'must be an object of strings';
  const members = Object.entries(headers);
  if (members.length > HEADERS_MAX) return `must have at most ${HEADERS_MAX} members`;
  let length = 0;
  for (const [name, value] of members) {
    if (!HEADER_NAME.test(name)) {
      const rule = 'a name has 1 to 64 characters from a-z 0-9 . _ - and begins with a letter';
      return `has the invalid name ${JSON.stringify(name.slice(0, 80))}: ${rule}`;
    }
    if (typeof value !== 'string') return `must have a string as the value of "${name}"`;
    length += value.length;
  }
  // A value may be as large as the body, and is then not worth encoding.
  return length <= HEADERS_BYTES_MAX && isWithinBytes(JSON.stringify(headers))
    ? null
    : `must have at most ${HEADERS_BYTES_MAX} bytes as JSON`;
}

/** A UTF-16 unit takes one to three bytes, so most texts need not be encoded. */
function isWithinBytes(json: string): boolean {
  if (json.length > HEADERS_BYTES_MAX) return false;
  return json.length * 3 <= HEADERS_BYTES_MAX || encoder.encode(json).length <= HEADERS_BYTES_MAX;
}

/** Whether a stream's name begins with one of the prefixes. An entry without a stream matches none. */
export function hasPrefixIn(prefixes: readonly string[], stream: string | undefined): boolean {
  return stream !== undefined && prefixes.some((prefix) => stream.startsWith(prefix));
}
