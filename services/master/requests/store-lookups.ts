/**
 * Reads the store for the core's decisions (core/admission/): ids and stream heads at once, records
 * later. A failure is a value for the core, and is kept here for the client.
 */
import type { NewEntry } from '#protocol/entry';
import type { LogRecord } from '#protocol/record';
import { type LogStore, StorageError, TrimmedError } from '#storage/log-store';
import { isLost, isRepairing } from '#storage/storage-fault';
import type { HeadOf } from '../core/admission/conditions';
import type { HadText, SeqOfId } from '../core/admission/idempotency';
import type { Check } from '../core/append';
import { type Refused, refused, type Situation } from '../core/refusals';
import { RecordBatcher } from './record-batcher';

/** The entries of a turn. Hashing them takes some milliseconds. */
const PREFETCH_MAX = 4_096;

export class StoreLookups {
  /** Why the store could not be read; whoever is told `unreadable` gets it. */
  failure: unknown = null;
  /** That failure was met by the lookup of an id, so an earlier attempt may have been stored. */
  private isIdUnknown = false;
  private readonly records: RecordBatcher;

  /** @param onDamage a record that a request depends on is damaged */
  constructor(
    private readonly store: LogStore,
    private readonly onDamage: (error: StorageError) => void,
  ) {
    this.records = new RecordBatcher(store);
  }

  /** The store's look-up of ids, as the core wants it: a failure is an answer. */
  readonly seqOfId: SeqOfId = (id) => this.orUnreadable(() => this.store.seqOfId(id));

  /** As `seqOfId`, for the text of an entry that was trimmed. */
  readonly hadText: HadText = (id, content) => this.orUnreadable(() => this.store.hadText(id, content));

  /** As `seqOfId`, for the newest entry of a stream. */
  readonly headOf: HeadOf = (stream) =>
    this.orUnreadable(() => this.store.streamAt(stream, Number.MAX_SAFE_INTEGER), false);

  /** Resolves with null when the read failed. */
  read(indexes: readonly number[]): Promise<readonly LogRecord[] | null> {
    return Promise.all(indexes.map((index) => this.records.read(index))).then(
      (read) => read.flat(),
      (error: unknown) => {
        // The core looks again, and finds that the entry was trimmed.
        if (error instanceof TrimmedError) return [];
        this.recordFailure(error);
        this.isIdUnknown = true;
        return null;
      },
    );
  }

  /** As `LogStore.prefetch`, for the first entries of a request and its checks. */
  prefetch(entries: readonly NewEntry[], checks: readonly Check[] = []): Promise<void> | null {
    const isWhole = entries.length <= PREFETCH_MAX && checks.length === 0;
    return this.store.prefetch(isWhole ? entries : [...entries.slice(0, PREFETCH_MAX), ...checks]);
  }

  /** Null unless corruption has made the lookup fail, for good or until a repair. */
  refusalOfLoss(situation: Situation): Refused | null {
    const { failure } = this;
    const problem = isLost(failure) ? 'lost' : isRepairing(failure) ? 'recovering' : null;
    if (problem === null) return null;
    const refusal = refused(problem, `Nothing was appended: ${(failure as StorageError).message}.`, situation);
    return this.isIdUnknown ? { ...refusal, stored: 'unknown' } : refusal;
  }

  private orUnreadable<T>(look: () => T, isOfId = true): T | 'unreadable' {
    try {
      return look();
    } catch (error) {
      this.recordFailure(error);
      this.isIdUnknown = isOfId;
      return 'unreadable';
    }
  }

  private recordFailure(error: unknown): void {
    // Reopening the store rebuilds the index.
    if (error instanceof StorageError && error.code === 'damaged') this.onDamage(error);
    this.failure = error;
  }
}
