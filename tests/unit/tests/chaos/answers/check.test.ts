import type { Call, Copy, Failure } from '#tests/chaos/answers/call';
import { checkAnswers } from '#tests/chaos/answers/check';
import { RETRY_MS, RULES } from '#tests/chaos/answers/rules';
import { PLANTED_FOR_SERVICES, SERVICES_LOG, successesIn } from './planted-answers';
import { PLANTED_FOR_DEFAULTS } from './planted-defaults';

const entry = (seq: number, message: string) => ({ seq, epoch: 2, id: `id-${message}`, ts: '', message });
const [a, b, c] = [entry(1, 'a'), entry(2, 'b'), entry(3, 'c')];
const order = (version: number) => ({ ...entry(5 + version, `order-${version}`), stream: 'orders', version });
const LOG = [a, b, c, entry(4, 'twice'), entry(5, 'twice'), order(1), order(2)];
const SUCCESSES = successesIn(LOG);

const call = (more: Partial<Call>): Call => ({ actor: 'actor', operation: 'append', from: 0, until: 1, ...more });
const broken = (...calls: Partial<Call>[]) =>
  checkAnswers([...SUCCESSES, ...calls.map(call)], LOG).map(({ rule }) => rule);

const placed = (message: string, seq: number, more = {}) => ({
  placements: [{ message, seq, isCommitted: true, ...more }],
});
const failed = (more: Partial<Failure> = {}) => ({
  failure: { name: 'RefusedError', message: '', stored: false, ids: [], ...more },
});
const uncertain = (messages: string[], more: Partial<Failure> = {}) => ({
  messages,
  ...failed({ stored: 'unknown', ids: messages.map((message) => `id-${message}`), ...more }),
});
const read = (entries: Copy['entries'], more: Partial<Copy> = {}) => ({
  copy: { entries, isCommitted: true, first: { min: 1, max: 1 }, last: { min: 0 }, ...more },
});
const exited = (code: number | null, more: Partial<Call> = {}, stderr = 'rlog: a reason'): Partial<Call> => ({
  operation: 'rlog append',
  exit: { code, stderr },
  ...more,
});
const weak = { isCommitted: false };
const upTo3 = { last: { min: 3 } };
const unreachable = failed({ name: 'UnreachableError' });
const timedOut = (problem: object) => ({ stored: true, problem: { status: 504, ...problem } });
const reportedLost = (epoch: number) => ({
  awaited: { message: 'a', seq: 1, epoch, ...weak },
  ...failed({ problem: { status: 409, type: '/problems/other-history' } }),
});
const stoppedAt = (min: number, max: number) => exited(3, { messages: ['a', 'b', 'lost'], storedLines: { min, max } });
const stopped = (reason: string) => failed({ name: 'ConsumerError', reason });
const bulk = (...messages: string[]) => ({ operation: 'appendMany' as const, messages });
const expecting = (expectedVersion: number) => ({
  messages: ['order-2'],
  conditions: [{ stream: 'orders', expectedVersion }],
});
const head = (version: number, seq: number, minSeq = 0) => ({ streamHead: { stream: 'orders', version, seq, minSeq } });
const orders = (versions: number[], from = 1) => ({
  streamCopy: { stream: 'orders', from, minSeq: 7, entries: versions.map(order) },
});

/** Rule, planted violation, the wrong answer, and the nearest legal one. */
const PLANTED: [string, string, Partial<Call>, Partial<Call>][] = [
  ['receipt', 'a wrong seq', placed('a', 2), placed('a', 1)],
  ['receipt', 'a committed entry that is lost', placed('lost', 9), placed('lost', 9, weak)],
  ['receipt', 'a wrong id', placed('a', 1, { id: 'other' }), placed('a', 1, { id: 'id-a' })],
  ['receipt', 'a wrong epoch', placed('a', 1, { epoch: 1 }), placed('a', 1, { epoch: 2 })],
  [
    'receipt',
    'a loss without a failover',
    placed('x', 1, { ...weak, epoch: 2 }),
    placed('x', 1, { ...weak, epoch: 1 }),
  ],
  ['false-loss', 'a kept entry reported as lost', reportedLost(2), reportedLost(1)],
  ['stopped-at', 'too many lines acknowledged', stoppedAt(3, 3), stoppedAt(2, 2)],
  ['stopped-at', 'a stored line not in doubt', stoppedAt(0, 1), stoppedAt(0, 3)],
  ['duplicate', 'a message stored twice', { messages: ['twice'] }, { messages: ['a'] }],
  ['repeated', 'a repeat reported as new', { repeats: 'committed' }, { repeats: 'committed', repeated: true }],
  ['stored', 'a stored entry denied', { messages: ['a'], ...failed() }, { messages: ['lost'], ...failed() }],
  ['stored', 'an earlier call denied', { messages: ['a'], repeats: 'failed', ...failed() }, uncertain(['a'])],
  ['stored', 'a torn bulk append denied', { messages: ['a', 'lost'], ...failed() }, uncertain(['a', 'lost'])],
  ['stored', 'a read that may have stored', failed({ stored: 'unknown' }), failed()],
  [
    'stored',
    'a false commit in a timeout',
    uncertain(['x'], timedOut({ seq: 1, committed: true })),
    uncertain(['x'], timedOut({ seq: 1 })),
  ],
  [
    'stored',
    'a wrong end of a bulk append',
    uncertain(['a', 'b'], timedOut({ last: 3, committed: true })),
    uncertain(['a', 'b'], timedOut({ last: 2, committed: true })),
  ],
  ['error-ids', 'no ids', uncertain(['lost'], { ids: [] }), uncertain(['lost'])],
  ['error-ids', 'a wrong id', uncertain(['a'], { ids: ['other'] }), uncertain(['a'])],
  [
    'known-lines',
    'a known line that is lost',
    uncertain(['a', 'lost'], { problem: { status: 409, lines: [1, 2] } }),
    uncertain(['a', 'lost'], { problem: { status: 409, lines: [1] } }),
  ],
  ['line-order', 'shuffled lines', { messages: ['b', 'a'] }, { messages: ['a', 'c'] }],
  ['line-order', 'a hole', exited(3, { messages: ['lost', 'a'] }), exited(3, { messages: ['a', 'lost'] })],
  ['own-write', 'another entry', { readBack: { written: 'a', read: 'b' } }, { readBack: { written: 'a', read: 'a' } }],
  ['own-write', 'no entry', { readBack: { written: 'a', read: null } }, failed()],
  ['history', 'a lost entry read as committed', read([a, entry(2, 'x')]), read([a, entry(2, 'x')], weak)],
  ['history', 'two histories', read([a, entry(2, 'x'), c], weak), read([a, entry(2, 'x'), entry(3, 'y')], weak)],
  ['range', 'a gap', read([a, c]), read([a, b, c])],
  ['range', 'an entry twice', read([a, b, b]), read([a, b])],
  ['range', 'a late start', read([b]), read([b], { first: { min: 1, max: 2 } })],
  ['range', 'an early start', read([a], { first: { min: 2, max: 2 } }), read([a])],
  ['range', 'more than the limit', read([a, b], { last: { min: 1, max: 1 } }), read([a], { last: { min: 1, max: 1 } })],
  ['complete', 'a short read', read([a], upTo3), { ...read([a], upTo3), ...failed() }],
  ['complete', 'a short copy', exited(0, read([a, b], upTo3)), exited(0, read([a, b, c], upTo3))],
  ['complete', 'an empty copy', read([], upTo3), read([], { ...upTo3, first: { min: 1, max: 4 } })],
  ['atomic', 'a torn bulk append', bulk('a', 'lost'), bulk('lost', 'gone')],
  ['atomic', 'an interleaved bulk append', bulk('a', 'c'), bulk('a', 'b')],
  ['condition', 'an ignored condition', expecting(0), expecting(1)],
  ['stream-head', 'a wrong version', head(1, 7), head(2, 7)],
  ['stream-head', 'a stale version', head(1, 6, 7), head(1, 6, 6)],
  ['stream-read', 'a silently trimmed start', orders([2]), orders([2], 7)],
  ['stream-read', 'a short read', orders([1]), { ...orders([1]), ...failed() }],
  ['consumer-stop', 'a needless stop', stopped('trimmed'), stopped('fenced')],
  ['position', 'a lost position', { operation: 'consume', position: 6 }, { operation: 'consume', position: 5 }],
  ['count', 'a wrong count of lines', { messages: ['a'], count: 2 }, { messages: ['a'], count: 1 }],
  ['count', 'a wrong count of a copy', { ...read([a]), count: 2 }, { ...read([a]), count: 1 }],
  ['error-type', 'an error of another class', failed({ stored: null }), failed()],
  ['error-type', 'a crash', exited(1, {}, 'TypeError: terminated\n    at read (main.js:1:2)'), exited(1)],
  ['retry', 'an unsplit request', failed({ problem: { status: 413 } }), failed({ problem: { status: 503 } })],
  ['retry', 'an unused retry budget', unreachable, { ...unreachable, until: RETRY_MS }],
  ['deadline', 'a missed deadline', { timeoutMs: 1, isOverdue: true }, { timeoutMs: 1, ...unreachable }],
  ['deadline', 'a call that hangs', { until: null }, { until: 1e6 }],
  ['exit-code', 'exit 0 for a part', exited(0, { messages: ['a', 'lost'] }), exited(0, { messages: ['a', 'b'] })],
  ['exit-code', 'a stored line denied', exited(4, { messages: ['a'] }), exited(4, { messages: ['a', 'x'], count: 1 })],
  ['exit-code', 'a silent failure', exited(1, {}, ''), exited(1)],
  ['exit-code', 'a copy that may have stored', exited(3), exited(4)],
  ['exit-code', 'a partial file', exited(1, { hasFile: true }), exited(1, { hasFile: false })],
  ['exit-code', 'a missing file', exited(0, { hasFile: false }), exited(0, { hasFile: true })],
];

it.each(PLANTED)('%s finds %s', (rule, _, wrong, legal) => {
  expect(broken(wrong)).toEqual([rule]);
  expect(broken(legal)).toEqual([]);
});

it.each(PLANTED_FOR_SERVICES)('%s finds %s', (rule, _, wrong, legal) => {
  const foreign = [{ from: 100_000, until: 105_000 }];
  const rulesOf = (more: Partial<Call>) =>
    checkAnswers([...successesIn(SERVICES_LOG), call(more)], SERVICES_LOG, foreign).map((finding) => finding.rule);
  expect(rulesOf(wrong)).toEqual([rule]);
  expect(rulesOf(legal)).toEqual([]);
});

it("a consumer's position is compared only with its own stream", () => {
  const log = [...LOG, { ...entry(8, ''), stream: 'shipping', version: 1, position: 7 }];
  expect(checkAnswers([...successesIn(log), call({ operation: 'standby', position: 7 })], log)).toEqual([]);
});

it('every rule has a planted violation', () => {
  const planted = [...PLANTED, ...PLANTED_FOR_SERVICES, ...PLANTED_FOR_DEFAULTS];
  expect(new Set(planted.map(([rule]) => rule))).toEqual(new Set(Object.keys(RULES)));
});

it('call-order finds an append that overtakes an earlier call of its client', () => {
  expect(broken(placed('b', 2), placed('a', 1))).toEqual(['call-order']);
  expect(broken(placed('b', 2, weak), { ...placed('a', 1), operation: 'appendMany' })).toEqual(['call-order']);
  expect(broken(placed('a', 1), placed('b', 2))).toEqual([]);
});

it('call-order ignores other clients, repeats and lost entries', () => {
  expect(broken(placed('b', 2), { ...placed('a', 1), actor: 'other' })).toEqual([]);
  expect(broken(placed('b', 2), { ...placed('a', 1), repeats: 'failed' })).toEqual([]);
  expect(broken(placed('lost', 2, weak), placed('a', 1))).toEqual([]);
});

it('progress finds an actor that never succeeded and an operation that was never called', () => {
  expect(broken({ actor: 'other', ...failed() })).toEqual(['progress']);
  expect(broken(exited(4, { actor: 'other' }))).toEqual(['progress']);
  expect(broken({ actor: 'other' }, { actor: 'other', ...failed() })).toEqual([]);
  expect(checkAnswers(SUCCESSES.slice(1), LOG)).toMatchObject([{ rule: 'progress', operation: 'append' }]);
});
