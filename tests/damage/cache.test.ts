/** The record cache serves only what the log holds, and hides no damage from those who look for it. */
import { Appending } from '#storage/disk/operations/appending';
import { Dropping } from '#storage/disk/operations/dropping';
import { StoreReads } from '#storage/disk/operations/store-reads';
import { Holes } from '#storage/disk/repair/holes';
import { RecordCache } from '#storage/disk/segments/reading/record-cache';
import { DecodedRecords } from '#storage/disk/segments/reading/record-sinks';
import { runCacheHistory } from './cache-history';
import { around } from './planted';

const SEEDS = Array.from({ length: 12 }, (_, at) => at + 1);

test.each(SEEDS)('seed %i serves no outdated record from the cache, and finds the damage below it', async (seed) => {
  expect(['scrub', 'repair', 'backup']).toContain((await runCacheHistory(seed)).at(-1));
});

/** The cache is not cleared while this method runs with such arguments. */
function keptDuring(prototype, name: string, applies = (..._args) => true) {
  let isKept = false;
  return [
    around(RecordCache.prototype, 'clear', (_, clear) => isKept || clear()),
    around(prototype, name, (_, run, ...args) => {
      isKept = applies(...args);
      const result = run(...args);
      void Promise.allSettled([result]).then(() => (isKept = false));
      return result;
    }),
  ];
}

/** The base of the log is a second guard against a dropped record, so it is bypassed too. */
function droppedRecordsServed(isPurge: boolean) {
  const cacheFirst = around(StoreReads.prototype, 'readAt', ({ recent }, readAt, indexes, maxBytes) => {
    const sink = new DecodedRecords(maxBytes);
    return indexes.length === 1 && recent.passTo(sink, indexes[0])
      ? Promise.resolve(sink.records)
      : readAt(indexes, maxBytes);
  });
  return [cacheFirst, ...keptDuring(Dropping.prototype, 'dropUpTo', (_, isExact) => isExact === isPurge)];
}

function cacheKeptAcrossOpens() {
  const caches = new Map();
  return around(StoreReads.prototype, 'readAt', (reads, readAt, ...args) => {
    const { storeId } = reads.parts.files;
    reads.recent = caches.get(storeId) ?? reads.recent;
    caches.set(storeId, reads.recent);
    return readAt(...args);
  });
}

function lateRecordsCached() {
  return around(StoreReads.prototype, 'readAt', ({ parts: { log }, recent }, readAt, ...args) => {
    const { readScattered } = Object.getPrototypeOf(log);
    log.readScattered = (indexes, within, sink) =>
      readScattered.call(log, indexes, within, sink, recent.add.bind(recent));
    return readAt(...args);
  });
}

function cachedRecordsTrusted() {
  const cached = new Set();
  return [
    around(RecordCache.prototype, 'add', (_, add, index, ...bytes) => cached.add(index) && add(index, ...bytes)),
    around(
      Holes.prototype,
      'verify',
      async (_, verify, segment, ...rest) => cached.has(segment.firstIndex) || verify(segment, ...rest),
    ),
  ];
}

function framesCached() {
  const frames = new WeakMap();
  return around(StoreReads.prototype, 'readFrames', (reads, readFrames, ...args) => {
    if (!frames.has(reads)) frames.set(reads, readFrames(...args));
    return frames.get(reads);
  });
}

test.each([
  ['a truncation keeps the cache', /^truncation: .*false record/, () => keptDuring(Appending.prototype, 'takeBack')],
  ['a read fills the cache after a truncation', /^truncation during a read: .*false record/, lateRecordsCached],
  ['a trimmed record is served', /^trim: .*false record/, () => droppedRecordsServed(false)],
  ['a purged record is served', /^purge: .*false record/, () => droppedRecordsServed(true)],
  ['the cache survives a snapshot', /^snapshot: .*false record/, cacheKeptAcrossOpens],
  ['the scrub trusts cached records', /^scrub: .*overlooked/, cachedRecordsTrusted],
  [
    'a repair reads from the cache',
    /^repair: .*overlooked/,
    () => around(StoreReads.prototype, 'read', (reads, _, from) => reads.readAt([from], 1e9)),
  ],
  ['a backup reads from a cache', /^backup: .*overlooked/, framesCached],
  ['nothing is cached', /not cached/, () => around(RecordCache.prototype, 'add', () => undefined)],
])('the planted bug is detected: %s', async (_, finding, plant) => {
  const restorers = [plant()].flat();
  let found = '';
  for (const seed of SEEDS)
    if (!finding.test(found))
      found = await runCacheHistory(seed).then(
        () => '',
        ({ message }) => message,
      );
  for (const restore of restorers) restore();
  expect(found).toMatch(finding);
});
