/** Numbers for people. */
import { duration, list, moment, range, ranges, rate, sentence } from '#console/page/format';

test.each([
  [0.04, '0 ms'],
  [2.44, '2.4 ms'],
  [9.96, '10 ms'],
  [999.6, '1 s'],
  [48_200, '48 s'],
  [119_600, '2 min'],
  [7_200_000, '2 h'],
])('%p ms are %p', (ms, text) => {
  expect(duration(ms)).toBe(text);
});

test('ranges, lists and rates are short', () => {
  const ones = [1, 3, 5, 7, 9].map((seq) => ({ from: seq, to: seq }));
  expect(range({ from: 1_000, to: 1_200 })).toBe('1,000–1,200');
  expect([ranges([]), ranges(ones)]).toEqual(['none', '1, 3, 5 and 2 more']);
  expect([list([]), list(['a']), list(['a', 'b', 'c'])]).toEqual(['', 'a', 'a, b and c']);
  expect([rate(0), rate(0.25), rate(4_980.4)]).toEqual(['0', '0.3', '4,980']);
});

test('the time of a simulation is counted from its beginning, that of an entry is one of the day', () => {
  expect(moment(12_345)).toBe('12.345 s');
  expect(moment(Date.parse('2026-02-03T04:05:06.007'))).toBe('04:05:06.007');
});

test('another sentence can follow what a node says', () => {
  expect([sentence('read what is new'), sentence('It goes on.')]).toEqual(['read what is new.', 'It goes on.']);
});
