import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { eventually } from '#tests/support/eventually';
import { needing } from '#tests/support/requirements';
import { replay, saveListings, typedLines } from '#tools/transcripts/replay';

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

needing('bash, curl and the script of util-linux')(
  'what a background job prints between two commands is shown with the second',
  async () => {
    const cwd = mkdtempSync(join(tmpdir(), 'rlog-replay-'));
    const job = '(until [ -e go ]; do sleep 0.01; done; echo $((6 * 7))) &';
    const page = `<!-- transcript job -->\n$ ${job}\n<!-- /transcript -->${PAGE}`;
    const echo = jest.spyOn(process.stderr, 'write').mockReturnValue(true);
    const endJobBeforeTwo = async (mark) => {
      if (mark !== 'two') return null;
      writeFileSync(join(cwd, 'go'), '');
      await eventually('the job has printed', () => expect(echo.mock.calls.join('')).toContain('42\n'));
      return null;
    };
    try {
      const made = await replay({ cwd, shown: (text) => text.trimEnd() }, page, ['job', 'two'], endJobBeforeTwo);
      expect(made).toEqual({ job: `$ ${job}`, two: '$ echo b\n42\nb' });
    } finally {
      echo.mockRestore();
      rmSync(cwd, { recursive: true });
    }
  },
);
