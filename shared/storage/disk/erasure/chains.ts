/**
 * Rewrites segments until no file depends on the targets of an erasure.
 *
 * A *chain* is a row of segments through which the running CRC continues. Every CRC after a target in its
 * chain would give a short secret away. So the chain is rewritten from its end backwards, and each copy
 * restarts the CRC. An erase record ends every earlier chain. One segment is replaced in these steps:
 *
 *     the copy is synced ─▶ the next header is detached ─▶ the copy is renamed ─▶ that header gets its CRC
 *
 * The next segment restarts the CRC, so only its header refers to this one. A crash at any point thus leaves
 * a valid log, and needs no note: the next pass finds the remaining targets, and any detached header.
 */
import { join } from 'node:path';
import { nullIfMissing } from '#process/system-error';
import { repairingFault } from '#storage/storage-fault';
import { baseAt, encodeBase, writeBase } from '../format/base';
import { FRAME_HEADER_BYTES, Frame, readFrameHeader } from '../format/frame';
import { DamagedFrame } from '../format/frame-scan';
import { SEGMENT_HEADER_BYTES, type Segment } from '../format/segment';
import { readRange } from '../io/file-system';
import type { OpenHole } from '../repair/holes';
import { TEMPORARY_SEGMENT } from '../segments/split';
import type { ErasureParts } from './parts';
import { type CopyOrder, copySegment } from './segment-copy';

export interface ChainOrder extends Omit<CopyOrder, 'onProgress'> {
  /** The holes whose substitutes were examined for targets. A segment with any other hole has to wait. */
  readonly substituted: readonly OpenHole[];
  /** Called before a segment is replaced. */
  readonly prepare: (segment: Segment) => Promise<void>;
  /** Receives the segment that is being copied, and the number of its bytes that are done. */
  readonly onProgress: (segment: Segment, bytes: number) => void;
}

export class Chains {
  /** Whether a segment's first frame restarts the CRC, for those whose first header was read intact. */
  private readonly known = new WeakMap<Segment, boolean>();

  constructor(private readonly parts: ErasureParts) {}

  /**
   * Rewrites the segment of this record and the rest of its chain. If the record was dropped, the chain
   * begins with the base. Drops and repairs can run between two segments. Resolves with the index from which
   * the work is done, and rejects with a `StorageError` or a system error.
   */
  async rewriteFrom(index: number, order: ChainOrder): Promise<number> {
    for (;;) {
      const doneFrom = await this.parts.exclusively(() => this.rewriteLast(index, order));
      if (doneFrom !== null) return doneFrom;
    }
  }

  /** Gives the headers that a crash or a failure has left detached their CRC. */
  attachHeaders(): Promise<void> {
    const { log, exclusively, writeHeader } = this.parts;
    return exclusively(async () => {
      for (const segment of log.all) if (segment.isDetached) await writeHeader(segment, false);
    });
  }

  /** Rewrites the last part of the chain. Resolves like `rewriteFrom`, or with null if more is left. */
  private async rewriteLast(index: number, order: ChainOrder): Promise<number | null> {
    const { log, outline } = this.parts;
    if (outline.erasureAt(log.base.index) > index) return 0;
    const own = index > log.base.index ? log.segmentOf(index) : null;
    const later = log.all.filter(({ firstIndex }) => firstIndex > index);
    let at = 0;
    while (!(await this.restarts(later[at] as Segment))) at += 1;
    const last = later[at - 1] ?? own;
    const next = later[at] as Segment;
    await (last === null ? this.restartBase(next) : this.rewrite(last, next, order));
    return last === own ? (own?.firstIndex ?? 0) : null;
  }

  /** A segment with a damaged first header counts as continuing the chain, so its repair is awaited. */
  private async restarts(segment: Segment): Promise<boolean> {
    const { outline, openSegments } = this.parts;
    if (outline.erasureAt(segment.firstIndex) === segment.firstIndex) return true;
    if (!this.known.has(segment)) {
      const frame = new Frame();
      const bytes = await openSegments.withSegment(segment, (file) =>
        readRange(file, SEGMENT_HEADER_BYTES, FRAME_HEADER_BYTES),
      );
      if (readFrameHeader(bytes, 0, frame) && frame.index === segment.firstIndex)
        this.known.set(segment, frame.restarts);
    }
    return this.known.get(segment) === true;
  }

  private async rewrite(segment: Segment, next: Segment, order: ChainOrder): Promise<void> {
    const { location, log, holes, checkpoints, report, runBetweenGroups, writeHeader } = this.parts;
    const damaged = holes.inSegment(segment);
    const unfilled = damaged.find((hole) => !order.substituted.includes(hole));
    if (unfilled !== undefined) throw repairingFault(`corruption has damaged ${holes.describe(unfilled)}`);
    const onReplaced = (): void => {
      holes.replace(holes.inSegment(segment), []);
      this.parts.onRewritten(segment.lastIndex);
    };
    try {
      const copy = await copySegment(this.parts, segment, {
        ...order,
        onProgress: (bytes) => order.onProgress(segment, bytes),
      });
      await order.prepare(segment);
      await checkpoints.without(async () => {
        await writeHeader(next, true);
        await runBetweenGroups(() => log.replace(segment, copy, onReplaced));
      });
    } catch (error) {
      await location.fileSystem.remove(join(location.directory, TEMPORARY_SEGMENT)).catch(nullIfMissing);
      if (!(error instanceof DamagedFrame)) throw error;
      await checkpoints.watch(() => holes.isolate(error));
      throw repairingFault(error.message);
    }
    for (const hole of damaged) report('store.repaired', { what: holes.describe(hole) });
    await writeHeader(next, false);
    await this.parts.replaceCheckpoint();
  }

  /** Replaces the CRC of the dropped records by 0. The first segment must restart the CRC. */
  private async restartBase(first: Segment): Promise<void> {
    const { location, log, outline, indexes, changeSmallFiles, writeHeader } = this.parts;
    if (log.base.running === 0) return;
    const base = { index: log.base.index, running: 0 };
    const encoded = await encodeBase(baseAt(base, outline, indexes.ids.salt));
    await writeHeader(first, true);
    await changeSmallFiles('the checksum of the deleted entries could not be erased', async () => {
      await writeBase(location, encoded);
      log.base = base;
      first.follow(0);
    });
    await writeHeader(first, false);
  }
}
