/**
 * Reads and writes `controls.json`, a copy of the committed control records after the base. With it, a scan
 * continues the outline of the log across a hole.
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
  /** Number of all control records up to the last of these. */
  readonly count: number;
}

export interface KnownControls extends SavedControls {
  /** As `readControlCount`. */
  readonly committedCount: number | undefined;
}

/** Those of this store; none if the file is missing or damaged. */
export async function readControls(location: StoreLocation, storeId: string): Promise<KnownControls> {
  const { fileSystem, directory } = location;
  const saved = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: CONTROLS }))) as SavedControls | null;
  const own = saved?.storeId === storeId ? saved : { storeId, count: 0, epochs: [], controls: [] };
  return { ...own, committedCount: await readControlCount(location) };
}

export function controlsOf(storeId: string, outline: OutlineView, commit: number, baseIndex: number): SavedControls {
  const { epochs, controls } = outline.factsUpTo(commit, baseIndex);
  return { storeId, count: outline.controlCountAt(commit), epochs, controls };
}

export function writeControls({ fileSystem, directory }: StoreLocation, controls: SavedControls): Promise<void> {
  return replaceSmallFile(fileSystem, { directory, name: CONTROLS }, controls);
}

/** `seq`: of the last entry, where a header tells it. */
type HoleEnd = { readonly index: number; readonly seq: number | undefined };

/** Continues the outline up to `end`. False unless the known control records are all that lie on the way. */
export function bridgeHole(outline: LogOutline, end: HoleEnd, known: KnownControls): boolean {
  const controls = new Map(known.controls.map(({ index, control }) => [index, control]));
  const epochs = new Map(known.epochs.map(({ index, epoch }) => [index, epoch]));
  for (let index = outline.lastIndex + 1; index <= end.index; index += 1) {
    const found = controls.get(index);
    const control = found?.control === undefined ? null : found;
    const seq = outline.lastSeq + Number(control === null);
    const record = { index, epoch: epochs.get(index) ?? outline.lastEpoch, seq, control };
    if (!outline.isFollowedBy(record)) return false;
    outline.append(record);
  }
  if (end.seq !== undefined) return outline.lastSeq === end.seq;
  return Math.max(known.count, outline.controlCountAt(end.index)) >= (known.committedCount ?? Number.POSITIVE_INFINITY);
}

/** The last record that the saved hard state calls trimmed; 0: none. */
export function trimmedIndexOf(outline: OutlineView, { commit, trimmed }: HardState): number {
  const first = Math.max(outline.firstSeqAt(commit), trimmed?.log === outline.identity ? trimmed.first : 1);
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}
