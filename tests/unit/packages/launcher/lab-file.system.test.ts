import {
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { copyLabFile } from '#launcher/lab-file';

const lab = (version) => `<!doctype html><meta name="generator" content="rlog lab">${version}`;

let folder: string;
let from: string;
let to: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-lab-file-'));
  [from, to] = [join(folder, 'built.html'), join(folder, 'lab.html')];
  writeFileSync(from, lab('new'));
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ['a missing file', () => undefined],
  ['an empty file', () => writeFileSync(to, '')],
  ['an earlier lab file', () => writeFileSync(to, lab('old, and longer'))],
])('the lab takes the place of %s', async (_, prepare) => {
  prepare();
  await copyLabFile({ from, to });
  expect(readFileSync(to, 'utf8')).toBe(lab('new'));
  expect(readdirSync(folder).sort()).toEqual(['built.html', 'lab.html']);
});

test('a link to an earlier lab file stays a link', async () => {
  writeFileSync(join(folder, 'target.html'), lab('old'));
  symlinkSync('target.html', to);
  await copyLabFile({ from, to });
  expect([lstatSync(to).isSymbolicLink(), readFileSync(to, 'utf8')]).toEqual([true, lab('new')]);
});

test('any other file is refused and kept', async () => {
  writeFileSync(to, '<h1>My course</h1>');
  await expect(copyLabFile({ from, to })).rejects.toThrow(`${to} cannot be used: it exists, and is not a lab file`);
  expect(readFileSync(to, 'utf8')).toBe('<h1>My course</h1>');
});

test('a folder, and a file in a missing folder, are refused with the cause', async () => {
  mkdirSync(to);
  await expect(copyLabFile({ from, to })).rejects.toThrow('it is a folder');
  await expect(copyLabFile({ from, to: join(to, 'a/b.html') })).rejects.toThrow('there is no such file or folder');
  expect(readdirSync(to)).toEqual([]);
});
