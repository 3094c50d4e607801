/** Finds the seq to which the Messages view jumps for an entry's id or for a time. */
import { type LogReader, readOne } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';
import type { SeqRange } from '#console/model/view';

export async function seqOfId(reader: LogReader, id: string): Promise<number> {
  const entry = await readOne(reader, { id });
  if (entry === null) throw new Refusal(`No retained entry has the id "${id}".`);
  return entry.seq;
}

/**
 * Returns the seq of the first entry at or after the time `ms`, or of the last entry if all are older. The
 * binary search is approximate: masters' clocks differ, so timestamps can step back at a failover.
 */
export async function seqOfTime(reader: LogReader, retained: SeqRange, ms: number): Promise<number> {
  let { from: low, to: high } = retained;
  if (low > high) throw new Refusal('The log has no retained entries.');
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const entry = await readOne(reader, { from: middle });
    if (entry !== null && entry.ts < ms) low = middle + 1;
    else high = middle;
  }
  return low;
}
