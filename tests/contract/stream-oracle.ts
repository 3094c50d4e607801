/** Makes entries of streams, and compares a store's stream lookups with a filter over the whole log. */
import assert from 'node:assert';
import type { LogRecord } from '#protocol/record';
import type { LogStore } from '#storage/log-store';
import type { RecordSource } from './log-records';

const STREAMS = ['busy', 'b', 'c', 'rare'];

/** The entries that follow `log`. Some have no stream, some a position, some a client's id. */
export function streamEntries(source: RecordSource, log: readonly LogRecord[], count: number, random: () => number) {
  const all = [...log];
  for (let at = 0; at < count; at += 1) {
    const stream = STREAMS[Math.floor(random() ** 2 * (STREAMS.length + 1))];
    const version = (all.findLast((record) => record.stream === stream)?.version ?? 0) + 1;
    const position = random() < 0.2 ? Math.floor(random() * source.seq) : undefined;
    const id = random() < 0.5 ? { id: `named-${source.seq}` } : {};
    all.push(source.entry(stream === undefined ? id : { ...id, stream, version, position }));
  }
  return all.slice(log.length);
}

/** `log` has every record from index 1 on, dropped ones included. */
export function checkStreams(store: LogStore, log: readonly LogRecord[]): void {
  const { baseIndex } = store;
  const middle = Math.floor((baseIndex + log.length) / 2);
  for (const stream of [...STREAMS, 'never']) {
    for (const to of [baseIndex, middle, Number.POSITIVE_INFINITY]) {
      const records = log.filter((record) => record.stream === stream && record.index <= to);
      const places = records.map(({ index, version }) => ({ index, version }));
      same(store.streamAt(stream, to), places.at(-1));
      same(store.positionAt(stream, to), records.findLast(({ position }) => position !== undefined)?.position);
      for (const from of [baseIndex + 1, middle + 1]) {
        const within = places.filter(({ index }) => index >= from);
        for (const limit of [3, log.length]) {
          same(store.streamPostings(stream, { from, to, limit, order: 'asc' }), within.slice(0, limit));
          same(store.streamPostings(stream, { from, to, limit, order: 'desc' }), [...within].reverse().slice(0, limit));
        }
      }
    }
  }
}

function same(actual: unknown, expected: unknown = null): void {
  assert.strictEqual(JSON.stringify(actual), JSON.stringify(expected));
}
