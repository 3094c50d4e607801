/**
 * Finds the seq at which a read with `fromTime` begins, by binary search over the entries' `ts`. A master
 * keeps `ts` from stepping back, unless a clock is wrong by over an hour
 * (services/master/core/timestamps.ts). Where it does step back, the result is any one of the seqs at which
 * `ts` crosses the requested time.
 */
import type { Entry } from '#protocol/entry';
import { entryWithoutHeadersOf } from '#protocol/record';
import { ProblemError } from '../problem';
import { type Pin, pinHistory } from './history-check';
import { type EntryLookups, entryAt, windowOf } from './log-reader';
import type { ReadingQuery } from './query';
import { staleNode } from './staleness';

export interface TimeStart {
  /**
   * The seq at which the read begins. It is 1 if the start may lie among the trimmed entries, so that a read
   * which needs them fails with 410.
   */
  readonly from: number;
  /** Whether all entries that the query sees are earlier than the time. */
  readonly isAtEnd: boolean;
  /** Whether the log still has the entries that were compared. */
  readonly isIntact: Pin;
}

/**
 * Searches the entries that the query sees, with one read for each halving. A trim during the search narrows
 * the range, and a truncation restarts the search. Rejects if a read fails, or with a `ProblemError` (503) if
 * a retained entry is missing.
 * @param ms the requested time, in milliseconds since 1970
 */
export async function startAtTime(
  reader: EntryLookups,
  ms: number,
  query: Pick<ReadingQuery, 'committed'>,
): Promise<TimeStart> {
  const { first, end } = windowOf(reader.position(), query);
  const isIntact = pinHistory(reader, end);
  // The entry before `low` is earlier than `ms`, or was trimmed. The entry `high` is not earlier, or does not
  // exist yet.
  let low = first;
  let high = Math.max(first, end + 1);
  const isWindowEmpty = first > end;
  // The times of trimmed entries are unknown, so the start may lie among them until the search finds an entry
  // that is earlier than `ms`. An empty window has no such entry, but a time in the future is taken to be
  // later than all trimmed entries.
  let isPastTrimmed = isWindowEmpty && ms > Date.now();
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const stamp = await stampAt(reader, middle);
    if (!isIntact()) return startAtTime(reader, ms, query);
    if (stamp === undefined) {
      if (middle >= reader.position().first) throw new ProblemError(staleNode('catching-up'));
      low = Math.min(reader.position().first, high);
      isPastTrimmed = false;
      continue;
    }
    const { ts, part: [at, count] = [1, 1] } = stamp;
    // The entry is number `at` of the `count` entries of its unit. The bounds move past whole units, so that
    // a read never starts inside an atomic append.
    if (Date.parse(ts) < ms) {
      low = middle + count - at + 1;
      isPastTrimmed = true;
    } else {
      high = middle - at + 1;
    }
  }
  return { from: isPastTrimmed ? low : 1, isAtEnd: low > end, isIntact };
}

/**
 * Returns an entry's time and its place in its unit, or undefined if the entry is gone. The message is left
 * out, so that a search does not keep it in memory while waiting for its next step.
 */
async function stampAt(reader: EntryLookups, seq: number): Promise<Pick<Entry, 'ts' | 'part'> | undefined> {
  const line = await entryAt(reader, seq);
  if (line === undefined) return undefined;
  const { ts, part } = entryWithoutHeadersOf(line);
  return { ts, ...(part && { part }) };
}
