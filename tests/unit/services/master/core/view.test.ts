import type { MasterEffect } from '#master/core/events';
import { beat, SETTINGS } from './leadership-harness';
import { ENTRIES, LOG, openMaster, ViewHarness } from './view-harness';

type Act = (master: ViewHarness) => void;

const LISTENED = SETTINGS.unhealthyAfterMs;
const TS = '2026-01-01T00:00:00.000Z';

/** A client appends an entry, which is on its way to the store then. */
function append({ leader }: ViewHarness, message: string): MasterEffect[] {
  const out: MasterEffect[] = [];
  const entries = [{ message, id: null }];
  leader.leadership.append({ type: 'append', request: 1, entries, ts: TS, writeConcern: 'all' }, out);
  return out;
}

describe('an append', () => {
  /** What refuses it: the one that an operator wants to hear of first comes last. */
  const REFUSALS: readonly [problem: string, says: string, becomes: Act][] = [
    ['overloaded', 'bytes are in flight', (master) => void append(master, 'x'.repeat(SETTINGS.inFlightBytesMax))],
    ['no-quorum', '1 is alive', ({ state }) => state.membership.table.tick(LISTENED, [])],
    ['overloaded', 'alarm', ({ state }) => state.broker.setBlocked(true)],
    ['recovering', 'Waiting for', (master) => void master.raft.becomeStandby({ now: 0, out: [] })],
    ['another-log', 's1 (log r9/r10, up to 8)', (master) => void master.meet('s1')],
    ['standby', 'other is the current master', ({ state }) => lockOut(state)],
    [
      'shutting-down',
      'shutting down',
      ({ state }) => {
        state.isStopping = true;
      },
    ],
  ];

  function lockOut({ broker }: ViewHarness['state']): void {
    broker.becomeLockedOut();
    broker.recordOwner({ node: 'other', httpUrl: '', log: LOG });
  }

  test('is accepted while nothing is wrong', () => {
    expect(openMaster().view.refusal(0)).toBeNull();
  });

  test('is refused for the gravest of several reasons', () => {
    const master = openMaster();
    for (const [problem, says, becomes] of REFUSALS) {
      becomes(master);
      const refusal = master.view.refusal(0);
      expect(refusal?.problem).toBe(problem);
      expect(refusal?.detail).toContain(says);
    }
  });

  test('names the alarm that keeps a master from the lock, and no holder', () => {
    const { state, view } = new ViewHarness();
    state.broker.becomeLockedOut();
    state.broker.setBlocked(true);
    expect(view.refusal(0)).toMatchObject({ problem: 'overloaded', detail: expect.stringContaining('alarm') });
  });

  test('is refused while enough nodes are up, but not with the stores that have the vote', () => {
    const lost = [{ node: 'master', store: 'M' }, ...['s1', 's2'].map((node) => ({ node, store: 'lost' }))];
    const master = openMaster();
    const other = new ViewHarness({ voters: lost }).up().lead().hear('s1', 's2');
    expect([master.view.hasEnoughVoters, other.view.hasEnoughVoters, other.view.quorum.ok]).toEqual([
      true,
      false,
      true,
    ]);
    expect([master.view.canForce, other.view.canForce]).toEqual([false, true]);
  });
});

describe('a master that hears no other node', () => {
  test('works alone while it could commit, whatever else refuses appends', () => {
    const master = openMaster();
    void append(master, 'x'.repeat(SETTINGS.inFlightBytesMax));
    expect([master.view.refusal(0)?.problem, master.view.worksAlone(0)]).toEqual(['overloaded', true]);
    master.state.membership.table.tick(LISTENED, []);
    expect(master.view.worksAlone(LISTENED)).toBe(false);
  });

  test('works for an operator who forces its log', () => {
    const master = new ViewHarness().up().requestVotes();
    expect(master.view.worksAlone(0)).toBe(false);
    master.state.force.prepare(0);
    expect(master.view.worksAlone(0)).toBe(true);
    expect(master.view.worksAlone(3_600_000)).toBe(false);
    master.state.force.isBranchForced = true;
    expect(master.view.worksAlone(3_600_000)).toBe(true);
  });
});

test('a successor is a voter that is up and could lead', () => {
  const master = openMaster();
  expect(master.view.hasSuccessor).toBe(false);
  const { table } = master.state.membership;
  table.recordHeard(0, beat('s1', { canLead: true }), []);
  expect(master.view.hasSuccessor).toBe(true);
  table.tick(LISTENED, []);
  expect(master.view.hasSuccessor).toBe(false);
});

describe('the bytes in flight', () => {
  test('are those of entries on their way to the store, and then to the broker', () => {
    const master = openMaster();
    const { leader, view } = master;
    leader.publisher.window.clear();
    expect(view.inFlightBytes).toBe(0);
    const effects = append(master, 'm');
    const pending = view.inFlightBytes;
    expect(pending).toBeGreaterThan(0);
    expect([view.waiting, view.head]).toEqual([1, ENTRIES]);
    master.store(effects);
    expect([view.inFlightBytes, view.head]).toEqual([pending, ENTRIES + 1]);
    const batch = leader.publisher.window.take();
    leader.publisher.window.recordConfirm(batch?.id ?? -1);
    expect(view.inFlightBytes).toBe(0);
  });

  test("are not released by the late confirm of a former leader's batch", () => {
    const master = openMaster();
    const former = master.leader.publisher.window.take();
    const step = { now: 0, out: [] };
    master.raft.stepDown(3, step);
    master.elect(4, step.out);
    master.store(step.out);
    const { window } = master.leader.publisher;
    const own = window.take();
    expect([former, own].map((batch) => batch && window.recordConfirm(batch.id))).toEqual([false, true]);
  });
});

describe('members with another log', () => {
  test.each<[what: string, act: Act, names: string | null]>([
    ['nobody has one', (master) => void master.hear(), null],
    ['one has, and nobody is up with this log', (master) => void master.meet('s1'), 's1 (log r9/r10, up to 8)'],
    ['both have', (master) => void master.meet('s1', 's2'), 's1 (log r9/r10, up to 8), s2 (log r9/r10, up to 8)'],
    ['one has, and enough are up with this log', (master) => void master.meet('s1').hear('s2'), null],
    ['only a stranger has', (master) => void master.meet('s9'), null],
  ])('keep a master silent unless enough hold its log: %s', (_, act, names) => {
    const master = new ViewHarness().up().lead();
    act(master);
    const sentence = master.view.anotherLog(0);
    if (names === null) expect(sentence).toBeNull();
    else expect(sentence).toContain(`another log (${LOG}) than the reachable members: ${names}.`);
    expect(master.leader.isSilent(0)).toBe(names !== null);
  });

  test('keep a blank master silent, which has none itself', () => {
    const master = new ViewHarness({ voters: [] }).up().meet('s1');
    expect(master.view.anotherLog(0)).toContain('another log (none)');
  });

  test('count when only the settings name them', () => {
    const master = new ViewHarness({ settings: { secondaries: ['s1', 's2', 's3'] } }).up().meet('s3');
    expect(master.state.isOutnumbered(0)).toBe(true);
  });

  test('count no longer when they were not heard for a minute', () => {
    expect(new ViewHarness().up().lead().meet('s1').leader.isSilent(60_001)).toBe(false);
  });
});

test('a master is silent until the broker knows of the log', () => {
  const { state, leader } = openMaster();
  state.declaration.recordLeadership(true);
  expect(leader.isSilent(0)).toBe(true);
  state.declaration.recordConfirmed();
  expect(leader.isSilent(0)).toBe(false);
});

describe('a log that the broker may be told of', () => {
  test('is one whose first configuration is durable', () => {
    expect(new ViewHarness().view.holdsLog).toBe(true);
    expect(new ViewHarness({ voters: [] }).view.holdsLog).toBe(false);
  });

  test('is none while the records of its bootstrap are on their way to the store', () => {
    const master = new ViewHarness({ voters: [] });
    const { state, view } = master;
    master.elect(1, []);
    expect(view.outline.newestConfiguration().members).not.toBeNull();
    expect(view.holdsLog).toBe(false);
    state.log.recordStored(0, 0);
    expect(view.holdsLog).toBe(true);
  });
});

describe('a write concern', () => {
  test.each([
    [1, null],
    [3, null],
    [4, { w: 4, nodes: 3 }],
    ['majority' as const, null],
    ['all' as const, null],
  ])('of %p among three nodes exceeds them: %j', (writeConcern, exceeds) => {
    expect(openMaster().view.unsatisfiable(writeConcern)).toEqual(exceeds);
  });

  test('is not judged before the leadership is open: the members may still change', () => {
    expect(new ViewHarness().up().lead().view.unsatisfiable(4)).toBeNull();
  });
});

describe('an entry', () => {
  test('is held by this node and those that acked it, and is committed by the majority', () => {
    const master = new ViewHarness().up().lead();
    expect(master.view.replication(ENTRIES)).toEqual({ acks: ['master'], committed: false });
    master.ack('s2');
    expect(master.view.replication(ENTRIES)).toEqual({ acks: ['master', 's2'], committed: true });
    expect(master.view.commit).toBe(ENTRIES);
  });

  test('is not shown before it is durable, nor when there is none', () => {
    const master = openMaster();
    append(master, 'm');
    expect([master.view.outline.lastSeq, master.view.replication(ENTRIES + 1)]).toEqual([ENTRIES + 1, null]);
    expect([0, ENTRIES + 2].map((seq) => master.view.replication(seq))).toEqual([null, null]);
  });
});

describe('the members', () => {
  test('are those of the settings while the log has none, and none of them is young', () => {
    const { view } = new ViewHarness({ voters: [], settings: { secondaries: ['s7'] } });
    expect([view.members, view.voters, view.young, view.votersUp]).toEqual([['s7'], [], [], null]);
  });

  test('are those of the log as soon as it has some', () => {
    const { view } = new ViewHarness({ settings: { secondaries: ['s1', 's7'] }, removed: ['s9'] })
      .up()
      .lead()
      .hear('s1');
    expect([view.members, view.voters]).toEqual([
      ['s1', 's2'],
      ['master', 's1', 's2'],
    ]);
    expect([view.young, view.removed, view.votersUp]).toEqual([['s2', 's7'], ['s9'], ['master', 's1']]);
  });

  test('show no more than this node has, whatever they have acked', () => {
    const master = openMaster();
    append(master, 'm');
    master.ack('s1');
    expect(master.view.member(0, 's1')).toMatchObject({ id: 's1', voter: true, acked: ENTRIES });
  });
});

describe('what if nodes were lost', () => {
  test('is computed from the voters and their positions', () => {
    const { view, state } = openMaster();
    expect(view.nodes).toEqual(['master', 's1', 's2']);
    expect(view.whatIf(0, ['master'])).toMatchObject({ canElect: false, writable: false, atRisk: null });
    expect(view.whatIf(0, ['master'], ['standby'])).toMatchObject({ canElect: true, writable: true, atRisk: null });
    expect(view.whatIf(0, ['s1', 's2'])).toMatchObject({ canElect: false, writable: false, atRisk: null });
    state.membership.table.tracker.reset();
    expect(view.whatIf(0, ['master', 's1'])).toMatchObject({ atRisk: { from: 1, to: ENTRIES } });
  });

  test('is not known to a master that does not lead', () => {
    expect(new ViewHarness().up().view.whatIf(0, ['s1'])).toMatchObject({ outcome: 'refused', problem: 'recovering' });
  });
});

test.each<[phase: string, create: () => ViewHarness, epoch: number]>([
  ['recovering', () => new ViewHarness({ hardState: { epoch: 9 } }), 9],
  ['recovering', () => new ViewHarness({ hardState: { epoch: 1 } }).up().lead(), 2],
  ['leader', () => openMaster({ hardState: { epoch: 1 } }), 2],
])('a master is %s, in the epoch of its leadership or of its hard state', (phase, create, epoch) => {
  const { view } = create();
  expect([view.phaseName, view.epoch.epoch]).toEqual([phase, epoch]);
});

test.each([
  [false, true],
  [true, false],
])('a deposed promotable leader with a waiting force (%s) becomes a secondary: %s', (isForced, isSuperseded) => {
  const { state, raft, view } = openMaster({ settings: { promotable: true } });
  if (isForced) state.force.hold(0);
  raft.stepDown(3, { now: 0, out: [] });
  expect(view.leaderStatus.isSuperseded).toBe(isSuperseded);
});

test('a master that another process locks out is a standby, though its leadership goes on', () => {
  const { state, view } = openMaster();
  state.broker.recordOwner({ node: 'other', httpUrl: 'http://o:1', log: LOG });
  expect([view.phaseName, view.otherLeader]).toEqual(['leader', null]);
  state.broker.becomeLockedOut();
  expect([view.phaseName, view.otherLeader?.node]).toEqual(['standby', 'other']);
  expect(view.leadership).not.toBeNull();
});

test.each<[what: string, kept: ConstructorParameters<typeof ViewHarness>[0], identity: string | null]>([
  ['nothing at all', { voters: [] }, null],
  ['the settings', { voters: [], settings: { logId: 'r8' } }, 'r8'],
  ['its hard state', { voters: [], hardState: { identity: 'r7' }, settings: { logId: 'r8' } }, 'r7'],
  ['its records', { hardState: {} }, LOG],
  ['a hard state of a later branch', { hardState: { identity: 'r1/r2' } }, 'r1/r2'],
])('a master knows its log by %s', (_, kept, identity) => {
  expect(new ViewHarness(kept).view.identity).toBe(identity);
});

test('one line says who it is, its phase and its epoch', () => {
  expect(`${new ViewHarness().view}`).toMatch(/^master standby e0 /);
  expect(`${new ViewHarness().up().requestVotes().view}`).toMatch(/^master candidate \(.+\) e0 /);
  expect(`${openMaster().view}`).toMatch(/^master leader \(.+\) e2 /);
});
