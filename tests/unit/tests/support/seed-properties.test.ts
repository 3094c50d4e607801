import * as fc from 'fast-check';

test('a property without a seed of its own draws the same values every time', async () => {
  expect(await fc.sample(fc.integer(), 20)).toEqual(await fc.sample(fc.integer(), 20));
});
