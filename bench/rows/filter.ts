/** What a filtered read costs: the rate at which it covers the log, and that of appends beside it. */
import type { RlogClient } from '#client/index';
import type { ReadOptions } from '#client/read/read';
import { appendLines } from '../load/fill';
import { libraryClient } from '../load/library';
import { inPairs, type Measure } from '../load/pairs';
import type { Row, RowResult } from '../row';
import { LINES, rateOf } from './appends';

const ONE_PERCENT = { prefix: 'refund-' };
const APPENDS = [
  { title: 'single appends', lines: 1 },
  { title: 'bulk appends', lines: LINES },
];

export const filter: Row = {
  id: 'filter',
  title: 'a read by a prefix that matches 1 %',
  async measure(context) {
    const cluster = await context.newCluster(2);
    const appended = context.isQuick ? 100_000 : 1_000_000;
    await appendLines(cluster, appended, { members: orders() });
    const entries = await cluster.agreed();
    const log = libraryClient(context.dist, cluster.master.url);
    const whole = scanRate(log, {}, { entries, matches: entries });
    const filtered = scanRate(log, ONE_PERCENT, { entries, matches: appended / 100 });
    const scanned = await inPairs(context, filtered, '`read()` of all', whole);
    const rows: RowResult[] = [{ id: this.id, title: this.title, unit: 'entries/s', ...scanned, floor: 1, goal: 1.5 }];
    for (const { title, lines } of APPENDS) {
      const appends = rateOf(cluster, { lines });
      const scan = (signal: AbortSignal): Promise<number> => countOf(log.read({ ...ONE_PERCENT, signal }));
      const compared = await inPairs(context, beside(scan, appends), 'alone', appends);
      const row = { id: `${this.id}-appends-${lines}`, title: `${title} beside that read`, unit: 'entries/s' };
      rows.push({ ...row, ...compared, floor: 0.7, goal: 0.8 });
    }
    await cluster.stop();
    return { rows };
  },
};

/** Every hundredth entry is a refund. */
function orders(): () => string {
  let count = 0;
  return () => {
    count += 1;
    return `"stream":"${count % 100 === 0 ? 'refund' : 'order'}-${count % 10_000}","type":"OrderPlaced",`;
  };
}

/** Entries of the log that complete reads cover in a second. */
function scanRate(log: RlogClient, options: ReadOptions, size: { entries: number; matches: number }): Measure {
  return async (seconds) => {
    const startMs = performance.now();
    let scanned = 0;
    do {
      const count = await countOf(log.read(options));
      if (count !== size.matches) throw new Error(`a read returned ${count} entries instead of ${size.matches}`);
      scanned += size.entries;
    } while (performance.now() - startMs < seconds * 1_000);
    return Math.round(scanned / ((performance.now() - startMs) / 1_000));
  };
}

/** Measures while `work` is repeated. */
export function beside(work: (signal: AbortSignal) => Promise<unknown>, measure: Measure): Measure {
  return async (seconds) => {
    const stop = new AbortController();
    const scan = async (): Promise<void> => {
      try {
        for (;;) await work(stop.signal);
      } catch (error) {
        if (!stop.signal.aborted) throw error;
      }
    };
    const [rate] = await Promise.all([measure(seconds).finally(() => stop.abort()), scan()]);
    return rate;
  };
}

export async function countOf(items: AsyncIterable<unknown>): Promise<number> {
  let count = 0;
  for await (const _ of items) count += 1;
  return count;
}
