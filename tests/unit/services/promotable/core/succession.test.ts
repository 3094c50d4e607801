import { type Following, type Leading, type Move, Succession } from '#promotable/core/succession';

/** A secondary of three that has just heard the master; the first in line. */
const WELL: Following = {
  isVoter: true,
  rank: 0,
  lag: 0,
  hasSpace: true,
  quietSince: 0,
  hasHeard: true,
  expiresAt: 1_000,
  probe: null,
  hasMaster: true,
  hasWonPreVote: false,
  yieldsUntil: null,
  refusedAt: null,
  foreignAt: null,
  successor: null,
};
const LEADS: Leading = {
  isSuperseded: false,
  isLockedOut: false,
  hasRival: false,
  hasReleasedLock: false,
  isLeading: true,
  progress: null,
  canAct: true,
  forceUntil: 0,
};
const VOTE_REQUESTS: Leading = { ...LEADS, isLeading: false, progress: 0 };

function successionOf(settings: { isBootstrapNode?: boolean; hasPreVotes?: boolean } = {}): Succession {
  return new Succession({
    node: 'b',
    heartbeatIntervalMs: 500,
    isBootstrapNode: false,
    hasPreVotes: true,
    ...settings,
  });
}

/** The times of a move within a minute, asked every 5 ms. */
function timesOf(move: Move, eligibility: Partial<Following>, { succession = successionOf(), isFree = false } = {}) {
  const times = [];
  for (let now = 0; now < 60_000; now += 5) {
    const moves = succession.follow(now, { ...WELL, ...eligibility });
    if (moves.includes(move)) times.push(now);
    if (moves.includes('look')) succession.recordLook(now, isFree);
  }
  return times;
}

function nominated(): Succession {
  const succession = successionOf();
  succession.follow(0, { ...WELL, hasWonPreVote: true });
  succession.becomeMaster();
  return succession;
}

describe('a voter probes the reply queue', () => {
  test('of a late master until its timeout ends', () => {
    expect(timesOf('probe', { probe: { dueAt: 250 }, expiresAt: 375 })).toEqual([250, 300, 350]);
  });

  test('never where there are no pre-votes', () => {
    expect(timesOf('probe', { probe: { dueAt: 250 } }, { succession: successionOf({ hasPreVotes: false }) })).toEqual(
      [],
    );
  });
});

describe('a secondary looks at the lock', () => {
  test.each<[what: string, eligibility: Partial<Following>, at: number | undefined]>([
    ['once its pre-vote has stayed unanswered for half a timeout', {}, 1_500],
    ['a timeout after a voter has refused', { refusedAt: 1_200 }, 2_200],
    ['not at all without a vote', { isVoter: false }, undefined],
  ])('%s', (_, eligibility, at) => {
    expect(timesOf('look', eligibility)[0]).toBe(at);
  });

  test('without a vote too, if it may bootstrap the log, but after the others', () => {
    expect(timesOf('look', { isVoter: false }, { succession: successionOf({ isBootstrapNode: true }) })[0]).toBe(5_500);
  });

  test('again after a while, and never while a master is heard', () => {
    const succession = successionOf({ hasPreVotes: false });
    const looks = [];
    for (let now = 0; now < 1_000; now += 10)
      if (succession.follow(now, { ...WELL, quietSince: now < 700 ? 0 : 700 }).includes('look')) looks.push(now);
    expect(looks).toEqual([500, 600]);
  });
});

describe('a secondary asks for pre-votes', () => {
  test.each<[what: string, eligibility: Partial<Following>, at: number]>([
    ['after an election timeout, whoever has the lock', {}, 1_000],
    ['when a vanished reply queue has ended the timeout', { expiresAt: 375 }, 375],
    ['later when it has heard no master since it connected', { hasHeard: false }, 1_500],
    ['later when another node was named as the successor', { successor: 'a', expiresAt: 375 }, 2_000],
    ['later when its disk is full', { hasSpace: false }, 6_000],
    ['as soon as others with a full disk, once an election has failed', { hasSpace: false, hasMaster: false }, 1_000],
    ['later when it has met another log', { hasHeard: false, foreignAt: 100 }, 5_100],
    ['later by its rank', { rank: 2 }, 1_300],
    ['after the time that it has left to another one', { yieldsUntil: 1_400 }, 1_400],
  ])('%s', (_, eligibility, at) => {
    expect(timesOf('ask', eligibility)[0]).toBe(at);
  });

  test('no sooner when the lock is free', () => {
    expect(timesOf('ask', {}, { isFree: true })[0]).toBe(1_000);
  });

  test('often at first, then no more often than a master announces itself', () => {
    const times = timesOf('ask', {});
    expect([times.slice(0, 2), times.slice(-2)]).toEqual([
      [1_000, 1_125],
      [59_000, 59_500],
    ]);
  });

  test('never without a vote, or where there are no votes', () => {
    expect(timesOf('ask', { isVoter: false }, { succession: successionOf({ isBootstrapNode: true }) })).toEqual([]);
    expect(timesOf('ask', {}, { succession: successionOf({ hasPreVotes: false }) })).toEqual([]);
  });
});

describe('a free lock makes a node lead', () => {
  test.each<[what: string, eligibility: Partial<Following>, at: number]>([
    ['once its pre-vote has stayed unanswered', {}, 1_505],
    ['later by its rank', { rank: 2 }, 2_600],
    ['a timeout after a voter has refused', { refusedAt: 900 }, 1_905],
    ['later when it lacks much', { lag: 5_000 }, 6_500],
  ])('%s', (_, eligibility, at) => {
    const succession = successionOf();
    expect(timesOf('lead', eligibility, { succession, isFree: true })[0]).toBe(at);
    expect(succession.isNominated).toBe(false);
  });

  test('at once where there are no votes', () => {
    expect(timesOf('lead', {}, { succession: successionOf({ hasPreVotes: false }), isFree: true })[0]).toBe(505);
  });

  test('only if it stays free', () => {
    const succession = successionOf({ hasPreVotes: false });
    succession.recordLook(600, true);
    succession.recordLook(700, false);
    succession.recordLook(800, true);
    expect([1_000, 1_200].map((now) => succession.follow(now, { ...WELL, rank: 1 })[0])).toEqual(['look', 'lead']);
  });
});

test.each<[what: string, eligibility: Partial<Following>]>([
  ['has won a pre-vote', { hasWonPreVote: true }],
  ['was named as the successor', { successor: 'b' }],
])('a voter that %s leads without the lock', (_, eligibility) => {
  const succession = successionOf();
  expect(succession.follow(10, { ...WELL, ...eligibility, isVoter: false })).toEqual([]);
  expect([succession.follow(10, { ...WELL, ...eligibility }), succession.isNominated]).toEqual([['lead'], true]);
  // A later repair of its store must not depose the master of that time.
  succession.lead(20, LEADS, false);
  expect(succession.isNominated).toBe(false);
});

describe('a master follows again', () => {
  test.each<[what: string, leaderStatus: Partial<Leading>, decision: 'stay' | 'follow']>([
    ['not while it leads', {}, 'stay'],
    ['when another node leads or is a better candidate', { isSuperseded: true }, 'follow'],
    ['when another node has the lock and stands for election', { isLockedOut: true, hasRival: true }, 'follow'],
    ['not when only its own dead connection may have the lock', { isLockedOut: true }, 'stay'],
    ['when another process has the lock before it leads', { isLockedOut: true, isLeading: false }, 'follow'],
    ['when its core has released the lock', { hasReleasedLock: true }, 'follow'],
  ])('%s', (_, leaderStatus, decision) => {
    const succession = successionOf();
    succession.becomeMaster();
    expect(succession.lead(10, { ...LEADS, ...leaderStatus }, false)).toBe(decision);
  });

  test('after two timeouts as a nominated candidate without progress, however long its role change took', () => {
    const succession = nominated();
    expect(succession.lead(5_000, VOTE_REQUESTS, false)).toBe('stay');
    const decisions = [6_900, 8_899, 8_900].map((now) =>
      succession.lead(now, { ...VOTE_REQUESTS, progress: 1 }, false),
    );
    expect(decisions).toEqual(['stay', 'stay', 'follow']);
  });

  test("not while an operator's force waits for it", () => {
    const succession = nominated();
    const decisions = [0, 8_999, 9_000, 11_000].map((now) =>
      succession.lead(now, { ...VOTE_REQUESTS, forceUntil: 9_000 }, false),
    );
    expect(decisions).toEqual(['stay', 'stay', 'stay', 'follow']);
  });

  test('later by the time in which it could not act', () => {
    const succession = nominated();
    const decide = (now: number, canAct: boolean) => succession.lead(now, { ...VOTE_REQUESTS, canAct }, false);
    const decisions = [
      decide(0, true),
      decide(500, true),
      decide(9_000, false),
      decide(10_499, true),
      decide(10_500, true),
    ];
    expect(decisions).toEqual(['stay', 'stay', 'stay', 'stay', 'follow']);
  });

  test('after twice that time when it has failed before, and has heard only candidates since', () => {
    const succession = nominated();
    succession.becomeSecondary(0, 0);
    succession.follow(0, { ...WELL, hasMaster: false });
    succession.follow(0, { ...WELL, hasMaster: false, hasWonPreVote: true });
    succession.becomeMaster();
    expect([0, 3_999, 4_000].map((now) => succession.lead(now, VOTE_REQUESTS, false))).toEqual([
      'stay',
      'stay',
      'follow',
    ]);
  });

  test('not at once when it is the successor, needs the lock, and the former master still has it', () => {
    expect(nominated().lead(10, { ...VOTE_REQUESTS, isLockedOut: true }, false)).toBe('stay');
  });
});

test('a master with a full disk transfers leadership, and tries again after a minute', () => {
  const succession = successionOf();
  const decisions = [0, 59_999, 60_000].map((now) => succession.lead(now, LEADS, true));
  expect(decisions).toEqual(['transfer', 'stay', 'transfer']);
});

test('a node that is never elected tries less and less often, until it hears a master', () => {
  const succession = successionOf();
  const fail = (now: number): number => {
    succession.becomeMaster();
    succession.becomeSecondary(now, 1);
    let at = now;
    while (!succession.follow(at, { ...WELL, expiresAt: now }).includes('ask')) at += 10;
    return at - now;
  };
  expect([0, 10_000, 20_000, 30_000].map(fail)).toEqual([250, 500, 1_000, 2_000]);
  succession.follow(40_000, { ...WELL, expiresAt: 41_000 });
  expect(fail(50_000)).toBe(250);
});

test('a master that has given up the lock leaves the others time, also when it led before', () => {
  const succession = successionOf();
  succession.becomeMaster();
  succession.lead(10, LEADS, false);
  succession.lead(20, { ...LEADS, hasReleasedLock: true }, false);
  succession.becomeSecondary(1_000, 0);
  expect(timesOf('ask', { hasHeard: false }, { succession })[0]).toBe(5_000);
});
