import { readFileSync } from 'node:fs';
import { foldName, showInvisible } from '#protocol/names';

test.each([
  'expected_version',
  'ExpectedVersion',
  'EXPECTED-VERSION',
  ' expected version',
  '\ufeffexpected\u200bVersion\u00a0',
])('%j folds to the same name as expectedVersion', (name) => expect(foldName(name)).toBe('expectedversion'));

test('folding keeps letters, digits and dots', () => {
  expect(foldName('Meta.Ключ_2')).toBe('meta.ключ2');
});

test.each([
  ['a\u200bb', 'a\\u200bb'],
  ['\ufeffid', '\\ufeffid'],
  ['a\u00a0b\u2009c\u3000', 'a\\u00a0b\\u2009c\\u3000'],
  ['\u202eab\u200f\u2066', '\\u202eab\\u200f\\u2066'],
  ['a\u00ad\u3164\u2800\ufe0f', 'a\\u00ad\\u3164\\u2800\\ufe0f'],
  ['a\t\r\u001b\u2028', 'a\\u0009\\u000d\\u001b\\u2028'],
  ['tea \ud83c', 'tea \\ud83c'],
  ['a\u{e0041}', 'a\\udb40\\udc41'],
  ['🍵\u200d', '🍵\\u200d'],
])('%j is shown as %s, also after a second call', (text, shown) => {
  expect(showInvisible(text)).toBe(shown);
  expect(showInvisible(shown)).toBe(shown);
});

test.each(['two words\nand a line', 'Київ é e\u0301 注文 طلب', '🍵 ❤️ 👩🏽‍💻 👨‍👩‍👧‍👦 🏳️‍🌈 1️⃣ 🇺🇦 🏴󠁧󠁢󠁳󠁣󠁴󠁿'])(
  '%j stays readable',
  (text) => {
    expect(showInvisible(text)).toBe(text);
  },
);

test("the client's copy has the same code", () => {
  const codeOf = (path: string): string => readFileSync(path, 'utf8').replace(/^\/\*\*.*?\*\//s, '');
  expect(codeOf('packages/client/names.ts')).toBe(codeOf('shared/protocol/names.ts'));
});
