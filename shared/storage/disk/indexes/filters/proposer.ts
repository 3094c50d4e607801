/** Answers a search from the parts of the filter index. ../../../filter-lookup.ts describes the answers. */
import { partitionPoint } from '#protocol/partition-point';
import type { Proposal, Search, SeqRange } from '#storage/filter-lookup';
import type { Part } from './part';
import { lastOffsetsIn, offsetsIn, offsetsOf } from './part-lookup';
import { Recent } from './recent';
import { BOOKKEEPING, conditionsOf } from './terms';

/**
 * A stretch of up to this many entries that no part covers is proposed whole. That saves the reader a step
 * for the newest entries.
 */
const UNCOVERED_MAX = 128;
/** The most parts that one proposal asks, so that other readers get their turn. */
const PARTS_MAX = 32;
/** The cache keeps the long lists, which a reader needs for several steps. */
const CACHE_BYTES = 8 * 2 ** 20;
const CACHED_OFFSETS_MIN = 256;

export class Proposer {
  private readonly cache = new Recent<Uint32Array>(CACHE_BYTES);
  /** Identifies the parts in the cache. A part's range would not do, because it may be built again. */
  private readonly numbers = new WeakMap<Part, number>();
  private partCount = 0;

  /** @param parts returns the current parts, in ascending order */
  constructor(private readonly parts: () => readonly Part[]) {}

  /** Rejects with an `UnusablePart`. */
  async propose({ from, to, order }: SeqRange, search: Search): Promise<Proposal> {
    const isAscending = order === 'asc';
    const lookUp = this.lookUpOf(search);
    const start = this.stretchAt(from);
    const isUncovered = start.part === null && start.last >= to;
    if (lookUp === null || isUncovered) return { reached: isAscending ? to : from, seqs: null };
    const seqs: number[] = [];
    const rest = { from, to };
    for (let asked = 0; rest.from <= rest.to && seqs.length < search.count && asked < PARTS_MAX; asked += 1) {
      const { part, first, last } = this.stretchAt(isAscending ? rest.from : rest.to);
      const range = { from: Math.max(first, rest.from), to: Math.min(last, rest.to), order };
      const offsets = part && (await lookUp(part));
      const count = search.count - seqs.length;
      const taken = part && offsets ? listedIn(range, part, offsets, count) : allIn(range, count);
      if (taken.seqs === null) {
        if (asked === 0) return taken;
        break;
      }
      const needsInput = part && offsets && search.showsInput;
      seqs.push(...(needsInput ? await this.withInput(taken.seqs, { ...range, to: taken.reached }, part) : taken.seqs));
      if (isAscending) rest.from = taken.reached + 1;
      else rest.to = taken.reached - 1;
    }
    return { reached: isAscending ? rest.from - 1 : rest.to + 1, seqs };
  }

  /** Returns the function that looks a part up for this search, or null if the search selects every entry. */
  private lookUpOf({ selector, count, lastEntries }: Search): ((part: Part) => Promise<Uint32Array | null>) | null {
    const conditions = conditionsOf(selector);
    const [condition] = conditions;
    if (condition === undefined) return null;
    if (lastEntries === undefined) {
      const key = JSON.stringify(selector);
      return (part) => this.cached(part, key, () => offsetsIn(part, conditions));
    }
    // The parts are asked from the newest one on, so a stream's first part has its last entry.
    const met = new Set<string>();
    const isNew = (name: string): boolean => !lastEntries.except.has(name) && !met.has(name) && met.add(name).size > 0;
    const { at, misses } = lastEntries;
    return (part) => lastOffsetsIn(part, condition, { offsetMax: at - part.facts.first + 1, isNew, count, misses });
  }

  /** Returns the part that covers the seq, or the stretch between two parts in which it lies. */
  private stretchAt(seq: number): { readonly part: Part | null; readonly first: number; readonly last: number } {
    const parts = this.parts();
    const at = partitionPoint(0, parts.length, (each) => (parts[each] as Part).facts.last < seq);
    const part = parts[at];
    const { first, last } = part?.facts ?? { first: Number.POSITIVE_INFINITY, last: 0 };
    if (part !== undefined && first <= seq) return { part, first, last };
    return { part: null, first: (parts[at - 1]?.facts.last ?? 0) + 1, last: first - 1 };
  }

  /** Adds the seqs that `Search.showsInput` asks for to the ascending seqs of one part. */
  private async withInput(seqs: readonly number[], { from, to }: SeqRange, part: Part): Promise<number[]> {
    const bookkeeping = await this.cached(part, 'bookkeeping', () => offsetsOf(part, [BOOKKEEPING]));
    const origin = part.facts.first - 1;
    const all: number[] = [];
    for (const seq of seqs.at(-1) === to ? seqs : [...seqs, to]) {
      const input = origin + lastMissing(bookkeeping, seq - origin);
      if (input < seq && input > (all.at(-1) ?? from - 1)) all.push(input);
      all.push(seq);
    }
    return all;
  }

  private async cached<Found extends Uint32Array | null>(
    part: Part,
    name: string,
    lookUp: () => Promise<Found>,
  ): Promise<Found | Uint32Array> {
    const { cache } = this;
    const key = `${this.numbers.getOrInsertComputed(part, () => (this.partCount += 1))} ${name}`;
    const offsets = cache.get(key) ?? (await lookUp());
    if (offsets !== null && offsets.length >= CACHED_OFFSETS_MIN) cache.set(key, offsets);
    return offsets;
  }
}

/** Proposes the first `count` of a part's offsets that lie in the range. */
function listedIn({ from, to, order }: SeqRange, { facts }: Part, offsets: Uint32Array, count: number): Proposal {
  const origin = facts.first - 1;
  const countBelow = (seq: number) => partitionPoint(0, offsets.length, (at) => origin + (offsets[at] as number) < seq);
  const [start, end] = [countBelow(from), countBelow(to + 1)];
  const seqs: number[] = [];
  for (let at = 0; at < Math.min(count, end - start); at += 1)
    seqs.push(origin + (offsets[order === 'asc' ? start + at : end - 1 - at] as number));
  const rangeEnd = order === 'asc' ? to : from;
  return { seqs, reached: end - start > count ? (seqs.at(-1) as number) : rangeEnd };
}

/** Proposes the first `count` seqs of a short range, and leaves a long one to a scan. */
function allIn({ from, to, order }: SeqRange, count: number): Proposal {
  const size = to - from + 1;
  if (size > UNCOVERED_MAX) return { seqs: null, reached: order === 'asc' ? to : from };
  const seqs = Array.from({ length: Math.min(size, count) }, (_, at) => (order === 'asc' ? from + at : to - at));
  return { seqs, reached: seqs.at(-1) as number };
}

/** Returns the highest number up to `max` that the ascending list lacks. */
function lastMissing(list: Uint32Array, max: number): number {
  const end = partitionPoint(0, list.length, (at) => (list[at] as number) <= max);
  if (list[end - 1] !== max) return max;
  // Within a run of consecutive numbers, each number exceeds its place by the same amount.
  const runStart = partitionPoint(0, end, (at) => (list[at] as number) - at < max - (end - 1));
  return (list[runStart] as number) - 1;
}
