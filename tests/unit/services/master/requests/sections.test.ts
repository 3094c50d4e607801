import { piecesOf, SectionFeed } from '#master/requests/sections';

const section = (messages, more = {}) => ({
  at: 10,
  entries: [...messages].map((message) => ({ id: null, stream: 's', message })),
  ...more,
});

test.each([
  [[3], '10ab 12c 13de'],
  [[1, 2, 5], '10a 11b 12cd 14e'],
  [undefined, '10a 11b 12c 13d 14e'],
])('a split at the lines %j leaves the pieces %s', (lines, expected) => {
  const pieces = piecesOf(section('abcde'), lines);
  expect(pieces.map(({ at, entries }) => at + entries.map(({ message }) => message).join('')).join(' ')).toBe(expected);
});

test('the pieces of a split section come next, and count towards the turn', () => {
  const feed = new SectionFeed([section('x'.repeat(1_024)), section('y', { at: 5_000 })], 1);
  const submitted: number[] = [];
  const submit = (each) => {
    submitted.push(each.at);
    return each.entries.length > 1 ? piecesOf(each) : [];
  };
  feed.takeTurn(submit);
  expect(submitted).toEqual([10, ...Array.from({ length: 1_024 }, (_, at) => 10 + at)]);
  feed.takeTurn(submit);
  expect([submitted.at(-1), feed.isDone]).toEqual([5_000, true]);
});
