/**
 * Locates the boundaries of units. A *unit* consists of the entries of one atomic bulk append, which are
 * numbered by their `part`. Batches, fetches and a follower's writes may split a unit anywhere, so it need
 * not fit into one message. Three rules keep it atomic:
 *
 * 1. Only the end of a log can be an incomplete unit, because a master appends a unit in one step.
 * 2. Readers, write concerns and the commit index count whole units only.
 * 3. An elected master truncates an incomplete unit before it writes its epoch record. That unit was never
 *    committed: by rule 2 it would have been committed as a whole, and the winner of the election would hold
 *    all of it.
 *
 * By rule 1, the last record tells where the whole units end, so no list of units is kept.
 */
import type { LogRecord } from '../record';

/**
 * Returns the index at which the whole units end in a log that ends with this record. That is the record's
 * own index, or the index before its unit if more parts have to follow.
 */
export function wholeIndexAt({ index, part }: Pick<LogRecord, 'index' | 'part'>): number {
  if (part === undefined) return index;
  const partNumber = part[0];
  const partCount = part[1];
  return partNumber === partCount ? index : index - partNumber;
}
