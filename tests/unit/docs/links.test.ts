/** Links and anchors resolve: in the pages, and in source files and alert rules that name a page. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { brokenReferences, referencesOf } from '#tests/support/links';
import { projectFiles } from '#tests/support/project-files';

const ROOT = join(__dirname, '../../..');
const FILES = projectFiles(ROOT).filter((path) => path !== relative(ROOT, __filename));

test('every link, anchor and named page exists', () => {
  expect(FILES).toEqual(expect.arrayContaining(['README.md', join('ops/prometheus/rules.yml')]));
  expect(FILES.flatMap((path) => brokenReferences(ROOT, path).map((target) => `${path} → ${target}`))).toEqual([]);
});

test('the README links to every page of the manual', () => {
  const pages = projectFiles(ROOT, 'docs').filter((path) => path.endsWith('.md'));
  expect(referencesOf(ROOT, 'README.md')).toEqual(expect.arrayContaining(pages));
});

test.each([
  ['docs/a.md', '[ok](b.md#get-messagesseq) [ok](https://example.com) `[code](x.md)`', []],
  ['docs/a.md', '[theirs]: https://example.com/docs/theirs.md\n[ours]: docs/gone.md', ['docs/gone.md']],
  ['docs/a.md', '[page](gone.md) ![picture](gone.png)', [join('docs/gone.md'), join('docs/gone.png')]],
  ['docs/a.md', '# Here\n[ok](#here) [wrapped\nlink](#there)', ['docs/a.md#there']],
  ['docs/a.md', '<a id="here"></a> [ok](#here) [gone](#there)', ['docs/a.md#there']],
  ['rules.yml', 'runbook: docs/b.md#a-shell-comment', ['docs/b.md#a-shell-comment']],
  ['error.ts', "'See docs/b.md, docs/old/page.md or GONE.md.'", ['docs/old/page.md', 'GONE.md']],
])('in %s with %j the check finds %j', (path, text, broken) => {
  const root = mkdtempSync(join(tmpdir(), 'rlog-links-'));
  try {
    mkdirSync(join(root, 'docs'));
    writeFileSync(join(root, 'docs/b.md'), '## `GET /messages/:seq`\n\n```sh\n# a shell comment\n```\n');
    writeFileSync(join(root, path), text);
    expect(brokenReferences(root, path)).toEqual(broken);
  } finally {
    rmSync(root, { recursive: true });
  }
});
