import { spawnSync } from 'node:child_process';
import { join } from 'node:path';

const ROOT = join(__dirname, '../../../..');

function rlog(...args: string[]) {
  const command = ['tools/run.js', 'packages/cli/main.ts', ...args];
  return spawnSync(process.execPath, command, { cwd: ROOT, encoding: 'utf8', timeout: 120_000 });
}

test.each([[['up', '--help']], [['help', 'up']], [['--help', 'up']], [['--data', 'lab', 'up', '--help']]])(
  'rlog %j explains rlog up',
  (args) => {
    expect(rlog(...args)).toMatchObject({ status: 0, stdout: expect.stringContaining('--secondaries') });
  },
);

test('an option before the name of a program is refused by that program', () => {
  expect(rlog('--json', 'lab')).toMatchObject({ status: 2, stderr: expect.stringContaining('unknown option --json') });
});
