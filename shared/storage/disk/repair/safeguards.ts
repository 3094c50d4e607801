/**
 * Saves, in the background, what a damaged record could no longer tell the next open:
 *
 * - The committed control records after the base, in `controls.json`. Without them the log could not be
 *   understood behind a hole, and a repair that sets its end aside would forget a trim.
 * - The places of trimmed and of damaged entries, in the runs. No node may have those entries any more.
 */
import type { LogOutline, OutlineFacts, OutlineView } from '#protocol/log/outline';
import type { Promised } from '#protocol/promised';
import { isOutOfRoom, isPassing, unlessDamaged } from '#storage/storage-fault';
import { readControlCount, type StorePlace } from '../files';
import { readSmallFile, replaceSmallFile } from '../small-file';
import type { StoreParts } from '../store-parts';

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
export async function readControls(place: StorePlace, storeId: string): Promise<KnownControls> {
  const { fileSystem, directory } = place;
  const saved = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: CONTROLS }))) as SavedControls | null;
  const own = saved?.storeId === storeId ? saved : { storeId, count: 0, epochs: [], controls: [] };
  return { ...own, committedCount: await readControlCount(place) };
}

export function controlsOf(storeId: string, outline: OutlineView, commit: number, baseIndex: number): SavedControls {
  const { epochs, controls } = outline.factsUpTo(commit, baseIndex);
  return { storeId, count: outline.controlCountAt(commit), epochs, controls };
}

export function writeControls({ fileSystem, directory }: StorePlace, controls: SavedControls): Promise<void> {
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
export function trimmedIndexOf(outline: OutlineView, { commit, trimmed }: Promised): number {
  const first = Math.max(outline.firstSeqAt(commit), trimmed?.log === outline.identity ? trimmed.first : 1);
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}

interface SafeguardParts extends StoreParts {
  /** The last record in a hole; 0: none. */
  readonly damagedIndex: () => number;
  readonly flushableIndex: () => number;
  /** Receives what fails, unless a later attempt can succeed. */
  readonly fail: (error: unknown) => void;
}

export class Safeguards {
  private last: Promise<void> = Promise.resolve();
  private isQueued = false;

  /** @param count as in the file */
  constructor(
    private readonly parts: SafeguardParts,
    private count: number,
  ) {}

  /**
   * The hard state or the holes may have changed.
   * @param disk given: controls.json is read from there first
   */
  update(disk?: StorePlace): void {
    if (this.isQueued && disk === undefined) return;
    this.isQueued = true;
    this.last = this.last
      .then(() => this.save(disk))
      .catch((error) => (isPassing(error) || isOutOfRoom(error) ? undefined : this.parts.fail(error)));
  }

  /** Never rejects. */
  settled(): Promise<void> {
    return this.last;
  }

  private async save(disk?: StorePlace): Promise<void> {
    const { place, files, outline, log, indexes, damagedIndex, flushableIndex } = this.parts;
    this.isQueued = false;
    if (disk !== undefined) this.count = (await readControls(disk, files.storeId)).count;
    const { promised, storeId } = files;
    const commit = Math.min(promised.commit, flushableIndex());
    const trimmed = Math.min(trimmedIndexOf(outline, promised), commit);
    const count = outline.controlCountAt(commit);
    if (count > Math.max(this.count, outline.controlCountAt(log.base.index))) {
      await writeControls(place, controlsOf(storeId, outline, commit, log.base.index));
      this.count = count;
    }
    const needed = Math.min(Math.max(trimmed, damagedIndex()), commit, indexes.completeTo);
    if (needed > log.base.index) await indexes.flushTo(needed, flushableIndex);
  }
}
