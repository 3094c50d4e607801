/**
 * Keeps the two snapshots of an open store: the one that it sends to nodes which end before its base,
 * and the one that it takes because it ends before another node's.
 */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { LogOutline } from '#protocol/log/outline';
import type { SnapshotPiece, SnapshotProgress } from '#storage/log-store';
import { type LogBase, readBase } from '../base';
import type { StorePlace } from '../files';
import type { StoreIndexes } from '../indexes';
import { checkSnapshot, isSentIntact, SNAPSHOT_IN, SNAPSHOT_OUT, writeSnapshot } from './snapshot';

/** Bytes of a piece: some milliseconds of a broker's time. */
const PIECE_BYTES = 256 * 1024;

export class Snapshots {
  /** The one that is sent, and its size once it is written; null: the log got another base meanwhile. */
  private sent: { readonly baseIndex: number; size: Promise<number | null> } | null = null;
  /** How much has come of the one that is taken. */
  private taken: { readonly baseIndex: number; readonly size: number; next: number } | null = null;

  constructor(
    private readonly place: StorePlace,
    private readonly indexes: StoreIndexes,
    private readonly pieceBytes = PIECE_BYTES,
  ) {}

  /** A piece of the snapshot of this base, which must be that of the store. */
  async read(baseIndex: number, offset: number): Promise<SnapshotPiece | null> {
    if (this.sent?.baseIndex !== baseIndex) this.sent = { baseIndex, size: this.write(baseIndex) };
    else if (offset === 0) this.sent.size = this.sent.size.then((size) => this.rewriteIfDamaged(baseIndex, size));
    const { sent } = this;
    let size: number | null = null;
    try {
      size = await sent.size;
    } finally {
      if (size === null && this.sent === sent) this.sent = null;
    }
    if (size === null) return null;
    const { fileSystem, directory } = this.place;
    const file = await fileSystem.open(join(directory, SNAPSHOT_OUT), 'read');
    try {
      const bytes = Buffer.alloc(Math.max(0, Math.min(this.pieceBytes, size - offset)));
      await file.read(bytes, offset);
      // Another one may have taken its place meanwhile.
      return this.sent === sent ? { baseIndex, offset, size, crc: crc32(bytes), bytes } : null;
    } finally {
      await file.close();
    }
  }

  /** Takes the piece, if it is the one that is missing. */
  async take({ baseIndex, offset, size, crc, bytes }: SnapshotPiece): Promise<SnapshotProgress> {
    const isNew = offset === 0 && (this.taken?.baseIndex !== baseIndex || this.taken.size !== size);
    if (isNew) this.taken = { baseIndex, size, next: 0 };
    const { taken } = this;
    if (taken === null || taken.baseIndex !== baseIndex || taken.size !== size) return { next: 0, outline: null };
    if (offset !== taken.next || crc32(bytes) !== crc) return { next: taken.next, outline: null };
    const { fileSystem, directory } = this.place;
    const path = join(directory, SNAPSHOT_IN);
    const file = await fileSystem.open(path, offset === 0 ? 'create' : 'write');
    try {
      await file.write(bytes, offset);
      if (offset + bytes.length === size) await file.sync();
    } catch (error) {
      // The part that has come would keep the room that a drop needs.
      this.taken = null;
      await fileSystem.remove(path).catch(() => undefined);
      throw error;
    } finally {
      await file.close();
    }
    taken.next = offset + bytes.length;
    return { next: taken.next, outline: taken.next === size ? await this.check() : null };
  }

  private async check(): Promise<LogOutline> {
    this.taken = null;
    const outline = await checkSnapshot(this.place);
    await this.place.fileSystem.syncDirectory(this.place.directory);
    return outline;
  }

  /** A receiver of a corrupt snapshot starts again, and must not get the same file. */
  private async rewriteIfDamaged(baseIndex: number, size: number | null): Promise<number | null> {
    return size === null || (await isSentIntact(this.place)) ? size : this.write(baseIndex);
  }

  private async write(baseIndex: number): Promise<number | null> {
    const base: LogBase = await readBase(this.place);
    if (base.outline.lastIndex !== baseIndex) return null;
    const { indexes, place } = this;
    return indexes.ids.readUpTo(baseIndex, (ids) =>
      indexes.streams.readUpTo(baseIndex, async (streams) =>
        // After a later trim, a merge may have removed the heads as of this base.
        indexes.streams.compactTo > baseIndex ? null : writeSnapshot(place, { base, ids, streams }),
      ),
    );
  }
}
