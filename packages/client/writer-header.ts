/**
 * Predicts the headers with which an entry is stored. A master with GRANTS_FILE sets the header `rlog-writer`
 * to the name of the caller's grant, or removes that header.
 */
import type { Entry } from './answers';

const WRITER_HEADER = 'rlog-writer';

/** Returns the headers with `rlog-writer` set to `writer`, or without that header if `writer` is null. */
export function withWriter(headers: Entry['headers'], writer: string | null): Entry['headers'] {
  if (writer !== null) return { ...headers, [WRITER_HEADER]: writer };
  const { [WRITER_HEADER]: given, ...others } = headers ?? {};
  if (given === undefined) return headers;
  return Object.keys(others).length === 0 ? undefined : others;
}
