import { sliceWhole } from '#console/model/text';
import { fitting } from '#console/page/lanes/paint';

const FAMILY = '👨‍👩‍👧';

test.each([
  ['abc', 1, 2, 'b'],
  ['abc', 0, 9, 'abc'],
  ['a😀b', 0, 2, 'a'],
  ['a😀b', 2, 4, '😀b'],
  [`a${FAMILY}b`, 0, 6, 'a'],
  ['Mu\u0308ller', 0, 2, 'M'],
])('%s from %d to %d is %s', (text, from, to, expected) => {
  expect(sliceWhole(text, from, to)).toBe(expected);
});

test('a cell of any width shows whole characters', () => {
  const characters = ['a', '😀', '🇺🇦', FAMILY, 'b'];
  const beginnings = characters.map((_, count) => `${characters.slice(0, count).join('')}…`);
  for (let width = 25; width < 140; width += 1)
    expect([...beginnings, characters.join('')]).toContain(fitting(characters.join(''), width));
});
