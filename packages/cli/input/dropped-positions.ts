/**
 * Prepares the consumers' bookkeeping entries for `rlog import --drop-positions`.
 *
 * exported-entry.ts has already reset each position to 0. The master accepts a position only together with an
 * expected version, so this stage adds a version where the input has none.
 */
import { isBookkeeping } from '#protocol/bookkeeping';
import { type Batches, mapBatches } from './batches';
import type { InputEntry, InputUnit } from './produce';

/**
 * Gives each entry that has a position an expected version. If the input has no versions, they are counted
 * from 0, so the input must then begin at the start of the consumer's stream.
 */
export function withConditionalPositions(input: Batches<InputUnit>): Batches<InputUnit> {
  /** The last version of each consumer's stream in the input so far. */
  const versions = new Map<string, number>();
  const importable = (entry: InputEntry): InputEntry => {
    if (entry.stream === undefined || !isOfConsumer(entry)) return entry;
    const expectedVersion = entry.expectedVersion ?? versions.get(entry.stream) ?? 0;
    versions.set(entry.stream, expectedVersion + 1);
    return entry.position === undefined ? entry : { ...entry, expectedVersion };
  };
  return mapBatches(input, ([first, ...others]): InputUnit => [importable(first), ...others.map(importable)]);
}

/** Returns whether the entry is a consumer's position or fence. */
export function isOfConsumer(entry: InputEntry): boolean {
  return entry.stream !== undefined && isBookkeeping(entry);
}
