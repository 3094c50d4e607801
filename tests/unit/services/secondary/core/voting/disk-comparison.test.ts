import { DiskComparison } from '#secondary/core/voting/disk-comparison';

/** The master's write began at 1,000; this node times its own from 1,250. */
function compared(ownMs: number | null) {
  const disks = new DiskComparison();
  const out = [];
  const excuses = (now: number, since = 1_000) => disks.excuses(now, { ms: now - since, bytes: 77 }, out);
  excuses(1_250);
  expect(out.splice(0)).toEqual([{ do: 'probeDisk', bytes: 77 }]);
  if (ownMs !== null) disks.recordProbed(1_250 + ownMs);
  return { excuses, out };
}

test('a fast disk excuses nothing, and says so once', () => {
  const { excuses, out } = compared(5);
  expect([excuses(1_375), excuses(1_500)]).toEqual([false, false]);
  expect(out).toMatchObject([{ event: 'leader.disk-slower', facts: { storingMs: 375, ownMs: 5 } }]);
});

test('a disk that has not finished either excuses any time, with one write', () => {
  const { excuses, out } = compared(null);
  expect([excuses(1_375), excuses(60_000), out]).toEqual([true, true, []]);
});

test('a slow disk excuses four times its own time', () => {
  const { excuses } = compared(500);
  expect([excuses(2_999), excuses(3_000)]).toEqual([true, false]);
});

test('a slow result serves for the next writes, but not for ever', () => {
  const { excuses, out } = compared(500);
  expect([excuses(3_300, 3_000), out]).toEqual([true, []]);
  expect([excuses(9_300, 9_000), out]).toEqual([false, [{ do: 'probeDisk', bytes: 77 }]]);
});

test('a fast result says nothing about a later write', () => {
  const { excuses, out } = compared(5);
  excuses(2_250, 2_000);
  expect([excuses(2_375, 2_000), out]).toEqual([true, [{ do: 'probeDisk', bytes: 77 }]]);
});

test.each([
  ['a later write', 12_000],
  ['the same write', 1_000],
])('after a long stall of its own, it times its disk again for %s of the master', (_, since) => {
  const { excuses, out } = compared(8_000);
  excuses(12_300, since);
  expect(out).toEqual([{ do: 'probeDisk', bytes: 77 }]);
});
