/** The modes of the folders that a node or a restore creates, under the usual umask. */
import { chmodSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openLogStore } from '#storage/open';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { RECORDED } from '#tests/contract/releases/recording';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'rlog-modes-'));
  chmodSync(root, 0o755);
});
afterEach(() => rmSync(root, { recursive: true }));

const modeOf = (path) => (statSync(path).mode & 0o777).toString(8);

async function open(dataDir) {
  const { store } = await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null });
  await store.close();
}

async function restore(dataDir) {
  const backup = join(RECORDED, '0.9.0', 'trimmed.backup');
  expect(await runRlog(['restore', backup, '--data', dataDir], {})).toMatchObject({ code: 0 });
}

needing('POSIX signals', describe).each([
  ['a node', open],
  ['a restore', restore],
  ['rlog begin', writeBeginPermission],
])('%s', (_, create) => {
  it('creates only private folders, and leaves the mode of their parent', async () => {
    await create(join(root, 'data', 'master'));
    const paths = readdirSync(root, { recursive: true }).map((name) => join(root, name));
    const folders = paths.filter((path) => statSync(path).isDirectory());
    expect(folders.length).toBeGreaterThanOrEqual(2);
    expect([modeOf(root), ...new Set(folders.map(modeOf))]).toEqual(['755', '700']);
  });

  it('leaves the mode of an existing data folder', async () => {
    await create(root);
    expect(modeOf(root)).toBe('755');
  });
});
