import { restartDelayMs } from '#launcher/node';

it('a node that crashes again and again is started again later each time, up to a minute', () => {
  expect([1, 2, 3, 4, 10].map((crashes) => restartDelayMs(crashes, 70))).toEqual([
    10_000, 20_000, 40_000, 60_000, 60_000,
  ]);
});

it('a node whose store the next start mends is started at once, the first time', () => {
  expect([restartDelayMs(1, 74), restartDelayMs(2, 74), restartDelayMs(1, null)]).toEqual([0, 20_000, 10_000]);
});
