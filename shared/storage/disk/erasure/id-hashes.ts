/**
 * Removes the hashes of erased entries' content from the id index (indexes/text-hash.ts). Anybody could find
 * a short secret by trying all values until its hash matches. The ids themselves stay.
 */
import { join } from 'node:path';
import { IDS } from '../format/files';
import { POSTING_BYTES, type Postings, readFound, setValueAt } from '../indexes/runs/postings';
import { mergedPostings, piecesOf } from '../indexes/runs/run-writer';
import type { SortedRun } from '../indexes/runs/sorted-run';
import { UNKNOWN_TEXT } from '../indexes/text-hash';
import { removeSmallFile } from '../io/small-file';
import { type ErasureParts, noRoomFault, obstacleFault } from './parts';

/** The records whose hashes must go. */
export interface ErasedRecords {
  readonly has: (index: number) => boolean;
  /** Returns false if none of them lies in this range. */
  readonly mayHaveIn: (from: number, to: number) => boolean;
}

/**
 * Rewrites the runs that have such a hash. Rejects with a `StorageError` or a system error.
 * @param erasureIndex is the index of the erase record
 */
export async function forgetHashes(parts: ErasureParts, erasureIndex: number, erased: ErasedRecords): Promise<void> {
  const { location, indexes, flushableIndex, pause } = parts;
  const { ids } = indexes;
  const [lossy] = ids.lossyRuns;
  if (lossy !== undefined) throw obstacleFault(`${join(IDS, lossy.name)} is damaged, and cannot be rewritten`);
  await indexes.flushTo(erasureIndex, flushableIndex);

  /** Replaces the hashes among these postings, and returns whether there were any. */
  const forgetIn = (postings: Buffer): boolean => {
    let hasChanged = false;
    for (let at = 0; at < postings.length; at += POSTING_BYTES) {
      const { index, value } = readFound(postings, at);
      if (value === UNKNOWN_TEXT || !erased.has(index)) continue;
      setValueAt(postings, at, UNKNOWN_TEXT);
      hasChanged = true;
    }
    return hasChanged;
  };
  async function* withoutHashes(run: SortedRun): Postings {
    for await (const postings of mergedPostings([run])) {
      forgetIn(postings);
      yield postings;
      await pause();
    }
  }
  const postingsFor = async (run: SortedRun): Promise<Postings | null> => {
    // The ids of this damaged run have all expired.
    if (run.isLossy) return piecesOf(Buffer.alloc(0));
    // The file still has the postings of truncated entries, which a writer may have appended again.
    if (run.trailer.to > run.savedTo) return withoutHashes(run);
    if (!erased.mayHaveIn(run.from, run.savedTo)) return null;
    for await (const postings of mergedPostings([run])) {
      if (forgetIn(postings)) return withoutHashes(run);
      await pause();
    }
    return null;
  };
  if (!(await ids.replaceRuns(erasureIndex, postingsFor, flushableIndex))) throw noRoomFault('a file of the id index');

  // A repair has renamed these runs (repair/repair-indexes.ts). No run is lossy, so nothing needs them.
  const directory = join(location.directory, IDS);
  for (const name of await location.fileSystem.list(directory))
    if (name.endsWith('.unreadable')) await removeSmallFile(location.fileSystem, { directory, name });
}
