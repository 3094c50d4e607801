import { Inboxes } from '#master/core/leadership/inboxes';

/** The messages that a member gets in 10 s, while it sends only heartbeats. */
function received({ heartbeatMs, sendMs }) {
  const inboxes = new Inboxes({ heartbeatIntervalMs: 500 });
  let count = 0;
  for (let now = 0; now < 10_000; now += 1) {
    if (now % heartbeatMs === 0) inboxes.record(now, 's1', 'q1', false);
    if (now % sendMs === 0) count += inboxes.take(['s1']).length;
  }
  return count;
}

describe.each([50, 175, 500, 2_000])('a member that sends only a heartbeat every %i ms', (heartbeatMs) => {
  test('gets every announcement of an idle master', () => {
    expect(received({ heartbeatMs, sendMs: 50 })).toBe(200);
  });

  test('gets at most 100 more from a busy master', () => {
    expect(received({ heartbeatMs, sendMs: 1 })).toBeLessThanOrEqual(300);
  });
});
