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
  const isDescending = query.order === 'desc';
  let scanned = 0;
  let found = 0;
  let size = 0;
  let entriesBefore = 0;
  for await (const entry of reader.read({ ...query, limit: ENTRIES_MAX })) {
    if (isMatch(entry, filter)) {
      found += 1;
      yield entry;
    }
    scanned += 1;
    size += entry.message.length;
    const ordinal = query.stream === undefined ? entry.seq : (entry.version ?? 1);
    entriesBefore = ordinal - 1;
    if (isDescending && entriesBefore === 0) break;
    if (found < query.limit && scanned < ENTRIES_MAX && size < SIZE_MAX) continue;
    yield { next: isDescending ? entry.seq - 1 : entry.seq + 1 };
    return;
  }
  // If a descending read ends without reaching the first entry of the log or stream, the rest was trimmed.
  yield { next: isDescending && entriesBefore > 0 ? 'trimmed' : 'none' };
}

export function isMatch(entry: Entry, { prefix, type, header, positions }: EntryFilter): boolean {
  if (prefix !== undefined && entry.stream?.startsWith(prefix) !== true) return false;
  if (type !== undefined && entry.type !== type) return false;
  if (header !== undefined && !Object.entries(entry.headers ?? {}).some((pair) => pair.join(':') === header))
    return false;
  const isBookkeeping = entry.position !== undefined || entry.type === 'rlog.fence';
  const hidesBookkeeping = positions === false;
  return !(isBookkeeping && hidesBookkeeping);
}
