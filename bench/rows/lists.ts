/** What the lists of streams and consumers cost in a large log, and the rate of appends beside them. */
import type { RlogClient } from '#client/index';
import { appendLines } from '../load/fill';
import { libraryClient } from '../load/library';
import { inPairs, type Measure } from '../load/pairs';
import type { Row, RowResult } from '../row';
import { LINES, rateOf } from './appends';
import { beside, countOf } from './filter';

const ENTRIES_PER_STREAM = 20;
const CONSUMERS = 20;
const PAGE = 100;
const READ = 10_000;

/** The stream of the nth entry. */
const LAYOUTS: Readonly<Record<string, (nth: number, streams: number) => number>> = {
  adjacent: (nth) => Math.floor(nth / ENTRIES_PER_STREAM),
  interleaved: (nth, streams) => nth % streams,
};

export const lists: Row = {
  id: 'lists',
  title: 'lists of streams and consumers',
  async measure(context) {
    const rows: RowResult[] = [];
    const streams = context.isQuick ? 5_000 : 100_000;
    for (const [layout, streamOf] of Object.entries(LAYOUTS)) {
      const cluster = await context.newCluster(2);
      const log = libraryClient(context.dist, cluster.master.url);
      await addIdleConsumers(log);
      let nth = 0;
      const members = (): string => `"stream":"order-${streamOf(nth++, streams)}","type":"OrderPlaced",`;
      await appendLines(cluster, streams * ENTRIES_PER_STREAM, { members });
      const entries = await cluster.agreed();
      const whole = (signal?: AbortSignal): Promise<number> => countOf(log.streams({ prefix: 'order-', signal }));
      const some = timeOf(READ, () => countOf(log.read({ from: Math.floor(entries / 2), limit: READ })));
      const compared = [
        ['page', `first ${PAGE} streams`, timeOf(PAGE, () => countOf(log.streams({ limit: PAGE }))), some],
        [
          'consumers',
          `${CONSUMERS} idle consumers`,
          timeOf(CONSUMERS, async () => (await log.consumers()).length),
          some,
        ],
        ['all', 'all streams', timeOf(streams, whole), timeOf(entries, () => countOf(log.read()))],
      ] as const;
      for (const [id, title, measure, other] of compared) {
        const pair = await inPairs(
          context,
          measure,
          other === some ? `reading ${READ} entries` : 'reading the log',
          other,
        );
        const row = { id: `lists-${layout}-${id}`, title: `${title}, ${layout}`, unit: 'ms', lessIsBetter: true };
        rows.push({ ...row, ...pair, floor: other === some ? 1 : 2 });
      }
      for (const [title, lines] of [
        ['single', 1],
        ['bulk', LINES],
      ] as const) {
        const appends = rateOf(cluster, { lines });
        const pair = await inPairs(context, beside(whole, appends), 'alone', appends);
        const row = { id: `lists-${layout}-${title}`, title: `${title} appends beside listings, ${layout}` };
        rows.push({ ...row, unit: 'entries/s', ...pair, floor: 0.7 });
      }
      await cluster.stop();
    }
    return { rows };
  },
};

/** Their positions precede the whole log, and half of them need a scan to count their lag. */
async function addIdleConsumers(log: RlogClient): Promise<void> {
  for (let at = 0; at < CONSUMERS; at += 1) {
    const message = JSON.stringify(at % 2 === 0 ? { prefix: 'order-' } : { stream: `order-${at}` });
    await log.append(message, { stream: `consumer-${at}`, expectedVersion: 0, position: 0, w: 'majority' });
  }
}

/** Milliseconds of a run, which must return `expected`. */
function timeOf(expected: number, run: () => Promise<number>): Measure {
  return async (seconds) => {
    const startMs = performance.now();
    let runs = 0;
    do {
      const count = await run();
      if (count !== expected) throw new Error(`a request returned ${count} items instead of ${expected}`);
      runs += 1;
    } while (performance.now() - startMs < seconds * 1_000);
    return (performance.now() - startMs) / runs;
  };
}
