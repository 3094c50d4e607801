import fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { type DiskSpace, freeBytesOf, UNLIMITED, watchDiskSpace } from '#storage/disk/io/disk-space';
import type { Shortage } from '#storage/log-store';
import { fullFault, tooLittleSpace } from '#storage/storage-fault';
import { RecordSource } from '#tests/contract/log-records';
import { CrashingFileSystem } from '../crashing-file-system';
import { storeOn } from '../disk-harness';

const MIB = 2 ** 20;
const FULL = { status: 'rejected', reason: { code: 'full', fatal: false } };
const tooFull = expect.objectContaining({ code: 'full', fatal: false });

const NO_BALLAST = { hold: async () => true, release: async () => false };

afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

describe('the free space of a disk', () => {
  let free: number;
  let changes: (Shortage | null)[];
  let space: DiskSpace;
  let files: number;

  async function start(freeBytes: number, freeBytesMin = MIB): Promise<void> {
    jest.useFakeTimers();
    free = freeBytes;
    changes = [];
    space = await watchDiskSpace({
      directory: '/log',
      freeBytesMin,
      ballast: {
        hold: async () => {
          if (free >= MIB / 2) files = 8;
          return free >= MIB / 2;
        },
        release: async (count) => {
          const had = files;
          files = Math.max(0, files - count);
          return had > 0;
        },
      },
      onChange: (shortage) => changes.push(shortage),
      measure: async () => free,
    });
  }
  const second = () => jest.advanceTimersByTimeAsync(1_000);
  afterEach(() => space.close());

  test('is measured at the start and each second, and a change is told once', async () => {
    await start(MIB - 1);
    expect(() => space.take(1)).toThrow(tooFull);
    await second();
    expect(changes).toEqual([{ freeBytes: MIB - 1, freeBytesMin: MIB }]);
    free = 3 * MIB;
    await second();
    expect(() => space.take(1)).not.toThrow();
    expect(space.shortage).toBeNull();
    expect(changes).toHaveLength(2);
  });

  test('counts what was written since it was measured', async () => {
    await start(2 * MIB);
    space.take(MIB);
    expect(() => space.take(1)).toThrow(tooFull);
    expect(space.shortage).toEqual({ freeBytes: MIB, freeBytesMin: MIB });
  });

  test('ends a shortage only well above the minimum', async () => {
    await start(MIB - 1);
    free = MIB;
    await second();
    expect(space.shortage).not.toBeNull();
    free = 2 * MIB;
    await second();
    expect(space.shortage).toBeNull();
  });

  test('lasts until the batch that was refused fits', async () => {
    await start(3 * MIB);
    expect(() => space.take(3 * MIB)).toThrow(tooFull);
    await second();
    expect(space.shortage).not.toBeNull();
    free = 4 * MIB;
    await second();
    expect(space.shortage).toBeNull();
  });

  test('gives three quarters of the reserve to entries that may use it', async () => {
    await start(MIB);
    space.take(0.75 * MIB, true);
    expect(space.shortage).not.toBeNull();
    expect(() => space.take(1, true)).toThrow(tooFull);
  });

  const refusal = (code: string) => fullFault('x', Object.assign(new Error(code), { code }));

  test.each(['ENOSPC', 'EDQUOT'])('after %s it takes no entry until there is space to spare', async (code) => {
    await start(MIB, 0);
    free = MIB / 4;
    space.recordFault(refusal(code));
    await second();
    expect(() => space.take(1, true)).toThrow(tooFull);
    free = MIB;
    await second();
    expect(space.shortage).toBeNull();
  });

  test('is not short for want of a file descriptor', async () => {
    await start(MIB, 0);
    await expect(space.spend(() => Promise.reject(refusal('EMFILE')))).rejects.toEqual(tooFull);
    expect([files, space.shortage]).toEqual([8, null]);
  });

  test('keeps the ballast from other programs, and spends as much of it as a write needs', async () => {
    await start(2 * MIB);
    free = 0;
    await second();
    expect([files, space.shortage?.freeBytes]).toEqual([8, 0]);
    expect(await space.spend(async () => (files > 6 ? Promise.reject(refusal('ENOSPC')) : files))).toBe(6);
    expect(await space.spend(async () => files, true)).toBe(0);
    await expect(space.spend(() => Promise.reject(refusal('ENOSPC')))).rejects.toEqual(tooFull);
  });

  test('is measured no more when it is closed', async () => {
    await start(2 * MIB);
    await space.close();
    free = 0;
    await second();
    expect(space.shortage).toBeNull();
    expect(jest.getTimerCount()).toBe(0);
  });
});

test.each([
  ['fails', () => Promise.reject(new Error('ENOSYS'))],
  ['knows no blocks', async () => ({ blocks: 0, bavail: 0, bsize: 4096 })],
])('a file system whose statfs %s has no minimum', async (_, answer) => {
  jest.spyOn(fs, 'statfs').mockImplementation(answer as unknown as typeof fs.statfs);
  const options = { directory: tmpdir(), freeBytesMin: 2 ** 53, ballast: NO_BALLAST, onChange: () => undefined };
  const unknown = await watchDiskSpace(options);
  expect(() => unknown.take(1)).not.toThrow();
  await unknown.close();
  jest.restoreAllMocks();
  const known = await watchDiskSpace(options);
  expect(() => known.take(1)).toThrow(tooFull);
  await known.close();
});

test('a store without free space refuses entries, and takes hard state, control records and truncations', async () => {
  const shortage = { freeBytes: 1, freeBytesMin: 2 };
  let isShort = false;
  const space: DiskSpace = {
    ...UNLIMITED,
    shortage,
    take: () => {
      if (isShort) throw tooLittleSpace('the log was not extended', shortage);
    },
  };
  const store = await storeOn(CrashingFileSystem.empty(), { space });
  const source = new RecordSource();
  const first = source.entries(2);
  await store.append(first);
  isShort = true;
  expect(await Promise.allSettled([store.append(source.entries(1)), store.append(source.entries(1))])).toMatchObject([
    FULL,
    FULL,
  ]);
  expect(store.shortage).toEqual(shortage);
  source.backTo(first.at(-1) ?? null);
  await store.append([source.epochRecord()]);
  await store.saveHardState({ ...NO_HARD_STATE, epoch: 9 });
  await store.truncateAfter(1);
  expect(store.durableIndex).toBe(1);
  source.backTo(first[0] ?? null);
  isShort = false;
  await store.append(source.entries(1));
  expect(store.durableIndex).toBe(2);
});

test.each([{ bsize: 1_048_576, frsize: 4096 }, { bsize: 4096 }])('free blocks have 4 KiB with %j', async (sizes) => {
  const statfs = jest.spyOn(fs, 'statfs').mockResolvedValue({ blocks: 100, bavail: 10, ...sizes } as never);
  expect(await freeBytesOf(tmpdir()).finally(() => statfs.mockRestore())).toBe(40_960);
});

test('a store spends the ballast on votes and control records, but not on entries or their commit', async () => {
  const spend = jest.fn((work) => work());
  const store = await storeOn(CrashingFileSystem.empty(), { space: { ...UNLIMITED, spend } });
  const source = new RecordSource();
  const spends = async (write: Promise<void>) => {
    await write;
    return spend.mock.calls.splice(0).length > 0;
  };
  const save = (change: object) => spends(store.saveHardState({ ...store.hardState, ...change }));
  expect(await spends(store.append([source.epochRecord()]))).toBe(true);
  expect(await spends(store.append(source.entries(2)))).toBe(false);
  expect([await save({ commit: 1 }), await save({ commit: 3 }), await save({ epoch: 2 })]).toEqual([true, false, true]);
});
