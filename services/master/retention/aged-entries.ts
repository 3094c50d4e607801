/**
 * Finds the longest prefix of the log in which every entry is old enough to expire.
 *
 * Timestamps need not ascend, because the next entry may come from a master with a different clock. A binary
 * search would therefore not work. The entries are scanned in order instead, and each call continues where
 * the previous one stopped.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { LogReader } from '#http/reading/log-reader';
import type { Entry } from '#protocol/entry';
import { entryOf } from '#protocol/record';

/** The size of one read. Its entries are parsed in a millisecond or two. */
const READ_BYTES = 128 * 1024;
/** The scan takes 1 / SHARE of the time, and pauses for the rest so that appends can go on. */
const SHARE = 4;
/**
 * The time limit of one call. The entries that were found by then can be trimmed before the rest is scanned.
 */
const SCAN_MS_MAX = 30_000;

/** An instance serves one log, and must be asked only about committed entries. */
export class AgedEntries {
  /** The seq of the first entry that has not been found to be old. */
  private next = 1;

  constructor(private readonly reader: Pick<LogReader, 'read'>) {}

  /**
   * Returns the seq of the first entry from `from` to `to` that is not known to be old, or `to + 1` if all
   * are old. The scan stops early at its time limit. An entry that was once found to be old is not checked
   * again. Rejects with a `StorageError` if a read fails.
   */
  async endOf(
    { from, to }: { readonly from: number; readonly to: number },
    isOld: (entry: Entry) => boolean,
  ): Promise<number> {
    this.next = Math.max(this.next, from);
    const endsAt = performance.now() + SCAN_MS_MAX;
    while (this.next <= to && performance.now() < endsAt) {
      const startedAt = performance.now();
      const entries = await this.reader.read({ from: this.next, to, maxBytes: READ_BYTES });
      const young = entries.findIndex((entry) => !isOld(entryOf(entry)));
      this.next += young < 0 ? entries.length : young;
      // An empty read means that the next entry was trimmed meanwhile, or is damaged.
      if (young >= 0 || entries.length === 0) break;
      await pause((SHARE - 1) * (performance.now() - startedAt), undefined, { ref: false });
    }
    return Math.min(this.next, to + 1);
  }
}
