/**
 * Wraps a `LogReader`, so that each lookup of a single entry runs as a step of the request's `Read`
 * (reads.ts). Lookups such as those of a search by time thus wait in the same queue as the node's finite
 * reads.
 */
import type { EntryLookups, LogReader } from '../log-reader';
import { CHUNK_BYTES } from './chunks';
import type { Read } from './reads';

export function queuedLookups(reader: LogReader, read: Read): EntryLookups {
  return {
    outline: reader.outline,
    position: () => reader.position(),
    read: (range) => read.step(() => reader.read(range), bytesOf),
    // `findId` reads an entry to compare its id, but does not report that entry's size. So it is charged a
    // whole chunk.
    findId: (id) =>
      read.step(
        () => reader.findId(id),
        () => CHUNK_BYTES,
      ),
  };
}

function bytesOf(entries: readonly Uint8Array[]): number {
  return entries.reduce((sum, { length }) => sum + length, 0);
}
