/** Each running invariant stops a core that breaks it, and names the numbers. */
import { Campaign } from '#master/core/election/campaign';
import { InvariantError } from '#protocol/invariant';
import { LeadershipHarness, SELF, SETTINGS } from '#tests/unit/services/master/core/leadership-harness';
import { LOG, ViewHarness } from '#tests/unit/services/master/core/view-harness';
import { batch, LENGTH, PartsHarness, SENDER } from '#tests/unit/services/secondary/core/parts-harness';

const step = () => ({ now: 0, out: [] });

test('the error names the rule and the values', () => {
  const { message } = new InvariantError('a <= b', { a: 2, b: 1, node: 'x' });
  expect(message).toBe('invariant broken: a <= b (a=2, b=1, node="x")');
});

describe('a log', () => {
  test.each([
    ['visible <= durable <= last', (log) => Object.assign(log.groups, { durableIndex: LENGTH + 1 })],
    ['visible <= durable <= last', (log) => Object.assign(log, { visibleIndex: LENGTH + 1 })],
    ['every record is durable or waits for a write', (log) => log.mutableOutline.append(batch(LENGTH, 1).records[0])],
    ['only a durable commit is saved', (log) => Object.assign(log, { savedCommit: 3 })],
  ])('checks that %s', (rule, breakLog) => {
    const { log } = new PartsHarness().parts;
    breakLog(log);
    expect(() => log.recordCommit(2)).toThrow(`invariant broken: ${rule} (base=0, `);
  });

  test('commits no record that it lacks', () => {
    const { log } = new PartsHarness().parts;
    Object.assign(log, { wholeIndex: 9 });
    expect(() => log.recordCommit(9)).toThrow(/commit <= last .*commit=9, .*last=4/);
  });
});

describe('a secondary', () => {
  const claim = (epoch: number, node: string) => {
    const end = { lastIndex: LENGTH, lastEpoch: 1, lastReign: 'r1', lastLog: 'r1', lastSeq: LENGTH - 1 };
    const message = { type: 'claim', epoch, reign: `r-${node}`, log: 'r1', node, store: 'S', ...end } as const;
    return { message, replyTo: null };
  };

  test('gives one vote in an epoch', () => {
    const { ballot } = new PartsHarness().parts;
    ballot.adoptEpochAndVote(claim(2, 'a'), []);
    expect(() => ballot.adoptEpochAndVote(claim(2, 'b'), [])).toThrow(/one vote \(epoch=2, .*"a\/S", .*"b\/S"/);
  });

  test('adopts a lower epoch only in a later branch', () => {
    const { ballot } = new PartsHarness({ epoch: 5 }).parts;
    expect(() => ballot.adoptEpochOfLeader(SENDER, [])).toThrow('the epoch never falls (epoch=5, next=1)');
    ballot.adoptEpochOfLeader({ ...SENDER, log: 'r1/r2' }, []);
    expect(ballot.epoch).toBe(1);
  });

  test('acks only durable records, and takes no ack back within an epoch', () => {
    const { placement } = new PartsHarness().parts;
    expect(() => placement.recordAck(LENGTH + 1)).toThrow('index=5, acked=0, durable=4');
    placement.recordAck(LENGTH);
    expect(() => placement.recordAck(LENGTH - 1)).toThrow('index=3, acked=4, durable=4');
    placement.becomeUnchecked();
    expect(() => placement.recordAck(LENGTH - 1)).not.toThrow();
  });
});

describe('a master', () => {
  function campaignOf({ state }: ViewHarness, epoch: number) {
    const epochId = { epoch, reign: 'r2', log: LOG };
    return new Campaign(state.log, { ...SETTINGS, epochId, self: SELF, needsVotes: true, forced: false });
  }

  test('saves no lower epoch, and no second vote', () => {
    const { hardState } = new ViewHarness({ hardState: { epoch: 3, reign: 'r3', votedFor: 'a/S' } }).state;
    expect(() => hardState.save({ epoch: 2 }, step())).toThrow('the epoch never falls (epoch=3, next=2)');
    expect(() => hardState.save({ votedFor: 'master/M' }, step())).toThrow('an epoch has one vote');
  });

  test('campaigns only as a standby, in a new epoch', () => {
    const master = new ViewHarness({ hardState: { epoch: 3 } });
    expect(() => master.raft.becomeCandidate(campaignOf(master, 3))).toThrow('epoch=3, lastEpoch=1, votedIn=3');
    master.raft.becomeCandidate(campaignOf(master, 4));
    expect(() => master.raft.becomeCandidate(campaignOf(master, 5))).toThrow('phase="candidate"');
  });

  test('leads only as a candidate that has voted for itself', () => {
    const master = new ViewHarness();
    const { epochId } = campaignOf(master, 2);
    expect(() => master.raft.becomeLeader(epochId, step())).toThrow('phase="standby"');
    master.raft.becomeCandidate(campaignOf(master, 2));
    expect(() => master.raft.becomeLeader(epochId, step())).toThrow('votedFor=null');
  });

  test('commits nothing that it has not stored', () => {
    const { log, leadership } = new LeadershipHarness(['s1', 's2']);
    leadership.begin(['s1', 's2'], []);
    log.recordCommit(1);
    expect(() => leadership.advance([])).toThrow('commit=1, durable=0');
  });
});
