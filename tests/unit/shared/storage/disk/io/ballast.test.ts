import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ballastIn } from '#storage/disk/io/ballast';

const PART_BYTES = 256 * 1024;

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'rlog-ballast-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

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
