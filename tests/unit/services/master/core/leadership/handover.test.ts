import { Handover } from '#master/core/leadership/handover';

const TO = { node: 'b', store: 'disk-b' };

test('it is over once the successor holds everything', () => {
  const handover = new Handover();
  expect(handover.begin(0, { request: 7, to: TO })).toBe(true);
  expect([handover.successor, handover.check(10, false)]).toEqual([TO, null]);
  expect(handover.check(20, true)).toEqual({ request: 7, to: 'b', isReady: true });
  // The master does not lead any more: it must not take appends again.
  expect([handover.successor, handover.check(30, true)]).toEqual([TO, null]);
  expect(handover.end()).toBeNull();
});

test('it is given up after five seconds, and appends are accepted again', () => {
  const handover = new Handover();
  handover.begin(0, { request: 7, to: TO, round: 1 });
  expect([handover.awaitsSuccessor, handover.takeAnswer(0, () => true), handover.awaitsSuccessor]).toEqual([
    true,
    true,
    false,
  ]);
  expect(handover.check(4_999, false)).toBeNull();
  expect(handover.check(5_000, false)).toEqual({ request: 7, to: 'b', isReady: false });
  expect(handover.successor).toBeNull();
});

test('there is one at a time, and its request is told when the leadership ends', () => {
  const handover = new Handover();
  handover.begin(0, { request: 7, to: TO });
  expect(handover.begin(0, { request: 8, to: TO })).toBe(false);
  expect([handover.end(), handover.end(), handover.successor]).toEqual([7, null, null]);
});
