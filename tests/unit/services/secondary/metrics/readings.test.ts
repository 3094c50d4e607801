import { Distribution } from '#process/distribution';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { secondaryParts } from '#secondary/core/parts';
import { SecondaryView } from '#secondary/core/view';
import { secondaryReadings } from '#secondary/metrics/readings';

const SETTINGS = { node: 's1', store: 'A', inMemory: false, logId: null, heartbeatIntervalMs: 500, gapTimeoutMs: 200 };

test('the first entry is exported, also when none is kept', () => {
  const outline = new LogOutline();
  const opening = { control: 'epoch', reign: 'r', node: 'm', store: 's' } as const;
  outline.append({ index: 1, epoch: 1, seq: 0, control: opening });
  outline.append({ index: 2, epoch: 1, seq: 1, control: null });
  outline.append({ index: 3, epoch: 1, seq: 1, control: { control: 'trim', first: 2 } });
  const parts = secondaryParts(SETTINGS, { outline, hardState: { ...NO_HARD_STATE, commit: 3 }, checksum: 0 });
  const broker = { blocked: false, redelivered: 0, dropped: 0, malformed: 0 };
  const readings = secondaryReadings({ view: new SecondaryView(parts), broker, batches: new Distribution([1]) });
  expect(readings).toMatchObject({ rlog_applied_seq: 1, rlog_first_seq: 2 });
});

test('what the machine and the broker adapter have counted is exported, by the names of /health', () => {
  const parts = secondaryParts(SETTINGS, { outline: new LogOutline(), hardState: NO_HARD_STATE, checksum: 0 });
  Object.assign(parts.counters, { duplicates: 1, gaps: 2, fetches: 3, staleEpoch: 4 });
  const broker = { blocked: true, redelivered: 5, dropped: 6, malformed: 7 };
  const readings = secondaryReadings({ view: new SecondaryView(parts), broker, batches: new Distribution([1]) });
  expect(readings).toMatchObject({
    rlog_duplicates_total: 1,
    rlog_gaps_total: 2,
    rlog_fetches_total: 3,
    rlog_redeliveries_total: 5,
    rlog_broker_blocked: 1,
    rlog_broker_connected: 0,
    rlog_is_master: 0,
  });
  const dropped = readings.rlog_dropped_messages_total.map(({ labels: { reason }, value }) => [reason, value]);
  expect(Object.fromEntries(dropped)).toEqual({ unsent: 6, malformed: 7, 'stale-epoch': 4 });
});
