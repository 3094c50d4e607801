import * as fc from 'fast-check';
import { type AvailabilityFacts, refusalOf } from '#master/core/admission/availability';

const ENOUGH = { required: 2, alive: 3, ok: true };
const TOO_FEW = { required: 2, alive: 1, ok: false };
const MISSING = [{ id: 's2', status: 'Unhealthy', lastSeenMs: 2_000 }] as const;

/** A master that would take an append. */
const OPEN: AvailabilityFacts = {
  isStopping: false,
  phaseName: 'leader',
  otherLeader: null,
  isCutOff: false,
  successor: null,
  isBootstrapping: () => false,
  waitingFor: () => 'votes',
  anotherLog: () => null,
  link: { blocked: false },
  members: ['s1', 's2'],
  quorum: ENOUGH,
  hasEnoughVoters: true,
  voters: ['master', 's1', 's2'],
  inFlightBytes: 0,
  inFlightBytesMax: 1_000,
  waiting: 0,
  situation: () => ({ quorum: ENOUGH, missing: MISSING }),
};

interface Condition {
  readonly name: string;
  readonly closed: Partial<AvailabilityFacts>;
  readonly problem: string;
  readonly says: RegExp;
}

/** In the order in which an operator would want to hear of them. */
const CONDITIONS: readonly Condition[] = [
  { name: 'it stops', closed: { isStopping: true }, problem: 'shutting-down', says: /shutting down/ },
  {
    name: 'another one leads',
    closed: { phaseName: 'standby', otherLeader: { node: 'other', httpUrl: '', log: null } },
    problem: 'standby',
    says: /^other is the current master/,
  },
  {
    name: 'its members hold another log',
    closed: { anotherLog: () => 'They hold r9.' },
    problem: 'another-log',
    says: /r9/,
  },
  { name: 'it recovers', closed: { phaseName: 'recovering' }, problem: 'recovering', says: /Waiting for votes/ },
  {
    name: 'it has lost the broker, and others may lead',
    closed: { isCutOff: true },
    problem: 'recovering',
    says: /connection to the broker/,
  },
  { name: 'another node takes over', closed: { successor: 's2' }, problem: 'recovering', says: /transferred to s2/ },
  { name: 'the broker is blocked', closed: { link: { blocked: true } }, problem: 'overloaded', says: /alarm/ },
  {
    name: 'too few nodes are alive',
    closed: { quorum: TOO_FEW, situation: () => ({ quorum: TOO_FEW, missing: MISSING }) },
    problem: 'no-quorum',
    says: /2 of 3 nodes/,
  },
  {
    name: 'too few voters are up',
    closed: { hasEnoughVoters: false },
    problem: 'no-quorum',
    says: /2 of the voters \(master, s1, s2\)/,
  },
  { name: 'too many bytes are in flight', closed: { inFlightBytes: 1_000 }, problem: 'overloaded', says: /1000 bytes/ },
  { name: 'too many clients wait', closed: { waiting: 100_000 }, problem: 'overloaded', says: /100000 requests/ },
];

/** Where two conditions set the same fact about a master, the first one wins. */
function factsWith(conditions: readonly Condition[]): AvailabilityFacts {
  return Object.assign({}, OPEN, ...conditions.map(({ closed }) => closed).reverse());
}

test('a master that meets every availability condition takes appends', () => {
  expect(refusalOf(OPEN, 0)).toBeNull();
});

test.each(CONDITIONS.map((condition) => [condition.name, condition] as const))(
  'it takes none when %s',
  (_, condition) => {
    const refusal = refusalOf(factsWith([condition]), 0);
    expect(refusal).toMatchObject({ outcome: 'refused', problem: condition.problem, missing: MISSING });
    expect(refusal?.detail).toMatch(condition.says);
  },
);

test('a client hears of the first of several failed conditions', async () => {
  await fc.assert(
    fc.property(fc.subarray([...CONDITIONS], { minLength: 1 }), (closed) => {
      const [first] = closed;
      const refusal = refusalOf(factsWith(closed), 0);
      expect(refusal?.problem).toBe(first?.problem);
      expect(refusal?.detail).toMatch(first?.says ?? /never/);
    }),
  );
});

test.each([
  [999, 99_999, null],
  [1_000, 0, 'overloaded'],
  [0, 100_000, 'overloaded'],
])('with %i bytes in flight and %i waiting clients: %s', (inFlightBytes, waiting, problem) => {
  expect(refusalOf({ ...OPEN, inFlightBytes, waiting }, 0)?.problem ?? null).toBe(problem);
});

test('a standby that has not heard who leads says that somebody does', () => {
  expect(refusalOf({ ...OPEN, phaseName: 'standby' }, 0)?.detail).toContain('Another process is the current master');
});

test.each([
  ['bootstraps a log and too few are there: who is missing', true, TOO_FEW, 'no-quorum'],
  ['bootstraps a log and enough are there: what it waits for', true, ENOUGH, 'recovering'],
  ['looks for votes in a log and too few are there: what it waits for', false, TOO_FEW, 'recovering'],
])('one that %s', (_, isBootstrapping, quorum, problem) => {
  const facts = { ...OPEN, phaseName: 'recovering' as const, isBootstrapping: () => isBootstrapping, quorum };
  expect(refusalOf({ ...facts, situation: () => ({ quorum, missing: MISSING }) }, 0)?.problem).toBe(problem);
});

test.each([
  ['a position', [{ position: 1 }], 3_000, null],
  ['a position with output', [{}, { position: 1 }], 3_000, 'storage'],
  ['a position soon after a failed write', [{ position: 1 }], 2_999, 'storage'],
])('on a full disk, %s', (_, entries, now, problem) => {
  const full = { ...OPEN, isOutOfSpace: true, fullNodes: ['master'], storeFailedAt: 0 };
  expect(refusalOf(full, now, entries)?.problem ?? null).toBe(problem);
});
