/** The package as its users get it: packed, unpacked beside its dependencies, and used in each way. */
import { execFile } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { VERSION } from '#process/version';

/** A build may be part of it. */
jest.setTimeout(120_000);

const ROOT = resolve(__dirname, '../..');
const tool = (path: string) => join(ROOT, 'node_modules/.bin', path);

interface Manifest {
  readonly bin: Readonly<Record<string, string>>;
  readonly exports: Readonly<Record<string, string | Readonly<Record<string, string>>>>;
}

/** An empty project that the package is installed in. */
let project: string;
let installed: string;
let manifest: Manifest;

/** Standard output of a command in the project; rejects with all that it said when it fails. */
async function run(command: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)(command, args, { cwd: project })).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout?: string; readonly stderr?: string };
    throw new Error(`${command} ${args.join(' ')}\n${stdout}${stderr}`, { cause: error });
  }
}

beforeAll(async () => {
  project = mkdtempSync(join(tmpdir(), 'rlog-package-'));
  installed = join(project, 'node_modules/replicated-log');
  mkdirSync(installed, { recursive: true });
  writeFileSync(join(project, 'package.json'), '{"private": true}');
  await promisify(execFile)('npm', ['pack', '--pack-destination', project], { cwd: ROOT });
  await run('tar', '-xzf', `replicated-log-${VERSION}.tgz`, '--strip-components=1', '-C', installed);
  // What `npm install` adds: the dependencies, and links to the programs.
  symlinkSync(join(ROOT, 'node_modules'), join(installed, 'node_modules'));
  mkdirSync(join(project, 'node_modules/.bin'));
  manifest = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as Manifest;
  for (const [name, path] of Object.entries(manifest.bin)) {
    symlinkSync(join(installed, path), join(project, 'node_modules/.bin', name));
    chmodSync(join(installed, path), 0o755);
  }
});

afterAll(() => rmSync(project, { recursive: true, force: true }));

it('has every file that package.json names, what a cluster needs, and no sources', async () => {
  const exported = Object.values(manifest.exports).flatMap((to) => (typeof to === 'string' ? to : Object.values(to)));
  const named = [...exported, ...Object.values(manifest.bin)];
  const needed = [
    'dist/packages/launcher/main.js',
    'dist/services/master/main.js',
    'rabbitmq/rabbitmq.conf',
    'LICENSE',
  ];
  expect([...named, ...needed].filter((path) => !existsSync(join(installed, path)))).toEqual([]);
  const files = (await run('tar', '-tzf', `replicated-log-${VERSION}.tgz`)).trimEnd().split('\n');
  expect(files.filter((path) => /(?<!\.d)\.ts$|\.map$|\/tests?\//.test(path))).toEqual([]);
});

it('is imported and required in Node as the same classes', async () => {
  const script = `
    import { createRequire } from 'node:module';
    import { RefusedError, RlogClient } from 'replicated-log';
    import { startLog } from 'replicated-log/testing';
    const required = createRequire(import.meta.url)('replicated-log/client');
    console.log(required.RlogClient === RlogClient, required.RefusedError === RefusedError, typeof startLog);`;
  writeFileSync(join(project, 'node.mjs'), script);
  expect(await run('node', 'node.mjs')).toBe('true true function\n');
});

it('has types for Node and for bundlers', async () => {
  const script = `
    import { type Receipt, RefusedError, RlogClient } from 'replicated-log';
    import { startLog } from 'replicated-log/testing';
    export const append = (log: RlogClient): Promise<Receipt> => log.append('hello', { w: 'majority' });
    export const appendUntil = (log: RlogClient, signal?: AbortSignal) => log.append('hello', { signal });
    export const kindOf = (error: unknown): string => (error instanceof RefusedError ? error.kind : '');
    export const stop = async (): Promise<void> => (await startLog({ secondaries: 1 })).dispose();
    // @ts-expect-error: urls must be given
    new RlogClient({});`;
  writeFileSync(join(project, 'types.mts'), script);
  // Checks our declarations, and not those of the language.
  const strict = ['--strict', '--exactOptionalPropertyTypes'];
  const options = ['--noEmit', ...strict, '--skipDefaultLibCheck', '--target', 'es2022', '--lib', 'es2022,dom'];
  const check = (...module: string[]) => run(tool('tsc'), ...options, ...module, 'types.mts');
  await Promise.all([check('--module', 'node16'), check('--module', 'esnext', '--moduleResolution', 'bundler')]);
});

it('is bundled for a browser, with nothing of Node', async () => {
  const script = `
    import { RlogClient } from 'replicated-log';
    console.log(typeof new RlogClient({ urls: ['http://127.0.0.1:8000'] }).append);`;
  writeFileSync(join(project, 'page.mjs'), script);
  // For a browser esbuild refuses modules of Node.
  await run(tool('esbuild'), 'page.mjs', '--bundle', '--platform=browser', '--format=esm', '--outfile=bundle.mjs');
  expect(await run('node', 'bundle.mjs')).toBe('function\n');
});

it('a build makes the programs executable: in a clone npx runs these files', async () => {
  const programs = Object.values(manifest.bin).map((path) => join(ROOT, path));
  for (const program of programs) chmodSync(program, 0o644);
  await promisify(execFile)('npm', ['run', 'build'], { cwd: ROOT });
  expect(programs.map((program) => statSync(program).mode & 0o777)).toEqual(programs.map(() => 0o755));
});

it('runs as npx rlog', async () => {
  expect(await run('npx', '--no', '--', 'rlog', '--version')).toBe(`${VERSION}\n`);
});
