/** Lets a request look at single entries, such as those of a search by time, in steps of its `Read`. */
import type { EntryLookups, LogReader } from '../log-reader';
import { CHUNK_BYTES } from './chunks';
import type { Read } from './reads';

export function queuedLookups(reader: LogReader, read: Read): EntryLookups {
  return {
    outline: reader.outline,
    position: () => reader.position(),
    read: (range) => read.step(() => reader.read(range), bytesOf),
    // The reader compares the id with that of an entry, whose size it does not report.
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
