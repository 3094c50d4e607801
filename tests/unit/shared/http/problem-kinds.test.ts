/** The table of problems: it has every problem that the code can answer, and no other. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PROBLEM_KINDS, PROBLEM_ROWS } from '#http/problem-kinds';

const ROOT = join(__dirname, '../../../..');
const TABLE = join('shared/http/problem-kinds.ts');

const sources = ['services', 'shared']
  .flatMap((folder) =>
    readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((path) => join(folder, path)),
  )
  .filter((path) => path.endsWith('.ts') && path !== TABLE)
  .map((path) => ({ path, text: readFileSync(join(ROOT, path), 'utf8') }));

test('every problem that the code makes is a row of the table', () => {
  const strays = sources.flatMap(({ path, text }) =>
    [...text.matchAll(/\bstatus: [45][0-9]{2},\s*title:|\/problems\/[a-z]+/g)].map(
      ([found]) => `${path}: "${found}": give the problem a row in ${TABLE}, and use PROBLEM_KINDS`,
    ),
  );
  expect(strays).toEqual([]);
});

test('every row is used', () => {
  const used = new Set(
    sources.flatMap(({ text }) => [...text.matchAll(/\bPROBLEM_KINDS\.(\w+)/g)].map(([, key]) => key)),
  );
  expect(Object.keys(PROBLEM_KINDS).filter((key) => !used.has(key))).toEqual([]);
});

test('a name is one problem', () => {
  expect(new Set(PROBLEM_ROWS.map(({ name }) => name)).size).toBe(PROBLEM_ROWS.length);
});

test.each(PROBLEM_ROWS)(
  '$name says in sentences what happened and what to do',
  ({ name, status, meaning, stored, remedy }) => {
    expect(name).toMatch(/^[a-z]+(-[a-z]+)*$/);
    expect(status).toBeGreaterThanOrEqual(300);
    for (const said of [meaning, stored ?? 'Nothing.', remedy]) expect(said).toMatch(/^[A-Z"].*\.$/s);
  },
);
