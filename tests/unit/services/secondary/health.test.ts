import { NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { secondaryParts } from '#secondary/core/parts';
import { SecondaryView } from '#secondary/core/view';
import { secondaryHealth, secondaryReadiness } from '#secondary/health';

const SETTINGS = { node: 's1', store: 'A', inMemory: false, logId: null, heartbeatIntervalMs: 500, gapTimeoutMs: 200 };
const BROKER = { blocked: true, consuming: false, redelivered: 1, dropped: 2, malformed: 3, trouble: null };

function partsOf() {
  return secondaryParts(SETTINGS, { outline: new LogOutline(), hardState: NO_HARD_STATE, checksum: 0 });
}

test('health shows what the machine and the broker adapter have counted', () => {
  const parts = partsOf();
  parts.counters.gaps = 4;
  const health = secondaryHealth({
    node: 's1',
    view: new SecondaryView(parts),
    broker: BROKER,
    warnings: [],
    catchUp: null,
    shortage: null,
    now: 0,
  });
  const { broker, counters, version, ...rest } = health;
  expect(version).toMatch(/^\d+\.\d+\.\d+/);
  expect(broker).toEqual({ connected: false, blocked: true, consuming: false });
  expect(counters).toEqual({
    duplicates: 0,
    gaps: 4,
    fetches: 0,
    staleEpoch: 0,
    redelivered: 1,
    dropped: 2,
    malformed: 3,
  });
  const position = { epoch: 0, first: 1, applied: 0, head: 0, lag: null, buffered: 0 };
  expect(rest).toEqual({ node: 's1', role: 'secondary', status: 'disconnected', log: null, format: null, ...position });
});

test('a node that has met a master of another log names it, and is not ready for that reason', () => {
  const parts = partsOf();
  parts.foreign.record(0, { node: 'm2', log: 'r9/r10' });
  const view = new SecondaryView(parts);
  const health = secondaryHealth({
    node: 's1',
    view,
    broker: BROKER,
    warnings: [],
    catchUp: null,
    shortage: null,
    now: 0,
  });
  expect(health).toMatchObject({ status: 'foreign', foreign: { master: 'm2', log: 'r9' } });
  expect(secondaryReadiness(view, null)).toMatchObject({
    ready: false,
    reason: expect.stringContaining('m2') as string,
  });
});

test('the lag is known only while the master is heard', () => {
  const parts = partsOf();
  const sender = { epoch: 1, reign: 'r', log: 'r', node: 'm', httpUrl: 'http://m' };
  parts.master.record(0, { type: 'announce', ...sender, head: 7, headIndex: 8, commit: 0, removed: [] });
  const adapter = { broker: BROKER, warnings: [], catchUp: null, shortage: null };
  const lagAt = (now: number) => secondaryHealth({ node: 's1', view: new SecondaryView(parts), ...adapter, now }).lag;
  expect([lagAt(500), lagAt(5_000)]).toEqual([7, null]);
});
