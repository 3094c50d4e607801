/**
 * Finds the last *input* entry that a trim removes. Every entry is input, except the consumers' bookkeeping:
 * their positions and fences. The trim records that seq, so that a consumer which has missed only bookkeeping
 * can continue.
 *
 * The search reads backwards from the trim point, and usually needs only one entry. An entry that cannot be
 * read, or that lies beyond the limits of the search, counts as input.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { entryWithoutHeadersOf, type LogRecord } from '#protocol/record';
import { type LogStore, StorageError, TrimmedError } from '#storage/log-store';
import type { MasterView } from '../core/view';

/**
 * The reads double in length up to this number of entries. Together they cover about 50,000 entries, or 16
 * MiB.
 */
const READ_ENTRIES_MAX = 1_024;
const READ_BYTES = 256 * 1024;
const READS_MAX = 64;

type View = Pick<MasterView, 'outline' | 'commit' | 'head' | 'firstVisible' | 'lastInput'>;
/**
 * The search reads the store directly. The node's `LogReader` would restart the node at a damaged record,
 * although the trim may be the remedy for that damage.
 */
type Store = Pick<LogStore, 'readAt'>;

/** Returns the highest seq below `before` that may be input, or 0 if there is none. */
export async function lastInputBelow(before: number, view: View, store: Store): Promise<number> {
  const { firstVisible: first, lastInput: trimmedInput } = view;
  const { identity } = view.outline;
  let seq = before - 1;
  // An uncommitted entry could be replaced during the reads, so it counts as input.
  if (seq > Math.min(view.commit, view.head)) return seq;
  for (let reads = 0; reads < READS_MAX && seq >= first; reads += 1) {
    const length = Math.min(2 ** reads, READ_ENTRIES_MAX, seq - first + 1);
    const indexes = Array.from({ length }, (_, at) => view.outline.indexOf(seq - at) ?? 0);
    const records = await store.readAt(indexes, READ_BYTES).catch(noneIfUnreadable);
    // A force during the read changes the identity, and may have replaced even committed entries.
    if (view.outline.identity !== identity) return before - 1;
    const input = records.find(isInput);
    if (input !== undefined || records.length === 0) return input?.seq ?? seq;
    seq -= records.length;
  }
  return seq < first ? Math.min(seq, trimmedInput) : seq;
}

function isInput(record: LogRecord): boolean {
  // Bookkeeping is a consumer's position or a fence. The record has the position as a field, but recognizing
  // a fence needs the entry's `type`, for which the bytes must be parsed.
  return !isBookkeeping(record) && !isBookkeeping(entryWithoutHeadersOf(record.bytes));
}

function noneIfUnreadable(error: unknown): readonly LogRecord[] {
  if (error instanceof StorageError || error instanceof TrimmedError) return [];
  throw error;
}
