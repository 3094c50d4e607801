/** Combines the filters of a query into one test. */
import type { Selector } from '#storage/filter-lookup';
import type { ReaderPosition } from '../log-reader';
import { type EntryTest, FILTER_NAMES, FILTERS, type FilterName, type FilterValues } from './table';

export interface EntryFilter {
  /** Whether an entry passes every filter. */
  readonly matches: EntryTest;
  /** The part of the filter that the filter index serves. */
  readonly selector: Selector;
  /** Whether the query has `positions=false`, which omits the positions and fences of consumers. */
  readonly omitsBookkeeping: boolean;
}

/** Returns null if the query has no filter. */
export function filterOf(query: FilterValues): EntryFilter | null {
  const tests = FILTER_NAMES.map((name) => testOf(name, query)).filter((test) => test !== null);
  if (tests.length === 0) return null;
  return {
    matches: (line, bytes) => tests.every((test) => test(line, bytes)),
    selector: { prefixes: query.prefix, types: query.type, headers: query.header },
    omitsBookkeeping: !query.positions,
  };
}

function testOf<Name extends FilterName>(name: Name, query: FilterValues): EntryTest | null {
  return FILTERS[name].testOf(query[name]);
}

/**
 * Whether a read that starts at the seq `from` may skip trimmed entries. It may if the filter omits
 * bookkeeping, and only bookkeeping was trimmed from that seq on.
 */
export function ignoresTrim(from: number, filter: EntryFilter | null, position: ReaderPosition): boolean {
  return filter?.omitsBookkeeping === true && from > position.lastInput;
}
