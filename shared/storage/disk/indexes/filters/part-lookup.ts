/**
 * Finds the entries of one part that may meet some conditions, or decides that a scan is cheaper. The results
 * are ascending offsets (part.ts). The functions reject with an `UnusablePart`.
 */
import { Groups } from './groups';
import type { Blocks, Part } from './part';
import type { Condition } from './terms';

/** The most bytes that are decoded for one condition. They take some tens of milliseconds. */
const CONDITION_BYTES_MAX = 4 * 2 ** 20;
/** The most names that are decoded for one part. Each costs about as much as scanning an entry. */
const NAMES_MAX = 2 ** 15;
/** Decoding this many bytes of a part costs about as much as reading and checking one entry. */
const BYTES_PER_ENTRY = 400;
/** The approximate number of matches that one step of a reader wants. */
const STEP_MATCHES = 1_024;
/** If a larger share of the entries matches, reading them all in order is faster than picking them out. */
const DENSITY_MAX = 0.5;

/** Returns null if the part should be scanned. A condition that is too costly is left to the caller's filter. */
export async function offsetsIn(part: Part, conditions: readonly Condition[]): Promise<Uint32Array | null> {
  const costs = conditions
    .map((condition) => ({ condition, ...costOf(part, condition) }))
    .sort((a, b) => a.bytes - b.bytes);
  let found: Uint32Array | null = null;
  for (const { condition, bytes, postings } of costs) {
    if (found?.length === 0) break;
    const entriesToCheck = found?.length ?? part.entries * Math.min(1, STEP_MATCHES / postings);
    const isWorthwhile = bytes <= Math.min(CONDITION_BYTES_MAX, BYTES_PER_ENTRY * entriesToCheck);
    if (!isWorthwhile || postings > DENSITY_MAX * part.entries) continue;
    const offsets = await offsetsOf(part, condition);
    found = found === null ? offsets : intersect(found, offsets);
  }
  return found;
}

/** Returns exactly the entries that have a term for the condition, whatever that costs. */
export async function offsetsOf(part: Part, condition: Condition): Promise<Uint32Array> {
  const offsets = new Uint32Array(part.sizeOf(condition.map((term) => part.blocksOf(term))).postings);
  let count = 0;
  let isAscending = true;
  await visitGroups(part, condition, (groups) => {
    for (let offset = groups.nextOffset(); offset > 0; offset = groups.nextOffset()) {
      if (count > 0 && offset <= (offsets[count - 1] as number)) isAscending = false;
      offsets[count++] = offset;
    }
  });
  const found = offsets.slice(0, count);
  return isAscending ? found : found.sort().filter((offset, at) => at === 0 || offset !== found[at - 1]);
}

interface LastOffsetsSearch {
  readonly offsetMax: number;
  /** Whether a stream is wanted. It is called only for streams that have an entry up to `offsetMax`. */
  readonly isNew: (name: string) => boolean;
  /** The number of streams that the reader wants. */
  readonly count: number;
  /** The number of entries that the reader has read in vain. */
  readonly misses: number;
}

/**
 * Returns the last entry up to `offsetMax` of each wanted stream that meets the condition. Returns null if the
 * part should be scanned.
 */
export async function lastOffsetsIn(
  part: Part,
  condition: Condition,
  { offsetMax, isNew, count, misses }: LastOffsetsSearch,
): Promise<Uint32Array | null> {
  const { bytes, groups } = costOf(part, condition);
  // Where a part has many streams, a short scan finds enough of them. That is not so if the reader has met most
  // of them already, which its misses show.
  const entriesToScan = Math.max(part.entries * Math.min(1, count / groups), misses);
  const isWorthwhile = groups + bytes / BYTES_PER_ENTRY <= entriesToScan;
  if (!isWorthwhile || groups > NAMES_MAX || bytes > CONDITION_BYTES_MAX) return null;
  // A long list is split into several groups, of which the later replaces the earlier.
  const lastOffsets = new Map<string, number>();
  await visitGroups(part, condition, (groups) => {
    let last = 0;
    for (let offset = groups.nextOffset(); offset > 0 && offset <= offsetMax; offset = groups.nextOffset())
      last = offset;
    if (last > 0) lastOffsets.set(groups.term.toString('utf8', 1, groups.termLength), last);
  });
  const offsets: number[] = [];
  for (const [name, offset] of lastOffsets) if (isNew(name)) offsets.push(offset);
  return Uint32Array.from(offsets).sort();
}

/** Counts only the blocks that have no other terms. The two at the ends are the least that any lookup costs. */
function costOf(part: Part, condition: Condition): ReturnType<Part['sizeOf']> {
  const inner = ({ start, end }: Blocks): Blocks => ({ start: start + 1, end: end - 1 });
  return part.sizeOf(condition.map((term) => inner(part.blocksOf(term))));
}

async function visitGroups(part: Part, condition: Condition, visit: (groups: Groups) => void): Promise<void> {
  for (const beginning of condition) {
    const groups = new Groups(await part.readBlocks(part.blocksOf(beginning)));
    while (groups.nextWith(beginning)) visit(groups);
  }
}

function intersect(some: Uint32Array, others: Uint32Array): Uint32Array {
  let at = 0;
  return some.filter((offset) => {
    while (at < others.length && (others[at] as number) < offset) at += 1;
    return others[at] === offset;
  });
}
