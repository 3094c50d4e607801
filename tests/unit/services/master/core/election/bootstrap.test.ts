import * as fc from 'fast-check';
import {
  type BootstrapFacts,
  type BootstrapMode,
  blanksNeeded,
  mayBootstrap,
  type VoterAnswer,
} from '#master/core/election/bootstrap';
import { type BootstrapSituation, Campaign } from '#master/core/election/campaign';
import { LogOutline } from '#protocol/log/outline';
import { ReplicaLog } from '#protocol/log/replica-log';
import { controlRecord, type LogRecord } from '#protocol/record';
import type { MessageOf } from '#protocol/wire/messages';

const BLANK: VoterAnswer = { holdsLog: false, inMemory: false };
const BLANK_IN_MEMORY: VoterAnswer = { holdsLog: false, inMemory: true };
const HOLDER: VoterAnswer = { holdsLog: true, inMemory: false };
const HOLDER_IN_MEMORY: VoterAnswer = { holdsLog: true, inMemory: true };

/** A master on disk, on a broker that knows of no log, of whom nobody has heard anything yet. */
const ALONE: BootstrapFacts = {
  mode: 'auto',
  hasNoLog: true,
  inMemory: false,
  freshBroker: true,
  hadTimeForAnswers: true,
  secondaries: ['s1', 's2'],
  answered: new Map(),
  someoneHoldsALog: false,
  hasListened: false,
  isForced: false,
  needsVotes: true,
};

type Given = Partial<Omit<BootstrapFacts, 'answered'>> & { readonly answers?: Readonly<Record<string, VoterAnswer>> };

function factsOf({ answers = {}, ...changes }: Given): BootstrapFacts {
  return { ...ALONE, ...changes, answered: new Map(Object.entries(answers)) };
}

/** Each of these cases bootstraps a log. */
const BOOTSTRAPS: Readonly<Record<string, Given>> = {
  auto: { answers: { s1: BLANK, s2: BLANK } },
  new: { mode: 'new', hasListened: true },
  'auto, forced': { freshBroker: false, isForced: true, hasListened: true },
  'a standby, forced': { mode: 'never', isForced: true, hasListened: true },
  'in memory': { inMemory: true, freshBroker: false, answers: { s1: BLANK_IN_MEMORY, s2: BLANK_IN_MEMORY } },
  'QUORUM_APPEND=false': { needsVotes: false },
};

describe.each(Object.entries(BOOTSTRAPS))('where a log is bootstrapped (%s)', (_, given) => {
  test('it does', () => {
    expect(mayBootstrap(factsOf(given))).toBe(true);
  });

  test('none is bootstrapped beside one that anybody was heard to hold', () => {
    expect(mayBootstrap(factsOf({ ...given, someoneHoldsALog: true }))).toBe(false);
  });

  test('none is bootstrapped where the own log has a configuration', () => {
    expect(mayBootstrap(factsOf({ ...given, hasNoLog: false }))).toBe(false);
  });
});

test.each<[what: string, expected: boolean, given: Given]>([
  ['nobody has answered', false, {}],
  ['m − 1 of two secondaries have answered, and are blank', true, { answers: { s2: BLANK } }],
  ['the only one that answered holds a log', false, { answers: { s1: HOLDER } }],
  [
    'm − 1 are blank beside one that holds a log in the epoch of this very vote request',
    true,
    { answers: { s1: HOLDER, s2: BLANK } },
  ],
  ['only nodes have answered that the settings do not name', false, { answers: { s8: BLANK, s9: BLANK } }],
  ['everybody has been silent for long', false, { hasListened: true }],
  ['there are no secondaries', true, { secondaries: [] }],
  ['the only secondary is silent', false, { secondaries: ['s1'] }],
  ['the only secondary is blank', true, { secondaries: ['s1'], answers: { s1: BLANK } }],
  ['one of four is blank', false, { secondaries: ['s1', 's2', 's3', 's4'], answers: { s1: BLANK } }],
  ['two of four are blank', true, { secondaries: ['s1', 's2', 's3', 's4'], answers: { s1: BLANK, s4: BLANK } }],
  ['the broker knows of a log, and all are blank', false, { freshBroker: false, answers: { s1: BLANK, s2: BLANK } }],
  ['the broker knows of a log, and there is no secondary', false, { freshBroker: false, secondaries: [] }],
  [
    'the broker knows of a log, and all are blank and were listened to',
    false,
    { freshBroker: false, hasListened: true, answers: { s1: BLANK, s2: BLANK } },
  ],
])('`auto`, when %s: %s', (_, expected, given) => {
  expect(mayBootstrap(factsOf(given))).toBe(expected);
});

test.each<[what: string, expected: boolean, given: Given]>([
  ['it has not listened yet, whoever has answered', false, { answers: { s1: BLANK, s2: BLANK } }],
  ['it has listened, and nobody has answered', true, { hasListened: true }],
  ['it has listened, and the broker knows of a log', true, { hasListened: true, freshBroker: false }],
])('`new`, when %s: %s', (_, expected, given) => {
  expect(mayBootstrap(factsOf({ mode: 'new', ...given }))).toBe(expected);
});

test.each<[what: string, given: Given]>([
  ['all are blank and were listened to', { hasListened: true, answers: { s1: BLANK, s2: BLANK } }],
  ['there are no secondaries', { hasListened: true, secondaries: [] }],
  ['no votes are needed', { hasListened: true, needsVotes: false }],
])('`never` bootstraps nothing, though %s', (_, given) => {
  expect(mayBootstrap(factsOf({ mode: 'never', ...given }))).toBe(false);
});

test.each<BootstrapMode>(['auto', 'never'])('a force waits until everybody had the time to be heard: %s', (mode) => {
  const forced = { mode, freshBroker: false, isForced: true };
  expect(mayBootstrap(factsOf(forced))).toBe(false);
  expect(mayBootstrap(factsOf({ ...forced, hasListened: true }))).toBe(true);
});

test.each<[what: string, expected: boolean, given: Given]>([
  ['all are blank, and in memory', true, { answers: { s1: BLANK_IN_MEMORY, s2: BLANK_IN_MEMORY } }],
  ['one of them is silent', false, { answers: { s1: BLANK_IN_MEMORY } }],
  ['one of them is on disk, and could have lost it', false, { answers: { s1: BLANK_IN_MEMORY, s2: BLANK } }],
  ['one of them holds a log', false, { answers: { s1: BLANK_IN_MEMORY, s2: HOLDER_IN_MEMORY } }],
  ['the settings name nobody', true, { secondaries: [] }],
  ['the bootstrap mode is `never`', false, { mode: 'never', answers: { s1: BLANK_IN_MEMORY, s2: BLANK_IN_MEMORY } }],
])('in memory, on a broker that knows of a log, when %s: %s', (_, expected, given) => {
  expect(mayBootstrap(factsOf({ inMemory: true, freshBroker: false, ...given }))).toBe(expected);
});

test('in memory, on a broker that knows of none, m − 1 are enough, on disk or not', () => {
  expect(mayBootstrap(factsOf({ inMemory: true, answers: { s1: BLANK } }))).toBe(true);
  expect(mayBootstrap(factsOf({ inMemory: true }))).toBe(false);
});

test('with QUORUM_APPEND=false one node is enough, but only on a broker that knows of no log', () => {
  expect(mayBootstrap(factsOf({ needsVotes: false }))).toBe(true);
  expect(mayBootstrap(factsOf({ needsVotes: false, freshBroker: false }))).toBe(false);
  expect(mayBootstrap(factsOf({ needsVotes: false, freshBroker: false, answers: { s1: BLANK, s2: BLANK } }))).toBe(
    false,
  );
});

test.each([
  [0, 0],
  [1, 1],
  [2, 1],
  [3, 2],
  [4, 2],
])('beside %d secondaries it takes %d blank ones', (count, expected) => {
  const secondaries = Array.from({ length: count }, (_, at) => `s${at}`);
  expect(blanksNeeded({ secondaries, needsVotes: true })).toBe(expected);
  expect(blanksNeeded({ secondaries, needsVotes: false })).toBe(0);
});

const answer = fc.record({ holdsLog: fc.boolean(), inMemory: fc.boolean() });
const facts: fc.Arbitrary<BootstrapFacts> = fc.record({
  mode: fc.constantFrom<BootstrapMode>('auto', 'new', 'never'),
  hasNoLog: fc.boolean(),
  inMemory: fc.boolean(),
  freshBroker: fc.boolean(),
  secondaries: fc.subarray(['s1', 's2', 's3', 's4']),
  answered: fc.dictionary(fc.constantFrom('s1', 's2', 's3', 's4'), answer).map((all) => new Map(Object.entries(all))),
  someoneHoldsALog: fc.boolean(),
  hasListened: fc.boolean(),
  hadTimeForAnswers: fc.boolean(),
  isForced: fc.boolean(),
  needsVotes: fc.boolean(),
});

test('without an operator, votes needed and a disk, a log is bootstrapped exactly beside a majority that is blank, and only where nothing speaks of one', async () => {
  const drawn = facts.map((each): BootstrapFacts => {
    const mode = each.mode === 'new' ? 'auto' : each.mode;
    return { ...each, mode, isForced: false, needsVotes: true, inMemory: false };
  });
  await fc.assert(
    fc.property(drawn, (given) => {
      const { freshBroker, secondaries, answered, mode, hasNoLog, someoneHoldsALog, hadTimeForAnswers } = given;
      const blank = 1 + secondaries.filter((node) => answered.get(node)?.holdsLog === false).length;
      const isKnownNowhere = freshBroker && hasNoLog && !someoneHoldsALog && mode === 'auto';
      const isHeard = hadTimeForAnswers || secondaries.length === 0;
      expect(mayBootstrap(given)).toBe(isKnownNowhere && isHeard && blank * 2 > secondaries.length + 1);
    }),
    { numRuns: 500 },
  );
});

describe('a candidate', () => {
  const SELF = { node: 'master', store: 'M' };
  const REIGN = 'ffffffffffffffff';
  const EPOCH = controlRecord({ index: 1, epoch: 1, seq: 0 }, { control: 'epoch', reign: REIGN, ...SELF });
  const LIST = controlRecord(
    { index: 2, epoch: 1, seq: 0 },
    { control: 'members', voters: [SELF, { node: 's1', store: 'A' }], members: ['s1', 's2'] },
  );
  /** By then whoever is connected has answered a vote request that was sent at time 0. */
  const SETTLED_MS = 250;
  const SITUATION: BootstrapSituation = {
    mode: 'auto',
    inMemory: false,
    freshBroker: true,
    someoneHoldsALog: false,
    hasListened: false,
    isForced: false,
  };

  /** A campaign whose own vote is durable, and which has got the answer of a blank secondary. */
  function answered(records: readonly LogRecord[], log: string | null): Campaign {
    const outline = new LogOutline();
    for (const record of records) outline.append(record);
    const epochId = { epoch: 2, reign: 'eeeeeeeeeeeeeeee', log };
    const options = { epochId, self: SELF, secondaries: ['s1', 's2'], needsVotes: true, forced: false };
    const replica = new ReplicaLog({ outline, checksum: 0, commit: 0 });
    const campaign = new Campaign(replica, { ...options, heartbeatIntervalMs: 500 });
    campaign.recordOwnVoteDurable(0, []);
    const end = { lastIndex: 0, lastEpoch: 0, lastReign: '', lastLog: null, lastSeq: 0 };
    const store = { storeKind: 'disk', voters: [] as MessageOf<'vote'>['voters'] } as const;
    const voter = { node: 's2', store: 'B', granted: true, claimed: 2 };
    campaign.recordVote(0, { type: 'vote', ...epochId, log: null, ...voter, ...end, ...store }, 's2', []);
    return campaign;
  }

  test('waits with it until whoever is connected could answer', () => {
    expect(answered([], null).verdict(0, SITUATION)).toBe('pending');
  });

  test('without records bootstraps a log', () => {
    expect(answered([], null).verdict(SETTLED_MS, SITUATION)).toBe('won');
  });

  test('of a first write that was torn behind its first record bootstraps under the id that this record gave', () => {
    expect(answered([EPOCH], REIGN).verdict(SETTLED_MS, SITUATION)).toBe('won');
    expect(answered([EPOCH], REIGN).verdict(SETTLED_MS, { ...SITUATION, freshBroker: false })).toBe('pending');
    expect(answered([EPOCH], REIGN).verdict(SETTLED_MS, { ...SITUATION, someoneHoldsALog: true })).toBe('pending');
  });

  test('that has a configuration bootstraps nothing: it is elected, or waits', () => {
    expect(answered([EPOCH, LIST], REIGN).verdict(SETTLED_MS, SITUATION)).toBe('pending');
  });

  test.each<[string, Partial<BootstrapSituation>]>([
    ['by itself', {}],
    ['by the word of an operator', { isForced: true, hasListened: true }],
    ['as `new`', { mode: 'new', hasListened: true }],
  ])('that belongs to a log which it does not hold bootstraps none: %s', (_, changes) => {
    expect(answered([], 'aaaaaaaaaaaaaaaa').verdict(SETTLED_MS, { ...SITUATION, ...changes })).toBe('pending');
    expect(answered([EPOCH], `${REIGN}/aaaaaaaaaaaaaaaa`).verdict(SETTLED_MS, { ...SITUATION, ...changes })).toBe(
      'pending',
    );
  });

  test('says that it is bootstrapping only while there is no word of a log, nor any configuration here', () => {
    const isBootstrapping = (records: readonly LogRecord[], changes: Partial<BootstrapSituation> = {}) =>
      answered(records, null).isBootstrapping({ ...SITUATION, ...changes });
    expect(isBootstrapping([])).toBe(true);
    expect(isBootstrapping([], { freshBroker: false })).toBe(false);
    expect(isBootstrapping([], { freshBroker: false, mode: 'new' })).toBe(true);
    expect(isBootstrapping([], { mode: 'never' })).toBe(false);
    expect(isBootstrapping([], { someoneHoldsALog: true })).toBe(false);
    expect(isBootstrapping([EPOCH, LIST])).toBe(false);
  });
});
