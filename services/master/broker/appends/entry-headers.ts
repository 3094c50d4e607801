/**
 * Reads an entry's fields from the `rlog-` headers of a queued append. The names have a prefix because
 * libraries and applications send headers such as `type` for their own purposes, and those must be ignored.
 * This file only converts the values; `fieldFaults` validates them.
 */

import { TOO_DEEP_HEADER, UNDECODABLE_HEADER } from '#amqp/header-depth';
import type { RequestFault } from '#http/problem';
import { unknownNames } from '#http/request-faults';
import { JSON_DEPTH_MAX, parseBoundedJson } from '#protocol/bounded-json';
import type { EveryField, NewEntry } from '#protocol/entry';

type HeaderFields = EveryField<Omit<NewEntry, 'id' | 'message'>>;
type Headers = Readonly<Record<string, unknown>>;

/** The header that gives each field. */
export const ENTRY_HEADERS = {
  stream: 'rlog-stream',
  type: 'rlog-type',
  headers: 'rlog-headers',
  expectedVersion: 'rlog-expected-version',
  position: 'rlog-position',
} as const satisfies HeaderFields;

const NAMES: readonly string[] = Object.values(ENTRY_HEADERS);

/** The fault of a text with U+FFFD, which amqplib substitutes for invalid bytes. */
export const NOT_UTF8 = 'must be UTF-8, without U+FFFD';

/** Returns true if a header is meant for the log, even if its name is unknown. */
export function hasPrefix(name: string): boolean {
  return /^rlog-/i.test(name);
}

export function fieldsIn(headers: Headers): HeaderFields {
  return {
    stream: decoded(headers[ENTRY_HEADERS.stream]),
    type: decoded(headers[ENTRY_HEADERS.type]),
    headers: parsed(headers[ENTRY_HEADERS.headers]),
    expectedVersion: parsed(headers[ENTRY_HEADERS.expectedVersion]),
    position: parsed(headers[ENTRY_HEADERS.position]),
  };
}

/**
 * Returns the faults of the headers: unreadable headers, unknown `rlog-` names, and invalid UTF-8 in a value.
 */
export function headerFaults(headers: Headers): readonly RequestFault[] {
  // `#amqp/header-depth` has replaced unusable headers with one of these two markers.
  if (UNDECODABLE_HEADER in headers) return [{ path: '', message: 'the headers cannot be decoded' }];
  if (TOO_DEEP_HEADER in headers)
    return [{ path: '', message: `the headers are nested deeper than ${JSON_DEPTH_MAX} levels` }];
  const unknown = Object.keys(headers).filter((name) => hasPrefix(name) && !NAMES.includes(name));
  const notUtf8 = NAMES.filter((name) => name in headers && hasReplacementCharacter(headers[name]));
  return [...unknownNames(unknown, NAMES), ...notUtf8.map((path) => ({ path, message: NOT_UTF8 }))];
}

/** Returns true if the value has U+FFFD at any depth, which decoding substitutes for invalid UTF-8. */
function hasReplacementCharacter(value: unknown): boolean {
  // The array makes `JSON.stringify` return a string for undefined too.
  return JSON.stringify([decoded(value)]).includes('\ufffd');
}

/**
 * Normalizes a header's value. Some clients send text as a byte array, and an absent value as AMQP's void.
 */
function decoded(value: unknown): unknown {
  return Buffer.isBuffer(value) ? value.toString('utf8') : (value ?? undefined);
}

/**
 * Parses a number or table that was sent as JSON text. Other text is returned unchanged, and fails
 * validation.
 */
function parsed(value: unknown): unknown {
  const text = decoded(value);
  if (typeof text !== 'string') return text;
  try {
    return parseBoundedJson(text);
  } catch {
    return text;
  }
}
