import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative, resolve } from 'node:path';

const ROOT = resolve(__dirname, '../../../..');

const node = (args: string[], env = {}) =>
  spawnSync(process.execPath, args, { cwd: ROOT, encoding: 'utf8', env: { ...process.env, ...env }, timeout: 120_000 });

function filesOf(RLOG_TEST_TIER: string, ...projects: string[]) {
  const args = ['node_modules/jest/bin/jest.js', '--listTests', '--json', '--selectProjects', ...projects];
  return JSON.parse(node(args, { RLOG_TEST_TIER }).stdout);
}

test('every test file is in exactly one tier', () => {
  const all = readdirSync(join(ROOT, 'tests'), { recursive: true, encoding: 'utf8' })
    .filter((file) => /\.test\.\w+$/.test(file))
    .map((file) => join(ROOT, 'tests', file));
  const tiers = [
    ...filesOf('quick', 'pure', 'integration'),
    ...filesOf('system', 'pure', 'integration', 'compose', 'hosts'),
    ...filesOf('release', 'pure', 'integration', 'compose', 'hosts'),
  ];
  expect(tiers.sort()).toEqual(all.sort());
});

test('a folder with special characters in its name has the same quick tier', () => {
  const copy = realpathSync(mkdtempSync(join(tmpdir(), 'лог (1) [c++] {a,b} $')));
  try {
    for (const path of ['package.json', 'jest.config.js', 'tests'])
      cpSync(join(ROOT, path), join(copy, path), { recursive: true, filter: (file) => !file.endsWith('recorded') });
    symlinkSync(join(ROOT, 'node_modules'), join(copy, 'node_modules'), 'junction');
    const quickIn = (root: string) =>
      filesOf('quick', 'pure', 'integration', '--config', join(root, 'jest.config.js')).map((file) =>
        relative(root, file),
      );
    expect(quickIn(copy).sort()).toEqual(quickIn(ROOT).sort());
  } finally {
    rmSync(copy, { recursive: true });
  }
});

test('a run without tests fails', () => {
  const { status, stdout } = node(['tools/run.js', 'tools/test-runner/main.ts', 'unit', 'no-such-test']);
  expect([status, stdout]).toEqual([1, expect.stringMatching(/no test was run\s+0 passed, 1 failed\n$/)]);
});

test('a run leaves the time of each test file in the file that it names', () => {
  const { stdout } = node(['tools/run.js', 'tools/test-runner/main.ts', 'unit', 'test-runner/(plan|jest-counts)']);
  const [, file] = /Slowest files \(all are in (.*)\)/.exec(stdout);
  const lines = readFileSync(join(ROOT, file), 'utf8').trimEnd().split('\n');
  expect(lines.map((line) => /^ *\d+\.\d s tests.*\W([a-z]+)\.test\.ts$/.exec(line)?.[1]).sort()).toEqual([
    'counts',
    'plan',
  ]);
});

test('the jest configuration hides an exported broker, but not the one for tests', () => {
  const env = { AMQP_URL: 'a', MANAGEMENT_URL: 'b', RLOG_TEST_BROKER_URL: 'c' };
  const print = `${JSON.stringify(Object.keys(env))}.filter((name) => name in process.env).join()`;
  expect(node(['--require', './jest.config.js', '--print', print], env).stdout).toBe('RLOG_TEST_BROKER_URL\n');
});
