/**
 * Finds the entries that an erase request names, through the stream index and the filter index. It reads one
 * slice at a time, and pauses between slices as a filtered read does, so that appends go on.
 *
 * Trimmed entries that are still in the store are found too. The store's *dropped* entries cannot be read.
 */

import { PROBLEM_KINDS, ProblemError } from '#http/problem';
import { filterOf } from '#http/reading/filters/filter';
import { readNarrowed } from '#http/reading/filters/narrowing';
import { type Slice, Slices } from '#http/reading/filters/slices';
import type { LogReader } from '#http/reading/log-reader';
import { isBookkeeping } from '#protocol/bookkeeping';
import type { Entry } from '#protocol/entry';
import { entryOf } from '#protocol/record';
import { hasPrefixIn } from '#protocol/stream';
import type { ErasureFacts } from './facts';
import { notErasable } from './refusal';
import type { EraseRequest, Listed } from './request';

/** The number of listed entries that are looked up between two pauses. */
const LISTED_SLICE_MAX = 256;

export class MatchFinder {
  /** The entries up to this seq were dropped before they could be searched. */
  droppedSeq: number;
  private readonly slices: Slices;

  /** @param visit is called once with each match. The entries of one stream come in ascending order. */
  constructor(
    private readonly reader: LogReader,
    private readonly facts: ErasureFacts,
    private readonly signal: AbortSignal,
    private readonly visit: (entry: Entry) => void,
  ) {
    this.droppedSeq = facts.droppedSeq();
    this.slices = new Slices(reader);
  }

  /**
   * Searches the entries up to the seq `to`, which must be committed. Rejects with a `StorageError`, or with
   * a `ProblemError` if the signal aborts or the list does not fit the log.
   */
  async find({ streams, prefixes, headers, list }: EraseRequest, to: number): Promise<void> {
    if (list !== null) return this.findListed(list, to);
    for (const stream of streams) {
      if (hasPrefixIn(prefixes, stream)) continue;
      const head = await this.reader.lookUp(() => this.reader.streams.headAt(stream, to));
      await this.scan(stream, { prefixes: [], headers }, head.seq);
    }
    if (prefixes.length > 0 || streams.length === 0) await this.scan(null, { prefixes, headers }, to);
  }

  private async scan(
    stream: string | null,
    { prefixes, headers }: Pick<EraseRequest, 'prefixes' | 'headers'>,
    to: number,
  ): Promise<void> {
    const header = Object.entries(headers ?? {}).map(([name, value]) => ({ name, values: [value] }));
    const filter = filterOf({ prefix: prefixes, type: [], header, positions: true });
    const selector = filter?.selector ?? {};
    for (let from = this.droppedSeq + 1; from <= to;) {
      const rest = { stream, from, to, limit: to - from + 1, order: 'asc' } as const;
      const slice = await readNarrowed(this.reader, rest, { selector, readAll: (all) => this.slices.read(all) });
      const entries = slice.entries.filter((line) => filter?.matches(line, slice.bytes) ?? true);
      await this.take({ bytes: slice.bytes, entries }, this.visit);
      from = slice.reached > 0 ? slice.reached + 1 : this.seqAfterDrop(from);
    }
  }

  private async findListed(list: readonly Listed[], to: number): Promise<void> {
    const beyond = list.find(({ seq }) => seq > to);
    if (beyond !== undefined) throw notErasable(`the list has entry ${beyond.seq}, but the log ends with ${to}`);
    const ids = new Map<number, string>();
    for (const { seq, id } of list) if (ids.getOrInsert(seq, id) !== id) throw otherId(seq);
    const seqs = [...ids.keys()];
    for (let at = 0; at < seqs.length;) {
      const next = seqs.slice(at, at + LISTED_SLICE_MAX);
      const dropped = next.filter((seq) => seq <= this.droppedSeq);
      at += dropped.length > 0 ? await this.checkDropped(dropped, ids) : await this.readListed(next, ids);
    }
  }

  /** Visits the first of these listed entries, and returns their number. */
  private async readListed(seqs: readonly number[], ids: ReadonlyMap<number, string>): Promise<number> {
    const [from = 0, to = 0] = [seqs[0], seqs.at(-1)];
    const scan = { stream: null, from, to, limit: seqs.length, order: 'asc' } as const;
    const slice = await this.slices.read(scan, { selected: seqs });
    if (slice.entries.length === 0) this.seqAfterDrop(from);
    await this.take(slice, (entry) => {
      if (entry.id !== ids.get(entry.seq)) throw otherId(entry.seq);
      if (isBookkeeping(entry))
        throw notErasable(`the list has entry ${entry.seq}, a consumer's position or fence, which cannot be erased`);
      this.visit(entry);
    });
    return slice.entries.length;
  }

  /** Checks the ids of dropped entries against the id index, and returns the number of these entries. */
  private async checkDropped(seqs: readonly number[], ids: ReadonlyMap<number, string>): Promise<number> {
    for (const seq of seqs) {
      // An id that has expired cannot be checked.
      const found = (await this.reader.findId(ids.get(seq) as string)) ?? seq;
      if (found !== seq) throw otherId(seq);
    }
    await this.pause();
    return seqs.length;
  }

  private async take({ bytes, entries }: Slice, visit: (entry: Entry) => void): Promise<void> {
    const startMs = performance.now();
    for (const { start, end } of entries) visit(entryOf(bytes.subarray(start, end)));
    this.slices.charge(performance.now() - startMs);
    await this.pause();
  }

  private async pause(): Promise<void> {
    await this.slices.pause();
    if (this.signal.aborted) throw interrupted('this master has stopped');
  }

  /** Returns the seq at which the search continues after the entry `missing` could not be read. */
  private seqAfterDrop(missing: number): number {
    this.droppedSeq = this.facts.droppedSeq();
    if (this.droppedSeq < missing) throw interrupted(`entry ${missing} could not be read`);
    return this.droppedSeq + 1;
  }
}

function otherId(seq: number): ProblemError {
  return notErasable(`the list has another id than entry ${seq}: is the list of this log?`);
}

function interrupted(cause: string): ProblemError {
  const detail = `the entries were not counted, because ${cause}`;
  return new ProblemError({ kind: PROBLEM_KINDS.notReady, detail, headers: { 'Retry-After': '1' } });
}
