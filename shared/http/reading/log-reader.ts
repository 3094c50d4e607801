/**
 * Defines `LogReader`, the port through which a node's HTTP routes, metrics and retention read its log. It
 * returns entries in order, as the bytes that are sent to clients. The node's state machine decides which
 * entries are *visible*: those from `first` to `head`. store-reader.ts has the implementation.
 */

import type { Identity } from '#protocol/identity';
import type { LogRecord } from '#protocol/record';
import type { LogShape } from '#protocol/resume-token';
import type { ReadWindow, StreamLookup } from '#protocol/stream-lookup';
import type { ConsumerNames } from '#storage/consumer-names';
import type { FilterLookup } from '#storage/filter-lookup';
import type { EntryBytes, ReadLimits } from '#storage/log-store';
import type { Staleness } from './staleness';

/** The positions of a log at one moment. */
export interface ReaderPosition {
  /**
   * The first seq that readers see, at least 1. Lower seqs were trimmed. It is above `head` if no entry is
   * retained.
   */
  readonly first: number;
  /**
   * The highest trimmed seq that may have been a consumer's input, or 0 if there is none. The trimmed entries
   * above it were *bookkeeping*: the positions and fences of consumers.
   */
  readonly lastInput: number;
  /** The highest seq that is visible on this node, or 0 if there is none. */
  readonly head: number;
  /** The highest seq that is known to be committed. It is never above `head`. */
  readonly commit: number;
  readonly epoch: number;
  /** The log's identity; null for a blank node. */
  readonly log: Identity | null;
  /**
   * The head of the master's log, or null if this node does not know it. A master reports its own head while
   * it leads. A secondary reports the last announced head, but at least its own `head`.
   */
  readonly logHead: number | null;
}

/** Returns the range of seqs that a reader sees at this position. */
export function windowOf(
  { first, head, commit }: ReaderPosition,
  { committed }: { readonly committed: boolean },
): ReadWindow {
  return { first, end: committed ? commit : head };
}

/**
 * Whether a trim has passed the commit of an earlier position. The stream index can then no longer tell which
 * versions the streams had at that commit.
 */
export function isOvertaken({ commit }: ReaderPosition, reader: Pick<LogReader, 'position'>): boolean {
  return commit < reader.position().first - 1;
}

/** The log of a foreign node, that is, of a node whose master has another log. */
export interface ForeignLog {
  /** The log's id: the first part of its identity. */
  readonly log: string;
  /** The seq of the log's last entry, or 0 if it has none. */
  readonly lastSeq: number;
}

export interface ReadRange extends Pick<ReadLimits, 'allocate'> {
  readonly from: number;
  readonly to: number;
  readonly maxBytes: number;
}

/** The visible part of a node's log. `from`, `to` and `seq` are seqs. */
export interface LogReader {
  position(): ReaderPosition;

  /** The outline says which reign wrote which entry. It may include entries that are not visible yet. */
  readonly outline: LogShape & { readonly format: number | null };

  /**
   * Describes this node's log if it differs from its master's log, and returns null otherwise. A client must
   * name a foreign log with `?log=` to read it. The callbacks of `watch` are called when the result changes.
   */
  foreign(): ForeignLog | null;

  /**
   * Returns why this node may lack committed entries, or null if it knows no reason. A change of the result
   * does not call the callbacks of `watch`, so callers must poll.
   */
  staleness(): Staleness | null;

  /**
   * Reads the JSON bytes of the entries `from` to `to`, inclusive and in order. The read stops at the head,
   * and at the latest after the entry that exceeds `maxBytes`. It includes at least the entry `from`, unless
   * that entry is above the head or the store has dropped it. The result is then empty. Rejects with a
   * `StorageError`.
   */
  read(range: ReadRange): Promise<readonly Uint8Array[]>;

  /** Reads like `read`, but returns one buffer in which the byte `separator` follows each entry. */
  readJoined(range: ReadRange & { readonly separator: number }): Promise<EntryBytes>;

  /**
   * Reads the entries with these seqs, which must ascend or descend. The read stops after about `maxBytes`,
   * but includes at least one entry. The result is empty if a seq is above the head, or if the store has
   * dropped an entry. Rejects with a `StorageError`.
   */
  readAt(seqs: readonly number[], maxBytes: number): Promise<readonly LogRecord[]>;

  /** Reads like `readAt`, but returns one buffer in which the byte `separator` follows each entry. */
  readJoinedAt(seqs: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes>;

  /**
   * Reads a part of an entry's JSON, which is not verified. See `LogStore.readSlice`. Resolves with null if
   * the entry is not visible. Rejects with a `StorageError`.
   */
  readSlice(seq: number, offset: number, length: number): Promise<Buffer | null>;

  /**
   * The stream index. Its lookups throw a `StorageError`, or a `ProblemError` (503) while a snapshot replaces
   * the log.
   */
  readonly streams: StreamLookup;

  /** The filter index. Only filters/narrowing.ts asks it. A reader without one is scanned. */
  readonly filters?: FilterLookup;

  /** A counter that rises with each read that the disk completes. See `LogStore.readCount`. */
  readonly readCount: number;

  /** A counter that rises whenever an erasure replaces entries. See `LogStore.rewriteCount`. */
  readonly rewriteCount: number;

  /** The names of the log's consumers. Some may be outdated, so callers check each name against `streams`. */
  readonly consumers: ConsumerNames;

  /**
   * Runs the lookups of `streams` in `find` without blocking the event loop on the disk. `find` may run
   * several times, and each run sees the current log. See `LogStore.lookUp`.
   */
  lookUp<T>(find: () => T): Promise<T>;

  /**
   * Returns the seq of the entry with this id, or null if there is none. The seq is below `first` if the
   * entry was trimmed and its id is still known. Rejects with a `StorageError`.
   */
  findId(id: string): Promise<number | null>;

  /**
   * Resolves with true once `seq` is visible or, with `committed`, known to be committed. Resolves with false
   * when `signal` aborts or `timeoutMs` has passed. A `timeoutMs` of null means no timeout.
   */
  whenVisible(
    seq: number,
    options: { readonly timeoutMs: number | null; readonly signal: AbortSignal; readonly committed?: boolean },
  ): Promise<boolean>;

  /**
   * Calls `moved` whenever a position or the result of `foreign` may have changed. After a truncation,
   * `moved` is called in the same turn of the event loop, before any other entry becomes visible. The
   * callback must not throw, and cannot be removed.
   */
  watch(moved: () => void): void;
}

/** The part of a `LogReader` that is needed to look up single entries. */
export type EntryLookups = Pick<LogReader, 'position' | 'outline' | 'read' | 'findId'>;

/**
 * Returns the JSON bytes of an entry, or undefined if the entry is not visible. Rejects with a
 * `StorageError`.
 */
export async function entryAt(reader: EntryLookups, seq: number): Promise<Uint8Array | undefined> {
  const { first, head } = reader.position();
  return seq < first || seq > head ? undefined : (await reader.read({ from: seq, to: seq, maxBytes: 1 }))[0];
}
