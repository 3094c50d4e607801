/**
 * Defines the port of the log store: what a node asks of the storage that holds its log. It has two
 * implementations and one contract suite (tests/contract/log-store.ts): `memory`, lost with the
 * process, and `disk`, segment files.
 *
 * One writer: the node's own state machine, which hands over records in order. Any number of
 * readers.
 */

import type { Distribution } from '#process/distribution';
import { EXIT } from '#process/exit-codes';
import type { EntryContent, NewEntry } from '#protocol/entry';
import type { HardState } from '#protocol/hard-state';
import type { Identity } from '#protocol/identity';
import type { LogOutline } from '#protocol/log/outline';
import type { Damage } from '#protocol/log/repair';
import type { LogRecord } from '#protocol/record';
import type { StoreKind } from '#protocol/store-kind';
import type { StreamLookups } from '#protocol/stream-index';
import type { ConsumerNames } from './consumer-names';

/** Limits of a read, which stops at the first one that it meets. */
export interface ReadLimits {
  /** Last index wanted, inclusive. */
  readonly to: number;
  /** The read stops after the record that passes this many bytes; at least one record is read. */
  readonly maxBytes: number;
  readonly maxRecords: number;
  /** A read of a damaged record fails at once. Otherwise it first waits briefly for the repair. */
  readonly isImmediate?: boolean;
  /** Provides the buffer for a read from the disk, of which the result may be a part. By default it is a new one. */
  readonly allocate?: ((bytes: number) => Buffer) | undefined;
}

/** With `to`, the limits for a look at one record. */
export const ONE_RECORD = { maxBytes: 1, maxRecords: 1, isImmediate: true } as const;

/** The decision to set aside the records after `keptIndex`. */
export interface Abandonment {
  readonly keptIndex: number;
  /** The reason, as a sentence. */
  readonly damage: string;
}

/** Several entries as one piece of bytes, which belongs to the caller. */
export interface EntryBytes {
  /** The JSON bytes of each entry, with one separator behind each. */
  readonly bytes: Uint8Array;
  /** Number of entries. */
  readonly count: number;
}

/** Consecutive records as they are in a segment file (disk/format/frame.ts). */
export interface FrameBytes {
  readonly bytes: Uint8Array;
  readonly lastIndex: number;
  /** Running CRC-32 of the records' bytes, before the first one and after the last. */
  readonly runningBefore: number;
  readonly running: number;
}

/** The disk has less free than it is to keep, or has refused a write: entries are refused until it has. */
export interface Shortage {
  readonly freeBytes: number;
  /** DISK_FREE_MIN. */
  readonly freeBytesMin: number;
}

/** `page-cache`: some reads did not reach the device, so the scrub misses damage under cached pages. */
export type ScrubSource = 'disk' | 'page-cache';

/** A record after which the log could begin, so that the files before it are freed. */
export interface DropPoint {
  readonly index: number;
  /** Bytes of the log after it. */
  readonly bytesAfter: number;
}

/** The end of the log of another node, from which this one catches up. */
export interface PeerLog {
  readonly log: Identity;
  /** Epoch of its last record. */
  readonly epoch: number;
  readonly lastSeq: number;
}

/** A part of a snapshot (disk/snapshots/snapshot.ts). */
export interface SnapshotPiece {
  /** Last record that the snapshot stands for. */
  readonly baseIndex: number;
  /** Where the piece begins, and the bytes of the whole snapshot. */
  readonly offset: number;
  readonly size: number;
  /** CRC-32 of `bytes`. */
  readonly crc: number;
  readonly bytes: Uint8Array;
}

/** What is still to come of a snapshot. */
export interface SnapshotProgress {
  /** Offset of the next piece. */
  readonly next: number;
  /** Of the records that it stands for, when all of it is here and intact; null: not yet. */
  readonly outline: LogOutline | null;
}

/**
 * The log of one node, with its hard state. Positions are indexes unless they are called seq. The stream
 * lookups throw like `seqOfId`.
 */
export interface LogStore extends StreamLookups {
  /**
   * Made when the store was created; a store that was wiped has another one (KIP-853: directory
   * id).
   */
  readonly storeId: string;
  readonly kind: StoreKind;
  /**
   * The log's outline when the store was opened. The caller keeps its copy up to date from then on.
   */
  readonly opened: LogOutline;
  /** `part` of the last record when the store was opened; undefined: it has none, or was dropped. */
  readonly openedPart: LogRecord['part'];
  /**
   * The hard state as last saved. At open its identity is the longer of the saved one and that of the
   * records.
   */
  readonly hardState: HardState;
  /**
   * An operator has permitted this node to bootstrap a log (begin-permission.ts), and the store held no
   * configuration when it was opened.
   */
  readonly mayBootstrap: boolean;
  /**
   * The shortage is null while the disk has enough free space. During a shortage only entries are refused;
   * the hard state and control records are still written.
   */
  readonly shortage: Shortage | null;
  /** What corruption has taken from this store and no repair has brought back, as sentences for the operator. */
  readonly losses: readonly string[];
  /** What a repair has to fetch from other nodes. Operations that need it fail with `repairing`. */
  readonly damage: Damage;
  /** When the last complete scrub since the open ended, in milliseconds since 1970; null: none has. */
  readonly scrubbedAt: number | null;
  /** Of that scrub. */
  readonly scrubSource?: ScrubSource;
  /** Sees every appended record, like the stream lookups. */
  readonly consumers: ConsumerNames;
  /** Highest index that is durable here. */
  readonly durableIndex: number;
  /** Last record that was dropped from the beginning of the log: reads begin after it. 0 for none. */
  readonly baseIndex: number;
  /** Running CRC-32 of the records' bytes up to the durable index; 0 for none. */
  readonly checksum: number;
  /** Size of the log where it is stored. */
  readonly bytes: number;
  /** Ascending; empty when dropping records would free nothing. */
  readonly dropPoints: readonly DropPoint[];
  /** Durations of the syncs that made groups durable, in seconds; null: this store needs none. */
  readonly syncs: Distribution | null;
  /** Rises with each completed sync, and with each step of the work before one: the store is making progress. */
  readonly syncCount: number;
  /** Rises with each completed read of records from a file: the reads that are under way are making progress. */
  readonly readCount: number;

  /** Writes and syncs so many bytes beside the log, and keeps nothing. Rejects with a `StorageError`. */
  probe(bytes: number): Promise<void>;

  /**
   * Appends records that follow the last appended one. Resolves when they are durable; calls made
   * meanwhile are made durable together (group commit) and resolve in order. Rejects with a
   * `StorageError`. After a `fatal` one every later write rejects too, because the state of the
   * disk after a failed fsync is not known. After `full` every pending append rejects as well, and
   * the next one is expected to follow `durableIndex`.
   *
   * Lookups of ids and streams see the records at once. After a call with more than
   * `BATCH_RECORDS_MAX` records they may miss those and later ones until they are durable.
   *
   * @param mayUseReserve the log has accepted these entries and cannot commit without them, so they are taken
   *   during a `shortage` too, as far as `DiskSpace.take` allows
   */
  append(records: readonly LogRecord[], mayUseReserve?: boolean): Promise<void>;

  /**
   * Makes the hard state durable, its identity first. Resolves when it is. Its commit must not be above
   * `durableIndex`: a store that ends below its commit counts as rolled back. Rejects with a `StorageError`,
   * or with a plain `Error` when the identity is neither the one saved before nor a later branch of it.
   */
  saveHardState(hardState: HardState): Promise<void>;

  /**
   * Makes the next open give this store a new id. Resolves when the request is durable.
   * @param abandonment left out: it has lost acknowledged records, and keeps the others
   */
  renew(abandonment?: Abandonment): Promise<void>;

  /**
   * Takes consecutive records from another node for the hole that needs the first of them. Once they are
   * complete and match the checksums, they replace the damaged bytes. Rejects with a `StorageError`.
   * @param prevChecksum the running CRC before them, with which they may begin inside a hole
   */
  patch(records: readonly LogRecord[], prevChecksum?: number): Promise<void>;

  /** Reads the holes from this node's disk again, and fills what it finds intact. Rejects like `patch`. */
  reread(): Promise<void>;

  /** Removes the permission to bootstrap a log, durably; without one it only resolves. */
  consumePermission(): Promise<void>;

  /**
   * Removes every record after `index`: at once for reads and ids, and durably when it resolves,
   * after the appends made before the call. A crash before it resolves may leave the longer log.
   * Rejects with a fatal `StorageError`.
   */
  truncateAfter(index: number): Promise<void>;

  /**
   * Drops records from the beginning of the log up to `index`. Unless `isExact`, it may drop fewer, because
   * it only removes whole files. An exact drop also erases those entries from what repairs have set aside,
   * even if `index` is not above the base. The log keeps its outline, its checksums and the ids of all
   * entries. Resolves when it is durable. Rejects with a `StorageError`, or with a plain `Error` when the
   * saved hard state does not say that `index` is committed.
   */
  dropUpTo(index: number, isExact?: boolean): Promise<void>;

  /**
   * Removes what repairs have set aside and this store holds again. During a `shortage` it also removes
   * what `peer` holds. To be called about once a second. Rejects with a `StorageError`.
   */
  pruneSetAside(peer: PeerLog | null): Promise<void>;

  /** A record after which the log has at least `bytes`, and not much more; at least `baseIndex`. */
  indexKeeping(bytes: number): number;

  /**
   * Records from index `from` on, in order. It may return fewer than the limits allow, and returns
   * none only when `from` is beyond the end or beyond `to`. Reads appended records, durable or not.
   * Rejects with a `StorageError` `damaged` that names the record, or with a `TrimmedError` when the
   * record `from` was dropped.
   */
  read(from: number, limits: ReadLimits): Promise<readonly LogRecord[]>;

  /**
   * The records at `indexes`, which ascend or descend, in that order. Returns a prefix that ends at the
   * latest with the record that passes `maxBytes`, and is empty only when the first index is beyond the
   * end. After a truncation an index may hold another record. Rejects like `read` for the first index.
   */
  readAt(indexes: readonly number[], maxBytes: number): Promise<readonly LogRecord[]>;

  /** As `readEntries`, for the records that `readAt` would give. The indexes must be those of entries. */
  readEntriesAt(indexes: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes>;

  /**
   * The entries among the records that `read` would give, as the bytes that readers get, with the
   * byte `separator` behind each; no entry becomes an object on the way. Rejects like `read`.
   */
  readEntries(from: number, limits: ReadLimits, separator: number): Promise<EntryBytes>;

  /**
   * The records that `read` would give, as they are stored: a copy of the log decodes none of them.
   * `from` must be durable. Rejects like `read`.
   */
  readFrames(from: number, limits: ReadLimits): Promise<FrameBytes>;

  /**
   * Seq of the last appended entry with this id; null when there is none, or when the committed trims say
   * that its id is forgotten (`TrimControl.idsFrom`). A generated id is never forgotten. It is not looked up
   * but computed: when the epoch of its reign wrote the entry at its seq, that seq is the answer, and the
   * caller compares the entry's id. Throws a `StorageError` `damaged` when the id index does not match its
   * checksums, or `lost` when that cannot be repaired.
   */
  seqOfId(id: string): number | null;

  /**
   * Runs lookups of streams so that the event loop does not wait for the disk. `find` may run several
   * times, each time on the log as it is then, and must pass on an error that it does not know.
   */
  lookUp<T>(find: () => T): Promise<T>;

  /**
   * Reads the index blocks that the lookups of these ids and streams will need. Null when they need none.
   * Never rejects: the lookups report what fails.
   */
  prefetch(entries: readonly Pick<Partial<NewEntry>, 'id' | 'stream'>[]): Promise<void> | null;

  /**
   * Whether the entry with this id has this text, by a hash of it that outlives the entry. Null when
   * it cannot be told: the id was generated, or there is no such entry. Throws as `seqOfId`.
   */
  hadText(id: string, content: EntryContent): boolean | null;

  /**
   * Running CRC-32 of the records' bytes up to this durable index; 0 for index 0. Rejects like
   * `read`; `baseIndex` itself is known.
   */
  checksumAt(index: number): Promise<number>;

  /**
   * A piece of the snapshot of the records up to `baseIndex`; null when that is below this store's base,
   * or above what it has trimmed. It writes no file. Rejects with a `StorageError`.
   */
  readSnapshot(baseIndex: number, offset: number): Promise<SnapshotPiece | null>;

  /**
   * Keeps a piece of another node's snapshot, if it is the next one. A snapshot with another base, or
   * size, replaces one that is not complete. Rejects with a `StorageError`; the piece may be taken
   * again then.
   */
  takeSnapshot(piece: SnapshotPiece): Promise<SnapshotProgress>;

  /**
   * Makes the next open begin with the snapshot that was taken, in the place of the present log, under the
   * same store id and hard state. Resolves when the request is durable.
   */
  installSnapshot(): Promise<void>;

  /**
   * Makes the next open take its base and its indexes from the snapshot that was taken, and keep the
   * records after it. Resolves with false, and changes nothing, unless the snapshot is of committed
   * records of this log, from its base on. Rejects with a `StorageError`.
   */
  installIndexes(): Promise<boolean>;

  /**
   * Resolves when the ids of appended entries are out of memory, or few. A caller that appends without a
   * pause waits for it now and then: ids are written in the background, more slowly than records.
   */
  settled(): Promise<void>;

  /** Waits for the writes in progress and closes the files. */
  close(): Promise<void>;
}

/** The record was dropped with the beginning of the log. The store works. */
export class TrimmedError extends Error {
  /** @param baseIndex as `LogStore.baseIndex` */
  constructor(
    readonly index: number,
    readonly baseIndex: number,
  ) {
    super(`record ${index} was trimmed: the log begins after record ${baseIndex}`);
    this.name = 'TrimmedError';
  }
}

/**
 * - `full`: nothing was written; it works again when there is free space, or a free file descriptor.
 *   `failed`: a file operation failed.
 * - `locked`: another process has the folder. `closed`: this store is closed.
 * - `damaged`: a file does not match its checksums. `rolled-back`: the log ends below its commit.
 * - `repairing`: the answer depends on damaged data, of which another node may have a copy.
 * - `lost`: the answer depends on index entries of trimmed records that corruption has destroyed.
 * - `unknown-format`: a later version wrote the store. `unfinished`: a restore into the folder was
 *   interrupted.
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
  /** No later write can succeed: the process must be restarted. */
  readonly fatal: boolean;

  constructor(message: string, options: ErrorOptions & { code: StorageErrorCode; fatal: boolean }) {
    super(message, { cause: options.cause });
    this.name = 'StorageError';
    this.code = options.code;
    this.fatal = options.fatal;
  }
}
