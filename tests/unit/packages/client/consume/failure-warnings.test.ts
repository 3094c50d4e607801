import { FailureWarnings } from '#client/consume/failure-warnings';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const failure = (error, ...seqs) => ({ entries: seqs.map((seq) => ({ seq })), error, sequel: 'retried' });

test('a failure in every millisecond causes a warning at once, and then one in ten seconds', () => {
  const said = [];
  const warnings = new FailureWarnings((text) => said.push(text));
  for (let ms = 0; ms < 15_000; ms += 1) {
    warnings.record(failure(new Error(`at ${ms}`), 7));
    jest.advanceTimersByTime(1);
  }
  jest.runAllTimers();
  expect(said).toEqual([
    'has failed on entry 7 and retried: at 0',
    'has failed on entry 7 and retried (the latest of 9999 new failures): at 9999',
    'has failed on entry 7 and retried (the latest of 5000 new failures): at 14999',
  ]);
});

test('a deferred failure does not delay a more precise one, and is reported if none follows', () => {
  const said = [];
  const warnings = new FailureWarnings((text) => said.push(text));
  warnings.defer(failure('a', 1, 2));
  warnings.record(failure('b', 2));
  warnings.defer(failure('c', 3, 4));
  expect(said).toEqual(['has failed on entry 2 and retried (the latest of 2 new failures): b']);
  jest.runAllTimers();
  expect(said.at(-1)).toBe('has failed on the entries 3 to 4 and retried: c');
});

test('an error of the logger is not thrown from a timer', () => {
  const warn = jest.fn(() => {
    throw new Error('closed');
  });
  new FailureWarnings(warn).defer(failure('a', 1));
  expect(() => jest.runAllTimers()).not.toThrow();
  expect(warn).toHaveBeenCalledTimes(1);
});

test.each([
  [new Error('a\n\u001b[2Jb'), 'a [2Jb'],
  [new Error('x'.repeat(501)), `${'x'.repeat(500)}…`],
  [{ code: 7 }, '{"code":7}'],
  [{ big: 1n }, 'a value that has no text'],
  [undefined, 'undefined'],
])('error %# becomes one short line', (error, line) => {
  const warn = jest.fn();
  new FailureWarnings(warn).record(failure(error, 1));
  expect(warn).toHaveBeenCalledWith(`has failed on entry 1 and retried: ${line}`);
});
