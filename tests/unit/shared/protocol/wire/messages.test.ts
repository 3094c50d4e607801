import * as fc from 'fast-check';
import { IDENTITY_LENGTH_MAX } from '#protocol/identity';
import type { LogEnd } from '#protocol/log/outline';
import { REMOVED_MAX } from '#protocol/record';
import { endFields, endOf, isSameEpoch, wireSchemas } from '#protocol/wire/messages';

type Kind = keyof typeof wireSchemas;

const SENDER = { epoch: 3, reign: 'r3', log: 'r1/r3' };
const AT = { node: 'a', store: 'disk-a' };
const END = { lastIndex: 4, lastEpoch: 2, lastReign: 'r2', lastLog: 'r1', lastSeq: 2 };
const SESSION = { session: '812.5' };
const CUT = { canRun: true, undone: ['the trim before entry 2'] };

/** One message of each kind, with its optional fields. */
const VALID: { readonly [Each in Kind]: Readonly<Record<string, unknown>> } = {
  ack: { ...SENDER, ...AT, ...SESSION, index: 5, applied: 4, round: 6 },
  heartbeat: {
    ...SENDER,
    ...AT,
    ...SESSION,
    index: 5,
    applied: 4,
    httpUrl: '',
    checksum: 7,
    differsAt: 0,
    full: true,
    commit: 4,
    purged: 3,
    storeKind: 'memory',
    canLead: true,
    knowsTrims: true,
    erasure: { finishedIndex: 3, bytesLeft: 9, obstacle: 'The disk is full.' },
  },
  join: {
    ...SENDER,
    ...AT,
    ...SESSION,
    ended: '96.25',
    ...END,
    storeKind: 'disk',
    httpUrl: '',
    canLead: true,
    knowsTrims: true,
    erasure: { finishedIndex: 3, bytesLeft: 9, obstacle: 'The disk is full.' },
  },
  leave: { ...SENDER, node: 'a', ...SESSION },
  fetch: {
    ...SENDER,
    node: 'a',
    from: 1,
    lastEpoch: 0,
    lastReign: '',
    limit: 1,
    expects: { ...END, store: 'disk-b' },
    withChecksum: true,
    probe: true,
    repair: { node: 'b', keptSeq: 3, lastSeq: 9, cut: CUT },
    answerTo: 'q',
  },
  diverged: { ...SENDER, endEpoch: 2, endReign: 'r2', endIndex: 7, lacks: { index: 8, epoch: 2, reign: 'r2' } },
  announce: {
    ...SENDER,
    node: 'a',
    headIndex: 5,
    head: 4,
    commit: 3,
    removed: ['b'],
    httpUrl: '',
    checksum: 1,
    successor: 'b',
    equal: true,
    first: 2,
    lastInput: 0,
    learners: [AT],
    round: 6,
    stalled: true,
    busy: true,
    storing: { ms: 300, bytes: 100 },
    purge: 2,
    useReserve: true,
    checksLog: true,
    answersReads: true,
  },
  read: { ...SENDER, ...AT, id: 'r' },
  readable: { ...SENDER, id: 'r', index: 5, first: 2, lastInput: 0, obstacle: 'The disks are full.' },
  prevote: { ...SENDER, node: 'a', round: 6, end: END },
  prevoted: { ...SENDER, ...AT, round: 6, granted: true },
  claim: { ...SENDER, ...AT, ...END },
  vote: {
    ...SENDER,
    ...AT,
    granted: true,
    claimed: 3,
    ...END,
    storeKind: 'memory',
    voters: [AT],
    canLead: true,
    first: 2,
    lastInput: 0,
  },
  renew: { ...SENDER, ...AT, ...SESSION },
  abandon: { ...SENDER, index: 7 },
  trimmed: { ...SENDER, baseIndex: 3 },
  copy: { ...SENDER, baseIndex: 3, offset: 0 },
  copied: { ...SENDER, baseIndex: 3, offset: 0, size: 9, crc: 1, bytes: 'AAAA' },
};
/** Sent where any node may lead. */
const LEADERSHIP = ['heartbeat.canLead', 'join.canLead', 'vote.canLead', 'announce.successor', 'announce.equal'];
const KINDS = Object.keys(wireSchemas) as Kind[];

function isTaken(kind: Kind, changes: Readonly<Record<string, unknown>>): boolean {
  return wireSchemas[kind].safeParse({ ...VALID[kind], ...changes }).success;
}

interface Limit {
  readonly taken: readonly unknown[];
  readonly refused: readonly unknown[];
}

const POSITION: Limit = {
  taken: [0, 1, Number.MAX_SAFE_INTEGER],
  refused: [-1, 0.5, Number.MAX_SAFE_INTEGER + 1, '1', null],
};
const COUNT: Limit = { taken: [1, Number.MAX_SAFE_INTEGER], refused: [0, ...POSITION.refused] };
const NODE: Limit = { taken: ['a', 'x'.repeat(64), 'A-z_0'], refused: ['', 'x'.repeat(65), 'a.b', 'a b', 'a\n', 7] };
const STORE: Limit = { taken: ['s', 'a.b c', 'x'.repeat(64)], refused: ['', 'x'.repeat(65), 7] };
const REIGN: Limit = { taken: ['', 'x'.repeat(64)], refused: ['x'.repeat(65), 7, null] };
const LOG: Limit = {
  taken: [null, 'x', 'x'.repeat(IDENTITY_LENGTH_MAX)],
  refused: ['', 'x'.repeat(IDENTITY_LENGTH_MAX + 1), 7],
};
const URL: Limit = { taken: ['', 'x'.repeat(2_048)], refused: ['x'.repeat(2_049), 7, null] };
const TRUE: Limit = { taken: [true], refused: [false, 1, null] };
const STORE_KIND: Limit = { taken: ['disk', 'memory'], refused: ['', 'tape', null] };
const VOTERS: Limit = {
  taken: [[], Array(1_024).fill(AT)],
  refused: [Array(1_025).fill(AT), [{ node: 'a' }], [{ ...AT, node: '' }], [{ ...AT, store: '' }]],
};
const REMOVED: Limit = {
  taken: [[], Array(REMOVED_MAX).fill('a')],
  refused: [Array(REMOVED_MAX + 1).fill('a'), [''], [7]],
};

/** The limit of each field, in whatever kind it occurs. */
const LIMITS: Readonly<Record<string, Limit>> = {
  epoch: POSITION,
  reign: REIGN,
  log: LOG,
  node: NODE,
  store: STORE,
  session: STORE,
  ended: STORE,
  lacks: { taken: [{ index: 0, epoch: 0, reign: '' }], refused: [{ index: 1, epoch: 1 }, 7, null] },
  index: POSITION,
  applied: POSITION,
  checksum: POSITION,
  differsAt: POSITION,
  canLead: TRUE,
  knowsTrims: TRUE,
  erasure: {
    taken: [{ finishedIndex: 0, obstacle: 'x'.repeat(1_000) }],
    refused: [null, true, {}, { finishedIndex: -1 }, { finishedIndex: 1, obstacle: 'x'.repeat(1_001) }],
  },
  equal: TRUE,
  stalled: TRUE,
  busy: TRUE,
  probe: TRUE,
  repair: {
    taken: [{ node: 'b', keptSeq: 0, lastSeq: 0, cut: CUT }],
    refused: [true, { node: 'b', keptSeq: 0, lastSeq: 0 }],
  },
  answerTo: { taken: ['q'.repeat(255)], refused: ['', 'q'.repeat(256), null] },
  storing: {
    taken: [{ ms: 0, bytes: 1.5 * 2 ** 20 }],
    refused: [{ ms: 0, bytes: 1.5 * 2 ** 20 + 1 }, { ms: 1 }, null],
  },
  end: { taken: [], refused: [{ lastIndex: 1 }, null] },
  full: TRUE,
  useReserve: TRUE,
  checksLog: TRUE,
  answersReads: TRUE,
  id: STORE,
  obstacle: { taken: ['x'.repeat(1_000)], refused: ['x'.repeat(1_001), null] },
  purge: POSITION,
  purged: POSITION,
  successor: NODE,
  round: POSITION,
  httpUrl: URL,
  storeKind: STORE_KIND,
  lastIndex: POSITION,
  lastEpoch: POSITION,
  lastReign: REIGN,
  lastLog: LOG,
  lastSeq: POSITION,
  from: COUNT,
  limit: COUNT,
  expects: { taken: [], refused: [{ ...END }, { ...END, store: '' }, { store: 'b' }, null] },
  withChecksum: { taken: [true], refused: [false, 1, null] },
  endEpoch: POSITION,
  endReign: REIGN,
  endIndex: POSITION,
  baseIndex: POSITION,
  offset: POSITION,
  size: POSITION,
  crc: POSITION,
  bytes: { taken: ['', 'AAA='], refused: ['AAA', 'x y=', 7, null] },
  headIndex: POSITION,
  head: POSITION,
  commit: POSITION,
  removed: REMOVED,
  granted: { taken: [true, false], refused: [1, 'true', null] },
  claimed: POSITION,
  voters: VOTERS,
  learners: VOTERS,
  first: POSITION,
  lastInput: POSITION,
};

const FIELDS = KINDS.flatMap((kind) => Object.keys(VALID[kind]).map((field) => [kind, field] as const));

describe('a message', () => {
  test.each(FIELDS)('%s: `%s` is taken up to its limit, and refused beyond', (kind, field) => {
    const limit = LIMITS[field];
    if (limit === undefined) throw new Error(`no limit is tried for ${field}`);
    for (const value of limit.taken) expect([value, isTaken(kind, { [field]: value })]).toEqual([value, true]);
    for (const value of limit.refused) expect([value, isTaken(kind, { [field]: value })]).toEqual([value, false]);
  });

  test.each(KINDS)('%s: every field that the schema has is tried above', (kind) => {
    expect(Object.keys(VALID[kind]).sort()).toEqual(Object.keys(wireSchemas[kind].shape).sort());
  });

  const OPTIONAL = [
    ...['ack', 'heartbeat', 'join', 'leave', 'renew'].map((kind) => `${kind}.session`),
    'join.ended',
    'diverged.lacks',
    'ack.round',
    'heartbeat.checksum',
    'heartbeat.differsAt',
    'announce.checksum',
    'announce.round',
    'announce.stalled',
    'announce.busy',
    'announce.storing',
    'fetch.probe',
    'fetch.repair',
    'fetch.answerTo',
    'announce.purge',
    'announce.useReserve',
    'announce.checksLog',
    'announce.answersReads',
    ...['index', 'first', 'lastInput', 'obstacle'].map((field) => `readable.${field}`),
    'heartbeat.full',
    'heartbeat.commit',
    'heartbeat.purged',
    'heartbeat.storeKind',
    'announce.first',
    'announce.lastInput',
    'announce.learners',
    'vote.first',
    'vote.lastInput',
    'heartbeat.knowsTrims',
    'join.knowsTrims',
    'heartbeat.erasure',
    'join.erasure',
  ];
  test.each(FIELDS)('%s: only an optional field may be left out: `%s`', (kind, field) => {
    const isOptional = [...OPTIONAL, 'fetch.expects', 'fetch.withChecksum', ...LEADERSHIP].includes(`${kind}.${field}`);
    expect(isTaken(kind, { [field]: undefined })).toBe(isOptional);
  });
});

test.each([
  ['the number and the reign', { epoch: 3, reign: 'r3' }, true],
  ['the number alone', { epoch: 3, reign: 'r4' }, false],
  ['the reign alone', { epoch: 4, reign: 'r3' }, false],
])('two names with %s in common: the same epoch is %s', (_, other, isSame) => {
  expect(isSameEpoch({ epoch: 3, reign: 'r3' }, other)).toBe(isSame);
  expect(isSameEpoch(other, { epoch: 3, reign: 'r3' })).toBe(isSame);
});

test('the end of a log is said in the fields that vote requests, votes and joins have', () => {
  const end: LogEnd = { index: 4, epoch: 2, reign: 'r2', log: 'r1' };
  expect(endFields(end, 2)).toEqual(END);
  expect(Object.keys(wireSchemas.claim.shape)).toEqual(expect.arrayContaining(Object.keys(endFields(end, 2))));
});

test('the end of any log comes back from what was said, whatever else the message says', async () => {
  const end = fc.record({ index: fc.nat(), epoch: fc.nat(), reign: fc.string(), log: fc.option(fc.string()) });
  await fc.assert(
    fc.property(end, fc.nat(), (said, lastSeq) => {
      expect(endOf({ ...VALID.claim, ...endFields(said, lastSeq) })).toEqual(said);
    }),
  );
});
