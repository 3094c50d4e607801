import { StallWatch } from '#master/core/leadership/stall-watch';

function watching({ hasWritten = true } = {}) {
  const log = { isIdle: false, durableIndex: 1 };
  const heard = { at: 0 };
  const watch = new StallWatch({ log, members: { majorityHeardAt: () => heard.at } }, 500);
  const out = [];
  const stalledAt = (...ticks) =>
    ticks.filter((now) => {
      watch.checkDisk(now, out);
      return watch.isStalled;
    });
  if (hasWritten) {
    stalledAt(0);
    log.durableIndex += 1;
  }
  return { log, heard, watch, out, stalledAt };
}

test('a write is stalled after a quarter of the election timeout, until it ends', () => {
  const { log, stalledAt } = watching();
  expect(stalledAt(0, 125, 249, 250)).toEqual([250]);
  log.durableIndex += 1;
  expect(stalledAt(270)).toEqual([]);
});

const every200 = (from: number, to: number) =>
  Array.from({ length: (to - from) / 200 + 1 }, (_, at) => from + 200 * at);

test('the first write may take three timeouts', () => {
  expect(watching({ hasWritten: false }).stalledAt(...every200(0, 3_000))).toEqual([3_000]);
});

test('a write may take twice as long as the first', () => {
  const { log, stalledAt } = watching({ hasWritten: false });
  stalledAt(...every200(0, 1_200));
  log.durableIndex += 1;
  expect(stalledAt(...every200(1_400, 4_200))).toEqual([4_200]);
});

test('a long turn of the event loop is no stall of the disk', () => {
  expect(watching().stalledAt(0, 20, 3_000, 3_020, 3_229, 3_230)).toEqual([3_230]);
});

test('a stall is logged once, when it has lasted for a timeout', () => {
  const { out, stalledAt } = watching();
  stalledAt(0, 200, 400, 600, 800);
  expect(out).toEqual([]);
  stalledAt(1_000, 1_200);
  expect(out).toMatchObject([{ event: 'leader.resigning', facts: { storingMs: 1_000 } }]);
});

test('a master is unheard from one timeout after a majority was last heard, until it is heard again', () => {
  const { heard, watch, out } = watching();
  const isUnheardAt = (now) => {
    watch.checkMajority(now, out);
    return watch.isUnheard && watch.isStalled;
  };
  expect([0, 999, 1_000, 5_000].map(isUnheardAt)).toEqual([false, false, true, true]);
  heard.at = 5_001;
  expect(isUnheardAt(5_001)).toBe(false);
  expect(out).toMatchObject([{ event: 'leader.unheard' }]);
});
