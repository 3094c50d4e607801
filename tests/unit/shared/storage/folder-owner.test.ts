/** An operator writes into the folder of a node that runs as another user. */
import { chown, lstat, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { readBackups } from '#storage/backup/file';
import { restoreStore } from '#storage/backup/restore';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { RecordSource } from '#tests/contract/log-records';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';

const NODE = 4711;

let directory: string;
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'rlog-owner-'));
});
afterEach(() => rm(directory, { recursive: true }));

/** Users of what is in the folder, by name. */
async function owners(folder: string) {
  const names = await readdir(folder, { recursive: true });
  return Object.fromEntries(
    await Promise.all(names.map(async (name) => [name, (await lstat(join(folder, name))).uid])),
  );
}

async function restoreTo(folder: string) {
  const source = new RecordSource();
  const backups = new FakeBackups();
  await backups.append(source.epochRecord(), source.membersRecord([]), ...source.entries(2));
  const file = join(directory, 'backup');
  await writeFile(file, await backupBytes(backups, null));
  const read = await readBackups(nodeFileSystem, [file]);
  await restoreStore({ backups: read, directory: folder, node: 'master', logName: null, until: null, sameLog: false });
}

(process.getuid?.() === 0 ? it : it.skip).each([
  ['a permission to bootstrap a log', writeBeginPermission, 'begin'],
  ['a restored log', restoreTo, 'store.json'],
])('%s that root writes belongs to the user of the folder', async (_, write, name) => {
  const folder = join(directory, 'master');
  await mkdir(folder);
  await chown(folder, NODE, NODE);
  await write(folder);
  const found = await owners(folder);
  expect(Object.keys(found)).toContain(name);
  expect(new Set(Object.values(found))).toEqual(new Set([NODE]));
});
