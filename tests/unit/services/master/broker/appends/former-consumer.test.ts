import { FormerConsumer, keepsLostDeliveries } from '#master/broker/appends/former-consumer';

const NO_LEADER = { messageCount: 0, consumerCount: 0 };
const HELD = { messageCount: 3, consumerCount: 1 };
const FREE = { messageCount: 3, consumerCount: 0 };

test.each([
  ['3.10.8', false],
  ['4.2.5', false],
  ['4.3.0-rc.1', true],
  ['4.10.1', true],
  ['5.0.0', true],
])('RabbitMQ %s keeps lost deliveries: %s', (version, keeps) => {
  expect(keepsLostDeliveries(version)).toBe(keeps);
});

test.each([
  ['a queue without a consumer is free at once', [[0, FREE, 'gone']]],
  [
    'a lost consumer is waited for beyond the timeout of 60 s',
    [
      [0, HELD, 'unknown'],
      [2_000, HELD, 'paused'],
      [64_999, HELD, 'paused'],
      [65_000, HELD, 'gone'],
    ],
  ],
  [
    'the return of its broker ends the wait',
    [
      [0, HELD, 'unknown'],
      [5_000, FREE, 'gone'],
    ],
  ],
  [
    'a queue without a leader proves nothing, and its next leader starts the timeout again',
    [
      [0, HELD, 'unknown'],
      [70_000, NO_LEADER, 'unknown'],
      [71_000, HELD, 'unknown'],
      [135_000, HELD, 'paused'],
      [136_000, HELD, 'gone'],
    ],
  ],
] as const)('%s', (_, looks) => {
  const former = new FormerConsumer();
  expect(looks.map(([nowMs, counts]) => former.judge(counts, nowMs))).toEqual(looks.map(([, , verdict]) => verdict));
});
