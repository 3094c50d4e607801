import { Conditions } from '#master/core/admission/conditions';

test.each([
  ['a truncation that is refilled to the same head', { truncations: 1 }],
  ['a later write', { head: 6 }],
])('the versions that separate appends have looked up do not outlast %s', (_, change) => {
  const outline = { lastIndex: 5, formatAt: () => 3, seqAt: (index) => index };
  const log = { outline, head: 5, lastSeq: 5, commit: 0, truncations: 0, pendingHead: () => null };
  let stored = { index: 5, version: 3 };
  const conditions = new Conditions(log, () => stored);
  const line = { id: null, stream: 'a', message: 'm' };
  expect(conditions.checkPrefix([line, { ...line, expectedVersion: 0 }, line], () => true).versions).toEqual([4]);
  stored = { index: 2, version: 1 };
  Object.assign(log, change);
  expect(conditions.check({ entries: [line] }).versions).toEqual([2]);
});
