/**
 * Reads single records for the comparison of repeated appends. Consecutive ones that are requested in
 * one turn share a read: a retried request has up to 100,000 of them, and a read costs about 0.3 ms.
 * The reads of scattered records begin over many turns, so that they do not all end in one.
 */
import type { LogRecord } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import { oneSlice, Scheduler, TURN_COST_MAX } from './scheduler';

const READ_BYTES_MAX = 2 ** 20;
/** Of a read besides its records, each of which costs 1. */
const READ_COST = 16;

interface BatchedRead {
  readonly range: { readonly from: number; to: number };
  readonly records: Promise<readonly LogRecord[]>;
}

export class RecordBatcher {
  /** The run that has not been started, and can still grow. */
  private open: BatchedRead | null = null;
  /** Not that of the appends, where a retry's reads would wait behind later requests and behind its own rest. */
  private readonly scheduler = new Scheduler();

  constructor(private readonly store: Pick<LogStore, 'read'>) {}

  /** Resolves with the record, or with none beyond the end of the log. Rejects as `LogStore.read` does. */
  async read(index: number): Promise<readonly LogRecord[]> {
    if (this.open?.range.to !== index - 1 || index - this.open.range.from >= TURN_COST_MAX) {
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
        resolve(this.readRun(range));
        this.scheduler.spend(READ_COST + range.to - range.from + 1);
      };
      this.scheduler.run(oneSlice(start));
    });
  }

  private async readRun(range: BatchedRead['range']): Promise<readonly LogRecord[]> {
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
