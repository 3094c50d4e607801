/**
 * Wraps a `LogReader`, so that its lookups of single entries wait in the node's read queue (reads.ts), like
 * the reads of a response's body. A search by time makes such lookups, for example. `read.step` queues the
 * work, and is told how many bytes the work has read.
 */
import type { EntryLookups, LogReader } from '../log-reader';
import { CHUNK_BYTES } from './chunks';
import type { Read } from './reads';

export function queuedLookups(reader: LogReader, read: Read): EntryLookups {
  return {
    outline: reader.outline,
    position: () => reader.position(),
    read: (range) => read.step(() => reader.read(range), bytesOf),
    // `findId` reads an entry to compare its id, but does not report that entry's size. So it counts as a
    // read of `CHUNK_BYTES`.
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
