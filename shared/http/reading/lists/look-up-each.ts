/** Runs many lookups of the stream index without blocking on the disk. */
import type { LogReader } from '../log-reader';

/**
 * The number of concurrent lookups. Their index blocks are fetched together, and must all fit into the block
 * cache.
 */
const AT_ONCE = 64;

/**
 * Runs `find` for each item, and returns the results in the order of the items. If `find` needs an index
 * block that is not cached, `LogReader.lookUp` reads that block and runs `find` again.
 */
export async function lookUpEach<Item, Found>(
  reader: LogReader,
  items: readonly Item[],
  find: (item: Item) => Found,
): Promise<Found[]> {
  const found: Found[] = [];
  for (let at = 0; at < items.length; at += AT_ONCE)
    found.push(...(await Promise.all(items.slice(at, at + AT_ONCE).map((item) => reader.lookUp(() => find(item))))));
  return found;
}
