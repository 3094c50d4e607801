/**
 * Measures what an imported entry counts against MAX_BODY_BYTES. The master enforces that limit, and
 * `rlog import` predicts it.
 */
import { contentOf, type EntryContent, parseGeneratedId } from '#protocol/entry';
import { withoutWriter, writerOf } from '#protocol/writer';

/** The bytes that a client saves by sending a line as a bare string. They do not count as content. */
const OBJECT_BYTES = '{"message":}'.length;

/**
 * Returns the size of an entry's content: its JSON without a generated id, a condition or the writer's
 * header.
 */
export function contentBytes(entry: EntryContent & { readonly id?: string | null | undefined }): number {
  const id = typeof entry.id === 'string' && parseGeneratedId(entry.id) === null ? entry.id : undefined;
  const headers = writerOf(entry) === undefined ? entry.headers : withoutWriter(entry.headers);
  return Buffer.byteLength(JSON.stringify({ id, ...contentOf(entry), headers })) - OBJECT_BYTES;
}
