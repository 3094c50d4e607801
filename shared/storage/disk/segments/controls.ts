/**
 * Reads and writes `controls.json`, a copy of the committed control records after the base.
 *
 * The scan at open (log-scan.ts) builds the log's outline from the records. It cannot read the records in a
 * *hole* (a damaged range that waits for a repair), so it takes their control records from this copy.
 */

import type { HardState } from '#protocol/hard-state';
import type { LogOutline, OutlineFacts, OutlineView } from '#protocol/log/outline';
import { unlessDamaged } from '#storage/storage-fault';
import { readControlCount, type StoreLocation } from '../format/files';
import { readSmallFile, replaceSmallFile } from '../io/small-file';

const CONTROLS = 'controls.json';

/** The content of controls.json. Committed records never change, so an outdated file is only incomplete. */
export interface SavedControls extends Pick<OutlineFacts, 'epochs' | 'controls'> {
  readonly storeId: string;
  /**
   * The number of control records in the whole log up to the last one here, including those before the base.
   */
  readonly count: number;
}

export interface KnownControls extends SavedControls {
  /**
   * The number of committed control records according to promise.json, or undefined if that file is damaged
   * or lacks the number. A lower `count` means that controls.json is incomplete.
   */
  readonly committedCount: number | undefined;
}

/** Reads controls.json. A file that is missing, damaged or from another store yields no control records. */
export async function readControls(location: StoreLocation, storeId: string): Promise<KnownControls> {
  const { fileSystem, directory } = location;
  const saved = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: CONTROLS }))) as SavedControls | null;
  const own = saved?.storeId === storeId ? saved : { storeId, count: 0, epochs: [], controls: [] };
  return { ...own, committedCount: await readControlCount(location) };
}

/** Returns the content for controls.json: the control records after `baseIndex` and up to `commit`. */
export function controlsOf(storeId: string, outline: OutlineView, commit: number, baseIndex: number): SavedControls {
  const { epochs, controls } = outline.factsUpTo(commit, baseIndex);
  return { storeId, count: outline.controlCountAt(commit), epochs, controls };
}

export function writeControls({ fileSystem, directory }: StoreLocation, controls: SavedControls): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: CONTROLS }, controls);
}

/**
 * The last record of a hole. `seq` is the seq of the last entry up to there, if a frame header reveals it.
 */
type HoleEnd = { readonly index: number; readonly seq: number | undefined };

/**
 * Extends the outline across a hole. Each record up to `end` counts as an entry, unless it is a known control
 * record.
 *
 * Returns false if the hole may hide an unknown control record. The caller must then remove the records that
 * this call has added to the outline.
 */
export function bridgeHole(outline: LogOutline, end: HoleEnd, known: KnownControls): boolean {
  const controls = new Map(known.controls.map(({ index, control }) => [index, control]));
  const epochs = new Map(known.epochs.map(({ index, epoch }) => [index, epoch]));
  for (let index = outline.lastIndex + 1; index <= end.index; index += 1) {
    const found = controls.get(index);
    // A saved outline may reduce a trim record that a later trim has superseded to an empty object. Such a
    // placeholder has no `control` field, and counts as unknown.
    const control = found?.control === undefined ? null : found;
    const seq = outline.lastSeq + Number(control === null);
    const record = { index, epoch: epochs.get(index) ?? outline.lastEpoch, seq, control };
    if (!outline.isFollowedBy(record)) return false;
    outline.append(record);
  }
  // If the hole hides an unknown control record, the loop has counted it as an entry, and the last seq is too
  // high.
  if (end.seq !== undefined) return outline.lastSeq === end.seq;
  // Without a seq to compare, all committed control records must be in the file or in the outline.
  const knownCount = Math.max(known.count, outline.controlCountAt(end.index));
  return knownCount >= (known.committedCount ?? Number.POSITIVE_INFINITY);
}

/**
 * Returns the index of the last trimmed record according to the saved hard state, or 0 if nothing is trimmed.
 */
export function trimmedIndexOf(outline: OutlineView, { commit, trimmed }: HardState): number {
  // The trim point comes from the committed trim records, or from the hard state if that names a later seq of
  // the same log.
  const first = Math.max(outline.firstSeqAt(commit), trimmed?.log === outline.identity ? trimmed.first : 1);
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}
