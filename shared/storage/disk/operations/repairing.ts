/**
 * Runs the repairs of an open store between its other changes: it fills holes, rewrites segment headers, and
 * scrubs. The algorithms are in repair/, and this file puts their work into two of the store's queues:
 *
 * - `dropping.exclusively` keeps drops and other repairs from moving or changing a segment during a repair.
 * - `changes.runBetweenGroups` makes a write to a segment wait until the writer is between two groups.
 */
import type { LogRecord } from '#protocol/record';
import { type Abandonment, ONE_RECORD, type ReadLimits, type ScrubSource } from '#storage/log-store';
import { damagedFault, isTransient, repairingFault, storageFault } from '#storage/storage-fault';
import { SEGMENT_HEADER_BYTES, type Segment } from '../format/segment';
import { onUnreadable, Unreadable } from '../io/bad-sectors';
import type { DiskSpace } from '../io/disk-space';
import { Filling } from '../repair/filling';
import type { Holes } from '../repair/holes';
import { Safeguards } from '../repair/safeguards';
import { Scrub } from '../repair/scrub';
import { patchSegment } from '../segments/patch';
import type { TailCache } from '../segments/reading/tail-cache';
import type { StoreParts } from '../store-parts';
import type { StoreChanges } from './changes';
import type { Dropping } from './dropping';

interface RepairingParts extends StoreParts {
  readonly holes: Holes;
  readonly dropping: Dropping;
  readonly cache: TailCache;
  readonly space: DiskSpace;
  /** The `count` of control records in controls.json, as the open has read it. */
  readonly controlCount: number;
  /** Returns the last durable index that no queued truncation will remove, or 0 after a fatal write error. */
  readonly flushableIndex: () => number;
  readonly read: (from: number, limits: ReadLimits) => Promise<readonly LogRecord[]>;
  /** Saves the request that the next open set aside the records after `abandonment.keptIndex`. */
  readonly renew: (abandonment: Abandonment) => Promise<void>;
  /** Returns whether the segments may still have entries that a committed erasure selects. */
  readonly isErasing: () => boolean;
  /** Returns whether a set-aside folder may still have such entries. */
  readonly isErasurePending: () => boolean;
}

export class Repairing {
  /** Saves what the next open could not derive from damaged records: control records and postings. */
  readonly safeguards: Safeguards;
  private readonly filling: Filling;

  constructor(
    private readonly parts: RepairingParts,
    private readonly changes: StoreChanges,
  ) {
    const { holes } = parts;
    this.filling = new Filling({
      ...parts,
      recordAt: async (to) => (await parts.read(to, { ...ONE_RECORD, to }).catch(() => []))[0],
      patch: this.patchSegment,
      // `Filling` abandons a hole whose copy does not fit into its segment. The rejection ends that repair,
      // and the next open sets aside the end of the log.
      abandon: (lost) => parts.renew(lost).then(() => Promise.reject(damagedFault(lost.damage))),
      rollAfter: (index) => changes.runBetweenGroups(() => parts.log.rollAfter(index)),
    });
    const fail = (error: unknown): void => changes.failInBackground('a derived file could not be written', error);
    // A hole's `after.index` is its last record, so this is the last damaged index, or 0 without a hole.
    const damagedIndex = (): number => holes.open.at(-1)?.after.index ?? 0;
    this.safeguards = new Safeguards({ ...parts, damagedIndex, fail }, parts.controlCount);
  }

  /**
   * Offers records from another node to the hole that needs them.
   * @param prevChecksum the log's running CRC before the records. With it, they may begin inside the hole.
   */
  async patch(records: readonly LogRecord[], prevChecksum?: number): Promise<void> {
    this.changes.checkWritable();
    await this.changes.orFault('damaged records could not be replaced', () =>
      this.parts.dropping.exclusively(() => this.filling.take(records, prevChecksum)),
    );
  }

  /** Tries to fill the holes from this node's own sources, like `repair`, but waits for the result. */
  async reread(): Promise<void> {
    this.changes.checkWritable();
    await this.changes.orFault('a hole could not be filled', () =>
      this.parts.dropping.exclusively(() => this.filling.repair()),
    );
  }

  /**
   * Rewrites the headers of these segments. The store can open with a damaged header, so after a transient
   * fault the header is left to the next scrub.
   */
  readonly repairHeaders = async (segments: readonly Segment[]): Promise<void> => {
    const { openSegments, report } = this.parts;
    for (const segment of segments) {
      try {
        await this.parts.dropping.exclusively(() => this.writeHeader(segment, segment.isDetached));
        report('store.repaired', { what: `the header of ${openSegments.pathOf(segment)}` });
      } catch (error) {
        if (!isTransient(error)) throw error;
      }
    }
  };

  /** Overwrites the header of a segment. The caller must be inside `Dropping.exclusively`. */
  readonly writeHeader = async (segment: Segment, isDetached: boolean): Promise<void> => {
    await this.patchSegment(segment, 0, segment.headerFor(this.parts.files.storeId, isDetached));
    segment.isDetached = isDetached;
  };

  /** Resolves when this node has done what it can for the holes that were found so far. Never rejects. */
  async repaired(): Promise<void> {
    // This waits for the repairs too, because they share the queue of the drops.
    await this.parts.dropping.settled();
    await this.safeguards.settled();
  }

  /**
   * Starts to fill the holes in the background, from this node's own sources: the segment itself, its
   * set-aside files, the tail cache and the outline. After a transient fault, the next `reread` or scrub
   * tries again.
   */
  repair(): void {
    if (this.changes.isClosing) return;
    this.safeguards.update();
    this.parts.dropping
      .exclusively(() => this.filling.repair())
      .catch((error: unknown) => {
        if (!isTransient(error) && !this.changes.isClosing)
          this.changes.failInBackground('a hole could not be filled', error);
      });
  }

  /**
   * Runs one pass of the scrub. Resolves with the source of its reads (the disk or the page cache), or with
   * null if the store closes or fails meanwhile.
   */
  async scrub(pause: (bytes: number) => Promise<void>): Promise<ScrubSource | null> {
    const { changes } = this;
    if (changes.isClosing) return null;
    const pace = async (bytes: number): Promise<boolean> => {
      await pause(bytes);
      return !changes.isClosing;
    };
    const { safeguards, repairHeaders } = this;
    const { changeSmallFilesIfSpace: changeSmallFiles, runBetweenGroups } = changes;
    this.repair();
    try {
      return await new Scrub(
        { ...this.parts, safeguards, changeSmallFiles, runBetweenGroups, repairHeaders },
        pace,
      ).run();
    } catch (cause) {
      if (!changes.isClosing && changes.failure === null) throw storageFault('the store could not be scrubbed', cause);
      return null;
    }
  }

  /**
   * Overwrites bytes of a segment between two groups, unless a drop or a truncation has removed the segment.
   */
  private readonly patchSegment = async (segment: Segment, offset: number, bytes: Buffer): Promise<void> => {
    const { location, log, space, setAside } = this.parts;
    // The segment's header shares a sector with the first records, and an unreadable sector can be
    // overwritten only as a whole. So a patch of the first records includes the header.
    if (offset === SEGMENT_HEADER_BYTES)
      return this.patchSegment(segment, 0, Buffer.concat([segment.headerFor(this.parts.files.storeId), bytes]));
    // On `Unreadable`, `runBetweenGroups` would copy the whole segment. A header alone is not worth that, so
    // its patch is postponed while the sector is unreadable.
    const isHeader = offset + bytes.length === SEGMENT_HEADER_BYTES;
    const postponeIfHeader = onUnreadable((error) => Promise.reject(isHeader ? repairingFault(error.message) : error));
    await this.changes.runBetweenGroups(async () => {
      if (await log.isGone(segment)) return;
      const patch = { name: segment.name, offset, bytes, lastIndex: log.lastIndex, framesEnd: segment.end };
      const isKept = await space.spend(() => patchSegment(location, patch)).catch(postponeIfHeader);
      if (isKept) return;
      // The disk has not kept the write. `Unreadable` makes `runBetweenGroups` repeat the patch on a copy of
      // the segment, which lies on other sectors. That is tried only once, because each copy takes the space
      // of a segment. `originalsOf` lists the files that earlier copies have replaced.
      if (setAside.originalsOf(segment.name).length === 0) throw new Unreadable(segment.name);
      throw repairingFault(`the disk does not keep the repair of ${segment.name}`);
    });
  };
}
