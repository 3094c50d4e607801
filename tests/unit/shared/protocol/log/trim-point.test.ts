import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { TrimPoint } from '#protocol/log/trim-point';
import { openLogStore } from '#storage/open';

test('a trim point hides entries once it is saved, and never moves back', () => {
  const point = new TrimPoint(undefined);
  expect([point.learn('a'), point.learn('a', 83), point.learn('a', 78)]).toEqual([false, true, false]);
  expect([point.isSaved, point.firstSeqOf('a')]).toEqual([false, 1]);
  point.recordSaved({ ...NO_HARD_STATE, ...point.toSave });
  point.recordSaved({ ...NO_HARD_STATE, trimmed: { log: 'a', first: 78 } });
  expect([point.isSaved, point.firstSeqOf('a')]).toEqual([true, 83]);
});

test('it applies to the records before its branch, but not to a later branch or another log', () => {
  const point = new TrimPoint({ log: 'a/b', first: 83 });
  expect(['a', 'a/b', 'a/b/c', 'x'].map((log) => point.firstSeqOf(log))).toEqual([83, 83, 1, 1]);
});

test('a disk store keeps it over a restart', async () => {
  const dataDir = await mkdtemp(join(tmpdir(), 'trim-point-'));
  const open = async () => (await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null })).store;
  try {
    const trimmed = { log: 'a', first: 83 };
    const store = await open();
    await store.saveHardState({ ...NO_HARD_STATE, trimmed });
    await store.close();
    const reopened = await open();
    await reopened.close();
    expect(reopened.hardState.trimmed).toEqual(trimmed);
  } finally {
    await rm(dataDir, { recursive: true });
  }
});
