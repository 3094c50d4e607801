/** Skips tests that need what an archive, Windows or an ordinary user lacks. Each title gets the reason. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';

const ROOT = resolve(__dirname, '../..');
const FIRST_RELEASE = '8ae4093';

const git = (...args: string[]) => spawnSync('git', args, { cwd: ROOT, stdio: 'ignore' }).status === 0;

/** A container may name a free loop device and still lack its file. */
function canAttachLoopDevice(): boolean {
  const { status, stdout } = spawnSync('losetup', ['--find'], { encoding: 'utf8' });
  return status === 0 && existsSync(stdout.trim());
}

const IS_AVAILABLE = {
  'POSIX signals': () => process.platform !== 'win32',
  "Linux's /proc": () => process.platform === 'linux',
  'fsync of folders': () => process.platform !== 'win32',
  'bash, curl and the script of util-linux': () =>
    spawnSync('script', ['-qec', 'bash -c "curl --version"', '/dev/null'], { stdio: 'ignore' }).status === 0,
  'bash and jq': () =>
    process.env.REQUIRE_JQ === '1' || spawnSync('bash', ['-c', 'jq --version'], { stdio: 'ignore' }).status === 0,
  root: () => process.getuid?.() === 0,
  'a loop device': () => process.getuid?.() === 0 && canAttachLoopDevice(),
  'a Git clone': () => git('ls-files', '--error-unmatch', 'package.json'),
  'the full Git history': () => git('cat-file', '-e', `${FIRST_RELEASE}^{commit}`),
};

/** Returns `declare`, which is `test` or `describe`, or else its skipping form. */
export function needing(requirement: keyof typeof IS_AVAILABLE, declare = test) {
  if (IS_AVAILABLE[requirement]()) return declare;
  const withReason =
    (skip) =>
    (title: string, ...rest) =>
      skip(`${title} (skipped: needs ${requirement})`, ...rest);
  return Object.assign(withReason(declare.skip), { each: (rows) => withReason(declare.skip.each(rows)) });
}
