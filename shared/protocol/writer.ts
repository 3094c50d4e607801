/** Defines the header in which the master names the grant that appended an entry. The client has a copy. */
import type { EntryContent } from './entry';
import { STREAM_NAME } from './stream';

export const WRITER_HEADER = 'rlog-writer';
export const WRITER_LENGTH_MAX = 64;

export function isWriterName(text: string): boolean {
  return text.length <= WRITER_LENGTH_MAX && STREAM_NAME.test(text);
}

/** Without GRANTS_FILE a client may put any text into the header. Only a valid name counts. */
export function writerOf({ headers }: Pick<EntryContent, 'headers'>): string | undefined {
  const name = headers?.[WRITER_HEADER];
  return name !== undefined && isWriterName(name) ? name : undefined;
}

/** Undefined if the writer was the only header. */
export function withoutWriter(headers: EntryContent['headers']): EntryContent['headers'] {
  if (headers?.[WRITER_HEADER] === undefined) return headers;
  const others = Object.entries(headers).filter(([name]) => name !== WRITER_HEADER);
  return others.length === 0 ? undefined : Object.fromEntries(others);
}
