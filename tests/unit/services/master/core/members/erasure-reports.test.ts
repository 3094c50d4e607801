import { ErasureReports } from '#master/core/members/erasure-reports';
import type { MemberMessage } from '#protocol/wire/messages';
import { at, sender } from '#tests/support/wire-messages';

const SILENCE_MS = 3_000;
const POSITION = { ...sender, ...at, session: 'one', index: 9, applied: 5 };
const BEAT = { type: 'heartbeat', ...POSITION, httpUrl: '', erasure: { finishedIndex: 7 } } as const;
const FETCH = { type: 'fetch', ...sender, node: at.node, lastEpoch: 3, lastReign: 'r', limit: 1 } as const;

test.each<[string, MemberMessage, number | undefined]>([
  ['an ack of its session', { type: 'ack', ...POSITION }, 7],
  ['an ack of another session', { type: 'ack', ...POSITION, session: 'two' }, undefined],
  ['an ack of another store', { type: 'ack', ...POSITION, store: 'new' }, undefined],
  ['a fetch of later records', { ...FETCH, from: 8 }, 7],
  ['a fetch of erased records', { ...FETCH, from: 3 }, undefined],
  ['a heartbeat to another leadership', { ...BEAT, epoch: 4 }, undefined],
  ["a heartbeat whose log is not checked against the leader's", { ...BEAT, index: 0 }, 0],
])('a report of 7, followed by %s', (_, message, finishedIndex) => {
  const reports = new ErasureReports(SILENCE_MS);
  for (const each of [BEAT, message]) reports.recordHeard(0, each, false);
  expect(reports.reportOf(at.node, sender)?.finishedIndex).toBe(finishedIndex);
});

test('a heartbeat of an earlier session counts only once the newest session is silent', () => {
  const reports = new ErasureReports(SILENCE_MS);
  reports.recordHeard(0, { ...BEAT, session: 'two', erasure: { finishedIndex: 0 } }, false);
  const heardAt = (now: number): number | undefined => {
    reports.recordHeard(now, BEAT, true);
    return reports.reportOf(at.node, sender)?.finishedIndex;
  };
  expect([heardAt(SILENCE_MS - 1), heardAt(SILENCE_MS)]).toEqual([0, 7]);
});
