import * as fc from 'fast-check';
import type { ChangeMember } from '#master/core/events';
import { Membership } from '#master/core/members/membership';
import type { MasterCoreSettings } from '#master/core/settings';
import { LogOutline } from '#protocol/log/outline';
import { controlRecord, type MembersControl } from '#protocol/record';
import { beat, LeadershipHarness, leadershipOfThree, SELF, SETTINGS } from '../leadership-harness';

type Configuration = Partial<Pick<MembersControl, 'voters' | 'members' | 'removed' | 'formerMembers'>>;

/** A log with this configuration; null: an empty log. */
function membershipOf(secondaries: readonly string[], list: Configuration | null, more = {}): Membership {
  const outline = new LogOutline();
  const opening = { control: 'epoch', reign: 'r1', ...SELF } as const;
  if (list !== null) {
    outline.append(controlRecord({ index: 1, epoch: 1, seq: 0 }, opening));
    const members = { control: 'members', voters: [SELF], members: [], ...list } as const;
    outline.append(controlRecord({ index: 2, epoch: 1, seq: 0 }, members));
  }
  return new Membership({ ...SETTINGS, secondaries, ...more }, outline);
}

/** An operator's change, and what becomes of it when the log is stored. */
function change(harness: LeadershipHarness, type: ChangeMember['type'], node: string): string {
  const outcome = harness.membership.want({ type, node });
  if (outcome !== null) return outcome.outcome === 'done' ? 'done before' : outcome.outcome;
  harness.do((out) => harness.leadership.awaitChange({ type, request: 900, node }, out));
  harness.changeConfiguration();
  harness.store();
  const told = harness.effects
    .splice(0)
    .flatMap((effect) => (effect.do === 'reply' && effect.to === 'memberChange' ? [effect.reply] : []));
  expect(told).toEqual([{ outcome: 'done', isNew: true }]);
  return 'done';
}

/** The only voter is the master itself, so a configuration is committed as it is stored. */
function newLeadership(settings: Partial<MasterCoreSettings> = {}): LeadershipHarness {
  const harness = new LeadershipHarness(['s1', 's2'], settings);
  harness.begin();
  return harness;
}

const VOTERS = [SELF, { node: 's1', store: 'disk' }];

test('the bootstrap node is not young for a promoted node, although SECONDARIES omits it', () => {
  const configuration = { voters: [...VOTERS, { node: 'founder', store: 'disk' }], members: ['founder', 's1'] };
  expect(membershipOf(['s1'], configuration, { promotable: true, bootstrap: 'never' }).young).toEqual([]);
  expect(membershipOf(['s1'], configuration, { promotable: true, bootstrap: 'auto' }).young).toEqual(['founder']);
});

test('former members count before the log names them, unless an earlier release has decided on the members', () => {
  const formerMembers = ['s1', 's2'];
  expect(membershipOf([], { formerMembers })).toMatchObject({ wanted: formerMembers, unlistedCount: 2 });
  expect(membershipOf([], { formerMembers, members: ['x'] })).toMatchObject({ wanted: ['x'], unlistedCount: 0 });
  expect(membershipOf([], { formerMembers, removed: ['x'] })).toMatchObject({ wanted: [], unlistedCount: 0 });
});

describe.each<[what: string, secondaries: string[], list: Configuration | null, expected: Record<string, string[]>]>([
  [
    'before there is a configuration',
    ['s1', 's2'],
    null,
    { members: ['s1', 's2'], wanted: ['s1', 's2'], young: ['s1', 's2'], voters: [] },
  ],
  [
    'of a configuration that is as the settings say',
    ['s1'],
    { members: ['s1'], voters: VOTERS },
    { members: ['s1'], wanted: ['s1'], young: [], voters: ['master', 's1'] },
  ],
  [
    'of a configuration that names another node',
    ['s1'],
    { members: ['s1', 's2'], voters: VOTERS },
    { members: ['s1', 's2'], wanted: ['s1', 's2'], young: ['s2'], voters: ['master', 's1'] },
  ],
  [
    'of settings that name another node',
    ['s1', 's2'],
    { members: ['s1'], voters: VOTERS },
    { members: ['s1'], wanted: ['s1', 's2'], young: ['s2'], voters: ['master', 's1'] },
  ],
  [
    'of settings that name a removed one',
    ['s1', 's2'],
    { members: ['s1'], voters: VOTERS, removed: ['s2'] },
    { members: ['s1'], wanted: ['s1'], young: [], voters: ['master', 's1'] },
  ],
])('%s', (_, secondaries, list, expected) => {
  test.each(Object.keys(expected) as ('members' | 'wanted' | 'young' | 'voters')[])('%s', (what) => {
    expect(membershipOf(secondaries, list)[what]).toEqual(expected[what]);
  });
});

test('wanted is everybody of settings and configuration whom nobody removed, each once', async () => {
  const nodes: readonly string[] = ['s1', 's2', 's3', 's4', 's5'];
  const some = fc.uniqueArray(fc.constantFrom(...nodes));
  await fc.assert(
    fc.property(some, some, some, (secondaries, members, removed) => {
      const { wanted } = membershipOf(secondaries, { members, removed });
      const expected = nodes.filter(
        (node) => (secondaries.includes(node) || members.includes(node)) && !removed.includes(node),
      );
      expect([...wanted].sort()).toEqual(expected);
    }),
  );
});

describe('a node that wants to be a member', () => {
  test('becomes one where membership is open', () => {
    const harness = newLeadership({ openMembership: true });
    expect(harness.membership.admit('s3')).toBe(true);
    expect(harness.changeConfiguration()).toBe(true);
    expect(harness.membership.members).toEqual(['s1', 's2', 's3']);
    expect(harness.tracker.members).toEqual(['s1', 's2', 's3']);
  });

  test.each([
    ['membership is closed', { openMembership: false }, 's3'],
    ['it is one already', { openMembership: true }, 's1'],
    ['it is the master itself', { openMembership: true }, SELF.node],
  ])('changes nothing when %s', (_, settings, node) => {
    const { membership } = newLeadership(settings);
    expect(membership.admit(node)).toBe(false);
    expect(membership.wanted).toEqual(['s1', 's2']);
  });

  test('is asked for once, though the configuration cannot change yet', () => {
    const harness = new LeadershipHarness(['s1', 's2'], { openMembership: true });
    expect(harness.membership.admit('s3')).toBe(true);
    expect(harness.membership.admit('s3')).toBe(false);
    expect(harness.changeConfiguration()).toBe(false);
    harness.begin();
    expect(harness.changeConfiguration()).toBe(true);
    expect(harness.membership.members).toEqual(['s1', 's2', 's3']);
  });
});

describe('an operator', () => {
  test.each<[what: string, type: ChangeMember['type'], node: string, answer: string]>([
    ['removes a member', 'remove', 's2', 'done'],
    ['takes a node in, though membership is closed', 'admit', 's3', 'done'],
    ['takes in who is a member already', 'admit', 's1', 'done before'],
    ['removes who is none', 'remove', 's9', 'unknown'],
    ['removes the master', 'remove', SELF.node, 'own-node'],
    ['takes in the master', 'admit', SELF.node, 'own-node'],
  ])('%s', (_, type, node, answer) => {
    const harness = newLeadership();
    expect(change(harness, type, node)).toBe(answer);
    const isThere = harness.membership.members.includes(node);
    expect(isThere).toBe(type === 'admit' && answer !== 'own-node');
  });

  test('removes for good: neither a join nor the next leadership brings the node back, an operator does', () => {
    const harness = newLeadership({ openMembership: true });
    const { membership } = harness;
    change(harness, 'remove', 's2');
    expect(membership.removed).toEqual(['s2']);
    expect(membership.admit('s2')).toBe(false);
    membership.wantAll();
    expect(membership.wanted).toEqual(['s1']);
    expect(change(harness, 'admit', 's2')).toBe('done');
    expect(membership.members).toEqual(['s1', 's2']);
    expect(membership.removed).toEqual([]);
  });
});

describe('of two secondaries', () => {
  test.each([
    ['none is up', true, [], { ok: false, isAlone: true }],
    ['one is up', true, ['s1'], { ok: true, isAlone: false }],
    ['both are up', true, ['s1', 's2'], { ok: true, isAlone: false }],
    ['none is up, and no quorum is asked for', false, [], { ok: true, isAlone: true }],
  ])('%s', (_, quorumAppend, up, expected) => {
    const harness = newLeadership({ quorumAppend });
    const { membership } = harness;
    harness.hear(...up);
    expect({ ok: membership.quorum.ok, isAlone: membership.isShortOfNodes }).toEqual(expected);
    expect(membership.situation(0).missing.map(({ id }) => id)).toEqual(['s1', 's2'].filter((id) => !up.includes(id)));
  });
});

/** Knows the configuration of three voters, and has heard of these members. */
function votersOf(up: readonly string[], settings: Partial<MasterCoreSettings> = {}): Membership {
  const membership = new Membership({ ...SETTINGS, ...settings }, leadershipOfThree().log.outline);
  for (const node of up) {
    membership.table.recordHeard(0, beat(node), []);
    membership.table.recordStore({ node, store: 'disk' }, []);
  }
  return membership;
}

describe('of three voters', () => {
  test.each([
    ['none of the others was heard', [], ['master'], false],
    ['one was heard', ['s1'], ['master', 's1'], true],
    ['both were heard', ['s1', 's2'], ['master', 's1', 's2'], true],
  ])('%s', (_, up, votersUp, hasEnoughVoters) => {
    const membership = votersOf(up);
    expect(membership.votersUp).toEqual(votersUp);
    expect(membership.hasEnoughVoters).toBe(hasEnoughVoters);
  });

  test('one whose log differs is up and acks nothing, so it is none to commit with', () => {
    const membership = votersOf(['s1']);
    membership.table.compare(beat('s1', { differsAt: 1 }), null, []);
    expect(membership.quorum.ok).toBe(true);
    expect(membership.votersUp).toEqual(['master']);
    expect(membership.hasEnoughVoters).toBe(false);
  });

  test('none is needed where no quorum is asked for', () => {
    const membership = votersOf([], { quorumAppend: false });
    expect(membership.hasEnoughVoters).toBe(true);
  });

  test.each([
    ['disk', true],
    ['new', false],
  ])('the vote is that of a store: one that comes with %s has it, %s', (store, voter) => {
    const membership = votersOf([]);
    membership.table.recordStore({ node: 's1', store }, []);
    expect(membership.stateOf(0, 's1').voter).toBe(voter);
  });
});
