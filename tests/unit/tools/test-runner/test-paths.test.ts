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
const LOOKS_LIKE_TEST = /\.(test|spec)\.([^/]*\.)?[cm]?[jt]sx?$/;

/** Returns what is wrong with the path of a test file, or null if the path follows the rule. */
function mistakeIn(path: string): string | null {
  const folder = FOLDERS[/^tests\/([^/]+)\//.exec(path)?.[1] ?? ''];
  if (folder === undefined) return 'is in no project';
  if (!path.endsWith('.test.ts')) return 'does not end in .test.ts';
  const suffix = /\.([^/]*)\.test\.ts$/.exec(path)?.[1];
  if (suffix === undefined) return null;
  if (!TIERS.includes(suffix)) return 'has a suffix that is no tier';
  if (suffix === folder.tier) return "repeats its folder's tier";
  return suffix === 'quick' && !QUICK_PROJECTS.includes(folder.project) ? 'needs more than npm test provides' : null;
}

function mistakesIn(paths: readonly string[]): readonly string[] {
  return paths
    .filter((path) => LOOKS_LIKE_TEST.test(path))
    .flatMap((path) => {
      const mistake = mistakeIn(path);
      return mistake === null ? [] : [`${path} ${mistake}`];
    });
}

test('the path of every test file gives it a project and a tier', () => {
  const paths = projectFiles(ROOT).map((path) => path.replaceAll(sep, '/'));
  expect(paths).toContain('tests/unit/tools/test-runner/test-paths.test.ts');
  expect(mistakesIn(paths)).toEqual([]);
});

test.each([
  ['tests/a.test.ts', 'is in no project'],
  ['tests/support/a.test.ts', 'is in no project'],
  ['tests/units/a.test.ts', 'is in no project'],
  ['packages/client/a.test.ts', 'is in no project'],
  ['tests/unit/a.test.tsx', 'does not end in .test.ts'],
  ['tests/unit/a.spec.ts', 'does not end in .test.ts'],
  ['tests/unit/a.test.system.ts', 'does not end in .test.ts'],
  ['tests/unit/a.sytem.test.ts', 'has a suffix that is no tier'],
  ['tests/unit/a.system.release.test.ts', 'has a suffix that is no tier'],
  ['tests/unit/a.quick.test.ts', "repeats its folder's tier"],
  ['tests/hosts/a.quick.test.ts', 'needs more than npm test provides'],
])('the check reports that %s %s', (path, mistake) => {
  expect(mistakesIn([path])).toEqual([`${path} ${mistake}`]);
});

test('the table in CONTRIBUTING.md gives each folder its project and its default tier', () => {
  const page = readFileSync(join(ROOT, 'CONTRIBUTING.md'), 'utf8');
  const rows = [...page.matchAll(/^\| `tests\/(\w+)` \|.*\| `(\w+)` \| `(\w+)` \|$/gm)];
  expect(Object.fromEntries(rows.map(([, folder, project, tier]) => [folder, { project, tier }]))).toEqual(FOLDERS);
});
