/** Wrong answers to updates, filtered reads, subscriptions and consumers, each with the nearest legal one. */
import type { Entry } from '#protocol/entry';
import { type Call, type Feed, type FilteredCopy, OPERATIONS, type UpdateRecord } from '#tests/chaos/answers/call';
import { LATE_MS, STANDBY, STOP_TIMEOUT_MS } from '#tests/chaos/answers/consumer-rules';
import { evolve, UNWRITTEN } from '#tests/chaos/answers/update-rules';

/**
 * One success of each operation. Each comes after a receipt for the log's first entry, and has seen that
 * entry.
 */
export function successesIn(log: readonly Entry[]): Call[] {
  const entry = log[0] as Entry;
  const placements = [{ message: entry.message, seq: 1, isCommitted: true }];
  const told = { catchUp: { due: 1, reached: 1 }, lookup: { seq: 1, entry, minSeq: 0 } };
  return [
    ...OPERATIONS.map((operation) => ({ actor: 'actor', operation, from: 0, until: 1, ...told })),
    { actor: 'first', operation: 'waitFor', from: -2, until: -1, placements },
  ];
}

const LINES: Partial<Entry>[] = [
  { stream: 'cart-a', version: 1, message: 'a1' },
  { stream: 'cart-b', version: 1, message: 'b1' },
  { stream: STANDBY.name, version: 1, position: 2 },
  { stream: 'cart-a', version: 2, message: 'a2', part: [1, 2] },
  { stream: 'cart-a', version: 3, message: 'a3', part: [2, 2] },
  { stream: 'cart-b', version: 2, message: 'b2' },
  { message: 'plain' },
];
export const SERVICES_LOG = LINES.map((line, at) => {
  return { seq: at + 1, epoch: 1, id: `${at}`, ts: '', message: '', ...line };
});

type Answer = Partial<Call>;
const entries = (...seqs: number[]) => SERVICES_LOG.filter(({ seq }) => seqs.includes(seq));
const state = (...seqs: number[]) => entries(...seqs).reduce(evolve, UNWRITTEN);
const failure = (more: object) => ({
  failure: { name: 'RefusedError', message: '', stored: false as const, ids: [], ...more },
});
const refused = (kind: string, firstMax = 1) => ({
  firstMax,
  ...failure({ problem: { status: 410, type: `/problems/${kind}` } }),
});
const ended = (reason: string, firstMax = 1) => ({ firstMax, ...failure({ name: 'ConsumerError', reason }) });

/** The seqs that it has folded of each cart. */
const decision = (messages: string[], a: number[], b: number[]) => ({
  messages,
  states: { 'cart-a': state(...a), 'cart-b': state(...b) },
});
const [WON, LOST] = [decision(['a2', 'a3'], [1], [2]), decision(['lost'], [1], [])];
const update = (decisions: UpdateRecord['decisions'], more: Partial<UpdateRecord> = {}): Answer => ({
  operation: 'update',
  update: { start: { 'cart-a': 1, 'cart-b': 1 }, written: 1, minSeq: 0, isRepeat: false, decisions, ...more },
});
const result = (a: number[], b: number[], kept = state(...a)) => ({
  result: {
    states: decision([], a, b).states,
    versions: { 'cart-a': a.length, 'cart-b': b.length },
    snapshots: { 'cart-a': { state: kept, version: a.length }, 'cart-b': { state: state(...b), version: b.length } },
  },
});
const RIGHT = update([WON], result([1, 4, 5], [2]));
const idle = (minSeq: number) => update([decision([], [1], [2])], { minSeq, ...result([1], [2]) });

const read = (seqs: number[], more: Partial<FilteredCopy> = {}): Answer => ({
  filteredCopy: {
    selection: { prefix: 'cart-' },
    order: 'asc',
    limit: 9,
    minSeq: 7,
    entries: seqs.flatMap((seq) => entries(seq)),
    ...more,
  },
});
const desc = { order: 'desc' } as const;
const cartA = { selection: { stream: 'cart-a' } };

/** Each step is the seq of its token, then those of its entries. */
const feed = (steps: number[][], more: Partial<Feed> = {}): Answer => ({
  operation: 'subscribe',
  feed: {
    selection: { prefix: 'cart-' },
    after: 0,
    steps: steps.map(([seq = 0, ...seqs]) => ({ seq, entries: entries(...seqs) })),
    ...more,
  },
});
const tail = (steps: number[][], more: Partial<Feed> = {}): Answer => ({
  ...feed(steps, more),
  operation: 'filtered tail',
});
const FIRST = [2, 1, 2];
const UNCOMMITTED = { seq: 1, entries: entries(1).map((entry) => ({ ...entry, epoch: 0 })) };
/** A node has the other log from 100 s to 105 s. */
const AFTER_FOREIGN = { until: 105_001 + LATE_MS };
const DURING_FOREIGN = { until: 101_000 };

export const PLANTED_FOR_SERVICES: [string, string, Answer, Answer][] = [
  ['update-once', 'two stored decisions', update([WON, decision(['b2'], [1, 4, 5], [2])]), update([LOST, WON])],
  ['update-once', 'a lost success', update([LOST]), { ...update([LOST]), ...failure({}) }],
  ['update-once', 'a false repeat', { ...idle(0), repeated: true }, idle(0)],
  [
    'update-once',
    'a denial',
    { ...update([WON]), ...failure({}) },
    { ...update([WON]), ...failure({ stored: 'unknown' }) },
  ],
  ['update-check', 'a checked stream that had changed', update([decision(['a2', 'a3'], [1], [])]), update([WON])],
  ['update-check', 'a written stream that had changed', update([decision(['b2'], [1], [])]), update([WON])],
  ['update-check', 'a torn decision', update([decision(['a2', 'lost'], [1], [2])]), update([WON])],
  ['update-states', 'a skipped entry', update([decision([], [4], [2])]), update([decision([], [1], [2])])],
  [
    'update-states',
    'streams of different times',
    update([decision([], [1], [2, 6])]),
    update([decision([], [1], [2])]),
  ],
  ['update-result', 'a result without its own entries', update([WON], result([1], [2])), RIGHT],
  [
    'update-result',
    'a later version',
    update([WON], result([1, 4, 5], [2, 6])),
    { ...update([WON], result([1, 4, 5], [2, 6])), repeated: true },
  ],
  ['update-result', 'a wrong state', update([WON], result([1, 4, 6], [2])), RIGHT],
  ['update-result', 'a wrong snapshot', update([WON], result([1, 4, 5], [2], state(1))), RIGHT],
  ['update-result', 'a stale decision to do nothing', idle(5), idle(3)],
  [
    'update-trimmed',
    'a trim that the snapshots cover',
    { ...update([]), ...refused('trimmed', 4) },
    { ...update([]), ...refused('trimmed', 5) },
  ],

  ['filtered-read', 'a gap', read([1, 4, 5, 6]), read([1, 2, 4, 5, 6])],
  [
    'filtered-read',
    'an entry that does not match',
    read([2, 3], { from: 2, limit: 2 }),
    read([2, 4], { from: 2, limit: 2 }),
  ],
  [
    'filtered-read',
    'a position',
    read([3], { selection: { positions: false }, from: 3, limit: 1 }),
    read([4], { selection: { positions: false }, from: 3, limit: 1 }),
  ],
  [
    'filtered-read',
    'another type',
    read([1], { selection: { types: ['paid'] } }),
    read([], { selection: { types: ['paid'] } }),
  ],
  ['filtered-read', 'an early end', read([1, 2]), read([1, 2], { minSeq: 3 })],
  ['filtered-read', 'an ignored limit', read([1, 2], { limit: 1 }), read([1], { limit: 1 })],
  ['filtered-read', 'a stale newest entry', read([5], { ...desc, limit: 1 }), read([6], { ...desc, limit: 1 })],
  ['filtered-read', 'an early end, newest first', read([6, 5], desc), { ...read([6, 5], desc), firstMax: 5 }],
  [
    'filtered-read',
    'a stream cut short by a trim',
    { ...read([5, 4], { ...cartA, ...desc }), firstMax: 3 },
    read([5, 4, 1], { ...cartA, ...desc }),
  ],
  [
    'filtered-read',
    'a wrong first version',
    read([5], { ...cartA, fromVersion: 2 }),
    read([4, 5], { ...cartA, fromVersion: 2 }),
  ],
  [
    'read-trimmed',
    'a retained start',
    { ...read([], { from: 4 }), ...refused('trimmed', 4) },
    { ...read([], { from: 4 }), ...refused('trimmed', 5) },
  ],
  [
    'read-trimmed',
    'a retained page',
    { ...read([], { ...desc, limit: 3 }), ...refused('trimmed', 4) },
    { ...read([], { ...desc, limit: 4 }), ...refused('trimmed', 4) },
  ],

  [
    'feed',
    'a gap',
    feed([
      [1, 1],
      [5, 4, 5],
    ]),
    feed([FIRST, [5, 4, 5]]),
  ],
  ['feed', 'a duplicate', feed([FIRST, [2, 2]]), feed([FIRST, [3]])],
  ['feed', 'a duplicate after a restart', feed([FIRST], { after: 1 }), feed([[2, 2]], { after: 1 })],
  ['feed', 'progress beyond a match', tail([FIRST, [4]]), tail([FIRST, [3]])],
  ['feed', 'a token that goes back', tail([FIRST, [3], [2]]), tail([FIRST, [3], [3]])],
  ['feed', 'an uncommitted entry', feed([], { steps: [UNCOMMITTED] }), feed([[1, 1]])],
  ['whole-units', 'a divided unit', feed([FIRST, [4, 4], [5, 5]]), tail([FIRST, [4, 4], [5, 5]])],
  [
    'caught-up',
    'an early promise',
    feed([FIRST], { caughtUp: { minSeq: 4, reached: 2 } }),
    feed([FIRST], { caughtUp: { minSeq: 3, reached: 2 } }),
  ],
  [
    'feed-trimmed',
    'a trim behind the token',
    { ...feed([FIRST]), ...ended('trimmed', 3) },
    { ...feed([FIRST]), ...ended('trimmed', 4) },
  ],
  [
    'feed-trimmed',
    'a trim of other streams',
    { ...feed([[1, 1]], cartA), ...ended('trimmed', 4) },
    { ...feed([[1, 1]], cartA), ...ended('trimmed', 5) },
  ],
  [
    'feed-trimmed',
    'a needless reset',
    tail([], { reset: 'trimmed' }),
    { ...tail([], { reset: 'trimmed' }), firstMax: 2 },
  ],

  [
    'other-history',
    'a needless end',
    { ...ended('other-history'), ...AFTER_FOREIGN },
    { ...ended('other-history'), ...DURING_FOREIGN },
  ],
  [
    'other-history',
    'a needless reset',
    tail([], { reset: 'cut' }),
    { ...tail([], { reset: 'other-log' }), ...DURING_FOREIGN },
  ],
  [
    'other-history',
    'a needless refusal',
    { ...update([]), ...refused('other-history') },
    { ...update([]), ...refused('other-history'), ...AFTER_FOREIGN },
  ],
  [
    'consumer-stop',
    'a standby that ends when fenced',
    { operation: 'standby', ...ended('fenced') },
    { operation: 'quiet consume', ...ended('fenced') },
  ],
  [
    'consumer-stop',
    'an early stop timeout',
    ended('stop-timeout'),
    { ...ended('stop-timeout'), until: STOP_TIMEOUT_MS },
  ],
  [
    'stored-position',
    'a position that is not stored',
    { operation: 'standby', position: 3 },
    { operation: 'standby', position: 2 },
  ],
  ['quiet-order', 'a gap', { handled: [2, 5] }, { handled: [2, 4, 5] }],
  ['quiet-order', 'a duplicate', { handled: [1, 1] }, { handled: [1, 2] }],
  ['quiet-order', 'a position as input', { handled: [3] }, { handled: [4] }],
  ['liveness', 'an instance that is stuck', { catchUp: { due: 7, reached: 6 } }, { catchUp: { due: 7, reached: 7 } }],
  ['liveness', 'an actor that never caught up', { actor: 'other', operation: 'subscribe' }, { operation: 'subscribe' }],
];
