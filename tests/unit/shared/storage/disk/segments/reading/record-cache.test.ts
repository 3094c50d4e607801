import { RecordCache } from '#storage/disk/segments/reading/record-cache';
import { JoinedRecords } from '#storage/disk/segments/reading/record-sinks';
import { randomOf } from '#tests/unit/shared/storage/disk/disk-harness';

const SLAB_BYTES = 100;

function add(cache: RecordCache, index: number, text: string): void {
  cache.add(index, Buffer.from(`<${text}>`), 1, 1 + text.length);
}

function get(cache: RecordCache, index: number): string | null {
  const sink = new JoinedRecords(1e9, 0);
  return cache.passTo(sink, index) ? Buffer.from(sink.joined.bytes.subarray(0, -1)).toString() : null;
}

test('the cache holds the newest records within its bound, and never the bytes of another', () => {
  const [cache, random] = [new RecordCache(SLAB_BYTES), randomOf(1)];
  const textOf = (index) => `${index}`.padEnd(3 + (index % 46), '.');
  const added: number[] = [];
  for (let step = 0; step < 1_000; step += 1) {
    added.push(1 + Math.floor(random() * 200));
    add(cache, added.at(-1), textOf(added.at(-1)));
    const held = [...new Set(added)].filter((index) => get(cache, index) !== null);
    expect(held.filter((index) => get(cache, index) !== textOf(index))).toEqual([]);
    expect(held.map(textOf).join('').length).toBeLessThanOrEqual(16 * SLAB_BYTES);
    // Each of the 15 full slabs has two records at least.
    expect(added.slice(-30).filter((index) => !held.includes(index))).toEqual([]);
  }
});

test('a large record is not cached, and evicts nothing', () => {
  const cache = new RecordCache();
  add(cache, 1, 'small');
  add(cache, 2, 'x'.repeat(70_000));
  expect([get(cache, 1), get(cache, 2)]).toEqual(['small', null]);
});

test('more small records than the table has slots displace older ones, and none is taken for another', () => {
  const cache = new RecordCache();
  const indexes = Array.from({ length: 200_000 }, (_, at) => 1 + at * 2 ** 16);
  for (const index of indexes) add(cache, index, `${index}`);
  const sampled = indexes.filter((_, at) => at % 97 === 0);
  const held = sampled.filter((index) => get(cache, index) !== null);
  expect(held.filter((index) => get(cache, index) !== `${index}`)).toEqual([]);
  expect(held).not.toContain(sampled[0]);
  expect(held).toEqual(expect.arrayContaining(sampled.slice(-100)));
});
