/** Runs .ci/run with stand-ins for npm and the installers. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PROJECTS } from '#tools/test-runner/plan';

const ROOT = join(__dirname, '../../..');
const PASSES = 'echo "2 passed, 0 failed"';

function runCi(args: string[], { install = 'true', quick = PASSES, system = PASSES, installers = {} } = {}) {
  const root = mkdtempSync(join(tmpdir(), 'rlog ci '));
  const bin = join(root, '.ci');
  const script = (name: string, text: string) =>
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  mkdirSync(bin);
  for (const name of readdirSync(join(ROOT, '.ci'))) script(name, installers[name] ?? `echo "installs ${name}"`);
  copyFileSync(join(ROOT, '.ci/run'), join(bin, 'run'));
  script('docker', 'true');
  script('npm', `echo "npm $*"; case $1 in ci) ${install};; test) ${quick};; run) ${system};; esac`);
  const env = { PATH: `${bin}:${process.env.PATH}`, TMPDIR: root };
  const { status, stdout, stderr, error } = spawnSync('bash', [join(bin, 'run'), ...args], {
    env,
    encoding: 'utf8',
    timeout: 50_000,
  });
  rmSync(root, { recursive: true });
  if (error) throw error;
  const after = (word: string) => [...stdout.matchAll(new RegExp(`^${word} (.*)`, 'gm'))].map(([, rest]) => rest);
  return {
    status,
    stdout,
    stderr,
    last: stdout.trimEnd().split('\n').at(-1),
    npm: after('npm'),
    tools: after('installs'),
  };
}

test.each([
  ['both tiers pass', {}, 0, '4 passed, 0 failed'],
  ['tests fail', { quick: 'echo "1 passed, 2 failed, 4 skipped"; exit 1' }, 1, '3 passed, 2 failed'],
  ['a tier crashes after its counts', { quick: `${PASSES}; exit 1` }, 1, '4 passed, 1 failed'],
  ['a tier prints no counts', { quick: 'true' }, 1, '2 passed, 1 failed'],
  [
    'npm ci fails during a download',
    { install: 'exit 1', installers: { promtool: 'sleep 99' } },
    1,
    '0 passed, 1 failed',
  ],
])('the last line and exit code when %s', (_, scripts, status, last) => {
  expect(runCi([], scripts)).toMatchObject({ status, last });
});

test('Docker is hidden from the quick stage only, and the tools that were installed are required', () => {
  const quick = `[ -n "$DOCKER_HOST" ] && ${PASSES}`;
  const system = `[ "$DOCKER_HOST,$REQUIRE_HOSTS,$REQUIRE_POSTGRES,$REQUIRE_BROWSER" = ,1,1, ] && [ -d "$RLOG_TEST_RABBITMQ_4" ] && ${PASSES}`;
  const installers = { browser: 'false', 'rabbitmq-4': 'mkdir "$1"' };
  expect(runCi([], { quick, system, installers }).last).toBe('4 passed, 0 failed');
});

test.each([
  [[], ['test', `run test:system -- ${PROJECTS.join(' ')}`], expect.arrayContaining(['promtool', 'browser'])],
  [['quick'], ['test'], []],
  [['compose', 'pure'], ['run test:system -- compose pure'], ['promtool', 'docker-engine']],
  [['hosts'], ['run test:system -- hosts'], ['rabbitmq-4', 'network-tools']],
  [['release'], ['run test:release'], expect.arrayContaining(['docker-engine', 'browser', 'network-tools'])],
])('the stages %j run %j, with their own tools', (stages, commands, tools) => {
  expect(runCi(stages)).toMatchObject({ status: 0, npm: ['ci', ...commands], tools });
});

test('the release stage requires Docker and the hosts even if their installation failed', () => {
  const system = `[ "$REQUIRE_DOCKER,$REQUIRE_HOSTS" = 1,1 ] && ${PASSES}`;
  const installers = { 'docker-engine': 'false', 'rabbitmq-4': 'false' };
  expect(runCi(['release'], { system, installers }).last).toBe('2 passed, 0 failed');
});

test('a stage has its wall time and CPU time printed', () => {
  expect(runCi(['quick']).stdout).toMatch(/^ +\d+ s +\d+ s quick$/m);
});

test('an unknown stage is refused before anything runs', () => {
  const stderr = expect.stringMatching(/no stage host\..*hosts/s);
  expect(runCi(['quick', 'host'])).toMatchObject({ status: 2, stdout: '', stderr });
});

test('the workflow has a job for every stage', () => {
  const workflow = readFileSync(join(ROOT, '.github/workflows/ci.yml'), 'utf8');
  expect(workflow).toContain(`stage: [quick, ${PROJECTS.join(', ')}]`);
});
