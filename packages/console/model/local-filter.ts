/** Applies a filter in the page, where the node cannot. */
import type { Entry, EntryFilter, LogReader, ReadQuery, ScanEnd } from './log-reader';

/** Entries and characters that one scan downloads. */
const ENTRIES_MAX = 500;
const SIZE_MAX = 2_000_000;

/** `LogReader.matches`, by a plain read. */
export async function* matchesByReading(
  reader: Pick<LogReader, 'read'>,
  query: ReadQuery,
  filter: EntryFilter,
): AsyncIterable<Entry | ScanEnd> {
  const step = query.order === 'desc' ? -1 : 1;
  let [scanned, found, size, older] = [0, 0, 0, 0];
  for await (const entry of reader.read({ ...query, limit: ENTRIES_MAX })) {
    if (isMatch(entry, filter)) {
      found += 1;
      yield entry;
    }
    scanned += 1;
    size += entry.message.length;
    older = (query.stream === undefined ? entry.seq : (entry.version ?? 1)) - 1;
    if (step < 0 && older === 0) break;
    if (found < query.limit && scanned < ENTRIES_MAX && size < SIZE_MAX) continue;
    yield { next: entry.seq + step };
    return;
  }
  yield { next: step < 0 && older > 0 ? 'trimmed' : 'none' };
}

function isMatch(entry: Entry, { prefix, type, header, positions }: EntryFilter): boolean {
  if (prefix !== undefined && entry.stream?.startsWith(prefix) !== true) return false;
  if (type !== undefined && entry.type !== type) return false;
  if (header !== undefined && !Object.entries(entry.headers ?? {}).some((pair) => pair.join(':') === header))
    return false;
  return positions !== false || (entry.position === undefined && entry.type !== 'rlog.fence');
}
