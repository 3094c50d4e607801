/**
 * Defines the port through which the HTTP adapter of a node reads its log: visible entries, in order, as the
 * bytes that are sent. The node's state machine decides which entries are visible.
 */

import type { Identity } from '#protocol/identity';
import type { LogRecord } from '#protocol/record';
import type { LogShape } from '#protocol/resume-token';
import type { ReadWindow, StreamLookup } from '#protocol/stream-lookup';
import type { ConsumerNames } from '#storage/consumer-names';
import type { EntryBytes, ReadLimits } from '#storage/log-store';
import type { Staleness } from './staleness';

/** The positions of a log at one moment. */
export interface ReaderPosition {
  /** First seq that readers see, 1 or more: those below it were trimmed. Above `head` for none. */
  readonly first: number;
  /** Highest seq below `first` that may have been input, and not bookkeeping; 0: none. */
  readonly lastInput: number;
  /** Highest seq visible on this node; 0: none. */
  readonly head: number;
  /** Highest seq known to be committed, never above `head`. */
  readonly commit: number;
  readonly epoch: number;
  /** The log's identity; null for a blank node. */
  readonly log: Identity | null;
  /**
   * Head of the master's log: the master's own head while it leads; on a secondary the head as last
   * announced, never below `head`; null while it is not known.
   */
  readonly logHead: number | null;
}

/** The seqs that a reader sees at this position. */
export function windowOf(
  { first, head, commit }: ReaderPosition,
  { committed }: { readonly committed: boolean },
): ReadWindow {
  return { first, end: committed ? commit : head };
}

/** Whether a trim has passed the commit of an earlier position. The index then has no versions for that commit. */
export function isOvertaken({ commit }: ReaderPosition, reader: Pick<LogReader, 'position'>): boolean {
  return commit < reader.position().first - 1;
}

/** The log of a node whose master has another log. */
export interface ForeignLog {
  /** The log's id: the first part of its identity. */
  readonly log: string;
  /** Seq of its last entry; 0 for none. */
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

  /** Which reign wrote which entry. It may include entries that are not visible yet. */
  readonly outline: LogShape & { readonly format: number | null };

  /**
   * This node's log, when it is another one than its master's and a client should not read it
   * without naming it; null otherwise. Watchers are called when it changes.
   */
  foreign(): ForeignLog | null;

  /** Why this node may lack committed entries; null when it knows no reason. Watchers are not called. */
  staleness(): Staleness | null;

  /**
   * The JSON bytes of visible entries `from`…`to`, inclusive, in order: at least the first, and at
   * most up to the entry that passes `maxBytes`. Empty when `from` is not visible, or was dropped. Rejects with a
   * `StorageError`.
   */
  read(range: ReadRange): Promise<readonly Uint8Array[]>;

  /** The same entries in one piece, with the byte `separator` behind each. */
  readJoined(range: ReadRange & { readonly separator: number }): Promise<EntryBytes>;

  /**
   * The entries with these seqs, which ascend or descend: a prefix of about `maxBytes`, at least one.
   * Empty when one is not visible, or was dropped. Rejects with a `StorageError`.
   */
  readAt(seqs: readonly number[], maxBytes: number): Promise<readonly LogRecord[]>;

  /** The same entries in one piece, with the byte `separator` behind each. */
  readJoinedAt(seqs: readonly number[], maxBytes: number, separator: number): Promise<EntryBytes>;

  /** Lookups throw a `StorageError`, or a `ProblemError` (503) while a snapshot replaces the log. */
  readonly streams: StreamLookup;

  /** Rises while the disk completes reads. See `LogStore.readCount`. */
  readonly readCount: number;

  /** The names that may be those of consumers. */
  readonly consumers: ConsumerNames;

  /** Runs lookups of `streams` so that the event loop does not wait for the disk. See `LogStore.lookUp`. */
  lookUp<T>(find: () => T): Promise<T>;

  /** Seq of the visible entry with this id, or null. Rejects with a `StorageError`. */
  findId(id: string): Promise<number | null>;

  /**
   * Resolves with true once `seq` is visible, or with `committed` known to be committed; with false
   * after `timeoutMs` milliseconds (null for no limit but the client's) or when aborted.
   */
  whenVisible(
    seq: number,
    options: { readonly timeoutMs: number | null; readonly signal: AbortSignal; readonly committed?: boolean },
  ): Promise<boolean>;

  /**
   * Calls `moved` whenever a position or `foreign` may have changed; it must not throw. After a
   * truncation it is called in the same turn, before any other entry becomes visible. A watcher is
   * never removed.
   */
  watch(moved: () => void): void;
}

/** The part of a reader that looks at single entries. */
export type EntryLookups = Pick<LogReader, 'position' | 'outline' | 'read' | 'findId'>;

/** The line of a visible entry. Rejects like `read`. */
export async function entryAt(reader: EntryLookups, seq: number): Promise<Uint8Array | undefined> {
  const { first, head } = reader.position();
  return seq < first || seq > head ? undefined : (await reader.read({ from: seq, to: seq, maxBytes: 1 }))[0];
}
