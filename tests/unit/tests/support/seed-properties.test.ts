import fc from 'fast-check';

test('a property without a seed of its own draws the same values every time', () => {
  expect(fc.sample(fc.integer(), 20)).toEqual(fc.sample(fc.integer(), 20));
});
