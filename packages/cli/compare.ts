/**
 * Compares the logs of several nodes while they are read: each must have every seq once, no id twice,
 * and the entries that the others have. Only hashes of the ids are kept in memory.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Entry } from '#client/answers';
import { RlogError } from '#client/errors';
import { messageOf } from './outcome';
import { SeenIds } from './seen-ids';

/** A node to compare; `entries` is null when it cannot be read, for the reason `trouble`. */
export interface Source {
  readonly name: string;
  readonly trouble: string;
  readonly entries: AsyncIterator<Entry> | null;
}

export interface Compared {
  readonly name: string;
  /** Number of entries that were read. */
  readonly count: number;
  /** Seq of the last one; 0: none. */
  readonly last: number;
  /** The first fault, after which the node is read no further; null: none. */
  readonly fault: string | null;
  /** Why it could not be read to its end; '' when it was. */
  readonly trouble: string;
}

/** @param onSeq is called with each seq before it is compared */
export async function compareLogs(
  sources: readonly Source[],
  onSeq: (seq: number) => void = () => undefined,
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
    for (const other of others)
      if (!isDeepStrictEqual(entry, other.entry)) other.stop(`entry ${seq} differs from the one on ${first.name}`);
    const before = ids.add(entry.id, seq);
    if (before !== null) first.stop(`entries ${before} and ${seq} have the same id`);
    await Promise.all([first, ...others].map((log) => log.advance()));
  }
}

/** One node's log and how far it was read. */
class ReadLog {
  readonly name: string;
  /** The next one to compare; null: there is none. */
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

  /** Hangs up, if there is more to read. */
  async close(): Promise<Compared> {
    await this.entries?.return?.();
    const { name, count, last, fault, trouble } = this;
    return { name, count, last, fault, trouble };
  }
}
