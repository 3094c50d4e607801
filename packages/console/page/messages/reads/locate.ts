/** Finds the seq to which the Messages view jumps for an entry's id or for a time. */
import { type LogReader, type ReadQuery, readOne } from '#console/model/log-reader';
import { Refusal } from '#console/model/source';
import type { SeqRange } from '#console/model/view';
import { entriesOf, type ScanQuery } from './scan';

/** The most requests for one jump. A node scans for about a quarter of a second per request. */
const REQUESTS_MAX = 100;

/** Finds the entry with the id. An id may contain spaces, but a pasted one often has a space too many. */
export async function seqOfId(reader: LogReader, id: string): Promise<number> {
  const trimmed = id.trim();
  const mayBePadded = trimmed !== id && trimmed !== '';
  const entry = (await readOne(reader, { id })) ?? (mayBePadded ? await readOne(reader, { id: trimmed }) : null);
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

/**
 * Returns the seq of the first selected entry from `query.from` on, or else of the last one before it.
 * Returns null if no entry is selected.
 */
export async function nearestSelected(reader: LogReader, query: ScanQuery): Promise<number | null> {
  return (await firstSelected(reader, query, {})) ?? firstSelected(reader, query, { order: 'desc' });
}

async function firstSelected(
  reader: LogReader,
  { from: start, stream, filter }: ScanQuery,
  direction: Pick<ReadQuery, 'order'>,
): Promise<number | null> {
  let from = start;
  for (let requests = 0; requests < REQUESTS_MAX; requests += 1) {
    const items = await Array.fromAsync(entriesOf(reader, { from, stream, limit: 1, ...direction }, filter));
    const [first] = items;
    if (first === undefined) return null;
    if (!('next' in first)) return first.seq;
    if (typeof first.next === 'string') return null;
    from = first.next;
  }
  throw new Refusal(`No entry near that time matches the filters. The search stopped at seq ${from}.`);
}
