/** Reads right after a start, when a segment has no read points. */
import { RecordSource } from '#tests/contract/log-records';
import { plain } from '#tests/contract/log-store';
import { CrashingFileSystem, type Random } from '../crashing-file-system';
import { countReads, openOn, randomOf, storeOn } from '../disk-harness';

const KIB = 1024;
const LOG_BYTES = 48 * KIB * KIB;
const SIZES = { segmentBytes: 2 ** 30, checkpointBytes: 1, cacheBytes: 0 };

/** The length of the next message. Every shape has small ones, which are read. */
const SHAPES: Record<string, (random: Random, bytes: number) => number> = {
  small: (random) => 50 + 400 * random(),
  'small, then large': (random, bytes) => (bytes < LOG_BYTES / 10 || random() < 0.2 ? 100 : 20_000),
  'half of 10 kB': (random) => (random() < 0.5 ? 100 : 10_000),
  'half of 30 kB': (random) => (random() < 0.5 ? 100 : 30_000),
  'most of 15 kB': (random) => (random() < 0.1 ? 100 : 15_000),
  'one in ten of 100 kB': (random) => (random() < 0.9 ? 100 : 100_000),
  'half of 100 kB': (random) => (random() < 0.5 ? 100 : 100_000),
  'one in a hundred of 100 kB': (random) => (random() < 0.99 ? 100 : 100_000),
  'one in a thousand of 1 MB': (random) => (random() < 0.999 ? 100 : 1_000_000),
};

test.each(Object.entries(SHAPES))(
  'scattered entries cost at most 128 KiB each among messages: %s',
  async (_, lengthOf) => {
    const fileSystem = CrashingFileSystem.empty();
    const writer = await storeOn(fileSystem, SIZES);
    const [source, random] = [new RecordSource(), randomOf(7)];
    const records = [source.epochRecord()];
    for (let bytes = 0; bytes < LOG_BYTES; bytes += records.at(-1)?.bytes.length ?? 0)
      records.push(source.entry({ message: 'x'.repeat(lengthOf(random, bytes)) }));
    await writer.append(records);
    await writer.close();
    const small = records.filter(({ bytes, control }) => control === null && bytes.length < KIB);
    const counts = countReads(fileSystem);
    for (const length of [1, 1, 1, 3, 20]) {
      const wanted = Array.from(
        { length },
        (_, at) => small[Math.floor(((at + random()) / length) * small.length)] ?? [],
      ).flat();
      const { store, unreadBytes } = await openOn(fileSystem, SIZES);
      expect(unreadBytes).toBeGreaterThan(LOG_BYTES);
      counts.bytes = 0;
      expect(
        plain(
          await store.readAt(
            wanted.map(({ index }) => index),
            1e9,
          ),
        ),
      ).toEqual(plain(wanted));
      expect(counts.bytes / length).toBeLessThan(128 * KIB);
      await store.close();
    }
  },
);

test('retention by bytes finds its record without a scrub', async () => {
  const fileSystem = CrashingFileSystem.empty();
  const writer = await storeOn(fileSystem, SIZES);
  await writer.append(new RecordSource().entries(5_000));
  const exact = writer.indexKeeping(300_000);
  await writer.close();
  const store = await storeOn(fileSystem, SIZES);
  store.indexKeeping(300_000);
  await new Promise(setImmediate);
  expect(store.indexKeeping(300_000)).toBeLessThanOrEqual(exact + 15);
  expect(store.indexKeeping(300_000)).toBeGreaterThan(exact - 100);
});
