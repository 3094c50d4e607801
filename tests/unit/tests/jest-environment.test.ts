test('a module that is compiled once still has fresh state in each registry', () => {
  const loaded = [];
  for (const _ of [1, 2]) jest.isolateModules(() => void loaded.push(require('#protocol/topology').QUEUE_TYPES));
  expect(loaded[0]).toEqual(loaded[1]);
  expect(loaded[0]).not.toBe(loaded[1]);
});

test('a stack trace has the line of the source', () => {
  expect(new Error('here').stack).toContain('jest-environment.test.ts:9:');
});
