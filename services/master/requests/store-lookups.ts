/**
 * Reads the store for the core's decisions about appends (core/admission/). Ids and stream heads are looked
 * up synchronously, and records are read asynchronously.
 *
 * No lookup throws into the core. The core only learns that the store is `unreadable`, and the error is kept
 * here for the response to the client.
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

/**
 * The number of entries for which one call prefetches index blocks. Hashing them takes a few milliseconds.
 */
const PREFETCH_MAX = 4_096;

export class StoreLookups {
  /** The error of the latest failed read. It is reported to the clients whose answer is `unreadable`. */
  failure: unknown = null;
  /**
   * True if `failure` occurred while an id was being checked. The master then cannot tell whether an earlier
   * attempt has stored the entry.
   */
  private isIdUnknown = false;
  private readonly records: RecordBatcher;

  /** @param onDamage called if a lookup finds that the store is damaged */
  constructor(
    private readonly store: LogStore,
    private readonly onDamage: (error: StorageError) => void,
  ) {
    this.records = new RecordBatcher(store);
  }

  /** Looks up the seq of an id. Returns `unreadable` if the lookup fails. */
  readonly seqOfId: SeqOfId = (id) => this.orUnreadable(() => this.store.seqOfId(id));

  /** Checks whether a trimmed entry had this content. Returns `unreadable` if the lookup fails. */
  readonly hadText: HadText = (id, content) => this.orUnreadable(() => this.store.hadText(id, content));

  /** Looks up the newest entry of a stream. Returns `unreadable` if the lookup fails. */
  readonly headOf: HeadOf = (stream) =>
    this.orUnreadable(() => this.store.streamAt(stream, Number.MAX_SAFE_INTEGER), false);

  /** Reads the records at these indexes. Resolves with null if a read fails. */
  read(indexes: readonly number[]): Promise<readonly LogRecord[] | null> {
    return Promise.all(indexes.map((index) => this.records.read(index))).then(
      (read) => read.flat(),
      (error: unknown) => {
        // The core then repeats its lookup, and finds that the entry was trimmed.
        if (error instanceof TrimmedError) return [];
        this.recordFailure(error);
        this.isIdUnknown = true;
        return null;
      },
    );
  }

  /**
   * Prefetches the index blocks for the first `PREFETCH_MAX` entries, and for the checks. Returns null if no
   * block has to be read. The promise never rejects.
   */
  prefetch(entries: readonly NewEntry[], checks: readonly Check[] = []): Promise<void> | null {
    const isWhole = entries.length <= PREFETCH_MAX && checks.length === 0;
    return this.store.prefetch(isWhole ? entries : [...entries.slice(0, PREFETCH_MAX), ...checks]);
  }

  /**
   * Returns the refusal for an append whose lookup failed because of corruption: `lost` if the data is gone
   * for good, and `recovering` if a repair is under way. Returns null for any other failure.
   */
  refusalOfLoss(situation: Situation): Refused | null {
    const { failure } = this;
    if (!isLost(failure) && !isRepairing(failure)) return null;
    const problem = isLost(failure) ? 'lost' : 'recovering';
    const refusal = refused(problem, `Nothing was appended: ${(failure as StorageError).message}.`, situation);
    return this.isIdUnknown ? { ...refusal, stored: 'unknown' } : refusal;
  }

  private orUnreadable<T>(look: () => T, isIdLookup = true): T | 'unreadable' {
    try {
      return look();
    } catch (error) {
      this.recordFailure(error);
      this.isIdUnknown = isIdLookup;
      return 'unreadable';
    }
  }

  private recordFailure(error: unknown): void {
    // `onDamage` restarts the role. That reopens the store, which rebuilds the index.
    if (error instanceof StorageError && error.code === 'damaged') this.onDamage(error);
    this.failure = error;
  }
}
