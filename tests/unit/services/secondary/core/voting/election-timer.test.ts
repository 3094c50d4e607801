import { ElectionTimer } from '#secondary/core/voting/election-timer';

const healthy = { type: 'announce' };
const waiting = (ms: number) => ({ type: 'announce', stalled: true, storing: { ms, bytes: 1 } });

/** The master's write begins at 1,000, and it still announces itself as healthy at 1,200. */
function timer() {
  const made = new ElectionTimer({ heartbeatIntervalMs: 500 });
  made.hear(1_200, healthy);
  return made;
}

test('the silence of a master with a stopped disk begins with its write', () => {
  const stopped = timer();
  stopped.hear(1_325, waiting(325));
  stopped.hear(1_450, waiting(450));
  expect(stopped.quietSince).toBe(1_000);
});

test('time that a slow disk has excused does not count afterwards', () => {
  const slow = timer();
  slow.hear(1_325, waiting(325));
  slow.hear(5_000, waiting(4_000), true);
  slow.hear(5_125, waiting(4_125));
  expect(slow.quietSince).toBe(5_000);
});

test('time before a reconnection does not count', () => {
  const reconnected = timer();
  reconnected.restart(3_000);
  reconnected.hear(3_125, waiting(2_125));
  expect(reconnected.quietSince).toBe(3_000);
});

test('a master that hears no majority is silent from its last healthy announcement', () => {
  const unheard = timer();
  unheard.hear(1_325, { type: 'announce', stalled: true });
  expect(unheard.quietSince).toBe(1_200);
});

test.each([
  [350, 1_000],
  [1_000, 1_000],
  [3_000, 3_000],
])('a timeout of %d ms lasts %d ms while the master is busy, and no longer afterwards', (electionTimeoutMs, busyMs) => {
  const made = new ElectionTimer({ heartbeatIntervalMs: 175, electionTimeoutMs });
  made.hear(0, { ...healthy, busy: true });
  expect(made.quietSince + electionTimeoutMs).toBe(busyMs);
  made.hear(40, healthy);
  expect(made.quietSince).toBe(40);
});

test('a busy master with a stopped disk times out one second after its write began', () => {
  const made = new ElectionTimer({ heartbeatIntervalMs: 175, electionTimeoutMs: 350 });
  made.hear(50, { ...healthy, busy: true });
  for (const ms of [100, 500, 900]) made.hear(ms, { ...waiting(ms), busy: true });
  expect(made.quietSince + 350).toBe(1_000);
});

describe("once the master's reply queue is gone", () => {
  function disconnected(electionTimeoutMs = 1_000, message = healthy) {
    const made = new ElectionTimer({ heartbeatIntervalMs: 50, electionTimeoutMs });
    made.advance(0);
    made.recordReplyQueue(0, 'q');
    made.hear(0, message);
    made.recordProbe(electionTimeoutMs / 4, made.probe, true);
    return made;
  }

  test.each([
    [100, 100],
    [400, 200],
    [1_000, 350],
    [8_000, 2_800],
  ])('a timeout of %d ms ends after %d ms', (timeoutMs, shortenedMs) => {
    expect(disconnected(timeoutMs).expiresAt).toBe(shortenedMs);
  });

  test('a busy master gets no grace', () => {
    expect(disconnected(400, { ...healthy, busy: true }).expiresAt).toBe(200);
  });

  test('pre-votes are granted, and probing ends', () => {
    expect([disconnected().isMasterLost(250), disconnected().probe]).toEqual([true, null]);
  });

  test.each([
    ['has reconnected', 'next'],
    ['is heard again after a partition', 'q'],
  ])('a master that %s has its whole timeout, despite the late refusal of a probe', (_, queue) => {
    const made = disconnected();
    made.recordReplyQueue(300, queue);
    made.hear(300, healthy);
    made.recordProbe(310, { queue: 'q', dueAt: 250 }, true);
    expect([made.expiresAt, made.isMasterLost(400)]).toEqual([1_300, false]);
  });

  test("this node's own pause or reconnection does not count", () => {
    const made = disconnected();
    made.advance(5_000);
    expect(made.expiresAt).toBe(5_350);
    made.restart(5_100);
    expect(made.expiresAt).toBe(6_100);
  });
});
