/** Finds the *targets* of an erasure: the records that it has to change. */
import type { ErasureSelection } from '#protocol/erasure';
import type { LogRecord } from '#protocol/record';
import { TrimmedError } from '#storage/log-store';
import type { ErasureParts } from './parts';

/** The bytes and the number of records that are read between two pauses. */
const READ = { maxBytes: 256 * 1024, maxRecords: 512 };

/** Shorter ranges of seqs are read together, because a read of its own costs more than their records. */
const SCANNED_SEQS_MIN = 16;

/** A set of record indexes within a *window* of the log. It takes one bit for each record of the window. */
export class Targets {
  /** The lowest and the highest index in the set. `last` is 0 if the set is empty. */
  first = Number.POSITIVE_INFINITY;
  last = 0;
  private readonly bits: Uint8Array;

  constructor(readonly window: { readonly from: number; readonly to: number }) {
    this.bits = new Uint8Array(Math.ceil(Math.max(window.to - window.from + 1, 0) / 8));
  }

  /** Adds an index, unless it lies outside the window. */
  add(index: number): void {
    const at = index - this.window.from;
    if (at < 0 || index > this.window.to) return;
    (this.bits[at >> 3] as number) |= 1 << (at & 7);
    this.first = Math.min(this.first, index);
    this.last = Math.max(this.last, index);
  }

  has(index: number): boolean {
    const at = index - this.window.from;
    return index >= this.first && index <= this.last && ((this.bits[at >> 3] as number) & (1 << (at & 7))) !== 0;
  }

  /** Removes the indexes from this one on. */
  removeFrom(index: number): void {
    let last = Math.min(this.last, index - 1);
    while (last >= this.first && !this.has(last)) last -= 1;
    this.last = last >= this.first ? last : 0;
  }
}

/**
 * Adds the window's entries that the selection changes. Streams are looked up in the filter index, so the
 * rest of the log is not read. Dropped records are skipped, and so are the holes that have a substitute.
 * Rejects with `repairing` if another hole may hide a target.
 */
export async function findTargets(parts: ErasureParts, selection: ErasureSelection, targets: Targets): Promise<void> {
  const { outline, log, holes, filters, pause } = parts;
  const indexOf = (seq: number): number => outline.indexOf(seq) as number;
  const firstSeq = outline.seqAt(targets.window.from - 1) + 1;
  const lastSeq = outline.seqAt(targets.window.to);

  /** Examines the records that `reading` yields. Resolves with the last of them, or 0 after a drop. */
  const examine = async (reading: Promise<readonly LogRecord[]>): Promise<number> => {
    const records = await reading.catch((error: unknown) => {
      if (error instanceof TrimmedError) return [];
      throw error;
    });
    for (const record of records) if (selection.changes(record)) targets.add(record.index);
    await pause();
    return records.at(-1)?.index ?? 0;
  };
  const scan = async (fromSeq: number, toSeq: number): Promise<void> => {
    if (fromSeq > toSeq) return;
    const to = indexOf(toSeq);
    for (let done = indexOf(fromSeq) - 1; Math.max(done, log.base.index) < to;) {
      const from = Math.max(done, log.base.index) + 1;
      const hole = holes.at(from);
      done = hole?.substitute ? hole.after.index : await examine(parts.read(from, { ...READ, to, isImmediate: true }));
    }
  };
  const lookUp = async (seqs: readonly number[]): Promise<void> => {
    const unread = (indexes: readonly number[], done: number): number[] =>
      indexes.filter((index) => index > Math.max(done, log.base.index) && holes.at(index)?.substitute === undefined);
    for (let left = unread(seqs.map(indexOf), 0); left.length > 0;)
      left = unread(left, await examine(parts.readAt(left, READ.maxBytes)));
  };

  const scattered: number[] = [];
  for (const range of selection.ranges) {
    const [from, to] = [Math.max(range[0], firstSeq), Math.min(range[1], lastSeq)];
    if (to - from >= SCANNED_SEQS_MIN) await scan(from, to);
    else for (let seq = from; seq <= to; seq += 1) scattered.push(seq);
    if (scattered.length >= READ.maxRecords) await lookUp(scattered.splice(0));
  }
  await lookUp(scattered);
  const search = { selector: { prefixes: selection.beginnings }, count: READ.maxRecords };
  const to = Math.min(lastSeq, selection.namedUpTo);
  for (let from = firstSeq; from <= to;) {
    const { seqs, reached } = await filters.propose({ from, to, order: 'asc' }, search);
    await (seqs === null ? scan(from, reached) : lookUp(seqs));
    from = reached + 1;
  }
}
