/** Mirrors what a master with GRANTS_FILE does to an entry's headers. */
import type { Entry } from './answers';

const WRITER_HEADER = 'rlog-writer';

/** @param writer null removes the header */
export function withWriter(headers: Entry['headers'], writer: string | null): Entry['headers'] {
  if (writer !== null) return { ...headers, [WRITER_HEADER]: writer };
  const { [WRITER_HEADER]: given, ...others } = headers ?? {};
  if (given === undefined) return headers;
  return Object.keys(others).length === 0 ? undefined : others;
}
