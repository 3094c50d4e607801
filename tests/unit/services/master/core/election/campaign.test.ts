import type { BootstrapSituation } from '#master/core/election/campaign';
import type { MasterEffect } from '#master/core/events';
import type { MessageOf } from '#protocol/wire/messages';
import {
  BEHIND,
  behind,
  Candidate,
  entry,
  FOLLOWING,
  type Given,
  INTERVAL_MS,
  logOf,
  NOWHERE,
  S1,
  S2,
  SELF,
  SITUATION,
  VOTE_REQUEST,
} from './candidate';

describe('a vote request', () => {
  test('is not sent before the hard state is durable, nor won, although nobody else votes', () => {
    const candidate = new Candidate({ records: logOf([SELF]) });
    const out = candidate.tick(0);
    candidate.campaign.sendVoteRequest(0, out);
    candidate.campaign.sendVoteRequestTo('q1', out);
    expect([out, candidate.verdict()]).toEqual([[], 'pending']);
    expect(candidate.savesOwnVote().verdict()).toBe('won');
  });

  test('goes to all nodes once the hard state is durable, with the end of the log and the store', () => {
    const { campaign } = new Candidate({});
    const out: MasterEffect[] = [];
    campaign.recordOwnVoteDurable(0, out);
    campaign.recordOwnVoteDurable(0, out);
    const end = { lastIndex: 4, lastEpoch: 1, lastReign: 'r1', lastLog: 'r1', lastSeq: 2 };
    expect(out).toEqual([{ do: 'broadcast', message: { type: 'claim', ...VOTE_REQUEST, ...SELF, ...end } }]);
  });

  test('is repeated quickly for an election timeout, then every heartbeat interval', () => {
    const candidate = new Candidate({}).savesOwnVote();
    const sent = [124, 125, 249, 250, 1_000, 1_499, 1_500].filter((now) => candidate.tick(now).length > 0);
    expect(sent).toEqual([125, 250, 1_000, 1_500]);
  });

  test('is sent at once to a node that has not received it', () => {
    const out: MasterEffect[] = [];
    new Candidate({}).savesOwnVote().campaign.sendVoteRequestTo('q1', out);
    expect(out).toMatchObject([{ do: 'send', to: 'q1', message: { type: 'claim', epoch: 5 } }]);
  });

  test('is won with a majority of the voters', () => {
    const candidate = new Candidate({}).savesOwnVote();
    expect(candidate.verdict()).toBe('pending');
    candidate.hear(S2);
    expect(candidate.verdict()).toBe('won');
  });

  test('is not won for a log that has changed since, as the votes are about the log that it described', () => {
    const candidate = new Candidate({}).savesOwnVote();
    candidate.log.append(entry(5));
    candidate.hear(S2);
    expect(candidate.verdict()).toBe('pending');
  });

  test.each([
    ['an earlier branch than the one in the vote request', 'r1/r4'],
    ['another log than the one in the vote request', 'r9'],
  ])('is not won with the records of %s', (_, log) => {
    const candidate = new Candidate({ log }).savesOwnVote();
    candidate.hear(S2, { log });
    expect(candidate.verdict()).toBe('pending');
  });
});

describe('a candidate that is behind', () => {
  test('fetches from the node that refused, stores, and campaigns again', () => {
    const candidate = new Candidate({}).savesOwnVote();
    const asked = candidate.hear(S1, BEHIND);
    expect(asked).toMatchObject([
      { do: 'trace', event: 'log.catching-up', facts: { from: 's1', index: 6 } },
      { do: 'send', to: 'q-s1', message: { type: 'fetch', ...VOTE_REQUEST, node: 'master', from: 5 } },
    ]);
    expect([candidate.campaign.isCatchingUp, candidate.campaign.source?.node]).toEqual([true, 's1']);
    const stored = candidate.receive(FOLLOWING);
    expect([candidate.verdict(), candidate.campaign.progress]).toEqual(['pending', 1]);
    candidate.store(stored);
    expect(candidate.verdict()).toBe('retry');
  });

  test('fetches on while the source has more', () => {
    const candidate = behind();
    const stored = candidate.receive({ ...FOLLOWING, records: [entry(5)] });
    expect(candidate.store(stored)).toMatchObject([{ do: 'send', to: 'q-s1', message: { type: 'fetch', from: 6 } }]);
    expect(candidate.verdict()).toBe('pending');
  });

  test('campaigns again when the source stays silent for three seconds', () => {
    const candidate = behind();
    candidate.tick(2_999);
    expect(candidate.verdict(2_999)).toBe('pending');
    candidate.tick(3_000);
    expect(candidate.verdict(3_000)).toBe('retry');
  });

  test('stops where the source lacks a record that is committed here', () => {
    const candidate = behind({ commit: 4 });
    candidate.receive({ type: 'diverged', ...VOTE_REQUEST, endEpoch: 1, endReign: 'r1', endIndex: 3 });
    expect([candidate.verdict(), candidate.log.outline.lastIndex]).toEqual(['contradicted', 4]);
  });

  test('truncates what is not committed where the logs part, and fetches from there', () => {
    const candidate = behind({ commit: 3 });
    const out = candidate.receive({ type: 'diverged', ...VOTE_REQUEST, endEpoch: 1, endReign: 'r1', endIndex: 3 });
    expect(out).toContainEqual({ do: 'truncate', index: 3 });
    expect(out.at(-1)).toMatchObject({ do: 'send', message: { type: 'fetch', from: 4 } });
  });

  test('is elected by a majority after all, as long as nothing was fetched', () => {
    const candidate = behind();
    candidate.hear(S2);
    expect(candidate.verdict()).toBe('won');
    candidate.store(candidate.receive({ ...FOLLOWING, records: [entry(5)] }));
    expect(candidate.verdict()).toBe('pending');
  });

  test('stays with its first source, whoever refuses later', () => {
    const candidate = behind();
    expect(candidate.hear(S2, { ...BEHIND, lastIndex: 90 })).toEqual([]);
    expect(candidate.campaign.source?.node).toBe('s1');
  });

  test.each([
    ['epoch', { epoch: 4 }],
    ['reign', { reign: 'other' }],
  ])('ignores an answer to the vote request of another %s', (_, other) => {
    const candidate = behind();
    expect(candidate.receive({ ...FOLLOWING, ...other })).toEqual([]);
    expect([candidate.log.outline.lastIndex, candidate.campaign.progress]).toEqual([4, 0]);
  });
});

test.each<[what: string, said: Partial<MessageOf<'vote'>>, replyTo: string | null]>([
  ['whose queue is not known', BEHIND, null],
  ['which refuses another vote request', { ...BEHIND, epoch: 4, reign: 'r4' }, 'q-s1'],
  ['which is not ahead', { granted: false }, 'q-s1'],
  ['of another log', { ...BEHIND, log: 'r9', lastLog: 'r9' }, 'q-s1'],
])('nothing is fetched from a node %s', (_, said, replyTo) => {
  const candidate = new Candidate({}).savesOwnVote();
  expect(candidate.hear(S1, said, replyTo)).toEqual([]);
  expect([candidate.campaign.isCatchingUp, candidate.receive(FOLLOWING)]).toEqual([false, []]);
});

test('a candidate that is elected fetches nothing from a node that is ahead', () => {
  const candidate = new Candidate({}).savesOwnVote();
  candidate.hear(S2);
  expect(candidate.hear(S1, BEHIND)).toEqual([]);
  expect(candidate.verdict()).toBe('won');
});

describe('an operator’s force', () => {
  test('leads without votes, after two intervals in which a node that is ahead can answer', () => {
    const candidate = new Candidate({ forced: true }).savesOwnVote();
    expect(candidate.verdict(2 * INTERVAL_MS - 1)).toBe('pending');
    expect(candidate.verdict(2 * INTERVAL_MS)).toBe('won');
  });

  test('gives up a branch of which there is no record', () => {
    expect(new Candidate({ log: 'r1/r4' }).savesOwnVote().verdict(60_000)).toBe('pending');
    expect(new Candidate({ forced: true, log: 'r1/r4' }).savesOwnVote().verdict(60_000)).toBe('won');
  });

  test('may come during the campaign', () => {
    const candidate = new Candidate({}).savesOwnVote();
    expect(candidate.verdict(60_000)).toBe('pending');
    candidate.campaign.force();
    expect(candidate.verdict(60_000)).toBe('won');
  });

  test.each<[what: string, candidate: () => Candidate]>([
    ['a candidate that is fetching a log that is ahead', () => behind({ forced: true })],
    ['a candidate without a log', () => new Candidate({ forced: true, records: [] }).savesOwnVote()],
    ['a campaign whose own vote is not durable', () => new Candidate({ forced: true })],
  ])('does not help %s', (_, candidate) => {
    expect(candidate().verdict(60_000)).toBe('pending');
  });
});

describe('a master that needs no votes', () => {
  test('leads at once with the log that it has', () => {
    expect(new Candidate({ needsVotes: false }).savesOwnVote().verdict()).toBe('won');
  });

  test('does not bootstrap a log by that where the broker knows of one', () => {
    const blank = new Candidate({ needsVotes: false, records: [], log: null }).savesOwnVote();
    expect(blank.verdict(60_000, NOWHERE)).toBe('pending');
  });

  test('does not lead a log without a configuration while another node holds one', () => {
    const torn = new Candidate({ needsVotes: false, records: logOf([SELF]).slice(0, 1) }).savesOwnVote();
    expect(torn.verdict(60_000)).toBe('pending');
  });

  test('fetches from a node that is ahead first', () => {
    expect(behind({ needsVotes: false }).verdict()).toBe('pending');
  });
});

test.each<[what: string, expected: boolean, given: Given]>([
  ['the only voter', true, { records: logOf([SELF]) }],
  ['one of three voters', false, {}],
  ['the only voter, by an operator’s force', false, { records: logOf([SELF]), forced: true }],
  ['the only voter, without a need of votes', false, { records: logOf([SELF]), needsVotes: false }],
  ['blank', false, { records: [], log: null }],
])('is its own vote enough for a candidate that is %s: %s', (_, expected, given) => {
  expect(new Candidate(given).campaign.isDecidedBySoleVoter).toBe(expected);
});

describe('what is missing, in words', () => {
  const blank = (given: Given = {}) => new Candidate({ records: [], log: null, ...given }).savesOwnVote();

  test.each<[words: string, candidate: Candidate, bootstrap: BootstrapSituation]>([
    ['1 more vote from s1, s2', new Candidate({}).savesOwnVote(), SITUATION],
    [
      "2 more votes from master's former store, s1, s2",
      new Candidate({ records: logOf([{ ...SELF, store: 'old' }, S1, S2]) }),
      SITUATION,
    ],
    ['answers from its members', new Candidate({ records: logOf([SELF]) }), SITUATION],
    ['the log of s1, which is ahead (index 6 of epoch 1; here 4)', behind(), SITUATION],
    ['the log r1, which this node belongs to and does not hold; no answer yet: s1, s2', blank({ log: 'r1' }), NOWHERE],
    ['a majority of the voters of a log that another node holds; no answer yet: s1, s2', blank(), SITUATION],
    [
      'a master that may bootstrap the log: this one may not; no answer yet: s1, s2',
      blank(),
      { ...NOWHERE, mode: 'never' },
    ],
    ['answers from s1, s2, which may hold the log', blank(), NOWHERE],
  ])('%s', (words, { campaign }, bootstrap) => {
    expect(campaign.waitingFor(bootstrap)).toBe(words);
  });

  test('only the nodes that have not answered are named as silent', () => {
    const candidate = blank();
    candidate.hear(S1, { log: null, granted: true });
    expect(candidate.campaign.waitingFor(NOWHERE)).toBe('answers from s2, which may hold the log');
    expect(candidate.campaign.waitingFor(SITUATION)).toMatch(/; no answer yet: s2$/);
  });

  test('when all have answered, and the broker knows of a log, it is an operator', () => {
    const candidate = blank();
    for (const voter of [S1, S2]) candidate.hear(voter, { log: null });
    expect(candidate.campaign.waitingFor(NOWHERE)).toMatch(/^an operator: .*rlog force --new$/);
    expect(candidate.campaign.waitingFor({ ...NOWHERE, freshBroker: true })).toBe('answers from its secondaries');
  });

  test('its line for logs names the votes, and the source of a catch-up', () => {
    expect(`${new Candidate({}).campaign}`).toBe('claim 5 granted 1/3');
    expect(`${behind().campaign}`).toBe('claim 5 granted 1/3 catching up from s1');
  });
});
