/**
 * Reads single records, which the core compares with the entries of a retried append.
 *
 * A retried request can need up to 100,000 records, and a read costs about 0.3 ms. Consecutive records that
 * are requested in the same turn of the event loop therefore share one read. The reads of scattered records
 * are started over many turns, so that they do not all complete in the same turn.
 */
import type { LogRecord } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import { oneSlice, Scheduler, TURN_COST_MAX } from './scheduler';

const READ_BYTES_MAX = 2 ** 20;
/** The scheduler's fixed cost of a read. Each record adds 1. */
const READ_COST = 16;

interface BatchedRead {
  readonly range: { readonly from: number; to: number };
  readonly records: Promise<readonly LogRecord[]>;
}

export class RecordBatcher {
  /** The latest read, for as long as it has not started and its range can still grow. */
  private open: BatchedRead | null = null;
  /**
   * The reads have their own scheduler. If they shared the scheduler of the appends, they would wait behind
   * later requests, and behind the rest of their own request.
   */
  private readonly scheduler = new Scheduler();

  constructor(private readonly store: Pick<LogStore, 'read'>) {}

  /**
   * Resolves with an array of the one record, which is empty if `index` is beyond the end of the log. Rejects
   * like `LogStore.read`.
   */
  async read(index: number): Promise<readonly LogRecord[]> {
    if (this.open === null || !canExtend(this.open.range, index)) {
      const range = { from: index, to: index };
      this.open = { range, records: Promise.resolve().then(() => this.readInTurn(range)) };
    }
    const { range, records } = this.open;
    range.to = index;
    return (await records).slice(index - range.from, index - range.from + 1);
  }

  private readInTurn(range: BatchedRead['range']): Promise<readonly LogRecord[]> {
    return new Promise((resolve) => {
      const start = (): void => {
        resolve(this.readRange(range));
        this.scheduler.spend(READ_COST + range.to - range.from + 1);
      };
      this.scheduler.run(oneSlice(start));
    });
  }

  private async readRange(range: BatchedRead['range']): Promise<readonly LogRecord[]> {
    if (this.open?.range === range) this.open = null;
    const { from, to } = range;
    let records: readonly LogRecord[] = [];
    while (from + records.length <= to) {
      const more = await this.store.read(from + records.length, {
        to,
        maxBytes: READ_BYTES_MAX,
        maxRecords: to - from + 1,
      });
      if (more.length === 0) break;
      records = records.concat(more);
    }
    return records;
  }
}

/** Returns whether `index` directly follows the range, and the range is still below the budget of a turn. */
function canExtend({ from, to }: BatchedRead['range'], index: number): boolean {
  return to === index - 1 && index - from < TURN_COST_MAX;
}
