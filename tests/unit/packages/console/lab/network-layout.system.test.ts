import { BROKER, crosses, distanceTo, pointsOf } from '#console/lab/controls/network-layout';

test('a stroke crosses the connections that it passes between broker and node', () => {
  const [top, right, bottom, left] = pointsOf(4) as [typeof BROKER, typeof BROKER, typeof BROKER, typeof BROKER];
  const from = { x: BROKER.x + 40, y: top.y };
  const to = { x: BROKER.x + 40, y: bottom.y };
  expect([top, right, bottom, left].map((place) => crosses(from, to, place))).toEqual([false, true, false, false]);
  const beyond = { x: right.x + 10, y: top.y };
  expect(crosses(beyond, { ...beyond, y: bottom.y }, right)).toBe(false);
});

test('a click is near the connection that it is beside', () => {
  const [top] = pointsOf(3) as [typeof BROKER];
  const middle = { x: BROKER.x + 5, y: (BROKER.y + top.y) / 2 };
  expect(distanceTo(middle, top)).toBeCloseTo(5);
  expect(distanceTo({ x: top.x, y: top.y - 30 }, top)).toBeCloseTo(30);
});
