/**
 * Defines the header in which the master records an entry's *writer*: the name of the grant whose token
 * appended the entry. The client has its own copy of the header's name.
 */
import type { EntryContent } from './entry';
import { STREAM_NAME } from './stream';

export const WRITER_HEADER = 'rlog-writer';
export const WRITER_LENGTH_MAX = 64;

export function isWriterName(text: string): boolean {
  return text.length <= WRITER_LENGTH_MAX && STREAM_NAME.test(text);
}

/**
 * Returns the entry's writer, or undefined if the header is missing or is not a valid name. Without
 * GRANTS_FILE, a client may put any text into the header.
 */
export function writerOf({ headers }: Pick<EntryContent, 'headers'>): string | undefined {
  const name = headers?.[WRITER_HEADER];
  return name !== undefined && isWriterName(name) ? name : undefined;
}

/** Returns the headers without the writer, or undefined if no header remains. */
export function withoutWriter(headers: EntryContent['headers']): EntryContent['headers'] {
  if (headers?.[WRITER_HEADER] === undefined) return headers;
  const others = Object.entries(headers).filter(([name]) => name !== WRITER_HEADER);
  return others.length === 0 ? undefined : Object.fromEntries(others);
}
