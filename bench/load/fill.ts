/** Makes a log long: bulk appends until it has at least so many entries. */
import type { BenchCluster, BenchNode } from '../cluster';
import { type AppendShape, appendRequests } from './events';
import { targetOf } from './http-connection';
import { openAll } from './load';

const LINES = 1_000;
const CLIENTS = 8;

export async function fill(cluster: BenchCluster, entries: number, say: (text: string) => void): Promise<number> {
  const head = await cluster.master.position();
  if (head < entries) {
    say(`fills the log from ${head} to ${entries} entries`);
    await appendLines(cluster, entries - head);
  }
  return cluster.agreed();
}

/** At least so many, as fast as they are taken. */
export async function appendLines(
  cluster: Pick<BenchCluster, 'master'>,
  entries: number,
  shape: AppendShape = {},
): Promise<void> {
  const next = appendRequests({ ...shape, lines: LINES });
  const connections = await openAll(targetOf(cluster.master.url), CLIENTS);
  let left = entries;
  await Promise.all(
    connections.map(async (connection, client) => {
      while (left > 0) {
        left -= LINES;
        const request = next(client);
        let answer = await connection.ask(request);
        while (answer.status === 503 && answer.text.includes('overloaded')) answer = await connection.ask(request);
        if (answer.status !== 201) throw new Error(`an append was answered ${answer.status}: ${answer.text}`);
      }
      connection.close();
    }),
  );
}

export const MEGABYTE_ENTRY = 'x'.repeat(1_000_000);
const BODY_LENGTH_MAX = 4_000_000;

/**
 * Appends exactly these entries, in order. `entryOf` returns one line of a bulk append.
 * @param linesMax the most entries in one atomic append, which may name only so many streams
 */
export async function appendAll(
  { url }: BenchNode,
  count: number,
  entryOf: (at: number) => object,
  linesMax = count,
): Promise<void> {
  for (let at = 0; at < count;) {
    let body = '';
    for (const end = Math.min(count, at + linesMax); at < end && body.length < BODY_LENGTH_MAX; at += 1)
      body += `${JSON.stringify(entryOf(at))}\n`;
    const headers = { 'Content-Type': 'application/x-ndjson' };
    const response = await fetch(`${url}/messages`, { method: 'POST', headers, body });
    const text = await response.text();
    if (response.status !== 201) throw new Error(`an append was answered ${response.status}: ${text}`);
  }
}
