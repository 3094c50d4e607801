/** The source paths that pages and comments cite exist. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, relative } from 'node:path';
import { CitedPaths } from '#tests/support/cited-paths';
import { projectFiles } from '#tests/support/project-files';

const ROOT = join(__dirname, '../../..');
/** This file is left out, because its examples cite stale paths on purpose. */
const FILES = projectFiles(ROOT).filter((file) => file !== relative(ROOT, __filename));

test.each([
  ['pages', (file: string) => file.endsWith('.md')],
  ['comments', (file: string) => !file.endsWith('.md')],
])('every source path that %s cite exists', (_, isChecked) => {
  const paths = new CitedPaths(ROOT);
  const files = FILES.filter(isChecked);
  expect(files.flatMap((file) => paths.citedIn(file)).length).toBeGreaterThan(100);
  const advice = 'correct it, or begin it with ./ if it lies outside the repository';
  const stale = files.flatMap((file) => paths.staleIn(file).map((path) => `${file} cites ${path}: ${advice}`));
  expect(stale).toEqual([]);
});

/** Returns the stale paths of `file` in a scratch project that has one source file. */
function staleIn(file: string, text: string): readonly string[] {
  const root = mkdtempSync(join(tmpdir(), 'rlog-cited-'));
  try {
    const contents = { '.gitignore': 'dist/\n', 'services/master/core/peers.ts': '', [file]: text };
    for (const [path, content] of Object.entries(contents)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), content);
    }
    return new CitedPaths(root).staleIn(file);
  } finally {
    rmSync(root, { recursive: true });
  }
}

test.each([
  ['a full path', 'services/master/core/peers.ts', 'services/master/peers.ts'],
  ['a full path of any file type', 'ops/a.md', 'ops/a.json'],
  ['a full path of a folder', 'services/master', 'services/mast'],
  ['a partial path', 'core/peers.ts', 'http/peers.ts'],
  ['a partial path of a folder', 'master/core/', 'master/http/'],
  ['a file name', 'peers.ts', 'eers.ts'],
  ['a folder name', 'core/', 'ore/'],
  ['a relative path', '../services/master/core/peers.ts', '../core/peers.ts'],
])('the check finds %s that is stale', (_, present, stale) => {
  expect(staleIn('ops/a.md', `See \`${present}\` and \`${stale}\`.`)).toEqual([stale]);
});

test.each([
  ['ops/a.md', '`npx jest -i\ntests/gone -t x` `gone.tsx:12`', ['tests/gone', 'gone.tsx']],
  ['ops/a.md', 'gone.ts `peers.ts` gone.ts `core/`\n```ts\n// `gone.ts`\n```', []],
  ['ops/a.md', '`promise.json` `application/json` `/health` `https://example.com/a/` `.ts`', []],
  ['ops/a.md', '`dist/` `dist/a.d.ts` `./src/try.ts` `ballast/*` `<data>/ids/`', []],
  ['tools/a.ts', '/**\n * See peers.ts (gone.ts).\n */\nrun(); // See tests/gone.', ['gone.ts', 'tests/gone']],
  ['tests/unit/tools/a.ts', '// See unit/tools/a.ts and tools/a.ts.', ['tools/a.ts']],
  ['tools/a.ts', "read('**/*', 'gone.ts', '*/a');", []],
])('in %s with %j the check finds %j', (file, text, stale) => {
  expect(staleIn(file, text)).toEqual(stale);
});
