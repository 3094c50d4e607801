/**
 * What a master's view says before the master leads: what it waits for, and what a force would begin with.
 */
import { SETTINGS } from './leadership-harness';
import { ENTRIES, endAhead, openMaster, ViewHarness, VOTERS } from './view-harness';

const LISTENED = SETTINGS.unhealthyAfterMs;

function lockedOut() {
  const harness = new ViewHarness();
  harness.state.broker.becomeLockedOut();
  return harness;
}

describe('a recovery waits for', () => {
  test.each<[what: string, create: () => ViewHarness]>([
    ['the broker', () => new ViewHarness()],
    ['the lock of this log', lockedOut],
    ['its next election', () => new ViewHarness().up()],
    [
      'its next election, after listening for another master for up to 20000 ms (ELECTION_TIMEOUT_MS)',
      () => new ViewHarness({ settings: { promotable: true, electionTimeoutMs: 20_000 } }).up(),
    ],
    ['1 more vote from s1, s2', () => new ViewHarness().up().requestVotes()],
    ['answers from s1, s2, which may hold the log', () => new ViewHarness({ voters: [] }).up().requestVotes()],
    ['a majority to hold the first record of epoch 2', () => new ViewHarness().up().lead()],
    ['a majority of the voters (master, s1, s2) to hold the newest record', openMaster],
  ])('%s', (what, create) => {
    expect(create().view.waitingFor(0)).toBe(what);
  });

  test('what is said first: the trouble with the broker, then an operator, then the votes', () => {
    const { state, raft, view } = new ViewHarness().up().requestVotes();
    raft.becomeStandby({ now: 0, out: [] }, { node: 's1', store: 'disk-s1' });
    expect(view.waitingFor(0)).toContain('an operator: entries that are committed here are missing from the log of s1');
    state.broker.setTrouble('ACCESS_REFUSED');
    expect(view.waitingFor(0)).toBe('the broker (ACCESS_REFUSED)');
    expect(view.link).toEqual({ connected: true, blocked: false, trouble: 'ACCESS_REFUSED' });
    state.broker.setTrouble(null);
    expect(view.link).toEqual({ connected: true, blocked: false });
  });
});

describe('a master without a log', () => {
  const blank = (settings: Partial<typeof SETTINGS> = {}) =>
    new ViewHarness({ voters: [], settings }).up().requestVotes();
  const onFreshBroker = (master: ViewHarness): ViewHarness => {
    master.state.declaration.recordSession(true, false);
    return master;
  };

  test.each<[what: string, isBootstrapping: boolean, create: () => ViewHarness]>([
    ['the broker knows of none', true, () => onFreshBroker(blank())],
    ['the broker knows of one', false, blank],
    ['a node was heard to hold one', false, () => onFreshBroker(blank()).report('s1')],
    ['a node has another one', false, () => onFreshBroker(blank()).meet('s9')],
    ['it is told that there is none', true, () => blank({ bootstrap: 'new' })],
    ['it may bootstrap none', false, () => onFreshBroker(blank({ bootstrap: 'never' }))],
    ['it has one', false, () => onFreshBroker(new ViewHarness().up().requestVotes())],
    ['it does not campaign', false, () => onFreshBroker(new ViewHarness({ voters: [] }).up())],
  ])('waits to bootstrap one when %s: %s', (_, isBootstrapping, create) => {
    expect(create().view.isBootstrapping(0)).toBe(isBootstrapping);
  });

  test('has no evidence of a fresh broker once a node has reported a log', () => {
    const master = blank();
    onFreshBroker(master);
    master.state.listening.hasHeardOfALog = true;
    expect(master.candidate.bootstrapFacts(0).freshBroker).toBe(false);
  });
});

describe('a master whose own vote is enough', () => {
  const alone = () => new ViewHarness({ voters: VOTERS.slice(0, 1) }).up().requestVotes();

  test('listens until as many members as an append needs have answered it, or for long enough', () => {
    const master = alone();
    expect([0, LISTENED - 1, LISTENED].map((now) => master.candidate.mustAwaitMembers(now))).toEqual([
      true,
      true,
      false,
    ]);
    expect(master.view.isBootstrapping(0)).toBe(true);
    // A heartbeat does not say where the node's log ends.
    master.hear('s1');
    expect(master.candidate.mustAwaitMembers(0)).toBe(true);
    master.answer('s1');
    expect(master.candidate.mustAwaitMembers(0)).toBe(false);
  });

  test('gives the members the time to answer a vote request that comes late', () => {
    const master = new ViewHarness({ voters: VOTERS.slice(0, 1) }).up().requestVotes(LISTENED);
    expect([LISTENED, 2 * LISTENED].map((now) => master.candidate.mustAwaitMembers(now))).toEqual([true, false]);
  });

  test('would lead on the silence of the others until enough of them have answered', () => {
    const master = alone();
    expect(master.candidate.mustConfirmLock).toBe(true);
    expect(master.answer('s1').candidate.mustConfirmLock).toBe(false);
    expect(new ViewHarness().up().requestVotes().candidate.mustConfirmLock).toBe(false);
  });

  test('does not listen alone when others have a vote', () => {
    expect(new ViewHarness().up().requestVotes().candidate.mustAwaitMembers(0)).toBe(false);
  });

  test.each([
    [-1, false],
    [0, false],
    [1, true],
  ])('has lost records when a node reports %i entries more: %s', (more, isRolledBack) => {
    expect(alone().report('s1', endAhead(more)).state.isBehind(0)).toBe(isRolledBack);
  });
});

describe('a force', () => {
  const plan = (master: ViewHarness, now = LISTENED) => master.view.forcePlan(now, 'best');

  test('begins with the own log, and names the voters that were not heard', () => {
    const ready = plan(new ViewHarness().up().requestVotes());
    expect(ready).toMatchObject({ state: 'ready', from: 'master', lastSeq: ENTRIES });
    expect(ready.detail).toContain('Entries that only s1, s2 may hold are lost');
  });

  test('names a node that came back with another store by its former store', () => {
    const master = new ViewHarness().up().requestVotes().report('s1').report('s2', { store: 'new' });
    expect(plan(master).detail).toContain("Entries that only s2's former store may hold are lost");
  });

  test('names its own former store, if that one has the vote', () => {
    const voters = [{ node: 'master', store: 'lost' }, ...VOTERS.slice(1)];
    const master = new ViewHarness({ voters }).up().requestVotes().report('s1').report('s2');
    expect(plan(master).detail).toContain("Entries that only master's former store may hold are lost");
  });

  test('fetches the best log that was heard first', () => {
    const master = new ViewHarness().up().requestVotes().report('s1', endAhead(2)).report('s2', endAhead(1));
    expect(plan(master)).toMatchObject({ state: 'fetching', from: 's1' });
  });

  test('of a master that leads without its voters begins with its log, whatever was heard', () => {
    const master = new ViewHarness()
      .up()
      .lead()
      .report('s1', { ...endAhead(2), lastEpoch: 3, lastReign: 'r3' });
    expect(plan(master)).toMatchObject({ state: 'ready', from: 'master', lastSeq: ENTRIES });
  });

  test('listens as long as a node that is up may be silent', () => {
    const master = new ViewHarness().up().requestVotes();
    expect([plan(master, LISTENED - 1).state, plan(master).state]).toEqual(['listening', 'ready']);
  });

  test('waits as long for the vote of a node that holds a log, counted from the vote request', () => {
    const master = new ViewHarness().up().requestVotes(500).report('s1');
    expect([499, 500].map((ms) => plan(master, LISTENED + ms).state)).toEqual(['listening', 'ready']);
  });

  test.each<[problem: string, create: () => ViewHarness]>([
    ['not-recovering', openMaster],
    ['standby', () => lockedOut()],
    ['nothing-to-force', () => new ViewHarness({ voters: [] }).up().requestVotes()],
    ['ambiguous', () => heardTwo()],
  ])('is refused: %s', (problem, create) => {
    expect(plan(create())).toMatchObject({ state: 'refused', problem });
  });

  test('that is to bootstrap a new log is planned as such', () => {
    const master = new ViewHarness({ voters: [] }).up().requestVotes();
    expect(master.view.forcePlan(LISTENED, 'new')).toMatchObject({ state: 'ready', from: 'master', lastSeq: 0 });
    master.meet('s9');
    expect(master.view.forcePlan(LISTENED, 'new')).toMatchObject({ state: 'refused', problem: 'log-exists' });
  });

  function heardTwo(): ViewHarness {
    const other = { ...endAhead(0), log: 'r9', lastLog: 'r9' };
    return new ViewHarness({ voters: [] }).up().requestVotes().report('s1', endAhead(0)).report('s2', other);
  }
});
