/**
 * Tells an erasure what the log's reader does not show: dropped entries, earlier erasures and other copies.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { EraseControl } from '#protocol/record';
import { topologyOf } from '#protocol/topology';
import { type LogStore, TrimmedError } from '#storage/log-store';
import type { MasterSettings } from '../config';

/** The copies of this log that an erasure does not reach, as far as the master knows of them. */
export interface OtherCopies {
  /** The standby masters that are up and are no members. */
  readonly standbys: readonly string[];
  readonly removed: readonly string[];
  /** The names at the broker, or null if the master's settings have no such stream or queue. */
  readonly committedStream: string | null;
  readonly rejectedQueue: string | null;
}

export interface ErasureFacts {
  /**
   * Returns the last seq that this node's store has dropped, or 0. The trimmed entries above it are hidden
   * from readers, but can still be read from the store.
   */
  droppedSeq(): number;
  /** Yields the erase records up to `index` that the store still has, newest first. */
  erasuresUpTo(index: number): AsyncIterable<EraseControl>;
  copies(): OtherCopies;
}

interface Sources {
  readonly store: Pick<LogStore, 'baseIndex' | 'readAt'>;
  readonly view: {
    readonly outline: OutlineView;
    readonly nodes: readonly string[];
    readonly removed: readonly string[];
  };
  readonly standbys: { readonly names: readonly string[] };
  readonly settings: Pick<MasterSettings, 'logName' | 'committedStream' | 'appendQueue'>;
}

export function erasureFactsOf({ store, view, standbys, settings }: Sources): ErasureFacts {
  const names = topologyOf(settings.logName);
  return {
    droppedSeq: () => view.outline.seqAt(store.baseIndex),
    async *erasuresUpTo(index) {
      try {
        for (const at of view.outline.erasuresBetween(store.baseIndex, index).reverse()) {
          const [record] = await store.readAt([at], 1);
          if (record?.control?.control === 'erase') yield record.control;
        }
      } catch (error) {
        if (!(error instanceof TrimmedError)) throw error;
      }
    },
    copies: () => ({
      standbys: standbys.names.filter((name) => !view.nodes.includes(name)),
      removed: view.removed,
      committedStream: settings.committedStream === null ? null : names.committedStream,
      rejectedQueue: settings.appendQueue ? names.rejectedAppendsQueue : null,
    }),
  };
}
