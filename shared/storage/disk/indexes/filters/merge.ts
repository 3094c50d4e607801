/** Merges adjacent parts of the filter index, so that a lookup has to ask only a few. */
import { Groups } from './groups';
import type { Part } from './part';
import type { PartWriter } from './part-writer';

/**
 * A merge must make the largest of its parts this many times as large, so each posting is rewritten rarely. An
 * idle node has the time to merge more often, which leaves fewer parts for its lookups.
 */
const GROWTH = { busy: 4, idle: 2 } as const;

/** A node is idle if it has indexed all entries, and no new ones arrive. */
export type Load = keyof typeof GROWTH;

/**
 * A part with this many entries is merged no further. That bounds the work of a lookup in one part, the spare
 * disk space for a merge, and the entries that are indexed again if a part is discarded.
 */
const FINAL_ENTRIES = 2 ** 19;
/** The number of blocks that are read from a part at a time. */
const READ_BLOCKS = 32;

/** Returns the newest adjacent parts that are due to be merged, or an empty list. `parts` must ascend. */
export function dueForMerge(parts: readonly Part[], load: Load): readonly Part[] {
  for (let end = parts.length; end > 1; end -= 1) {
    let total = 0;
    let largest = 0;
    for (let start = end - 1; start >= 0; start -= 1) {
      const { entries, facts } = parts[start] as Part;
      const isAdjacent = start === end - 1 || facts.last + 1 === parts[start + 1]?.facts.first;
      if (!isAdjacent || entries >= FINAL_ENTRIES) break;
      total += entries;
      largest = Math.max(largest, entries);
      if (total >= GROWTH[load] * largest) return parts.slice(start, end);
    }
  }
  return [];
}

interface Source {
  readonly part: Part;
  /** Added to this part's offsets, it gives those of the new part. */
  readonly shift: number;
  groups: Groups;
  nextBlock: number;
}

/**
 * Writes the postings of adjacent parts from the seq `first` on. It yields wherever the caller may pause.
 * Rejects with an `UnusablePart`.
 */
export async function* merge(parts: readonly Part[], first: number, writer: PartWriter): AsyncGenerator<void> {
  const sources: Source[] = [];
  for (const part of parts) {
    const source = { part, shift: part.facts.first - first, groups: new Groups(new Uint8Array(0)), nextBlock: 0 };
    if (await refill(source)) sources.push(source);
  }
  while (sources.length > 0) {
    const drained = copyGroups(sources, writer);
    if (!(await refill(drained))) sources.splice(sources.indexOf(drained), 1);
    yield;
  }
}

/** Reads the source's next blocks. Resolves with false if it has none. */
async function refill(source: Source): Promise<boolean> {
  const { part, nextBlock: start } = source;
  source.nextBlock = Math.min(start + READ_BLOCKS, part.blockCount);
  source.groups = new Groups(await part.readBlocks({ start, end: source.nextBlock }));
  return source.groups.next();
}

/** Copies groups until the blocks of one source are used up, and returns that source. */
function copyGroups(sources: readonly Source[], writer: PartWriter): Source {
  for (;;) {
    // Among equal terms the earliest part comes first, so that the offsets ascend.
    let least = sources[0] as Source;
    for (let at = 1; at < sources.length; at += 1) {
      const source = sources[at] as Source;
      if (source.groups.isBefore(least.groups)) least = source;
    }
    const { groups, shift } = least;
    let offset = groups.nextOffset();
    while (offset > 0 && shift + offset <= 0) offset = groups.nextOffset();
    if (offset > 0) writer.setTerm(groups.term, 0, groups.termLength);
    for (; offset > 0; offset = groups.nextOffset()) writer.add(shift + offset);
    if (!groups.next()) return least;
  }
}
