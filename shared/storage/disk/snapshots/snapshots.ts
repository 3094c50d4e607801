/**
 * Tracks the snapshots that an open store sends, and the one snapshot that it receives. A store receives
 * (*takes*) a snapshot if its log ends before another node's base, or if it has lost a part of its indexes.
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { nullIfMissing } from '#process/system-error';
import type { LogOutline } from '#protocol/log/outline';
import type { SnapshotPiece, SnapshotProgress } from '#storage/log-store';
import { fatalFault } from '#storage/storage-fault';
import { baseAt, type LogBase } from '../format/base';
import { withFile } from '../io/file-system';
import { trimmedIndexOf } from '../segments/controls';
import type { StoreParts } from '../store-parts';
import { OutgoingSnapshot } from './outgoing';
import { checkSnapshot, openSnapshot, SNAPSHOT_IN, withSnapshot } from './snapshot';

/** The size limit of a piece, which occupies the broker for a few milliseconds. */
const PIECE_BYTES = 256 * 1024;
/**
 * The most outgoing snapshots that are cached. Besides the snapshot of this store's base, nodes that repair
 * their indexes may ask for those of other bases.
 */
const OUTGOING_MAX = 4;
/** An incoming transfer counts as abandoned after this many milliseconds without a piece. */
const IDLE_MS = 60_000;

interface SnapshotParts extends StoreParts {
  readonly pieceBytes: number | undefined;
  /** Returns the index up to which postings may be flushed to runs. */
  readonly flushableIndex: () => number;
  readonly checksumAt: (index: number) => Promise<number>;
  readonly isClosing: () => boolean;
}

export class Snapshots {
  /**
   * The outgoing snapshots by base index. Each promise resolves once `measure` has found the snapshot's size.
   */
  private readonly outgoing = new Map<number, Promise<OutgoingSnapshot | null>>();
  /**
   * The progress of the incoming snapshot, or null if none is arriving. `next` is the offset of the next
   * piece.
   */
  private transfer: { readonly baseIndex: number; readonly size: number; next: number } | null = null;
  /**
   * The state of the incoming snapshot's file, or null if there is none. `changedAt` is the monotonic time at
   * which the file last grew, and `isWhole` means that it is complete and verified.
   */
  private file: { readonly baseIndex: number; readonly changedAt: number; readonly isWhole: boolean } | null = null;

  constructor(private readonly parts: SnapshotParts) {}

  /**
   * Resolves with a piece of the snapshot up to `baseIndex`. Resolves with null if that index is below the
   * base or is not trimmed, or if a later trim has changed the indexes. All readers of a base share one call
   * of `measure`.
   */
  async read(baseIndex: number, offset: number): Promise<SnapshotPiece | null> {
    const { files, outline, log, indexes, pieceBytes = PIECE_BYTES } = this.parts;
    const isTrimmed = baseIndex <= Math.max(log.base.index, trimmedIndexOf(outline, files.hardState));
    if (baseIndex === 0 || baseIndex < log.base.index || !isTrimmed) return null;
    // A *loss* means that damage has destroyed postings of trimmed entries, which the snapshot would lack.
    const [loss] = indexes.losses;
    if (loss !== undefined) throw indexes.lossFault(loss);
    const measuring = this.outgoing.get(baseIndex) ?? this.measure(baseIndex);
    this.outgoing.set(baseIndex, measuring);
    for (const index of this.outgoing.keys())
      if (index < log.base.index || this.outgoing.size > OUTGOING_MAX) this.outgoing.delete(index);
    let piece: SnapshotPiece | null = null;
    try {
      piece = (await (await measuring)?.read(offset, pieceBytes)) ?? null;
      return piece;
    } finally {
      if (piece === null && this.outgoing.get(baseIndex) === measuring) this.outgoing.delete(baseIndex);
    }
  }

  /** Whether a file holds a part of another node's snapshot. */
  get hasIncoming(): boolean {
    return this.file !== null;
  }

  /** Forgets the outgoing snapshots, because an erasure has changed their content. */
  forgetOutgoing(): void {
    this.outgoing.clear();
  }

  /** Resolves with the base of the received snapshot, or with null unless that snapshot is complete. */
  async takenBase(): Promise<LogBase | null> {
    if (this.file?.isWhole !== true) return null;
    return (await withSnapshot(this.parts.location, SNAPSHOT_IN, openSnapshot)).base;
  }

  /** Renames the received snapshot durably. If the rename is refused, the call can be repeated. */
  async keepAs(name: string): Promise<void> {
    const { fileSystem, directory } = this.parts.location;
    // The folder is opened first, so that a lack of descriptors cannot prevent its sync after the rename.
    await withFile(fileSystem.openDirectory(directory), async (folder) => {
      await fileSystem.rename(join(directory, SNAPSHOT_IN), join(directory, name));
      this.file = null;
      await folder.sync().catch((cause) => Promise.reject(fatalFault(`${name} could not be made durable`, cause)));
    });
  }

  /**
   * Removes the incoming snapshot after `IDLE_MS` without a piece, if the snapshot is incomplete or the log
   * has reached the snapshot's base.
   */
  async removeUnused(): Promise<void> {
    const { file } = this;
    const { location, log } = this.parts;
    if (file === null || performance.now() - file.changedAt < IDLE_MS) return;
    const awaitsInstallation = file.isWhole && file.baseIndex > log.lastIndex;
    if (awaitsInstallation) return;
    this.file = null;
    this.transfer = null;
    await location.fileSystem.remove(join(location.directory, SNAPSHOT_IN)).catch(nullIfMissing);
  }

  /**
   * Stores the piece if it is the next one and intact, and resolves with the offset to request next. The
   * first piece of a different snapshot starts a new transfer. The result's `outline` is null until the
   * snapshot is complete and verified.
   */
  async take({ baseIndex, offset, size, crc, bytes }: SnapshotPiece): Promise<SnapshotProgress> {
    const isNew = offset === 0 && (this.transfer?.baseIndex !== baseIndex || this.transfer.size !== size);
    if (isNew) this.transfer = { baseIndex, size, next: 0 };
    const { transfer } = this;
    if (transfer === null || transfer.baseIndex !== baseIndex || transfer.size !== size)
      return { next: 0, outline: null };
    if (offset !== transfer.next || crc32(bytes) !== crc) return { next: transfer.next, outline: null };
    const { fileSystem, directory } = this.parts.location;
    const path = join(directory, SNAPSHOT_IN);
    this.file = { baseIndex, changedAt: performance.now(), isWhole: false };
    const file = await fileSystem.open(path, offset === 0 ? 'create' : 'write');
    try {
      await file.write(bytes, offset);
      if (offset + bytes.length === size) await file.sync();
    } catch (error) {
      // The partial file is removed, because it would occupy the space that a drop needs.
      this.transfer = null;
      await fileSystem.remove(path).catch(() => undefined);
      throw error;
    } finally {
      await file.close();
    }
    transfer.next = offset + bytes.length;
    return { next: transfer.next, outline: transfer.next === size ? await this.check() : null };
  }

  /** Ends the transfer, verifies the complete file, and makes its name durable. */
  private async check(): Promise<LogOutline> {
    this.transfer = null;
    const outline = await checkSnapshot(this.parts.location);
    await this.parts.location.fileSystem.syncDirectory(this.parts.location.directory);
    this.file = { baseIndex: outline.lastIndex, changedAt: performance.now(), isWhole: true };
    return outline;
  }

  /**
   * Runs the first pass (outgoing.ts), which finds the size of the snapshot up to `index`. Resolves with null
   * if a later trim has made that snapshot impossible, or if the store is closing.
   */
  private async measure(index: number): Promise<OutgoingSnapshot | null> {
    const { outline, log, indexes, flushableIndex, checksumAt, isClosing } = this.parts;
    // The snapshot is generated from the runs, so its postings must be flushed first. Those up to the base
    // were flushed before their records were dropped.
    if (index > log.base.index) await indexes.flushTo(index, flushableIndex);
    // The snapshot needs each stream's newest posting as of `index`. Merges keep only the newest posting up
    // to `compactTo`, which advances with the store's base. Once it is past `index`, the needed postings may
    // be gone.
    const isOutdated = (): boolean => log.base.index > index || indexes.streams.compactTo > index || isClosing();
    if (isOutdated()) return null;
    const base = baseAt({ index, running: await checksumAt(index) }, outline, indexes.ids.salt);
    return OutgoingSnapshot.of(base, indexes, isOutdated);
  }
}
