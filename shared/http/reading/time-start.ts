/**
 * Finds the seq at which a read with `fromTime` begins, by a bisection of the entries' `ts`. Masters' clocks
 * differ, so times can step back. The result is then one of several seqs at which `ts` crosses the time.
 */
import type { Entry } from '#protocol/entry';
import { entryWithoutHeadersOf } from '#protocol/record';
import { ProblemError } from '../problem';
import { type Pin, pinHistory } from './history-check';
import { type EntryLookups, entryAt, windowOf } from './log-reader';
import type { ReadingQuery } from './query';
import { staleNode } from './staleness';

export interface TimeStart {
  /** 1 if the entries from the time on may begin among the trimmed ones. */
  readonly from: number;
  /** All entries that the query sees are earlier. */
  readonly isAtEnd: boolean;
  /** Whether the log still has the entries that were compared. */
  readonly isIntact: Pin;
}

/**
 * Searches the entries that the query sees, with one read for each halving. A trim or a truncation during the
 * search narrows or repeats it. Rejects like a read of an entry.
 * @param ms the time, since 1970
 */
export async function startAtTime(
  reader: EntryLookups,
  ms: number,
  query: Pick<ReadingQuery, 'committed'>,
): Promise<TimeStart> {
  const { first, end } = windowOf(reader.position(), query);
  const isIntact = pinHistory(reader, end);
  // The entry before `low` is earlier, or trimmed. The entry `high` is not earlier, or does not exist yet.
  let [low, high] = [first, Math.max(first, end + 1)];
  // Trimmed entries have no time, but none of them is in the future.
  let isAfterEarlier = first > end && ms > Date.now();
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const stamp = await stampAt(reader, middle);
    if (!isIntact()) return startAtTime(reader, ms, query);
    if (stamp === undefined) {
      if (middle >= reader.position().first) throw new ProblemError(staleNode('catching-up'));
      [low, isAfterEarlier] = [Math.min(reader.position().first, high), false];
      continue;
    }
    const { ts, part: [at, count] = [1, 1] } = stamp;
    // A whole unit goes to one side.
    if (Date.parse(ts) < ms) [low, isAfterEarlier] = [middle + count - at + 1, true];
    else high = middle - at + 1;
  }
  return { from: isAfterEarlier ? low : 1, isAtEnd: low > end, isIntact };
}

/** Returns no more than the search needs, so that a search which waits for its next step holds no message. */
async function stampAt(reader: EntryLookups, seq: number): Promise<Pick<Entry, 'ts' | 'part'> | undefined> {
  const line = await entryAt(reader, seq);
  if (line === undefined) return undefined;
  const { ts, part } = entryWithoutHeadersOf(line);
  return { ts, ...(part && { part }) };
}
