/**
 * Saves, in the background, what a damaged record could no longer tell the next open:
 *
 * - The committed control records after the base, in `controls.json`. Without them the log could not be
 *   understood behind a hole, and a repair that sets its end aside would forget a trim.
 * - The places of trimmed entries, in the runs. No node may have those entries any more.
 */
import type { LogOutline, OutlineFacts, OutlineView } from '#protocol/log/outline';
import type { Promised } from '#protocol/promised';
import { isPassing, unlessDamaged } from '#storage/storage-fault';
import type { StoreFiles, StorePlace } from '../files';
import type { StoreIndexes } from '../indexes';
import type { SkippedFrame } from '../segments/frame-search';
import type { SegmentedLog } from '../segments/segmented-log';
import { readSmallFile, replaceSmallFile } from '../small-file';

const CONTROLS = 'controls.json';

/** The content of controls.json. Committed records never change, so an outdated file is only incomplete. */
export interface SavedControls extends Pick<OutlineFacts, 'epochs' | 'controls'> {
  readonly storeId: string;
  /** Number of all control records up to the last of these. */
  readonly count: number;
}

/** Those of this store; none if the file is missing or damaged. */
export async function readControls({ fileSystem, directory }: StorePlace, storeId: string): Promise<SavedControls> {
  const saved = (await unlessDamaged(readSmallFile(fileSystem, { directory, name: CONTROLS }))) as SavedControls | null;
  return saved?.storeId === storeId ? saved : { storeId, count: 0, epochs: [], controls: [] };
}

/** Continues the outline over damaged records, up to this frame. False when the saved controls do not explain it. */
export function bridge(outline: LogOutline, frame: SkippedFrame, saved: SavedControls): boolean {
  const controls = new Map(saved.controls.map(({ index, control }) => [index, control]));
  const epochs = new Map(saved.epochs.map(({ index, epoch }) => [index, epoch]));
  for (let index = outline.lastIndex + 1; index <= frame.index; index += 1) {
    const found = controls.get(index);
    const control = found?.control === undefined ? null : found;
    const seq = outline.lastSeq + Number(control === null);
    const record = { index, epoch: epochs.get(index) ?? outline.lastEpoch, seq, control };
    if (!outline.isFollowedBy(record)) return false;
    outline.append(record);
  }
  return outline.lastSeq === frame.seq && outline.lastEpoch === (frame.epoch ?? outline.lastEpoch);
}

/** The last record that the saved hard state calls trimmed; 0: none. */
export function trimmedIndexOf(outline: OutlineView, { commit, trimmed }: Promised): number {
  const first = Math.max(outline.firstSeqAt(commit), trimmed?.log === outline.identity ? trimmed.first : 1);
  return first === 1 ? 0 : Math.min((outline.indexOf(first) ?? Number.POSITIVE_INFINITY) - 1, commit);
}

interface SafeguardParts {
  readonly place: StorePlace;
  readonly files: StoreFiles;
  readonly outline: OutlineView;
  readonly log: SegmentedLog;
  readonly indexes: StoreIndexes;
  readonly hasPeers: () => boolean;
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

  /** The hard state may have changed. */
  update(): void {
    if (this.isQueued) return;
    this.isQueued = true;
    this.last = this.last
      .then(() => this.save())
      .catch((error) => (isPassing(error) ? undefined : this.parts.fail(error)));
  }

  /** Never rejects. */
  settled(): Promise<void> {
    return this.last;
  }

  private async save(): Promise<void> {
    const { place, files, outline, log, indexes, hasPeers, flushableIndex } = this.parts;
    const { promised, storeId } = files;
    this.isQueued = false;
    const commit = Math.min(promised.commit, flushableIndex());
    const trimmed = Math.min(trimmedIndexOf(outline, promised), commit);
    const count = outline.controlCountAt(commit);
    if (count > Math.max(this.count, outline.controlCountAt(log.base.index)) && (trimmed > 0 || hasPeers())) {
      const { epochs, controls } = outline.factsUpTo(commit, log.base.index);
      await replaceSmallFile(place.fileSystem, { ...place, name: CONTROLS }, { storeId, count, epochs, controls });
      this.count = count;
    }
    if (trimmed > log.base.index) await indexes.flushTo(trimmed, flushableIndex);
  }
}
