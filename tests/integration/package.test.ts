/**
 * The packages as users get them: installed by npm into empty projects, with their own dependencies.
 * They are built in a copy of the working tree, never in the dist/ that other tests run from.
 */

import { execFile } from 'node:child_process';
import {
  chmodSync,
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { VERSION } from '#process/version';
import { beyondCi, beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { referencesOf } from '#tests/support/links';
import { projectFiles } from '#tests/support/project-files';
import { withQuietTerminals } from '#tests/support/quiet-terminals';
import { makePlace, NpmStart, removePlace } from '#tests/support/real/npm-start';
import { awaitGone } from '#tests/support/real/processes';
import { needing } from '#tests/support/requirements';
import { followGuide, guidePage } from '#tools/transcripts/guide';
import { blockOf, fenced } from '#tools/transcripts/replay';

/** An installation from git installs the development packages and builds: two minutes of a core that others share. */
jest.setTimeout(1_200_000);

const it = needing('a Git clone');

const ROOT = resolve(__dirname, '../..');
const tool = (path: string) => join(ROOT, 'node_modules/.bin', path);
/** TypeScript 7 is faster, but has dropped the resolution node10. */
const tsc = (resolution: string) => join(ROOT, `node_modules/typescript${resolution === 'node10' ? '' : '-7'}/bin/tsc`);
const manifest: {
  bin: Record<string, string>;
  exports: object;
  devDependencies: Record<string, string>;
} = require('../../package.json');

const pathsIn = (to: object | string): string[] => (typeof to === 'string' ? [to] : Object.values(to).flatMap(pathsIn));

let scratch: string;
/** `source` is the copy of the working tree; the others are projects, named by what they install. */
type Folder = 'source' | 'tarball' | 'git' | 'client' | 'production';
const INSTALLS: readonly Folder[] = ['tarball', ...beyondCiSample<Folder>('git')];
const pathOf = (folder: Folder, ...below: string[]) => join(scratch, folder, ...below);

/** Standard output of a command; rejects with all its output when it fails. */
async function run(folder: Folder, command: string, ...args: string[]): Promise<string> {
  // In a git hook, GIT_DIR and GIT_INDEX_FILE name the real repository.
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('GIT_')));
  try {
    return (await promisify(execFile)(command, args, { cwd: pathOf(folder), env })).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { readonly stdout?: string; readonly stderr?: string };
    throw new Error(`${command} ${args.join(' ')}\n${stdout}${stderr}`, { cause: error });
  }
}

const evaluate = (folder: Folder, script: string) => run(folder, 'node', '--input-type=module', '-e', script);

async function commitWorkingTree() {
  mkdirSync(pathOf('source'));
  const git = (...args: string[]) => run('source', 'git', ...args);
  const files = await git('-C', ROOT, 'ls-files', '-z', '--cached', '--others', '--exclude-standard');
  for (const file of files.split('\0'))
    if (file !== '' && existsSync(join(ROOT, file))) cpSync(join(ROOT, file), pathOf('source', file));
  await git('init');
  await git('add', '.');
  await git('-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '--no-gpg-sign', '-qnm', 'copy');
}

async function install(folder: Folder, spec: string) {
  mkdirSync(pathOf(folder));
  writeFileSync(pathOf(folder, 'package.json'), '{"private": true}');
  await run(folder, 'npm', 'install', '--prefer-offline', '--no-audit', '--allow-git=all', spec);
}

beforeAll(async () => {
  scratch = mkdtempSync(join(tmpdir(), 'rlog-package-'));
  await commitWorkingTree();
  symlinkSync(join(ROOT, 'node_modules'), pathOf('source', 'node_modules'));
  await run('source', 'npm', 'pack');
  await run('source', 'npm', 'run', 'pack:client');
  await install('tarball', pathOf('source', `replicated-log-${VERSION}.tgz`));
  await install('client', pathOf('source', `replicated-log-client-${VERSION}.tgz`));
  if (INSTALLS.includes('git')) await install('git', `git+${pathToFileURL(pathOf('source'))}`);
});

afterAll(() => rmSync(scratch, { recursive: true, force: true }));

describe.each(INSTALLS)('installed from %s', (folder) => {
  it('has every file that package.json or the manual names, and no sources', () => {
    const installed = pathOf(folder, 'node_modules/replicated-log');
    const exported = pathsIn(manifest.exports);
    const programs = ['master', 'secondary'].map((name) => `dist/services/${name}/main.js`);
    const others = ['dist/console/index.html', 'rabbitmq/rabbitmq.conf', 'LICENSE', 'CHANGELOG.md', 'docs/client.md'];
    const viewer = ['api-docs.js', 'swagger-ui-bundle.js', 'LICENSE', 'NOTICE'].map((name) => `dist/api-docs/${name}`);
    const units = ['@.service', '-backup.service', '-backup.timer'].map((end) => `ops/systemd/replicated-log${end}`);
    const needed = [...units, ...viewer, ...exported, ...Object.values(manifest.bin), ...programs, ...others];
    expect(needed.filter((path) => !existsSync(join(installed, path)))).toEqual([]);
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' }).filter(
      (path) => !path.startsWith('node_modules'),
    );
    expect(files.filter((path) => /(?<!\.d)\.ts$|\.map$|(^|\/)tests?\//.test(path))).toEqual([]);
  });

  it('has every file of ops/ and rabbitmq/ that the manual links to', () => {
    const pages = projectFiles(ROOT, 'docs').filter((path) => path.endsWith('.md'));
    const linked = pages.flatMap((page) => referencesOf(ROOT, page)).filter((path) => /^(ops|rabbitmq)\b/.test(path));
    expect(linked).toEqual(expect.arrayContaining(['ops/prometheus/rules.yml', 'rabbitmq/container.conf']));
    expect(linked.filter((path) => !existsSync(pathOf(folder, 'node_modules/replicated-log', path)))).toEqual([]);
  });

  it('runs a log, to which its client and the standalone client append', async () => {
    expect(await run(folder, 'npx', '--no', '--', 'replicated-log', '--help')).toContain('--secondaries');
    const place = await makePlace();
    const program = [pathOf(folder, 'node_modules/.bin/replicated-log')];
    const log = new NpmStart(place, ['--secondaries=1'], {
      program,
      env: { AMQP_URL: process.env.RLOG_TEST_AMQP_URL },
    });
    const url = `http://127.0.0.1:${place.port}`;
    const append = (name: string) => `
      import { RlogClient } from '${name}';
      const client = new RlogClient({ urls: ['${url}'] });
      const { seq } = await client.append('by ${name}');
      for await (const { entry } of client.tail({ from: seq })) { console.log(entry.message); break; }`;
    try {
      await log.isUp();
      expect(await evaluate(folder, append('replicated-log'))).toBe('by replicated-log\n');
      expect(await evaluate('client', append('replicated-log-client'))).toBe('by replicated-log-client\n');
      expect(await run(folder, 'npx', '--no', '--', 'rlog', 'get', '2', '--url', url)).toContain(
        'by replicated-log-client',
      );
    } finally {
      const { started } = log;
      log.signal('SIGTERM');
      await log.ended();
      await awaitGone(started, 30_000);
      await removePlace(place, [log]);
    }
  });
});

it('is imported and required in Node as the same classes', async () => {
  const script = `
    import { createRequire } from 'node:module';
    import { RefusedError, RlogClient } from 'replicated-log';
    import { startLog } from 'replicated-log/testing';
    const required = createRequire(import.meta.url)('replicated-log/client');
    console.log(required.RlogClient === RlogClient, required.RefusedError === RefusedError, typeof startLog);`;
  expect(await evaluate('tarball', script)).toBe('true true function\n');
});

beyondCi(it)('rlog demo plays steps of the exercise', async () => {
  const rlog = pathOf('tarball', 'node_modules/.bin/rlog');
  const env = { ...process.env, AMQP_URL: process.env.RLOG_TEST_AMQP_URL };
  const { stdout } = await promisify(execFile)(rlog, ['demo', 'echo', 'retry'], { cwd: pathOf('tarball'), env });
  expect(stdout).toContain('2 of 2 steps passed');
});

beyondCi(needing('bash, curl and the script of util-linux'))(
  'the guide, followed in order from the tarball, compiles under strict and shows what it prints',
  async () => {
    const place = await makePlace(4);
    const cwd = place.dataDir;
    const tarball = `replicated-log-${VERSION}.tgz`;
    cpSync(pathOf('source', tarball), join(cwd, tarball));
    const { RLOG_TEST_AMQP_URL: AMQP_URL } = process.env;
    const env = { ...process.env, AMQP_URL, LOG_NAME: place.logName, npm_config_prefer_offline: 'true' };
    const page = guidePage()
      .replace(/\b800([012])\b/g, (_, node) => `${place.port + Number(node)}`)
      .replace(/\b3000\b/g, `${place.port + 3}`)
      .replace(/^npx replicated-log$/m, `$& --port ${place.port}`);
    // Times, the seqs behind a consumer's positions, the fastest secondary and Node's summary differ.
    const stable = (text: string) =>
      text.replace(/ \([\d.]+ms\)|(?<=^Entry )\d+|(?<= is on master).*|^ℹ (?!pass|fail).*\n/gm, '');
    await withQuietTerminals(async () => {
      expect(page).toContain('"strict": true');
      const made = Object.entries(await followGuide({ cwd, env, shown: (text) => text.trimEnd() }, page));
      expect(made.map(([, text]) => stable(fenced(text)))).toEqual(made.map(([mark]) => stable(blockOf(page, mark))));
      expect(made.at(-1)?.[1]).toMatch(/pass 1\n.*fail 0/);
    }).finally(() => removePlace(place, []));
  },
);

it('rlog lab serves the lab', async () => {
  const lab = execFile(pathOf('tarball', 'node_modules/.bin/rlog'), ['lab', '--port', '0']);
  try {
    const line = await new Promise<string>((printed, exited) => lab.once('exit', exited).stdout?.once('data', printed));
    const page = await fetch(line.slice(line.indexOf('http')), { headers: { accept: 'text/html' } });
    expect(await page.text()).toContain('<script');
  } finally {
    lab.kill();
  }
});

const TESTING = `
  import { startLog } from 'replicated-log/testing';
  export const client = async (): Promise<RlogClient> => (await startLog({ secondaries: 1 })).client;`;

describe.each([
  ['replicated-log', 'tarball', TESTING],
  ['replicated-log-client', 'client', ''],
] as const)('%s', (name, folder, more) => {
  it.each([
    ['node16', 'node16', 'types.mts'],
    ['esnext', 'bundler', 'types.mts'],
    ['commonjs', 'node10', 'types.ts'],
  ])('has types for module %s with resolution %s', async (module, resolution, file) => {
    const script = `
      import { type Receipt, RefusedError, RlogClient } from '${name}';
      export const append = (log: RlogClient): Promise<Receipt> => log.append('hello', { w: 'majority' });
      export const appendUntil = (log: RlogClient, signal?: AbortSignal) => log.append('hello', { signal });
      export const kindOf = (error: unknown): string => (error instanceof RefusedError ? error.kind : '');
      // @ts-expect-error: urls must be given
      new RlogClient({});`;
    writeFileSync(pathOf(folder, file), script + more);
    // Checks our declarations, and not those of the language.
    const strict = ['--strict', '--exactOptionalPropertyTypes', '--skipDefaultLibCheck', '--ignoreDeprecations', '6.0'];
    const target = ['--target', 'es2022', '--lib', 'es2022,dom', '--module', module, '--moduleResolution', resolution];
    expect(await run(folder, tsc(resolution), '--noEmit', ...strict, ...target, file)).toBe('');
  });

  it('is bundled for a browser, with nothing of Node', async () => {
    const script = `
      import { RlogClient } from '${name}';
      console.log(typeof new RlogClient({ urls: ['http://127.0.0.1:8000'] }).append);`;
    writeFileSync(pathOf(folder, 'page.mjs'), script);
    // For a browser esbuild refuses modules of Node.
    await run(
      folder,
      tool('esbuild'),
      'page.mjs',
      '--bundle',
      '--platform=browser',
      '--format=esm',
      '--outfile=bundle.mjs',
    );
    expect(await run(folder, 'node', 'bundle.mjs')).toBe('function\n');
  });
});

describe('with Emmett', () => {
  const EMMETT = '@event-driven-io/emmett';
  beforeAll(async () => {
    if (existsSync(pathOf('tarball', 'node_modules', EMMETT))) throw new Error('Emmett was installed unasked');
    await run(
      'tarball',
      'npm',
      'install',
      '--prefer-offline',
      '--no-audit',
      `${EMMETT}@${manifest.devDependencies[EMMETT]}`,
    );
  });

  it.each(['await import', 'createRequire(import.meta.url)'])(
    '%s gives a store that throws its errors',
    async (load) => {
      const script = `
      import { createRequire } from 'node:module';
      import { RlogClient } from 'replicated-log';
      const { getRlogEventStore } = ${load}('replicated-log/emmett');
      const { ExpectedVersionConflictError } = ${load}('${EMMETT}');
      const fetch = async () => Response.json({ type: '/problems/wrong-expected-version', version: 1 }, { status: 409 });
      const store = getRlogEventStore(new RlogClient({ urls: ['http://log'], fetch }));
      const append = store.appendToStream('s', [{ type: 't', data: {} }], { expectedStreamVersion: 0n });
      console.log((await append.catch((error) => error)) instanceof ExpectedVersionConflictError);`;
      expect(await evaluate('tarball', script)).toBe('true\n');
    },
  );

  it('the types narrow events, check writes and close the error kinds, for both kinds of module', async () => {
    const files = ['client.mts', 'client.cts'];
    for (const file of files) cpSync(join(__dirname, 'types/client.mts'), pathOf('tarball', file));
    const target = ['--target', 'es2022', '--lib', 'es2022,dom,esnext.disposable', '--module', 'node16'];
    const checks = ['--noEmit', '--declaration', '--strict', '--skipLibCheck'];
    expect(await run('tarball', tsc('node16'), ...checks, ...target, ...files)).toBe('');
  });
});

it("Jest's default settings can require the package", async () => {
  const script = `
    test('loads', () => {
      expect(require('replicated-log').RlogClient).toBeInstanceOf(Function);
      expect(require('replicated-log/testing').startLog).toBeInstanceOf(Function);
    });`;
  writeFileSync(pathOf('tarball', 'loads.test.js'), script);
  const report = await run('tarball', tool('jest'), '--json', 'loads.test.js');
  expect(JSON.parse(report)).toMatchObject({ success: true, numPassedTests: 1 });
});

it('the standalone client brings no other package', () => {
  const packages = readdirSync(pathOf('client', 'node_modules')).filter((name) => !name.startsWith('.'));
  expect(packages).toEqual(['replicated-log-client']);
});

coveredBy('acceptance/compose', it)(
  'npm ci --omit=dev needs no sources, and installs what a build needs to run',
  async () => {
    for (const path of ['package.json', 'package-lock.json', '.npmrc', 'dist'])
      cpSync(pathOf('source', path), pathOf('production', path), { recursive: true });
    await run('production', 'npm', 'ci', '--omit=dev', '--prefer-offline');
    expect(await run('production', 'node', 'dist/packages/cli/main.js', '--version')).toBe(`${VERSION}\n`);
  },
);

it('a build makes rlog executable, for symbolic links to it', async () => {
  const program = pathOf('source', 'dist/packages/cli/main.js');
  chmodSync(program, 0o644);
  await run('source', 'npm', 'run', 'build');
  expect(statSync(program).mode & 0o777).toBe(0o755);
});
