/**
 * Compares the logs of several nodes for `rlog verify`, while they are being read.
 *
 * A log must have consecutive seqs and no repeated id, and its entries must equal those that the other nodes
 * have at the same seqs. The logs may begin and end at different seqs. Only hashes of the ids are kept in
 * memory.
 *
 * One difference is accepted: a blank beside its own original, on a node that has not finished an erasure.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Entry } from '#client/answers';
import { RlogError } from '#client/errors';
import { erasedEntry, isBlank, isErasable } from '#protocol/erasure';
import { messageOf } from '../io/outcome';
import { SeenIds } from './seen-ids';

/** A node to compare. If the node cannot be read, `entries` is null and `trouble` says why. */
export interface Source {
  readonly name: string;
  readonly trouble: string;
  readonly entries: AsyncIterator<Entry> | null;
}

/** The result of the comparison for one node. */
export interface Compared {
  readonly name: string;
  /** The number of entries that were read. */
  readonly count: number;
  /** The seq of the last entry that was read, or 0 if there was none. */
  readonly last: number;
  /** The first fault in the node's log, or null if there is none. The node is not read beyond a fault. */
  readonly fault: string | null;
  /** The error that kept the node from being read to its end, or '' if there was no such error. */
  readonly trouble: string;
}

/**
 * Reads all logs in step, one seq at a time, and resolves with a result for each source.
 * @param onSeq is called with each seq before it is compared
 * @param mayHaveOriginals says whether a node may still have entries that others have erased
 */
export async function compareLogs(
  sources: readonly Source[],
  onSeq: (seq: number) => void = () => undefined,
  mayHaveOriginals: (node: string) => Promise<boolean> = async () => false,
): Promise<readonly Compared[]> {
  const logs = sources.map((source) => new ReadLog(source));
  await Promise.all(logs.map((log) => log.advance()));
  const ids = new SeenIds();
  for (;;) {
    const open = logs.filter(({ entry }) => entry !== null);
    const seq = Math.min(...open.map(({ entry }) => entry?.seq ?? 0));
    const [first, ...others] = open.filter(({ entry }) => entry?.seq === seq);
    if (first?.entry == null) return Promise.all(logs.map((log) => log.close()));
    const { entry } = first;
    onSeq(seq);
    // Two originals must equal each other too, although each may fit the blank.
    let original = isBlank(entry) ? null : first;
    for (const other of others) {
      if (isDeepStrictEqual(entry, other.entry)) continue;
      const [holder, blank] = isBlank(entry) ? [other, entry] : [first, other.entry];
      const fits = isBlankOf(holder.entry, blank) && isDeepStrictEqual(holder.entry, (original ?? holder).entry);
      if (fits && (await mayHaveOriginals(holder.name))) original ??= holder;
      else other.stop(`entry ${seq} differs from the one on ${first.name}`);
    }
    const before = ids.add(entry.id, seq);
    if (before !== null) first.stop(`entries ${before} and ${seq} have the same id`);
    await Promise.all([first, ...others].map((log) => log.advance()));
  }
}

function isBlankOf(original: Entry | null, blank: Entry | null): boolean {
  // JSON drops the undefined fields, as it has for the entries that were read.
  return (
    original !== null &&
    isErasable(original) &&
    isDeepStrictEqual(JSON.parse(JSON.stringify(erasedEntry(original))), blank)
  );
}

/** A cursor in one node's log. */
class ReadLog {
  readonly name: string;
  /** The next entry to compare, or null if the log has ended, cannot be read or has a fault. */
  entry: Entry | null = null;
  private count = 0;
  private last = 0;
  private fault: string | null = null;
  private trouble: string;
  private readonly entries: AsyncIterator<Entry> | null;

  constructor({ name, trouble, entries }: Source) {
    this.name = name;
    this.trouble = trouble;
    this.entries = entries;
  }

  async advance(): Promise<void> {
    if (this.fault !== null || this.entries === null) return;
    try {
      const { done, value } = await this.entries.next();
      this.entry = done === true ? null : value;
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      this.trouble = messageOf(error);
      this.entry = null;
    }
    if (this.entry === null) return;
    const { seq } = this.entry;
    if (this.count > 0 && seq !== this.last + 1) return this.stop(`entry ${seq} follows entry ${this.last}`);
    this.count += 1;
    this.last = seq;
  }

  stop(fault: string): void {
    this.fault = fault;
    this.entry = null;
  }

  /** Cancels the read if it is unfinished, and returns the node's result. */
  async close(): Promise<Compared> {
    await this.entries?.return?.();
    const { name, count, last, fault, trouble } = this;
    return { name, count, last, fault, trouble };
  }
}
