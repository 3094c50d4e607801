/** A test's path gives its tier, so a wrong path would skip the test or run it in the wrong tier. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, sep } from 'node:path';
import { projectFiles } from '#tests/support/project-files';

const ROOT = join(__dirname, '../../../..');
const { FOLDERS, TIERS } = createRequire(__filename)(join(ROOT, 'tests/support/jest/tiers.js')) as {
  readonly FOLDERS: Readonly<Record<string, { readonly project: string; readonly tier: string }>>;
  readonly TIERS: readonly string[];
};
/** `npm test` runs only these projects, so no command would run a quick test of another project. */
const QUICK_PROJECTS = ['pure', 'integration'];
const TOP_LEVEL_TEST = /^(test|it|describe)[.(]/m;
const MISTAKES = {
  folder: 'is in no project: move it to a folder that has one in the table of CONTRIBUTING.md',
  ending: 'holds tests, but jest would not run it: end its name in .test.ts',
  unknownSuffix: `has a suffix that is no tier: use one of ${TIERS.join(', ')}`,
  redundantSuffix: "repeats its folder's tier: remove the suffix",
  notQuick: 'needs more than npm test provides: remove the suffix .quick',
};

/** Returns what is wrong with the path of a test file, or null if the path follows the rule. */
function mistakeIn(path: string): string | null {
  const folder = FOLDERS[/^tests\/([^/]+)\//.exec(path)?.[1] ?? ''];
  if (folder === undefined) return MISTAKES.folder;
  if (!path.endsWith('.test.ts')) return MISTAKES.ending;
  const suffix = /\.([^/]*)\.test\.ts$/.exec(path)?.[1];
  if (suffix === undefined) return null;
  if (!TIERS.includes(suffix)) return MISTAKES.unknownSuffix;
  if (suffix === folder.tier) return MISTAKES.redundantSuffix;
  return suffix === 'quick' && !QUICK_PROJECTS.includes(folder.project) ? MISTAKES.notQuick : null;
}

/** A test is also recognised by its text, because its name may be the mistake. */
function isTest(path: string, text: string): boolean {
  return /\.test\.[jt]sx?$/.test(path) || (path.startsWith('tests/') && TOP_LEVEL_TEST.test(text));
}

test('the path of every test file gives it a project and a tier', () => {
  const paths = projectFiles(ROOT)
    .map((path) => path.replaceAll(sep, '/'))
    .filter((path) => isTest(path, readFileSync(join(ROOT, path), 'utf8')));
  expect(paths).toContain('tests/unit/tools/test-runner/test-paths.test.ts');
  expect(paths.filter((path) => mistakeIn(path) !== null).map((path) => `${path} ${mistakeIn(path)}`)).toEqual([]);
});

test.each([
  ['tests/a.test.ts', MISTAKES.folder],
  ['tests/support/a.test.ts', MISTAKES.folder],
  ['tests/units/a.test.ts', MISTAKES.folder],
  ['packages/client/a.test.ts', MISTAKES.folder],
  ['tests/unit/a.test.tsx', MISTAKES.ending],
  ['tests/unit/a.spec.ts', MISTAKES.ending],
  ['tests/unit/a.system.ts', MISTAKES.ending],
  ['tests/unit/a.test.system.ts', MISTAKES.ending],
  ['tests/unit/a.sytem.test.ts', MISTAKES.unknownSuffix],
  ['tests/unit/a.system.release.test.ts', MISTAKES.unknownSuffix],
  ['tests/unit/a.quick.test.ts', MISTAKES.redundantSuffix],
  ['tests/hosts/a.quick.test.ts', MISTAKES.notQuick],
])('the check reports that %s %s', (path, mistake) => {
  expect(isTest(path, "test('a', run);")).toBe(true);
  expect(mistakeIn(path)).toBe(mistake);
});

test('the table in CONTRIBUTING.md gives each folder its project and its default tier', () => {
  const page = readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8');
  const rows = [...page.matchAll(/^\| `tests\/(\w+)` \|.*\| `(\w+)` \| `(\w+)` \|$/gm)];
  expect(Object.fromEntries(rows.map(([, folder, project, tier]) => [folder, { project, tier }]))).toEqual(FOLDERS);
});
