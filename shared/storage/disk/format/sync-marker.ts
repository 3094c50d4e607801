/**
 * Keeps the *synced marker*: a file that says how far the log is known to be synced. Recovery uses it to tell
 * a damaged last record from a torn write (tail-verdict.ts). The marker may lag behind the log, but must
 * never be ahead of it:
 *
 * - `advance` is called after each synced group. It overwrites one of two slots without a sync, and no append
 *   waits for it. A completed write survives a kill of the process, because the kernel has it. A power loss
 *   may bring back an older value.
 * - `lower` is called before a truncation. It writes and syncs both slots in turn, so that no older and
 *   higher value can come back. A crash between `lower` and the truncation leaves a marker that lags, which
 *   is safe. The opposite order would leave a log that seems to have lost synced records.
 *
 * A slot is 32 bytes at the start of a sector. It has four u48 (a counter, the index, the first index of the
 * segment, and the offset in that segment), the u32 running CRC, and a u32 CRC-32 of the slot. The intact
 * slot with the higher counter is valid. If neither slot is intact, the marker is *lost*, and nothing is
 * known to be synced.
 */
import { crc32 } from 'node:zlib';
import type { FileSystem, OpenFile } from '../io/file-system';

/** A position up to which the log is synced. */
export interface SyncedUpTo {
  /** The index of the last synced record, or 0 if there is none. */
  readonly index: number;
  /** The first index of the segment that holds the record, or 0 if there is no segment. */
  readonly segment: number;
  /** The offset at which the record's frame ends in that segment, in bytes. */
  readonly offset: number;
  /** The running CRC-32 up to and including the record. */
  readonly running: number;
}

/** The marker of an empty log. */
export const NOTHING_SYNCED: SyncedUpTo = { index: 0, segment: 0, offset: 0, running: 0 };

const SLOT_BYTES = 32;
const CRC_AT = 28;
const SLOT_OFFSETS = [0, 512] as const;

/** An open marker file. */
export class SyncMarker {
  private counter: number;
  private next: SyncedUpTo | null = null;
  private writing: Promise<void> | null = null;
  /**
   * The error of the last failed `advance`, or null if none has failed. Such a failure does not stop the
   * store: the marker only lags, which makes the verdict on a torn tail less certain.
   */
  fault: unknown = null;

  private constructor(
    private readonly file: OpenFile,
    /** The marker's value when the file was opened, or null if the marker was lost or is new. */
    readonly found: SyncedUpTo | null,
    counter: number,
  ) {
    this.counter = counter;
  }

  /**
   * Opens the marker at `path`, or creates one that says that nothing is synced. The caller must sync the
   * folder. Rejects with the system error of a file operation.
   */
  static async open(fileSystem: FileSystem, path: string): Promise<SyncMarker> {
    const bytes = await fileSystem.readAll(path);
    if (bytes === null) {
      const marker = new SyncMarker(await fileSystem.open(path, 'create'), null, 0);
      await marker.lower(NOTHING_SYNCED);
      return marker;
    }
    const newest = newestSlot(bytes);
    return new SyncMarker(await fileSystem.open(path, 'write'), newest?.value ?? null, newest?.counter ?? 0);
  }

  /**
   * Records in the background that the log is synced up to `value`. A newer value replaces one that still
   * waits to be written.
   */
  advance(value: SyncedUpTo): void {
    this.next = value;
    this.writing ??= this.writeAll();
  }

  /**
   * Records that the log is going to end at `value`. Resolves when no power loss can bring back a higher
   * marker.
   */
  async lower(value: SyncedUpTo): Promise<void> {
    await this.writing;
    for (const _ of SLOT_OFFSETS) {
      await this.writeSlot(value);
      await this.file.sync();
    }
  }

  async close(): Promise<void> {
    await this.writing;
    try {
      if (this.fault === null) await this.file.sync();
    } finally {
      await this.file.close();
    }
  }

  private async writeAll(): Promise<void> {
    try {
      while (this.next !== null) {
        const value = this.next;
        this.next = null;
        await this.writeSlot(value);
      }
    } catch (error) {
      this.fault = error;
    } finally {
      this.writing = null;
    }
  }

  private async writeSlot(value: SyncedUpTo): Promise<void> {
    this.counter += 1;
    await this.file.write(encodeSlot(this.counter, value), SLOT_OFFSETS[this.counter % 2] ?? 0);
  }
}

/**
 * Reads the marker at `path` without opening it for writing. Resolves with null if the marker is lost or
 * missing.
 */
export async function readSynced(fileSystem: FileSystem, path: string): Promise<SyncedUpTo | null> {
  const bytes = await fileSystem.readAll(path);
  return bytes === null ? null : (newestSlot(bytes)?.value ?? null);
}

interface Slot {
  readonly counter: number;
  readonly value: SyncedUpTo;
}

/** Returns the intact slot with the higher counter, or null if neither slot is intact. */
function newestSlot(bytes: Buffer): Slot | null {
  const slots = SLOT_OFFSETS.map((at) => decodeSlot(bytes.subarray(at, at + SLOT_BYTES)));
  return slots.reduce((best, slot) => ((slot?.counter ?? -1) > (best?.counter ?? -1) ? slot : best), null);
}

function encodeSlot(counter: number, { index, segment, offset, running }: SyncedUpTo): Buffer {
  const slot = Buffer.alloc(SLOT_BYTES);
  [counter, index, segment, offset].forEach((value, at) => {
    slot.writeUIntLE(value, at * 6, 6);
  });
  slot.writeUInt32LE(running, 24);
  slot.writeUInt32LE(crc32(slot.subarray(0, CRC_AT)), CRC_AT);
  return slot;
}

function decodeSlot(slot: Buffer): Slot | null {
  if (slot.length < SLOT_BYTES || crc32(slot.subarray(0, CRC_AT)) !== slot.readUInt32LE(CRC_AT)) return null;
  const [counter = 0, index = 0, segment = 0, offset = 0] = [0, 6, 12, 18].map((at) => slot.readUIntLE(at, 6));
  return { counter, value: { index, segment, offset, running: slot.readUInt32LE(24) } };
}
