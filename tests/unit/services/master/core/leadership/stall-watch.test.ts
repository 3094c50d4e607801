import { StallWatch } from '#master/core/leadership/stall-watch';

function watching() {
  const log = { isIdle: false, durableIndex: 1, pendingBytes: 100 };
  const store = { syncs: 0 };
  const heard = { at: 0 };
  const watch = new StallWatch({ log, members: { majorityHeardAt: () => heard.at } }, { heartbeatIntervalMs: 500 });
  const out = [];
  const stalledAt = (...ticks) =>
    ticks.filter((now) => {
      watch.checkDisk(now, store.syncs, out);
      return watch.isStalled;
    });
  return { log, store, heard, watch, out, stalledAt };
}

test('a write is stalled after a quarter of the election timeout, until it ends', () => {
  const { log, stalledAt } = watching();
  expect(stalledAt(0, 125, 249, 250)).toEqual([250]);
  log.durableIndex += 1;
  expect(stalledAt(270)).toEqual([]);
});

test('each completed sync is progress', () => {
  const { store, stalledAt } = watching();
  expect(stalledAt(0, 200, 400)).toEqual([400]);
  store.syncs += 1;
  expect(stalledAt(420, 669, 670)).toEqual([670]);
});

test('it says how long the write has waited and how large a slice is, unless no majority is heard either', () => {
  const { log, watch, out, stalledAt } = watching();
  stalledAt(0, 200);
  expect(watch.announcementFields).toEqual({});
  stalledAt(400);
  expect(watch.announcementFields).toEqual({ stalled: true, storing: { ms: 400, bytes: 100 } });
  log.pendingBytes = 15_000_000;
  expect(watch.announcementFields.storing?.bytes).toBe(1.5 * 2 ** 20);
  watch.checkMajority(1_000, out);
  expect(watch.announcementFields).toEqual({ stalled: true });
});

test('a long turn of the event loop is no stall of the disk', () => {
  expect(watching().stalledAt(0, 20, 3_000, 3_020, 3_229, 3_230)).toEqual([3_230]);
});

test('a stall is logged once, when it has lasted for a timeout', () => {
  const { out, stalledAt } = watching();
  stalledAt(0, 200, 400, 600, 800);
  expect(out).toEqual([]);
  stalledAt(1_000, 1_200);
  expect(out).toMatchObject([{ event: 'disk.slow', facts: { storingMs: 1_000 } }]);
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

test.each([
  [0, [1_000]],
  [400, [350, 400, 999, 1_000]],
])('a master with a timeout of 350 ms that is busy from %d ms on is unheard at %j', (busyAt, unheardAt) => {
  const parts = { log: watching().log, members: { majorityHeardAt: () => 0 } };
  const watch = new StallWatch(parts, { heartbeatIntervalMs: 175, electionTimeoutMs: 350 });
  const isUnheardAt = (now) => {
    watch.setBusy(now >= busyAt);
    watch.checkMajority(now, []);
    return watch.isUnheard;
  };
  expect([0, 350, 400, 999, 1_000].filter(isUnheardAt)).toEqual(unheardAt);
});
