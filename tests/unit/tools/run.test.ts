/** The entry of all scripts, as a process. */
import { spawnSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { ROOT } from '#tools/build';

const ENTRY = 'tools/run.js';

let checkout: string;

/** A checkout that has one program, and no packages. */
beforeEach(() => {
  checkout = mkdtempSync(join(tmpdir(), 'rlog-run-'));
  mkdirSync(join(checkout, dirname(ENTRY), 'test-runner'), { recursive: true });
  for (const file of [ENTRY, 'package.json']) copyFileSync(join(ROOT, file), join(checkout, file));
});

afterEach(() => rmSync(checkout, { recursive: true, force: true }));

function run(root: string, args: readonly string[]) {
  const { pid, status, stdout, stderr } = spawnSync(process.execPath, [join(root, ENTRY), ...args], {
    encoding: 'utf8',
  });
  return { pid, status, stdout, stderr };
}

test.each([
  ['tools/start.ts', ''],
  ['tools/test-runner/main.ts', '0 passed, 1 failed\n'],
])('without the development packages %s does not run, and what to do is said', (program, stdout) => {
  writeFileSync(join(checkout, program), 'process.stdout.write("ran");');
  const { status, stderr, ...said } = run(checkout, [program]);
  expect([status, said.stdout]).toEqual([1, stdout]);
  expect(stderr).toContain('npm ci --include=dev');
});

test('a Node that is too old is named, with the one that is needed', () => {
  writeFileSync(join(checkout, 'package.json'), '{"engines": {"node": ">=100.2.0"}}');
  const stderr = `This is Node ${process.versions.node}, and >=100.2.0 is needed.\n`;
  expect(run(checkout, [ENTRY])).toMatchObject({ status: 1, stdout: '', stderr });
});

test('an earlier release of the needed major version is not refused', () => {
  const major = Number.parseInt(process.versions.node, 10);
  writeFileSync(join(checkout, 'package.json'), `{"engines": {"node": ">=${major}.999.0"}}`);
  expect(run(checkout, [ENTRY]).stderr).toContain('The packages are not installed');
});

test('a program in TypeScript runs in the same process, with its own arguments and exit code', () => {
  const program = join(checkout, 'program.ts');
  writeFileSync(
    program,
    'const pid: number = process.pid; console.log(pid, process.argv[1], process.argv[2]); process.exitCode = 7;',
  );
  const { pid, ...ended } = run(ROOT, [program, '--a']);
  expect(ended).toEqual({ status: 7, stdout: `${pid} ${program} --a\n`, stderr: '' });
});

test('npm run transcript refuses an unknown page', () => {
  const stderr =
    'no page is named x; there are readme, tutorial, guide, tour, api, cli, docker, operations, console, lab, pictures\n';
  expect(run(ROOT, ['tools/transcripts/main.ts', 'x'])).toMatchObject({ status: 2, stdout: '', stderr });
});
