/** Filters entries in the page, for the reads that the node cannot filter (see live/http-reader.ts). */
import type { Entry, EntryFilter, LogReader, ReadQuery, ScanEnd } from './log-reader';

/** A scan stops after this many entries, or after `SIZE_MAX` characters of messages. */
const ENTRIES_MAX = 500;
const SIZE_MAX = 2_000_000;

/** Implements `LogReader.matches` with an unfiltered read. */
export async function* matchesByReading(
  reader: Pick<LogReader, 'read'>,
  query: ReadQuery,
  filter: EntryFilter,
): AsyncIterable<Entry | ScanEnd> {
  const step = query.order === 'desc' ? -1 : 1;
  let scanned = 0;
  let found = 0;
  let size = 0;
  let older = 0;
  for await (const entry of reader.read({ ...query, limit: ENTRIES_MAX })) {
    if (isMatch(entry, filter)) {
      found += 1;
      yield entry;
    }
    scanned += 1;
    size += entry.message.length;
    // `older` counts the entries of the log or stream before this entry. If a descending read ends while
    // `older` is above 0, those entries were trimmed.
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
