/** What a master exports of its state. */

import { AppendMeter } from '#master/metrics/append-meter';
import { masterReadings } from '#master/metrics/readings';
import { memberHealth } from '#master/status/health';
import type { MemberHealth } from '#master/status/health-schema';
import type { RoleReadings } from '#node/metrics/catalogue';
import { Distribution } from '#process/distribution';
import { ENTRIES, openMaster, ViewHarness } from '../core/view-harness';

const EXPOSURE = { masterOnly: 1, belowMajority: 2, oldestMs: 1500 };
const COUNTED = { appends: new AppendMeter('all'), batches: new Distribution([1]), fetches: 0 };
const BROKER = { dropped: 0, malformed: 0 };

function readingsOf(
  { view }: ViewHarness,
  members: readonly MemberHealth[] = memberHealth(view, null, 0),
): RoleReadings {
  return masterReadings({ view, members, exposure: EXPOSURE, broker: BROKER, ...COUNTED, now: 0 });
}

function statusesIn({ rlog_member_status: series }: RoleReadings): unknown {
  const present = series.filter(({ value }) => value === 1);
  return Object.fromEntries(present.map(({ labels: { member, status } }) => [member, status]));
}

test('a master that takes appends', () => {
  expect(readingsOf(openMaster())).toMatchObject({
    rlog_head_seq: ENTRIES,
    rlog_commit_seq: ENTRIES,
    rlog_first_seq: 1,
    rlog_is_master: 1,
    rlog_quorum_ok: 1,
    rlog_voters: 3,
    rlog_broker_connected: 1,
    rlog_member_lag_entries: [
      { labels: { member: 's1' }, value: 0 },
      { labels: { member: 's2' }, value: 0 },
    ],
    rlog_exposed_entries: [
      { labels: { below: '2' }, value: 1 },
      { labels: { below: 'majority' }, value: 2 },
    ],
    rlog_exposed_seconds: 1.5,
  });
});

test('a master without a broker exports what it knows', () => {
  const readings = readingsOf(new ViewHarness());
  expect(readings).toMatchObject({
    rlog_head_seq: ENTRIES,
    rlog_is_master: 0,
    rlog_quorum_ok: 0,
    rlog_broker_connected: 0,
  });
  expect(statusesIn(readings)).toEqual({ s1: 'Unknown', s2: 'Unknown' });
});

test('a standby hears no member, and says nothing of them', () => {
  const master = openMaster();
  master.state.broker.becomeLockedOut();
  expect(readingsOf(master)).toMatchObject({
    rlog_is_master: 0,
    rlog_quorum_ok: null,
    rlog_member_status: [],
    rlog_member_lag_entries: [],
    rlog_exposed_entries: [],
    rlog_exposed_seconds: null,
  });
});

test('each member has one status at a time, and a node with another log is among them', () => {
  const master = openMaster().meet('s2', 'stranger');
  const [first, second] = memberHealth(master.view, null, 0);
  if (first === undefined || second === undefined) throw new Error('two members were expected');
  const readings = readingsOf(master, [{ ...first, differsAt: 4 }, second]);
  expect(statusesIn(readings)).toEqual({ s1: 'Differs', s2: 'Foreign', stranger: 'Foreign' });
  expect(readings.rlog_member_status).toHaveLength(3 * 6);
});

test('the queues are there where the management API reports them', () => {
  const queue = { messages: 5, bytes: 600, overflowed: true };
  const master = openMaster();
  const [first] = memberHealth(master.view, null, 0);
  if (first === undefined) throw new Error('a member was expected');
  expect(readingsOf(master).rlog_member_queue_bytes).toEqual([]);
  expect(readingsOf(master, [{ ...first, queue }])).toMatchObject({
    rlog_member_queue_messages: [{ labels: { member: 's1' }, value: 5 }],
    rlog_member_queue_bytes: [{ labels: { member: 's1' }, value: 600 }],
    rlog_member_queue_overflowed: [{ labels: { member: 's1' }, value: 1 }],
  });
});

test('an election is lost once it is over and was not won', () => {
  const master = openMaster();
  Object.assign(master.state.counters, { electionsStarted: 3, electionsWon: 1 });
  const lost = () => readingsOf(master).rlog_elections_total.at(1);
  expect(lost()).toEqual({ labels: { outcome: 'lost' }, value: 2 });
  master.raft.becomeStandby({ now: 0, out: [] });
  master.requestVotes(0, 3);
  expect(lost()).toEqual({ labels: { outcome: 'lost' }, value: 2 });
  master.raft.becomeStandby({ now: 0, out: [] });
  expect(lost()).toEqual({ labels: { outcome: 'lost' }, value: 3 });
});

test('a member that was never heard has no position and no lag', () => {
  const master = new ViewHarness();
  expect(memberHealth(master.view, null, 0)[0]).toMatchObject({ id: 's1', acked: null, lag: null });
  expect(readingsOf(master).rlog_member_lag_entries).toEqual([]);
});
