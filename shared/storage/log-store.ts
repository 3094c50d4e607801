/**
 * Defines `LogStore`, the interface between a node and the storage that holds its log. memory.ts implements
 * it in memory, and disk/store.ts in segment files. Both must pass the same contract suite
 * (tests/contract/log-store.ts).
 *
 * A store has any number of readers but one writer: the node's state machine, which appends records in order.
 */

import type { Distribution } from '#process/distribution';
import { EXIT } from '#process/exit-codes';
import type { EntryContent, NewEntry } from '#protocol/entry';
import type { ErasureRecord } from '#protocol/erasure';
import type { HardState } from '#protocol/hard-state';
import type { Identity } from '#protocol/identity';
import type { LogOutline } from '#protocol/log/outline';
import type { Damage } from '#protocol/log/repair';
import type { EraseControl, LogRecord } from '#protocol/record';
import type { StoreKind } from '#protocol/store-kind';
import type { StreamLookups } from '#protocol/stream-index';
import type { ConsumerNames } from './consumer-names';
import type { FilterLookup } from './filter-lookup';

/** The limits of a read. The read stops at the first limit that it reaches. */
export interface ReadLimits {
  /** The index of the last record to read, inclusive. */
  readonly to: number;
  /**
   * The read stops after the record with which the total size exceeds this limit, so it returns at least one
   * record.
   */
  readonly maxBytes: number;
  readonly maxRecords: number;
  /** If true, a read of a damaged record fails at once. By default it first waits briefly for the repair. */
  readonly isImmediate?: boolean;
  /**
   * Provides the buffer for a read from the disk. The result may point into that buffer. By default, each
   * read allocates a new buffer.
   */
  readonly allocate?: ((bytes: number) => Buffer) | undefined;
}

/** The limits for reading a single record without waiting for a repair. The caller adds `to`. */
export const ONE_RECORD = { maxBytes: 1, maxRecords: 1, isImmediate: true } as const;

/** The decision to set aside the records after `keptIndex`. */
export interface Abandonment {
  readonly keptIndex: number;
  /** The reason, as a sentence. */
  readonly damage: string;
}

/** Several entries in one buffer, which the caller owns. */
export interface EntryBytes {
  /** The JSON of the entries, each followed by the separator byte. */
  readonly bytes: Uint8Array;
  readonly count: number;
}

/** Consecutive records as they are in a segment file (disk/format/frame.ts). */
export interface FrameBytes {
  readonly bytes: Uint8Array;
  readonly lastIndex: number;
  /** The running CRC-32 of the log before the first of these records. */
  readonly runningBefore: number;
  /** The running CRC-32 of the log after the last of these records. */
  readonly running: number;
}

/**
 * A shortage of disk space: the free space is below its minimum, or the disk has refused a write. The store
 * refuses entries until the shortage ends.
 */
export interface Shortage {
  readonly freeBytes: number;
  /** The setting DISK_FREE_MIN. */
  readonly freeBytesMin: number;
}

/**
 * The source from which a scrub has read. `page-cache` means that some reads did not reach the device, so the
 * scrub may have missed damage under cached pages. It is also the result if the scrub cannot confirm that it
 * has read from the device. That happens on macOS, Windows, btrfs with compression, and ext4 with
 * `data=journal`.
 */
export type ScrubSource = 'disk' | 'page-cache';

/** How far a store has applied the erase records of its log (#protocol/erasure). */
export interface ErasureStatus {
  /**
   * The index of the newest erase record that is *finished*, or 0 if there is none. No file of the store has
   * anything of the entries that it or an earlier one selects. The value falls after a repair or a snapshot
   * that may have brought such data back.
   */
  readonly finishedIndex: number;
  /**
   * Like `finishedIndex`, but for the log and its indexes alone. It is higher while the erasure waits for
   * another file, such as a set-aside folder.
   */
  readonly appliedIndex: number;
  /** Whether the saved commit index covers a later erase record, so that `LogStore.erase` has work to do. */
  readonly isPending: boolean;
  /** The bytes of segments that the running `erase` has yet to rewrite. It is absent until they are known. */
  readonly bytesLeft?: number;
  /** Why the last `erase` has not finished, as a sentence. It is absent if nothing is in the way. */
  readonly obstacle?: string;
}

/** An erase record that `LogStore.erase` has finished. `by` and `count` are those of the record. */
export interface FinishedErasure extends Pick<EraseControl, 'by' | 'count'> {
  readonly index: number;
}

export function finishedErasureOf({ index, control: { by, count } }: ErasureRecord): FinishedErasure {
  return { index, ...(by !== undefined && { by }), ...(count !== undefined && { count }) };
}

/** The last record of a segment. Dropping the log up to this record frees whole files. */
export interface DropPoint {
  readonly index: number;
  /** The size of the log after this record. */
  readonly bytesAfter: number;
}

/** The end of the log of the peer from which this node catches up. */
export interface PeerLog {
  readonly log: Identity;
  /** The epoch of the peer's last record. */
  readonly epoch: number;
  readonly lastSeq: number;
}

/** A part of a snapshot (disk/snapshots/snapshot.ts). */
export interface SnapshotPiece {
  /** The index of the last record that the snapshot replaces. */
  readonly baseIndex: number;
  /** The offset of this piece in the snapshot, in bytes. */
  readonly offset: number;
  /** The size of the whole snapshot, in bytes. */
  readonly size: number;
  /** The CRC-32 of `bytes`. */
  readonly crc: number;
  readonly bytes: Uint8Array;
}

/** The progress of a snapshot that is being received. */
export interface SnapshotProgress {
  /** The offset of the piece that the store expects next. */
  readonly next: number;
  /**
   * The outline of the records that the snapshot replaces, or null until the snapshot is complete and
   * verified.
   */
  readonly outline: LogOutline | null;
}

/**
 * The log of one node, with its hard state. Positions are record indexes unless they are called seq. The
 * stream lookups throw the same errors as `seqOfId`.
 */
export interface LogStore extends StreamLookups {
  /**
   * The random id of this store (KIP-853: directory id). The id changes after a wipe, a call of `renew`, or a
   * repair that may have lost acknowledged records.
   */
  readonly storeId: string;
  readonly kind: StoreKind;
  /**
   * The log's outline at the time when the store was opened. The store never changes this copy; the caller
   * keeps it up to date.
   */
  readonly opened: LogOutline;
  /**
   * The last record's place in its atomic append, at the time when the store was opened. It is undefined if
   * that record belongs to no atomic append, or was dropped.
   */
  readonly openedPart: LogRecord['part'];
  /**
   * The hard state as last saved. If the log has the record of a force that the saved identity does not
   * include yet, the open extends the identity by that force's reign.
   */
  readonly hardState: HardState;
  /**
   * An operator has permitted this node to bootstrap a log (begin-permission.ts), and the store held no
   * configuration when it was opened.
   */
  readonly mayBootstrap: boolean;
  /**
   * The current shortage, or null while the disk has enough free space. During a shortage the store refuses
   * entries, but still writes the hard state and control records.
   */
  readonly shortage: Shortage | null;
  /**
   * Sentences for the operator about the data that corruption has destroyed and no repair has restored yet.
   */
  readonly losses: readonly string[];
  /**
   * The data that a repair has to fetch from other nodes. Operations that need this data fail with
   * `repairing`.
   */
  readonly damage: Damage;
  /**
   * The time at which the last complete scrub ended, in milliseconds since 1970. It is null until a scrub has
   * completed since the open.
   */
  readonly scrubbedAt: number | null;
  /** The source from which the last complete scrub has read. */
  readonly scrubSource?: ScrubSource;
  /**
   * The names of the log's consumers. Like the stream lookups, they include records that are not durable yet.
   */
  readonly consumers: ConsumerNames;
  /** The index of prefixes, types and headers. It follows the log only if the store was opened to keep it. */
  readonly filters: FilterLookup;
  readonly erasure: ErasureStatus;
  /** A counter that rises whenever an erasure replaces entries. What was read before may then be outdated. */
  readonly rewriteCount: number;
  /** The index of the last durable record. */
  readonly durableIndex: number;
  /** The index of the last record that was dropped from the beginning of the log, or 0 if none was. */
  readonly baseIndex: number;
  /** The running CRC-32 of the records' bytes up to `durableIndex`, or 0 for an empty log. */
  readonly checksum: number;
  /** The size of the log in this store, in bytes. */
  readonly bytes: number;
  /** The points up to which a drop would free whole files, in ascending order. */
  readonly dropPoints: readonly DropPoint[];
  /** The durations of the group commits' syncs, in seconds. It is null for a store that needs no syncs. */
  readonly syncs: Distribution | null;
  /**
   * A counter that rises with each completed sync, and with each step of the work before a sync. Callers use
   * it to tell a slow store from a stuck one.
   */
  readonly syncCount: number;
  /**
   * A counter that rises with each completed read of records from a file. It shows that pending reads are
   * making progress.
   */
  readonly readCount: number;

  /**
   * Writes and syncs `bytes` in a temporary file beside the log, so that the caller can time the disk.
   * Rejects with a `StorageError`.
   */
  probe(bytes: number): Promise<void>;

  /**
   * Appends records, which must follow the last appended record. Resolves when they are durable. Calls that
   * arrive during a write are made durable together (group commit), and resolve in order.
   *
   * Rejects with a `StorageError`. After a `fatal` error every later write rejects too, because a failed
   * fsync leaves the disk in an unknown state. After `full` all pending appends reject, and the next append
   * must follow `durableIndex`.
   *
   * Lookups of ids and streams see the records at once. The exception is a call with more than
   * `BATCH_RECORDS_MAX` records: lookups may miss its records, and later ones, until they are durable.
   *
   * @param mayUseReserve makes the store take these entries during a `shortage` too, as far as
   * `DiskSpace.take` allows. It is meant for consumers' positions and fences, and for entries that a master
   * has already accepted and cannot commit without this node.
   * @param onWritten is called once the records are in the file and only their sync is left. From then on
   * they survive a kill of the process, and the call can fail only fatally. It is not called for a group that
   * is synced in slices, or by a store that has nothing to sync. It must not throw.
   */
  append(records: readonly LogRecord[], mayUseReserve?: boolean, onWritten?: () => void): Promise<void>;

  /**
   * Saves the hard state, and resolves when it is durable. The identity is saved first, so that a crash
   * cannot leave a hard state for a branch that the store does not know. `commit` must not exceed
   * `durableIndex`, or an open after a crash would conclude that the store has lost committed records.
   *
   * Rejects with a `StorageError`, or with a plain `Error` if the identity is neither the saved identity nor
   * a later branch of it.
   */
  saveHardState(hardState: HardState): Promise<void>;

  /**
   * Makes the next open give this store a new id, so that no majority counts on its earlier acknowledgements.
   * Resolves when the request is durable.
   *
   * @param abandonment the damaged records that the open has to set aside. Omit it if the store has lost
   * acknowledged records, but can keep all that it still has.
   */
  renew(abandonment?: Abandonment): Promise<void>;

  /**
   * Repairs a hole with consecutive records from another node. The first record selects the hole. Once all
   * records of the hole have arrived and match the checksums, they replace the damaged bytes. Rejects with a
   * `StorageError`.
   *
   * @param prevChecksum the running CRC before the first record. With it, the records may begin inside a
   * hole.
   */
  patch(records: readonly LogRecord[], prevChecksum?: number): Promise<void>;

  /**
   * Reads the holes from this node's disk again, and fills them with the records that prove intact. Rejects
   * with a `StorageError`.
   */
  reread(): Promise<void>;

  /** Durably removes the permission to bootstrap a log. Succeeds also if there is no permission. */
  consumePermission(): Promise<void>;

  /**
   * Removes every record after `index`. Reads and lookups see the shorter log at once. The truncation becomes
   * durable after the appends that were called before it, and then resolves. A crash before that may leave
   * the longer log. Rejects with a fatal `StorageError`.
   */
  truncateAfter(index: number): Promise<void>;

  /**
   * Drops the records from the beginning of the log up to `index`, and resolves when that is durable. The
   * store keeps their outline, their running checksum, and those of their ids that no trim has expired.
   *
   * By default only whole files are removed, so fewer records may be dropped. With `isExact`, all of them are
   * dropped. An exact drop also erases the entries from set-aside folders, even if `index` is not above the
   * base.
   *
   * Rejects with a `StorageError`, or with a plain `Error` if `index` is above the saved commit index.
   */
  dropUpTo(index: number, isExact?: boolean): Promise<void>;

  /**
   * Applies the erase records up to the saved commit index, while the store goes on with its other work. It
   * yields to appends. Concurrent calls share one run, and resolve with the records that it has finished. If
   * `erasure.isPending` afterwards, the caller calls again.
   *
   * Rejects with a `StorageError`. After `full` or `repairing`, `erasure.obstacle` says what is in the way,
   * and the call can be repeated.
   */
  erase(): Promise<readonly FinishedErasure[]>;

  /**
   * Removes the set-aside records that this store holds again. During a `shortage` it also removes those that
   * `peer` holds. The node should call this about once a second. Rejects with a `StorageError`.
   */
  pruneSetAside(peer: PeerLog | null): Promise<void>;

  /**
   * Returns the index of a record after which the log has at least `bytes`, and not much more. Returns
   * `baseIndex` if the whole log is smaller.
   */
  indexKeeping(bytes: number): number;

  /**
   * Reads consecutive records from index `from` on, whether they are durable or not. The result may be
   * shorter than the limits allow, but is empty only if `from` is beyond the end or beyond `to`.
   *
   * Rejects with a `TrimmedError` if the record `from` was dropped. For a corrupt record it rejects with a
   * `StorageError`: `repairing` if the record is in a hole, and otherwise `damaged`.
   */
  read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]>;

  /**
   * Reads the records at `indexes`, which must ascend or descend, and returns them in that order. The result
   * may cover only a prefix of `indexes`, and ends at the latest with the record that exceeds `maxBytes`. It
   * is empty only if the first index is beyond the end. After a truncation, an index may hold another record
   * than the caller expects. Rejects like `read` for the first index.
   */
  readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]>;

  /**
   * Reads the same records as `readAt`, and returns their JSON with the byte `separator` after each. Every
   * index must belong to an entry.
   */
  readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes>;

  /**
   * Reads the same records as `read`, and returns the JSON of the entries among them, with the byte
   * `separator` after each. The entries are not parsed. Rejects like `read`.
   */
  readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes>;

  /**
   * Reads `length` bytes of a record from `offset` on, into a buffer of their own. Resolves with null if
   * `index` is beyond the end. Rejects like `read`.
   *
   * The bytes are not verified, because a record has only one checksum. The caller must have read the whole
   * record before, must ask only for bytes within it, and must compare them with a checksum of its own.
   */
  readSlice(index: number, offset: number, length: number): Promise<Buffer | null>;

  /**
   * Reads the same records as `read`, and returns their stored frames, so that a backup need not decode them.
   * The record `from` must be durable. Rejects like `read`.
   */
  readFrames(from: number, limits: ReadLimits): Promise<FrameBytes>;

  /**
   * Returns the seq of the last appended entry with this id. Returns null if there is no such entry, or if a
   * committed trim has expired the id (`TrimControl.idsFrom`).
   *
   * A generated id contains a reign and a seq, so it needs no index and never expires. If that reign wrote
   * the entry at that seq, the seq is returned, and the caller has to compare the entry's id.
   *
   * Throws a `StorageError` if the id index is corrupt: `damaged` if a reopen has to repair it, `repairing`
   * if the answer has to wait for a copy from another node, or `lost` if no repair is possible.
   */
  seqOfId(id: string): number | null;

  /**
   * Runs the stream lookups in `find` without blocking the event loop on the disk. A lookup that needs an
   * uncached index block throws, and `find` runs again once the block is read. So `find` must rethrow errors
   * that it does not know, and each run sees the log as it is at that time.
   */
  lookUp<T>(find: () => T): Promise<T>;

  /**
   * Reads the index blocks that the lookups of these ids and streams will need. Returns null if no block has
   * to be read. The promise never rejects, because the lookups themselves report a failure.
   */
  prefetch(entries: readonly Pick<Partial<NewEntry>, 'id' | 'stream'>[]): Promise<void> | null;

  /**
   * Returns whether the entry with this id had this content, judged by a hash that outlives a trim of the
   * entry. Returns null if the id was generated, is not in the index, or has lost its hash to an erasure.
   * Throws like `seqOfId`.
   */
  hadText(id: string, content: EntryContent): boolean | null;

  /**
   * Returns the running CRC-32 of the records' bytes up to `index`, which must be durable. The checksum at
   * index 0 is 0. Rejects like `read`, except that the checksum at `baseIndex` is known.
   */
  checksumAt(index: number): Promise<number>;

  /**
   * Reads one piece of the snapshot of the records up to `baseIndex`, without writing a file. Resolves with
   * null if `baseIndex` is below this store's base, or if the store does not know that the record `baseIndex`
   * is trimmed, or until a committed erasure is applied. Rejects with a `StorageError`.
   */
  readSnapshot(baseIndex: number, offset: number): Promise<SnapshotPiece | null>;

  /**
   * Stores a piece of another node's snapshot, if it is the piece that the store expects next. The first
   * piece of a snapshot with another base or size replaces the current snapshot. Rejects with a
   * `StorageError`, after which the same piece may be offered again.
   */
  takeSnapshot(piece: SnapshotPiece): Promise<SnapshotProgress>;

  /**
   * Makes the next open replace the log with the snapshot that `takeSnapshot` has received. The store keeps
   * its id and hard state. Resolves when the request is durable. Does nothing if a renewal is pending.
   */
  installSnapshot(): Promise<void>;

  /**
   * Makes the next open take the base and the indexes from the snapshot that `takeSnapshot` has received, and
   * keep the records after it. The snapshot must end between this store's base and its commit index, with the
   * same running checksum. Otherwise the call changes nothing and resolves with false. Rejects with a
   * `StorageError`.
   */
  installIndexes(): Promise<boolean>;

  /**
   * Resolves when the indexes have finished their queued writes, so that few ids remain in memory. The
   * indexes are written in the background, more slowly than the records. A caller that appends without a
   * pause should therefore await this now and then.
   */
  settled(): Promise<void>;

  /** Waits for the writes in progress and closes the files. */
  close(): Promise<void>;
}

/** The requested record was dropped from the beginning of the log. The store itself still works. */
export class TrimmedError extends Error {
  /** @param baseIndex the index of the last dropped record */
  constructor(
    readonly index: number,
    readonly baseIndex: number,
  ) {
    super(`record ${index} was trimmed: the log begins after record ${baseIndex}`);
    this.name = 'TrimmedError';
  }
}

/**
 * - `full`: Nothing was written. The operation can succeed once disk space or a file descriptor is free.
 * - `failed`: A file operation failed.
 * - `locked`: Another process holds the folder's lock.
 * - `damaged`: A file does not match its checksums.
 * - `repairing`: The answer depends on damaged data, of which another node may have a copy.
 * - `lost`: The answer depends on index entries of trimmed records, which corruption has destroyed.
 * - `rolled-back`: The log ends below its commit index.
 * - `unknown-format`: A later version wrote the store.
 * - `unfinished`: A restore into the folder was interrupted.
 * - `closed`: The store is closed.
 */
type StorageErrorCode =
  | 'full'
  | 'failed'
  | 'locked'
  | 'damaged'
  | 'repairing'
  | 'lost'
  | 'rolled-back'
  | 'unknown-format'
  | 'unfinished'
  | 'closed';

/** A failed operation of the store. */
export class StorageError extends Error {
  readonly code: StorageErrorCode;
  /** The exit code of a process that cannot open its store. */
  readonly exitCode = EXIT.store;
  /**
   * If true, the caller must stop using this open store. After `damaged` the node reopens the store to repair
   * it; after `failed` the process must restart.
   */
  readonly fatal: boolean;

  constructor(message: string, options: ErrorOptions & { code: StorageErrorCode; fatal: boolean }) {
    super(message, { cause: options.cause });
    this.name = 'StorageError';
    this.code = options.code;
    this.fatal = options.fatal;
  }
}
