/**
 * A restore that is killed at any step. The folder is copied before each operation that changes it: a
 * killed process leaves exactly that, since what it has written is the kernel's.
 */

import { existsSync } from 'node:fs';
import { cp, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Erasure } from '#storage/backup/erasure';
import { readBackups } from '#storage/backup/file';
import { RestoreRefused, restoreStore } from '#storage/backup/restore';
import { type FileSystem, nodeFileSystem } from '#storage/disk/io/file-system';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { TrimmedLog } from './trimmed-log';

let parent: string;
let file: string;
let erases = false;

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-killed-'));
  file = join(parent, 'log.backup');
});
afterEach(async () => {
  jest.restoreAllMocks();
  await rm(parent, { recursive: true });
});

/** Resolves with the seq of its last entry. */
async function takeBackup(ofTrimmed: boolean): Promise<number> {
  if (ofTrimmed) {
    const { backups, source } = await TrimmedLog.make();
    await writeFile(file, await backupBytes(backups));
    return source.seq;
  }
  const [source, backups] = [new RecordSource(), new FakeBackups()];
  await backups.append(source.epochRecord(), ...source.entries(2), source.entry({ id: 'order-1' }));
  if (erases)
    await backups.append(source.formatRecord(), source.entry({ stream: 'user', version: 1 }), source.trimRecord(2));
  await writeFile(file, await backupBytes(backups));
  return source.seq;
}

async function restore(directory: string, sameLog = false) {
  const backups = await readBackups(nodeFileSystem, [file]);
  const erasure = erases ? new Erasure(new Map(), new Set(['user'])) : undefined;
  return restoreStore({ backups, directory, node: 'master', logName: null, until: null, sameLog, erasure });
}

/** Calls `look` before each change of names or files, and before each sync. */
function watchChanges(look: () => Promise<void>): void {
  const before = <Name extends 'rename' | 'remove' | 'openDirectory' | 'syncDirectory'>(name: Name) => {
    const real = nodeFileSystem[name].bind(nodeFileSystem) as (...args: unknown[]) => Promise<unknown>;
    jest.spyOn(nodeFileSystem, name).mockImplementation((async (...args: unknown[]) => {
      await look();
      return real(...args);
    }) as never);
  };
  for (const name of ['rename', 'remove', 'openDirectory', 'syncDirectory'] as const) before(name);
  const open: FileSystem['open'] = nodeFileSystem.open.bind(nodeFileSystem);
  jest.spyOn(nodeFileSystem, 'open').mockImplementation(async (path, mode) => {
    if (mode !== 'read') await look();
    const opened = await open(path, mode);
    if (mode === 'read') return opened;
    const write = opened.write.bind(opened);
    const sync = opened.sync.bind(opened);
    opened.write = async (...at) => {
      await look();
      return write(...at);
    };
    opened.sync = async () => {
      await look();
      return sync();
    };
    return opened;
  });
}

/** Before the first step there is no folder. */
function ignoreMissing(error: NodeJS.ErrnoException): void {
  if (error.code !== 'ENOENT') throw error;
}

/** How a node finds the folder: the number of its entries, or why it does not open it. */
async function openAsNode(directory: string): Promise<number | string> {
  try {
    const { store } = await openLogStore({ kind: 'disk', dataDir: directory, logName: 'rlog', logId: null });
    const { lastSeq } = store.opened;
    await store.close();
    return lastSeq;
  } catch (error) {
    return String((error as { code?: string }).code);
  }
}

it.each([
  ['a new log', false, false],
  ['an erasure', false, false],
  ['the same log', false, true],
  ['a new log that was trimmed', true, false],
  ['the same log, which was trimmed', true, true],
])('no node opens a half of it, and the next restore finishes it: %s', async (name, ofTrimmed, sameLog) => {
  erases = name === 'an erasure';
  const last = await takeBackup(ofTrimmed);
  const directory = join(parent, 'master');
  const copies: string[] = [];
  const look = async () => {
    const copy = join(parent, `killed-${copies.length}`);
    copies.push(copy);
    // The locks of a process that has ended are taken over; this one goes on.
    const filter = (path: string) => basename(path) !== 'lock';
    // A file that a background write renames meanwhile would end the copy halfway.
    for (let attempt = 1; existsSync(directory); attempt += 1) {
      if (await cp(directory, copy, { recursive: true, filter }).then(() => true, ignoreMissing)) return;
      if (attempt === 20) throw new Error(`${directory} changed during each of ${attempt} copies`);
      await rm(copy, { recursive: true, force: true });
    }
  };
  watchChanges(look);
  await restore(directory, sameLog);
  jest.restoreAllMocks();
  await look();
  expect(copies.length).toBeGreaterThan(20);

  const found: (number | string)[] = [];
  const restored = new Set<string>();
  for (const copy of copies) {
    await cp(copy, `${copy}-opened`, { recursive: true }).catch(ignoreMissing);
    found.push(await openAsNode(`${copy}-opened`));
    // What is to be removed differs by its names alone.
    const names = (await readdir(copy, { recursive: true }).catch(() => [])).sort().join();
    if (restored.has(names)) continue;
    restored.add(names);
    const again = await restore(copy, sameLog).catch((error: unknown) => error);
    // Only a restore that was done has nothing left to do.
    if (again instanceof Error) expect([again, found.at(-1)]).toEqual([expect.any(RestoreRefused), last]);
    expect(await openAsNode(copy)).toBe(last);
  }
  // Nothing yet, then refused, then complete.
  expect(found.filter((each, at) => each !== found[at - 1])).toEqual([0, 'unfinished', last]);
});
