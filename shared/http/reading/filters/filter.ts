/** Decides which entries a filter selects. */
import { isBookkeeping } from '#protocol/bookkeeping';
import { scanHeader } from '#protocol/line/scanner';
import { entryOf } from '#protocol/record';
import type { ReaderPosition } from '../log-reader';
import type { ReadingQuery } from '../query';
import type { SliceEntry } from './slices';

/** The parameters that no index serves. An entry must match all of them. */
export type EntryFilter = Pick<ReadingQuery, 'prefix' | 'type' | 'header' | 'positions'>;

/** Null when the query has no filter. */
export function filterOf({ prefix, type, header, positions }: ReadingQuery): EntryFilter | null {
  return prefix === null && type.length + header.length === 0 && positions ? null : { prefix, type, header, positions };
}

/** @param bytes of the slice that has the line */
export function matches(
  { prefix, type, header, positions }: EntryFilter,
  line: SliceEntry,
  bytes: Uint8Array,
): boolean {
  const entry = line.fields;
  if (prefix !== null && entry.stream?.startsWith(prefix) !== true) return false;
  if (type.length > 0 && (entry.type === undefined || !type.includes(entry.type))) return false;
  for (const { name, values } of header) if (!values.includes(headerOf(line, bytes, name) as string)) return false;
  return positions || !isBookkeeping(entry);
}

function headerOf({ start, end }: SliceEntry, bytes: Uint8Array, name: string): string | undefined {
  const value = scanHeader(bytes, start, name);
  return value === null ? entryOf(bytes.subarray(start, end)).headers?.[name] : value;
}

/** Whether the reader omits bookkeeping, and only bookkeeping was trimmed from seq `from` on. */
export function ignoresTrim(from: number, filter: EntryFilter | null, position: ReaderPosition): boolean {
  return filter?.positions === false && from > position.lastInput;
}
