/** Windows refuses to replace a file that is open. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { nodeFileSystem } from '#storage/disk/io/file-system';

const { platform } = process;

afterEach(() => {
  Object.defineProperty(process, 'platform', { value: platform });
  jest.restoreAllMocks();
});

test('a file is replaced although a reader has it open for a moment', async () => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'rlog-rename-'));
  try {
    const [from, to] = [join(directory, 'new'), join(directory, 'old')];
    fs.writeFileSync(from, 'new');
    fs.writeFileSync(to, 'old');
    const reader = fs.openSync(to, 'r');
    Object.defineProperty(process, 'platform', { value: 'win32' });
    jest.spyOn(fs.promises, 'rename').mockImplementationOnce(async () => {
      fs.closeSync(reader);
      throw Object.assign(new Error('in use'), { code: 'EPERM' });
    });
    await nodeFileSystem.rename(from, to);
    expect(fs.readFileSync(to, 'utf8')).toBe('new');
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});

test.each([
  ['win32', 'EPERM', 9],
  ['win32', 'ENOENT', 1],
  ['linux', 'EPERM', 1],
])('on %s a lasting %s is reported after attempt %i', async (system: string, code: string, attempts: number) => {
  Object.defineProperty(process, 'platform', { value: system });
  const rename = jest.spyOn(fs.promises, 'rename').mockRejectedValue(Object.assign(new Error(code), { code }));
  await expect(nodeFileSystem.rename('new', 'old')).rejects.toMatchObject({ code });
  expect(rename).toHaveBeenCalledTimes(attempts);
});

test.each([
  ['remove', 'unlink'],
  ['removeDirectory', 'rmdir'],
] as const)('on Windows, %s is retried while the path is in use', async (operation, call) => {
  Object.defineProperty(process, 'platform', { value: 'win32' });
  const busy = Object.assign(new Error('in use'), { code: 'EBUSY' });
  const attempts = jest.spyOn(fs.promises, call).mockRejectedValueOnce(busy).mockResolvedValueOnce();
  await nodeFileSystem[operation]('old');
  expect(attempts).toHaveBeenCalledTimes(2);
});

test.each([
  ['win32', ['vote']],
  ['linux', []],
])('on %s a rename syncs these files under their new name: %j', async (system: string, expected: string[]) => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'rlog-rename-'));
  try {
    fs.writeFileSync(join(directory, 'vote.new'), '');
    fs.mkdirSync(join(directory, 'folder.new'));
    Object.defineProperty(process, 'platform', { value: system });
    const synced = [];
    const { open } = fs.promises;
    jest
      .spyOn(fs.promises, 'open')
      .mockImplementation(async (path, flags) =>
        Object.assign(await open(path, flags), { sync: async () => synced.push(basename(path)) }),
      );
    for (const name of ['vote', 'folder'])
      await nodeFileSystem.rename(join(directory, `${name}.new`), join(directory, name));
    expect(synced).toEqual(expected);
  } finally {
    fs.rmSync(directory, { recursive: true });
  }
});
