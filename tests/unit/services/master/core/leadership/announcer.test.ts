import type { MasterEffect } from '#master/core/events';
import { Announcer } from '#master/core/leadership/announcer';
import type { Leadership } from '#master/core/leadership/leadership';
import { ReadRounds } from '#master/core/leadership/read-rounds';
import { LogOutline } from '#protocol/log/outline';
import { ReplicaLog } from '#protocol/log/replica-log';
import { controlRecord, entryRecord } from '#protocol/record';
import { LeadershipHarness, leadershipOfThree, REIGN, SELF } from '../leadership-harness';

const INTERVAL_MS = 500;
const TS = '2026-01-01T00:00:00.000Z';

/** The announcer of a leadership. The default is a new leadership with two members. */
function announcing(
  harness = new LeadershipHarness(['s1', 's2']),
  stalls: { announcementFields: object } | null = null,
) {
  const members = { members: ['s1', 's2'], removed: [] as string[], learners: null };
  const adapter = { httpUrl: '' };
  const announcer = new Announcer(
    { self: SELF, log: harness.log, members, stalls, adapter },
    { heartbeatIntervalMs: INTERVAL_MS },
  );
  announcer.inboxes.record(0, 's1', 'q1', true);
  announcer.inboxes.record(0, 's2', 'q2', true);
  const announce = (now = 0): MasterEffect[] => {
    const out: MasterEffect[] = [];
    announcer.announceToAll(now, harness.leadership, out);
    return out;
  };
  /** Where the announcements of this tick go. */
  const tick = (now: number) => {
    const out: MasterEffect[] = [];
    announcer.tick(now, harness.leadership, out);
    return out.map((effect) => (effect.do === 'send' ? effect.to : 'all'));
  };
  return { harness, members, adapter, announcer, announce, tick };
}

test('nothing is sent before the configuration of the leadership is durable', () => {
  const { harness, announcer, announce } = announcing();
  const toOne: MasterEffect[] = [];
  harness.do((out) => harness.leadership.begin(harness.members, out));
  announcer.announceTo('q1', harness.leadership, toOne);
  expect([...announce(), ...toOne]).toEqual([]);
  harness.store();
  announcer.announceTo('q1', harness.leadership, toOne);
  expect([...announce(), ...toOne]).toMatchObject([{ do: 'broadcast' }, { do: 'send', to: 'q1' }]);
});

test('an announcement to all asks in a round of its own while a read waits', () => {
  const { harness, announcer, announce } = announcing();
  harness.begin();
  expect(announce()).not.toMatchObject([{ message: { round: expect.anything() as unknown } }]);
  const reply = { outcome: 'confirmed', head: 0 } as const;
  harness.leadership.reads.begin({ result: { do: 'reply', to: 'readIndex', request: 1, reply }, since: 0 });
  expect([...announce(), ...announce()]).toMatchObject([{ message: { round: 1 } }, { message: { round: 2 } }]);
  const toOne: MasterEffect[] = [];
  announcer.announceTo('q1', harness.leadership, toOne);
  expect(toOne).not.toMatchObject([{ message: { round: expect.anything() as unknown } }]);
});

test('an announcement that could not be sent stays due', () => {
  const { harness, announce, tick } = announcing();
  harness.do((out) => harness.leadership.begin(harness.members, out));
  announce(0);
  harness.store();
  expect(tick(0)).toEqual(['all']);
});

test('the next broadcast is due one interval later; one to a single node changes nothing', () => {
  const { harness, announcer, tick } = announcing(leadershipOfThree());
  expect(tick(1_000)).toEqual(['all']);
  announcer.announceTo('q1', harness.leadership, []);
  expect(tick(1_000 + INTERVAL_MS - 1)).toEqual([]);
  expect(tick(1_000 + INTERVAL_MS)).toEqual(['all']);
});

test('a commit is announced to the members at the next tick, unless later records will tell it', () => {
  const { harness, announce, tick } = announcing(leadershipOfThree());
  for (const message of ['a', 'b']) harness.append(message, 1);
  harness.store();
  announce(0);
  const end = harness.log.durableIndex;
  harness.ack('s1', end - 1);
  expect([harness.log.commitIndex, tick(1)]).toEqual([end - 1, []]);
  harness.ack('s1', end);
  expect([harness.log.commitIndex, tick(1)]).toEqual([end, ['q1', 'q2']]);
  expect(tick(1)).toEqual([]);
});

test('a new head is announced at the third tick without a majority, so that the members fetch it', () => {
  const { harness, announce, tick } = announcing(leadershipOfThree());
  announce(0);
  harness.append('a', 2);
  harness.store();
  expect([20, 40, 60, 80].map((now) => tick(now))).toEqual([[], [], ['q1', 'q2'], []]);
});

test('where members stand for election, they hear twenty announcements per timeout, and of a stall', () => {
  const stalls = { announcementFields: {} };
  const { announce, tick } = announcing(leadershipOfThree(), stalls);
  expect(announce(0)[0]).not.toHaveProperty('message.stalled');
  expect([49, 50, 99, 100].map((now) => tick(now).length)).toEqual([0, 2, 0, 2]);
  stalls.announcementFields = { stalled: true };
  expect(announce(300)).toMatchObject([{ message: { stalled: true } }]);
});

test('a silent member is sent 100 announcements, and more once it is heard again', () => {
  const { harness, announcer } = announcing(leadershipOfThree());
  const out: MasterEffect[] = [];
  const countOf = (queue: string) => out.filter((effect) => effect.do === 'send' && effect.to === queue).length;
  for (let round = 0; round < 1_000; round += 1) {
    announcer.inboxes.record(0, 's1', 'q1', true);
    announcer.announceToMembers(round, harness.leadership, out);
  }
  expect([countOf('q1'), countOf('q2')]).toEqual([1_000, 100]);
  announcer.inboxes.record(0, 's2', 'q2', true);
  announcer.announceToMembers(1_000, harness.leadership, out);
  expect(countOf('q2')).toBe(101);
});

test('it names the leadership, its log, the node and its adapter, and the nodes that were removed', () => {
  const { harness, members, adapter, announcer, announce } = announcing();
  harness.begin();
  members.removed.push('s9');
  adapter.httpUrl = 'http://master:8080';
  const message = {
    type: 'announce',
    epoch: 1,
    reign: REIGN,
    log: REIGN,
    node: SELF.node,
    removed: ['s9'],
    httpUrl: 'http://master:8080',
  };
  expect(announce()).toMatchObject([{ do: 'broadcast', message }]);
  const toOne: MasterEffect[] = [];
  announcer.announceTo('q1', harness.leadership, toOne);
  expect(toOne).toMatchObject([{ do: 'send', to: 'q1', message }]);
});

test('the head is the durable one, not the appended one', () => {
  const { harness, announce } = announcing();
  harness.begin();
  const bootstrapped = harness.log.durableIndex;
  harness.append('a', 1);
  expect(harness.log.outline.lastIndex).toBe(bootstrapped + 1);
  expect(announce()).toMatchObject([{ message: { headIndex: bootstrapped, head: 0 } }]);
  harness.store();
  expect(announce()).toMatchObject([{ message: { headIndex: bootstrapped + 1, head: 1 } }]);
});

test('the commit is an index of records, control records included; the head is a seq', () => {
  const harness = leadershipOfThree();
  const announcer = new Announcer(
    {
      self: SELF,
      log: harness.log,
      members: { members: [], removed: [], learners: null },
      stalls: null,
      adapter: { httpUrl: '' },
    },
    500,
  );
  const bootstrapped = harness.log.durableIndex;
  harness.append('a', 1);
  harness.store();
  const out: MasterEffect[] = [];
  announcer.announceToAll(0, harness.leadership, out);
  harness.ack('s1');
  announcer.announceToAll(0, harness.leadership, out);
  expect(out).toMatchObject([
    { message: { commit: bootstrapped, head: 1 } },
    { message: { commit: bootstrapped + 1, head: 1 } },
  ]);
});

test('a message that was sent does not change with the removed nodes', () => {
  const { harness, members, announce } = announcing();
  harness.begin();
  const sent = announce();
  members.removed.push('s9');
  expect(sent).toMatchObject([{ message: { removed: [] } }]);
});

test('the checksum at the head is added where it is known, and left out where it is not', () => {
  const outline = new LogOutline();
  outline.append(controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: REIGN, ...SELF }));
  for (const index of [2, 3])
    outline.append(entryRecord(index, { seq: index - 1, epoch: 1, id: `i${index}`, ts: TS, message: '' }));
  const log = new ReplicaLog({ outline, checksum: 77, commit: 0 });
  const leadership = {
    isConfigurationDurable: true,
    reads: new ReadRounds(),
    sender: { epoch: 1, reign: REIGN, log: REIGN },
  } as unknown as Leadership;
  const announcer = new Announcer(
    { self: SELF, log, members: { members: [], removed: [], learners: null }, stalls: null, adapter: { httpUrl: '' } },
    { heartbeatIntervalMs: INTERVAL_MS },
  );
  const out: MasterEffect[] = [];
  announcer.announceTo('q1', leadership, out);
  // The end of the log is now within a group, of which only the last checksum was known.
  log.truncateFor({ type: 'diverged', ...leadership.sender, endEpoch: 1, endReign: REIGN, endIndex: 2 }, {}, []);
  announcer.announceTo('q1', leadership, out);
  expect(out).toMatchObject([{ message: { headIndex: 3, checksum: 77 } }, { message: { headIndex: 2 } }]);
  expect(out[1]).not.toHaveProperty('message.checksum');
});

test('once a successor is named, the later announcements of the leadership name it too', () => {
  const { harness, announcer, announce } = announcing(leadershipOfThree());
  announcer.announceSuccessor('s2', harness.leadership, []);
  expect(announce()).toMatchObject([{ message: { successor: 's2' } }]);
});
