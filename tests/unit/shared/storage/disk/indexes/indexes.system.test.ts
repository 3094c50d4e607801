/** The stream index of a disk store through trims, snapshots, failed writes and corruption. */
import { NO_HARD_STATE } from '#protocol/hard-state';
import type { LogRecord } from '#protocol/record';
import { readManifest } from '#storage/disk/format/files';
import { openOrSalvage } from '#storage/disk/open-or-salvage';
import type { LogStore, SnapshotPiece } from '#storage/log-store';
import { MemoryLogStore } from '#storage/memory';
import { RecordSource } from '#tests/contract/log-records';
import { plain } from '#tests/contract/log-store';
import { checkStreams, streamEntries } from '#tests/contract/stream-oracle';
import { CrashingFileSystem } from '../crashing-file-system';
import { DIRECTORY, openOrSalvageOptions, randomOf, storeOn } from '../disk-harness';

const formatOf = async (fileSystem: CrashingFileSystem) =>
  (await readManifest({ fileSystem, directory: DIRECTORY }))?.format;
const runsOf = (fileSystem: CrashingFileSystem) =>
  fileSystem.paths().filter((path) => path.startsWith('/log/streams/'));
const snapshotOf = async (store: LogStore) => (await store.readSnapshot(store.baseIndex, 0)) as SnapshotPiece;
const magicOf = ({ bytes }: SnapshotPiece) => Buffer.from(bytes).toString('latin1', 0, 8);

async function drop(store: LogStore, commit: number) {
  await store.saveHardState({ ...NO_HARD_STATE, identity: '0000000000000001', commit });
  await store.dropUpTo(commit);
}

async function written({ isUpgraded = true } = {}) {
  const fileSystem = CrashingFileSystem.empty();
  const store = await storeOn(fileSystem, { checkpointBytes: 2_000 });
  const [source, random] = [new RecordSource(), randomOf(1)];
  const log: LogRecord[] = [];
  const append = (records: LogRecord[]) => {
    log.push(...records);
    return store.append(records);
  };
  const next = () => streamEntries(source, log, 5, random);
  await append([source.epochRecord(), ...(isUpgraded ? [source.formatRecord()] : [])]);
  for (let group = 0; group < 14; group += 1) await append(isUpgraded ? next() : source.entries(5));
  await store.settled();
  return { fileSystem, store, source, log, append, next };
}

test.each(['memory', 'disk'])('%s: lookups equal the filtered log through random histories', async (kind) => {
  for (let seed = 1; seed <= 6; seed += 1) {
    const [fileSystem, source, random] = [CrashingFileSystem.empty(), new RecordSource(), randomOf(seed)];
    const open = () => storeOn(fileSystem, { memtableSize: 1 + (seed % 3), checkpointBytes: 3_000 });
    let store: LogStore = kind === 'disk' ? await open() : new MemoryLogStore();
    const log = [source.epochRecord(), source.formatRecord()];
    const writes = [store.append([...log])];
    for (let step = 0; step < 120; step += 1) {
      const choice = random();
      const near = Math.max(2, store.hardState.commit, log.length - Math.floor(random() * 15));
      if (choice < 0.7) {
        const entries = streamEntries(source, log, 1 + Math.floor(random() * 12), random);
        log.push(...entries);
        writes.push(store.append(entries));
      } else if (choice < 0.85) {
        log.length = near;
        source.backTo(log.at(-1) ?? null);
        writes.push(store.truncateAfter(near));
      } else if (choice < 0.95) await Promise.all(writes).then(() => drop(store, near));
      else {
        await store.close();
        store = store instanceof MemoryLogStore ? store.reopened() : await open();
      }
      checkStreams(store, log);
      const busy = log.slice(store.baseIndex).filter(({ stream }) => stream === 'busy');
      if (step % 2 === 0) busy.reverse();
      const read = await store.readAt(
        busy.map(({ index }) => index),
        1e9,
      );
      expect(Buffer.concat(read.map(({ bytes }) => bytes)).toString()).toBe(
        Buffer.concat(busy.map(({ bytes }) => bytes)).toString(),
      );
      if (random() < 0.5) await Promise.all(writes);
    }
    await Promise.all(writes);
  }
});

test('a write that the disk refuses leaves no version behind', async () => {
  const { fileSystem, store, log, next } = await written();
  fileSystem.space = 0;
  await expect(store.append(next())).rejects.toMatchObject({ code: 'full' });
  checkStreams(store, log);
});

test('heads outlive the retention of ids', async () => {
  const { fileSystem, store, source, log, append } = await written();
  for (let group = 0; group < 6; group += 1) await append(source.entries(5));
  await append([source.trimRecord(source.seq, source.seq)]);
  await drop(store, log.length);
  await store.close();
  checkStreams(await storeOn(fileSystem), log);
});

test('a trimmed log of format 2 has no stream index until its format record', async () => {
  const { fileSystem, store, source, log, append, next } = await written({ isUpgraded: false });
  await drop(store, 40);
  expect([runsOf(fileSystem), magicOf(await snapshotOf(store))]).toEqual([[], 'RLOGSNP1']);
  await append([source.formatRecord()]);
  await append([...next(), source.trimRecord(30)]);
  await store.close();
  checkStreams(await storeOn(fileSystem), log);
});

test('a snapshot carries heads, positions and the format', async () => {
  const { store, log } = await written();
  await drop(store, 60);
  const fileSystem = CrashingFileSystem.empty();
  const [follower, snapshot] = [await storeOn(fileSystem), await snapshotOf(store)];
  await follower.takeSnapshot(snapshot);
  await follower.installSnapshot();
  await follower.close();
  const { opened } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect([magicOf(snapshot), await formatOf(fileSystem)]).toEqual(['RLOGSNP2', 3]);
  await opened.store.append(log.slice(store.baseIndex));
  checkStreams(opened.store, log);
});

test('a salvaged store keeps the heads below its base', async () => {
  const { fileSystem, store, log } = await written();
  await drop(store, 60);
  await store.renew();
  await store.close();
  const { opened } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect([opened.store.baseIndex, await formatOf(fileSystem)]).toEqual([store.baseIndex, 3]);
  checkStreams(opened.store, log);
});

test('a corrupt block is reported, and is rebuilt from the log', async () => {
  const { fileSystem, store, log } = await written();
  await store.close();
  fileSystem.flipBit(runsOf(fileSystem)[0] ?? '', 3, 1);
  // No flush at startup, so that a lookup meets the block before a merge does.
  const damaged = await storeOn(fileSystem, { memtableSize: 100 });
  expect(() => checkStreams(damaged, log)).toThrow(expect.objectContaining({ code: 'damaged' }));
  await damaged.close();
  const { opened, replaced } = await openOrSalvage(openOrSalvageOptions(fileSystem));
  expect(replaced).toBeNull();
  checkStreams(opened.store, log);
});

test('a scattered read opens the file once, and verifies its records', async () => {
  const [fileSystem, source] = [CrashingFileSystem.empty(), new RecordSource()];
  const store = await storeOn(fileSystem);
  const log = source.entries(300, () => ({ message: 'x'.repeat(900) }));
  await store.append(log);
  const indexes = [1, 5, 9, 220, 230];
  const open = jest.spyOn(fileSystem, 'open');
  const read = await store.readAt(indexes, 1e9);
  expect(plain(read)).toEqual(plain(log.filter(({ index }) => indexes.includes(index))));
  expect(open.mock.calls.filter(([path]) => path.endsWith('.log'))).toHaveLength(1);
  // In record 3, which is not cached yet.
  fileSystem.flipBit('/log/0000000000000001.log', 2_600, 1);
  await expect(store.readAt([3, ...indexes.slice(1)], 1e9)).rejects.toMatchObject({ code: 'damaged' });
});
