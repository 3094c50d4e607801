import { exposure } from '#master/core/members/exposure';

const POSITIONS = { head: 10, commit: 6, acked: [8, 3], voters: 3, oldestMs: 40 };

test('entries above the farthest member are on the master alone', () => {
  expect(exposure(POSITIONS)).toEqual({ masterOnly: 2, belowMajority: 4, oldestMs: 40 });
});

test('a new leadership knows no positions yet, but what is committed is held by others', () => {
  expect(exposure({ ...POSITIONS, acked: [0, 0] })).toMatchObject({ masterOnly: 4, belowMajority: 4 });
});

test('the commit of a sole voter protects nothing', () => {
  const alone = { ...POSITIONS, commit: 10, acked: [0, 0], voters: 1, oldestMs: 0 };
  expect(exposure(alone)).toEqual({ masterOnly: 10, belowMajority: 0, oldestMs: 0 });
});

test('trimmed entries are not exposed', () => {
  const alone = { first: 8, head: 10, commit: 10, acked: [], voters: 1, oldestMs: 0 };
  expect(exposure(alone)).toMatchObject({ masterOnly: 3 });
});
