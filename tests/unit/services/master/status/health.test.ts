import { readMasterSettings } from '#master/config';
import { Raft } from '#master/core/raft';
import { MasterState } from '#master/core/state';
import { MasterView } from '#master/core/view';
import { masterHealth } from '#master/status/health';
import type { Environment } from '#process/settings';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { LogOutline } from '#protocol/log/outline';

const counted = { fetches: 1, dropped: 2, malformed: 3 };

function healthOf(environment: Environment, hindrances: readonly string[] = []) {
  const settings = readMasterSettings(environment);
  const self = { node: 'm', store: 'A', bootstrap: 'auto', logId: null, inMemory: false } as const;
  const start = {
    outline: new LogOutline(),
    hardState: NO_HARD_STATE,
    checksum: 0,
    seqOfId: () => null,
    headOf: () => null,
    hadText: () => null,
  };
  const state = new MasterState({ ...settings, ...self }, start);
  state.counters.resends = 4;
  const found = { members: [], shortage: null, hindrances, policiesUnknown: null, counted };
  return masterHealth({ view: new MasterView(new Raft(state)), settings, ...found }, 0);
}

test('health shows what the core, the driver and the broker adapter have counted', () => {
  const health = healthOf({});
  expect(health.counters).toEqual({ resends: 4, electionsStarted: 0, electionsWon: 0, ...counted });
  expect(health).toMatchObject({ young: [], foreign: [], version: expect.stringMatching(/^\d+\.\d+\.\d+/) as string });
  expect(health).not.toHaveProperty('retention');
});

test('health shows what is kept, and why the rest is not trimmed', () => {
  const health = healthOf({ RETENTION_AGE: '1D' }, ['the clocks were set']);
  expect(health.retention).toEqual({ entries: null, bytes: null, ageMs: 86_400_000, ids: null });
  expect(health.warning).toBe('the clocks were set');
});
