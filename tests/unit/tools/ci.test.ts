/** Runs .ci/run with stand-ins for npm and the installers. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const PASSES = 'echo "2 passed, 0 failed"';

test.each([
  ['both tiers pass', 'true', PASSES, 0, '5 passed, 0 failed'],
  ['tests fail', 'true', 'echo "1 passed, 2 failed, 4 skipped"; exit 1', 1, '4 passed, 2 failed'],
  ['a tier crashes after its counts', 'true', `${PASSES}; exit 1`, 1, '5 passed, 1 failed'],
  ['a tier prints no counts', 'true', 'true', 1, '3 passed, 1 failed'],
  ['npm ci fails', 'exit 1', PASSES, 1, '0 passed, 1 failed'],
])('the last line and exit code when %s', (_, install, quick, code, last) => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-ci-'));
  const bin = join(root, '.ci');
  const script = (name: string, text: string) =>
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  mkdirSync(bin);
  copyFileSync(join(__dirname, '../../../.ci/run'), join(bin, 'run'));
  const installers = ['docker-engine', 'browser', 'postgres', 'promtool', 'proxies', 'rabbitmq-4', 'network-tools'];
  for (const name of ['docker', 'powershell', 'python', 'runtimes', ...installers]) script(name, 'true');
  // Docker is hidden from the quick tier only, and the installed tools are required.
  const system =
    '[ -z "$DOCKER_HOST" ] && [ "$REQUIRE_HOSTS$REQUIRE_POSTGRES" = 11 ] && [ -n "$RLOG_TEST_RABBITMQ_4" ] && echo "3 passed, 0 failed"';
  script('npm', `case $1 in ci) ${install};; test) [ -n "$DOCKER_HOST" ] && ${quick};; run) ${system};; esac`);
  const env = { PATH: `${bin}:${process.env.PATH}` };
  const { status, stdout } = spawnSync('bash', [join(bin, 'run')], { env, encoding: 'utf8' });
  rmSync(root, { recursive: true });
  expect([status, stdout.trimEnd().split('\n').at(-1)]).toEqual([code, last]);
});
