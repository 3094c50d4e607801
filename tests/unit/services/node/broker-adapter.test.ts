import { adapterOptionsOf } from '#node/broker-adapter';
import { retryDelayMs } from '#protocol/retry-policy';
import { readSecondarySettings } from '#secondary/config';

test.each(['500', '40000'])('a broker is kept for several heartbeat intervals of %s ms', (HEARTBEAT_INTERVAL_MS) => {
  const settings = readSecondarySettings({ NODE_ID: 's1', HEARTBEAT_INTERVAL_MS });
  const { silence } = adapterOptionsOf(settings);
  expect(retryDelayMs(silence, 1, 0)).toBeGreaterThan(5 * settings.heartbeatIntervalMs);
});
