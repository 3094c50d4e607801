import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import fs from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ballastIn } from '#storage/disk/io/ballast';

const PART_BYTES = 256 * 1024;

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'rlog-ballast-'));
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(directory, { recursive: true });
});

const paths = () => readdirSync(join(directory, 'ballast')).map((name) => join(directory, 'ballast', name));
const held = () => ({ files: paths().length, bytes: paths().reduce((sum, path) => sum + statSync(path).size, 0) });

test('each released part of the ballast frees an eighth of its bytes and inodes', async () => {
  const ballast = ballastIn(directory);
  expect(await ballast.hold(false)).toBe(true);
  expect(held()).toEqual({ files: 40, bytes: 8 * PART_BYTES });
  expect(await ballast.release(1)).toBe(true);
  expect(held()).toEqual({ files: 35, bytes: 7 * PART_BYTES });
  expect(await ballast.release(8)).toBe(true);
  expect(held()).toEqual({ files: 0, bytes: 0 });
  expect(await ballast.release(1)).toBe(false);
});

test('the ballast of 0.6.0 is released part by part, and completed to the same size', async () => {
  const ballast = ballastIn(directory);
  await ballast.hold(false);
  for (const path of paths()) if (statSync(path).size === 0) rmSync(path);
  await ballast.release(2);
  expect(held()).toEqual({ files: 6, bytes: 6 * PART_BYTES });
  expect(await ballast.hold(true)).toBe(true);
  expect(held()).toEqual({ files: 40, bytes: 8 * PART_BYTES });
});

describe.each([{ bsize: 1_048_576, frsize: 4096 }, { bsize: 4096 }])(
  'with blocks of 4 KiB, reported as %j',
  (sizes) => {
    const reportDisk = (blocks: number, bavail: number) =>
      jest.spyOn(fs, 'statfs').mockResolvedValue({ blocks, bavail, files: 0, ffree: 0, ...sizes } as never);

    test('the ballast takes a sixteenth of a tiny disk', async () => {
      reportDisk(1_024, 1_024);
      expect(await ballastIn(directory).hold(false)).toBe(true);
      expect(held().bytes).toBe((1_024 * 4096) / 16);
    });

    test('the ballast is not written if less than twice its size is free', async () => {
      reportDisk(1_000_000, 1_023);
      expect(await ballastIn(directory).hold(false)).toBe(false);
      expect(readdirSync(directory)).toEqual([]);
    });
  },
);
