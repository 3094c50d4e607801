/**
 * Finds the longest beginning of the log in which every entry is old. Times need not ascend: a master
 * with another clock may have written the next entry. So each entry is read, once, when its time has
 * come.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { LogReader } from '#http/reading/log-reader';
import type { Entry } from '#protocol/entry';
import { entryOf } from '#protocol/record';

/** Entries of so many bytes are parsed in a millisecond or two. */
const PIECE_BYTES = 128 * 1024;
/** One part in so many of the time is spent on it: appends go on beside. */
const SHARE = 4;
/** What was found by then can be trimmed before the rest is read. */
const TURN_MS_MAX = 30_000;

/** Of one log. The entries that it is asked about must be committed. */
export class AgedEntries {
  /** Seq of the first entry that was not found to be old. */
  private next = 1;

  constructor(private readonly reader: Pick<LogReader, 'read'>) {}

  /**
   * Seq of the first entry from `from` to `to` that is not old, as far as was found within the bound
   * of a turn; one above `to` when all are. An entry that was old once stays old. Rejects with a
   * `StorageError`.
   */
  async endOf(
    { from, to }: { readonly from: number; readonly to: number },
    isOld: (entry: Entry) => boolean,
  ): Promise<number> {
    this.next = Math.max(this.next, from);
    const endsAt = performance.now() + TURN_MS_MAX;
    while (this.next <= to && performance.now() < endsAt) {
      const startedAt = performance.now();
      const entries = await this.reader.read({ from: this.next, to, maxBytes: PIECE_BYTES });
      const young = entries.findIndex((entry) => !isOld(entryOf(entry)));
      this.next += young < 0 ? entries.length : young;
      // Without an entry it was trimmed meanwhile, or is damaged.
      if (young >= 0 || entries.length === 0) break;
      await pause((SHARE - 1) * (performance.now() - startedAt), undefined, { ref: false });
    }
    return Math.min(this.next, to + 1);
  }
}
