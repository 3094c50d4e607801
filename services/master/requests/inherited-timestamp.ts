/**
 * Reads the `ts` of the log's last entry whenever this node begins to lead, and reports it to the core
 * (core/timestamps.ts). Appends wait for that read.
 *
 * The entry is read from the store, so it makes no difference how it got there: by this node's own append, by
 * replication, or by a restore. A trimmed entry is read too, as long as the store has not dropped it.
 */
import { entryWithoutHeadersOf } from '#protocol/record';
import { type LogStore, ONE_RECORD, StorageError, TrimmedError } from '#storage/log-store';
import type { MasterEvent } from '../core/events';
import type { MasterView } from '../core/view';

export interface InheritedTimestampParts {
  readonly view: Pick<MasterView, 'leadership' | 'outline'>;
  readonly store: Pick<LogStore, 'read'>;
  readonly dispatch: (event: MasterEvent) => void;
  /** Called with an error that is no fault of the store. */
  readonly fail: (error: unknown) => void;
}

export class InheritedTimestamp {
  /** The leadership for which the last read was started. */
  private leadership: MasterView['leadership'] = null;
  private reading: Promise<void> | null = null;

  constructor(private readonly parts: InheritedTimestampParts) {}

  /**
   * Starts the read if a leadership has begun. Returns a promise while the read is under way, and otherwise
   * null. The promise never rejects. Another leadership may have begun when it resolves, so ask again then.
   */
  follow(): Promise<void> | null {
    const { leadership, outline } = this.parts.view;
    if (leadership === this.leadership) return this.reading;
    this.leadership = leadership;
    this.reading = leadership === null || outline.lastSeq === 0 ? null : this.report(leadership);
    return this.reading;
  }

  private async report(leadership: MasterView['leadership']): Promise<void> {
    const { view, dispatch, fail } = this.parts;
    try {
      const ts = await this.readLast();
      if (ts !== null && view.leadership === leadership) dispatch({ type: 'lastTimestamp', ts });
    } catch (error) {
      fail(error);
    }
    if (this.leadership === leadership) this.reading = null;
  }

  /**
   * Resolves with the `ts` of the last entry, or null if the store has dropped all entries. If that entry is
   * damaged, an earlier one stands in for it, because appends must not wait for a repair. The distance
   * doubles with each attempt, so that a large hole takes few reads.
   */
  private async readLast(): Promise<string | null> {
    const { view, store } = this.parts;
    const { lastSeq } = view.outline;
    for (let back = 0; back < lastSeq; back = 2 * back + 1) {
      const index = view.outline.indexOf(lastSeq - back);
      if (index === null) return null;
      try {
        const [record] = await store.read(index, { ...ONE_RECORD, to: index });
        return record?.control === null ? entryWithoutHeadersOf(record.bytes).ts : null;
      } catch (error) {
        if (error instanceof TrimmedError) return null;
        if (!(error instanceof StorageError)) throw error;
      }
    }
    return null;
  }
}
