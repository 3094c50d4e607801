import { execFileSync } from 'node:child_process';
import { resolve } from 'node:path';
import { needing } from '#tests/support/requirements';

const ROOT = resolve(__dirname, '../../..');

needing('a Git clone')('every file is checked out with LF, except recordings, which are never converted', () => {
  const files = execFileSync('git', ['ls-files', '--eol'], { cwd: ROOT, encoding: 'utf8' }).trimEnd().split('\n');
  const expected = (line: string) => (line.includes('/releases/recorded/') ? 'attr/-text' : 'attr/text=auto eol=lf');
  expect(files.filter((line) => !line.includes(expected(line)))).toEqual([]);
});
