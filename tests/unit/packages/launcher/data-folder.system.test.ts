import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { hideFromGit, requireOwnFolder } from '#launcher/data-folder';
import { writeBeginPermission } from '#storage/write-begin-permission';
import { RECORDED } from '#tests/contract/releases/recording';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

let project: string;
let data: string;
beforeEach(() => {
  project = mkdtempSync(join(tmpdir(), 'rlog-project-'));
  data = join(project, 'data');
});
afterEach(() => rmSync(project, { recursive: true }));

function write(...names) {
  for (const name of names) {
    mkdirSync(dirname(join(data, name)), { recursive: true });
    writeFileSync(join(data, name), 'text');
  }
}

async function claim() {
  await requireOwnFolder(data);
  await hideFromGit(data, (text) => expect(text).toBeUndefined());
}

const restore = (folder) => runRlog(['restore', join(RECORDED, '0.9.0/whole.backup'), '--data', folder], {});
const OWN = [
  'log-id',
  'control.json',
  'lock',
  'logs/master.log',
  'broker/home/.erlang.cookie',
  'secondary-1/store.json',
];

test.each([
  'customers.csv',
  '.env',
  'control.json',
  '.gitignore',
  'logs/app.log',
  'broker/trades.csv',
  'master/customers.csv',
])('a first start refuses a folder with %s, names --data, and changes nothing', async (name) => {
  write(name);
  const before = readdirSync(data, { recursive: true });
  await expect(claim()).rejects.toThrow(new RegExp(`such as "${name.split('/')[0]}".*--data DIR`, 's'));
  expect(readdirSync(data, { recursive: true })).toEqual(before);
});

test.each([
  ['has served --memory', async () => write('logs/master.log')],
  ['was claimed by a start that failed', claim],
])('a folder that %s is refused once it has other files', async (_, prepare) => {
  await prepare();
  write('customers.csv');
  await expect(claim()).rejects.toThrow('such as "customers.csv"');
});

test("one node's folder is refused with where it belongs, so that its log is not left behind", async () => {
  await restore(data);
  await expect(claim()).rejects.toThrow(/holds the log of one node.*master/s);
});

test.each([
  ['is missing', async () => undefined],
  ['looks empty', async () => write('.DS_Store', '.gitkeep', 'lost+found/x')],
  ['has the permission of rlog begin', () => writeBeginPermission(join(data, 'master'))],
  ['has a log beside other files', async () => write('customers.csv', 'secondary-2/store.json')],
  ['has lost every node', async () => write('customers.csv', 'log-id')],
  ['has served --memory', async () => write('logs/master.log', 'control.json')],
  ['has a half-made broker', () => claim().then(() => write('broker/log/x'))],
  [
    'has a restored log and its backup',
    async () => {
      write('log.backup');
      await restore(join(data, 'master'));
    },
  ],
])('a folder that %s is used', async (_, prepare) => {
  await prepare();
  await claim();
  expect(readFileSync(join(data, '.gitignore'), 'utf8')).toContain('replicated log');
});

test("the user's own ignore file stays as it is", async () => {
  mkdirSync(data);
  writeFileSync(join(data, '.gitignore'), '*\r\n!.gitignore\r\n');
  await claim();
  expect(readFileSync(join(data, '.gitignore'), 'utf8')).toBe('*\r\n!.gitignore\r\n');
});

needing('a Git clone', describe)('git add .', () => {
  function added() {
    const git = (...args) => execFileSync('git', args, { cwd: project, encoding: 'utf8', stdio: 'pipe' });
    git('init');
    git('add', '.');
    return git('ls-files');
  }

  it('takes nothing of the folder', async () => {
    await claim();
    write(...OWN, 'master.old/store.json');
    expect(added()).toBe('');
  });

  it("still takes the user's files from a folder that they share with a log", async () => {
    write(...OWN, 'customers.csv');
    await claim();
    expect(added()).toBe('data/customers.csv\n');
  });

  it("takes nothing of a log whose folder has the user's own ignore file", async () => {
    write(...OWN, 'a.tmp');
    writeFileSync(join(data, '.gitignore'), '*.tmp');
    await claim();
    await claim();
    expect(added()).toBe('data/.gitignore\n');
    expect(readFileSync(join(data, '.gitignore'), 'utf8').match(/replicated log/g)).toHaveLength(1);
  });
});
