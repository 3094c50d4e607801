import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { saveListings, typedLines } from '#tools/transcripts/replay';

const PAGE = [
  '# Title',
  '```js\n// first.mjs\nconsole.log(1);\n```',
  '```js\nunnamed();\n```',
  '<!-- transcript one -->\n```console\n# why\n$ echo a\na\n```\n<!-- /transcript -->',
  '<!-- transcript two -->\n```console\n$ echo b\n```\n<!-- /transcript -->',
  '<!-- transcript pasted -->\n```sh\necho c\necho d\n```\n\n```text\n# c\nd\n```\n<!-- /transcript -->',
].join('\n\n');

test('a transcript is replayed from its own commands and comments', () => {
  expect(typedLines(PAGE, 'one')).toEqual(['# why', '$ echo a']);
  expect(() => typedLines(PAGE, 'three')).toThrow('the transcript three has no commands');
});

test('every line of a block to paste is a command, and none of its output', () => {
  expect(typedLines(PAGE, 'pasted')).toEqual(['$ echo c', '$ echo d']);
});

test('only listings that name their file are saved', () => {
  const folder = mkdtempSync(join(tmpdir(), 'rlog-listings-'));
  try {
    saveListings(PAGE, folder);
    expect(readdirSync(folder)).toEqual(['first.mjs']);
    expect(readFileSync(join(folder, 'first.mjs'), 'utf8')).toBe('// first.mjs\nconsole.log(1);\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
