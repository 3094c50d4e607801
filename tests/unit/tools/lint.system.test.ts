/** Plants a violation of each lint rule in a scratch project that has this checkout's configuration. */
import { spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';

const ROOT = resolve(__dirname, '../../..');
const PROJECTS = ['.', 'tests', 'packages/console', 'tests/integration/console', 'tests/unit/packages/console'];
const CONFIGURATION = [
  'package.json',
  '.gitignore',
  'biome.json',
  'tools/lint/no-clock.grit',
  'tools/lint/shipped-imports.grit',
  '.oxlintrc.jsonc',
].concat(PROJECTS.map((folder) => `${folder}/tsconfig.json`));
const CORES = ['services/master/core', 'services/secondary/core/voting', 'services/promotable/core', 'shared/protocol'];
const PURE = [...CORES, 'packages/simulator'];
const TESTS = ['tests/unit', 'tests/unit/packages/console', 'tests/integration/console'];
const ANYWHERE = ['services/master', 'packages/console/page', 'tools', 'bench', ...TESTS];
const SHIPPED = ['services', 'shared/new', 'shared/protocol', 'packages/cli'];

const DISK = 'shared/storage/disk';
/** Of the disk store, from the bottom. */
const LAYERS = [
  'io',
  'format',
  'set-aside',
  'segments',
  'indexes',
  'store-parts',
  'snapshots',
  'repair',
  'erasure',
  'operations',
];
const moduleOf = (layer: string) => (layer === 'store-parts' ? layer : `${layer}/a`);
const above = (layer: string) => [...LAYERS.slice(LAYERS.indexOf(layer) + 1).map(moduleOf), 'store', 'new/a'];
const LAYER_FOLDERS = LAYERS.filter((layer) => layer !== 'store-parts');

const plant = (rule: string, folders: string[], ...codes: string[]) =>
  folders.flatMap((folder) => codes.map((code) => ({ rule, folder, code })));
const imports = (folder: string, ...paths: string[]) =>
  plant('no-restricted-imports', [folder], ...paths.map((path) => `import '${path}';`));

const VIOLATIONS = [
  plant('no-floating-promises', ANYWHERE, 'Promise.resolve();'),
  // These need the types of an import, and of jest.
  plant('no-floating-promises', ANYWHERE, "import { later } from '#process/later'; later();"),
  plant('no-floating-promises', TESTS, 'expect(1).resolves.toBe(1);'),
  plant('no-misused-promises', ['tests'], '[1].forEach(async () => 1);'),
  plant('await-thenable', ['tests'], 'export const f = async () => await 1;'),
  plant('no-explicit-any', ['tests'], 'export let a: any;'),
  plant('switch-exhaustiveness-check', ['tests'], 'export function f(a: 1 | 2) { switch (a) { case 1: } }'),
  plant('only-throw-error', ['tests'], "throw 'text';"),
  plant('prefer-promise-reject-errors', ['tests'], "void Promise.reject('text');"),

  plant('no-restricted-properties', PURE, 'Date.now();', 'Math.random();'),
  plant('plugin', PURE, 'new Date();', 'Date();'),
  plant('no-restricted-globals', PURE, 'crypto.randomUUID();', 'globalThis.Date.now();'),
  plant(
    'no-restricted-globals',
    ['shared/protocol'],
    'process',
    'Buffer',
    'performance',
    'console',
    'fetch',
    'require',
  ),
  plant('no-restricted-globals', ['shared/protocol'], 'setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask'),
  plant('no-restricted-globals', ['packages/client', 'packages/console/model'], 'process', 'Buffer', 'require'),
  plant('no-restricted-properties', [...CORES, 'services/node', 'shared/http'], "logger.info('text');"),

  ...[...PURE, 'packages/console/lab'].map((folder) =>
    imports(folder, 'amqplib', 'amqplib/callback_api', '@koa/router'),
  ),
  plant('no-nodejs-modules', [...PURE, 'packages/console/lab'], "import 'node:fs';", "import 'fs';"),
  ...CORES.map((folder) => imports(folder, '#storage/a')),
  ...ANYWHERE.map((folder) => imports(folder, '../../a')),
  plant('no-restricted-imports', TESTS, "import { a } from '../../a';", "export * from '../../a';"),
  imports('tools', '#tests/a', '#bench/a'),
  imports('shared/storage', '#http/a'),
  ...LAYER_FOLDERS.flatMap((layer) => [
    imports(`${DISK}/${layer}`, '#http/a', '../../a', ...above(layer).map((path) => `../${path}`)),
    imports(`${DISK}/${layer}/inner`, ...above(layer).map((path) => `#storage/disk/${path}`)),
  ]),
  plant('no-restricted-imports', [`${DISK}/io`], "import type { A } from '../format/a';"),
  imports('shared/amqp', '#storage/a'),
  imports('shared/http', '#amqp/a'),
  imports('shared/process', '#node/a'),
  imports('services/promotable', '#client/a'),
  imports('services/node', '#master/a', '../master/a'),
  imports('services/master', '#promotable/a', '#secondary/a'),
  imports('services/secondary', '#promotable/a', '#master/a'),
  imports('services/master/broker', '#master/http/a', '../http/a', '#secondary/a'),
  imports('services/master/broker/appends', '#master/http/append/a'),
  imports('services/master/core', '../a'),
  imports('services/master/core/election', '../members/a', '../phases/a'),
  plant(
    'plugin',
    ['packages/cli'],
    "import '#tools/a';",
    "import type { A } from '#tools/a';",
    "export * from '#tools/a';",
  ),
  imports('packages/launcher', '#master/a'),
  imports('packages/testing', '#cli/a'),
  imports('packages/emmett', '#cli/a'),
  imports('packages/client', 'zod', 'node:http', '#protocol/a'),
  imports('packages/client/read', '../../cli/a'),
  imports('packages/console/page', '#client/a', '#process/a', '../live/a'),

  plant('plugin', SHIPPED, "import { a } from '#tests/support/a';", "import { a } from '../tools/a';"),
  plant('plugin', SHIPPED, "void import('#tools/a');", "const a = require('#bench/a');"),
  plant('noNonNullAssertion', ['tests'], 'export const a = [1][0]!;'),
  plant('useImportType', ['tests'], "import { A } from './a'; export let a: A;"),
  plant('noExplicitAny', ['tests'], 'export let a: any;'),
  plant('noEmptyBlockStatements', ['tests'], 'export function f() {}'),
  plant('noFocusedTests', ['tests'], "test.only('a', () => 1);"),
]
  .flat()
  .map((violation, at) => ({ ...violation, file: `${violation.folder}/planted-${at}.ts` }));

const FILES = {
  'shared/process/later.ts': 'export const later = async () => 1;',
  'services/master/core/clean.ts': "import '#protocol/a';\n\nexport const at = new Date(Math.max(0, 1));\n",
  'shared/http/value-a.ts': "import { b } from './value-b'; export const a = () => b;",
  'shared/http/value-b.ts': "import { a } from '#http/value-a'; export const b = () => a;",
  'shared/http/type-a.ts': "import type { B } from './type-b'; export type A = B[];",
  'shared/http/type-b.ts': "import type { A } from '#http/type-a'; export type B = A[];",
  [`${DISK}/store-parts.ts`]: above('store-parts')
    .map((path) => `import './${path}';`)
    .join('\n'),
  'bench/type-a.ts': "import type { B } from './type-b'; export type A = B[];",
  'bench/type-b.ts': "import type { A } from './type-a'; export type B = A[];",
};

let project: string;
const findings: { file: string; rule: string }[] = [];

function write(file: string, text: string) {
  mkdirSync(dirname(join(project, file)), { recursive: true });
  writeFileSync(join(project, file), text);
}

function lint(program: string, ...args: string[]) {
  const options = { cwd: project, encoding: 'utf8', maxBuffer: 2 ** 26, timeout: 180_000 } as const;
  const { status, stdout, stderr } = spawnSync(
    process.execPath,
    [join(ROOT, 'node_modules', program), ...args],
    options,
  );
  if (status !== 1 || stdout === '') throw new Error(`${program} exited with ${status}: ${stderr}`);
  return JSON.parse(stdout);
}

const rulesBrokenBy = (path: string) =>
  findings
    .filter(({ file }) => resolve(project, file) === join(project, path))
    .map(({ rule }) => rule.split('/').at(-1));

beforeAll(() => {
  project = realpathSync(mkdtempSync(join(tmpdir(), 'rlog-lint-')));
  symlinkSync(join(ROOT, 'node_modules'), join(project, 'node_modules'), 'junction');
  for (const file of CONFIGURATION) write(file, readFileSync(join(ROOT, file), 'utf8'));
  for (const { file, code } of VIOLATIONS) write(file, code);
  for (const [file, code] of Object.entries(FILES)) write(file, code);
  for (const { filename, code } of lint('oxlint/bin/oxlint', '--type-aware', '--format=json').diagnostics)
    findings.push({ file: filename, rule: code.replace(/.*\((.*)\)/, '$1') });
  const biome = lint('@biomejs/biome/bin/biome', 'lint', '--reporter=json', '--diagnostic-level=error', '.');
  for (const { location, category } of biome.diagnostics) findings.push({ file: location.path, rule: category });
});
afterAll(() => rmSync(project, { recursive: true, force: true }));

test.each(VIOLATIONS)('$rule rejects $code in $folder', ({ file, rule }) => {
  expect(rulesBrokenBy(file)).toContain(rule);
});

test.each([
  ['value', 'shared/http'],
  ['type', 'shared/http'],
  ['type', 'bench'],
])('a cycle of %s imports in %s is rejected', (kind, folder) => {
  expect(rulesBrokenBy(`${folder}/${kind}-a.ts`)).toContain('noImportCycles');
});

test('store-parts.ts of the disk store imports no layer above it', () => {
  expect(rulesBrokenBy(`${DISK}/store-parts.ts`)).toEqual(above('store-parts').map(() => 'no-restricted-imports'));
});

test('every folder of the disk store is a layer with a rule', () => {
  const folders = readdirSync(join(ROOT, DISK), { withFileTypes: true }).filter((entry) => entry.isDirectory());
  expect(folders.map(({ name }) => name).sort()).toEqual(LAYER_FOLDERS.toSorted());
});

test('a pure file passes', () => {
  expect(rulesBrokenBy('services/master/core/clean.ts')).toEqual([]);
});
