/**
 * Measures the rate of one fast reader at an idle sole master, for each way in which entries are sent. With
 * `--other-dist`, the two builds take turns.
 */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { compared, distsOf, inOrderOf, median } from '../load/builds';
import { appendAll, MEGABYTE_ENTRY } from '../load/fill';
import type { Row, RowResult } from '../row';

/** The median of this many reads counts. One more read comes first, to warm the node up. */
const READS = 7;

/** Each log is larger than the store's cache of its newest records. */
const LOGS = [
  { id: 'small', title: 'entries of 100 bytes', count: 200_000, message: 'x'.repeat(100) },
  { id: 'large', title: 'entries of 1 MB', count: 100, message: MEGABYTE_ENTRY },
];
const WAYS = [
  { id: 'array', title: 'a read', query: '', accept: 'application/json' },
  { id: 'stream', title: 'a read of a stream', query: '&stream=a', accept: 'application/x-ndjson' },
  { id: 'tail', title: 'a tail', query: '', accept: 'text/event-stream' },
];

export const fastReader: Row = {
  id: 'fast-reader',
  title: 'one fast reader',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const log of LOGS) {
      context.say(log.title);
      const clusters: BenchCluster[] = [];
      for (const dist of distsOf(context)) {
        const cluster = await context.newCluster(0, {}, { isCold: true, dist });
        await appendAll(cluster.master, log.count, () => ({ stream: 'a', message: log.message }));
        clusters.push(cluster);
      }
      for (const { id, title, query, accept } of WAYS) {
        const urls = clusters.map(({ master }) => `${master.url}/messages?committed=false&limit=${log.count}${query}`);
        const rates = compared(context, await medianRates(urls, accept));
        rows.push({ id: `${this.id}-${log.id}-${id}`, title: `${log.title}: ${title}`, unit: 'MB/s', ...rates });
      }
      for (const cluster of clusters) await cluster.stop();
    }
    return { rows };
  },
};

async function medianRates(urls: readonly string[], accept: string): Promise<number[]> {
  const sides = urls.map((url) => ({ url, rates: [] as number[] }));
  for (let round = 0; round <= READS; round += 1)
    for (const { url, rates } of inOrderOf(round, sides)) rates.push(await rateOf(url, accept));
  return sides.map(({ rates }) => digits(median(rates.slice(1))));
}

/** Reads a response to its end, and resolves with its rate in MB/s. */
async function rateOf(url: string, accept: string): Promise<number> {
  const startMs = performance.now();
  const [response] = (await once(get(url, { headers: { Accept: accept } }), 'response')) as [IncomingMessage];
  if (response.statusCode !== 200) throw new Error(`${url} was answered ${response.statusCode}`);
  let bytes = 0;
  response.on('data', (piece: Buffer) => (bytes += piece.length));
  await once(response, 'end');
  return bytes / (performance.now() - startMs) / 1_000;
}
