/** The metrics of nodes that have just been made, for tests of what is done with metrics. */
import type { RoleReadings } from '#node/metrics/catalogue';
import { Distribution } from '#process/distribution';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';
import { secondaryParts } from '#secondary/core/parts';
import { SecondaryView } from '#secondary/core/view';
import { secondaryReadings } from '#secondary/metrics/readings';

const SETTINGS = { node: 's1', store: 'A', inMemory: false, logId: null, heartbeatIntervalMs: 500, gapTimeoutMs: 200 };

/** Those of a secondary that has heard nobody. */
export function freshReadings(): RoleReadings {
  const view = new SecondaryView(
    secondaryParts(SETTINGS, { outline: new LogOutline(), hardState: NO_HARD_STATE, checksum: 0 }),
  );
  const broker = { blocked: false, redelivered: 0, dropped: 0, malformed: 0 };
  return secondaryReadings({ view, broker, batches: new Distribution([1]) });
}
