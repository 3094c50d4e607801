import { codeTourPage, findBreaks, selectLines } from '#tools/reference/code-tour';
import { blockOf } from '#tools/transcripts/replay';

const CODE = ['f() {', '  one();', '  two();', '  if (x) {', '    three();', '  }', '}'].join('\n');

test('an excerpt has the named lines and ranges, and marks what lies between them', () => {
  expect(selectLines(CODE, ['one', 'if (x) … }'])).toBe('one();\n// …\nif (x) {\n  three();\n}');
});

test('an excerpt whose line is gone is an error', () => {
  expect(() => selectLines(CODE, ['two', 'one'])).toThrow('needs a line with "one" in f() {');
});

test('each break changes a line that its excerpt shows, and fails in its own way', () => {
  const page = codeTourPage();
  const breaks = findBreaks(page);
  const excerpts = page.match(/```ts\n.*?```/gs).join();
  for (const { from } of breaks) expect(excerpts).toContain(from);
  const failures = breaks.map(({ mark }) => /^\$ .*\n(.+\n)+```$/m.exec(blockOf(page, mark))[0].replace(/.*\n/, ''));
  expect(new Set(failures).size).toBe(10);
});
