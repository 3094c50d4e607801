/**
 * The consistency that each read asks for, and how a read ends that no master confirms, in simulated time.
 */
import { withoutAdvice } from '#client/read/consistency';
import { all } from '#tests/support/client/target';
import { connect, delayed, down, endWithin, never, refusal } from '../transport/scripted-nodes';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const STATE = { 'Rlog-First': '1', 'Rlog-Head': '0', 'Rlog-Commit': '0', 'Rlog-Count': '0', 'Rlog-Next': '0' };
const ENTRY = { seq: 1, epoch: 1, id: 'a', message: 'm' };
const queryOf = ({ url }) => new URL(url).searchParams;

const READS = Object.entries({
  read: (log, options) => all(log.read(options)),
  'a read of a stream': (log, options) => all(log.read({ ...options, stream: 's' })),
  'a read by prefix': (log, options) => all(log.read({ ...options, prefix: 's' })),
  "a view's read": (log, options) => all(log.json().read(options)),
  streamInfo: (log, options) => log.streamInfo('s', options),
});
const LISTS = Object.entries({
  streams: (log, options) => all(log.streams(options)),
  consumers: (log, options) => log.consumers(options),
});

/** Returns what the only request of a call asks for. */
async function askedBy(run, options) {
  const body = () => (sent[0].headers.Accept === undefined ? '[]' : '');
  const { log, sent } = connect(() => new Response(body(), { headers: STATE }));
  expect(await endWithin(10, run(log, options))).toEqual([]);
  expect(sent).toHaveLength(1);
  return ['linearizable', 'committed'].find((name) => queryOf(sent[0]).get(name) === 'true') ?? 'held';
}

const RULES = [
  [{}, 'linearizable'],
  [{ linearizable: false }, 'committed'],
  [{ minSeq: 0 }, 'committed'],
  [{ minSeq: 0, linearizable: true }, 'linearizable'],
];

describe.each(READS)('%s', (_, run) => {
  test.each([
    ...RULES,
    [{ committed: true }, 'linearizable'],
    [{ committed: false }, 'held'],
    [{ committed: false, linearizable: true }, 'linearizable'],
    [{ minSeq: 0, committed: false }, 'held'],
  ])('with %j is %s', async (options, expected) => expect(await askedBy(run, options)).toBe(expected));

  test.each(['linearizable', 'committed'])('refuses %s as text', async (name) => {
    await expect(run(connect(never).log, { [name]: 'false' })).rejects.toThrow(`${name} must be true or false`);
  });
});

describe.each(LISTS)('%s', (_, run) => {
  test.each(RULES)('with %j is %s', async (options, expected) => expect(await askedBy(run, options)).toBe(expected));
});

test.each([
  [{}, 'committed'],
  [{ committed: false }, 'held'],
  [{ linearizable: true }, 'linearizable'],
])("a session's read with %j is %s", async (options, expected) => {
  expect(await askedBy((log) => all(log.session().read(options)), options)).toBe(expected);
});

/** Answers as a master does that has confirmed the read, and cannot commit its head. */
function uncommitted(request) {
  const problem = { type: '/problems/not-yet-visible', detail: 'entry 2 is not committed', head: 2, minSeq: 2 };
  return delayed(Number(queryOf(request).get('timeoutMs') ?? 3_600_000), Response.json(problem, { status: 504 }));
}

describe.each([
  ...READS,
  ...LISTS,
  ['shared reads', (log) => Promise.all(['s', 't'].map((stream) => all(log.read({ stream }))))],
  ['get', (log) => log.get(7)],
])('%s fails after about retryMs', (name, run) => {
  test.each([
    ['is dead', down, 'ECONNREFUSED'],
    ['is silent', never, 'does not answer'],
    ['is unknown to the node', () => refusal('no-master', 503), '(503)'],
    ['holds each request, and then lacks a quorum', () => delayed(7_000, refusal('recovering', 503)), '(503)'],
    ['cannot commit', uncommitted, 'entry 2 is not committed'],
  ])('if the master %s', async (_, answer, cause) => {
    const respond = () => answer(sent.at(-1));
    const { log, sent } = connect(respond, { retryMs: 20_000, ...(answer === never && { probe: never }) });
    const call = run(log);
    expect(await endWithin(17_000, call)).toBe('open');
    const error = await endWithin(4_300, call);
    expect(error).toMatchObject({ unconfirmed: true, message: expect.stringContaining('linearizable: false') });
    expect(error.message.includes('committed: false')).toBe(!LISTS.some(([list]) => list === name));
    expect(withoutAdvice(error)).toContain(cause);
    expect(withoutAdvice(error)).not.toContain('linearizable');
  });
});

test('with an infinite retryMs, a read outlasts the time limit of the node', async () => {
  const answer = (n) => (n < 3 ? uncommitted(sent.at(-1)) : Response.json({ version: 1 }));
  const { log, sent } = connect(answer, { retryMs: Number.POSITIVE_INFINITY });
  expect(await endWithin(7_300_000, log.streamInfo('s'))).toEqual({ version: 1 });
});

test('retryMs does not limit the download of a confirmed read', async () => {
  const line = `${JSON.stringify(ENTRY)}\n`;
  async function* slowly() {
    for (const character of line) yield await delayed(500, new TextEncoder().encode(character));
  }
  const headers = { ...STATE, 'Rlog-Head': '1', 'Rlog-Commit': '1' };
  const { log } = connect(() => new Response(ReadableStream.from(slowly()), { headers }), { retryMs: 3_000 });
  expect(await endWithin(500 * line.length + 100, all(log.read()))).toEqual([ENTRY]);
});

test.each([
  ['an overloaded node', () => refusal('overloaded', 503)],
  ['a refusal of the request', () => refusal('invalid-request', 400)],
  ['a proxy that drops the headers', () => new Response('')],
])('%s is no reason to read without a master', async (_, answer) => {
  const error = await endWithin(5_000, all(connect(answer).log.read()));
  expect(error).toMatchObject({ stored: false, message: expect.not.stringContaining('linearizable') });
  expect(error.unconfirmed).toBeUndefined();
});

test.each([
  ['holds', 2, true],
  ['lacks', 1, false],
])('a read names committed: false only if it may help (the node %s the entry)', async (_, head, isNamed) => {
  const { log } = connect(() => Response.json({ type: '/problems/not-yet-visible', head, minSeq: 2 }, { status: 504 }));
  const error = await endWithin(2_000, all(log.read({ stream: 's', minSeq: 2, timeoutMs: 0 })));
  expect([error.name, error.message.includes('pass committed: false')]).toEqual(['TimeoutError', isNamed]);
});

describe('get(seq)', () => {
  test('fails after retryMs at a live node that never answers', async () => {
    const error = await endWithin(21_300, connect(never, { retryMs: 20_000 }).log.get(1));
    expect(error).toMatchObject({ name: 'TimeoutError', unconfirmed: true });
  });

  test.each([
    [{}, '/messages?from=1&limit=1&linearizable=true'],
    [{ linearizable: false }, '/messages?from=1&limit=1&committed=true'],
    [{ committed: false }, '/messages/1'],
  ])('with %j makes the one request %s', async (options, path) => {
    const { log, sent } = connect(() => new Response(path.includes('?') ? '' : 'null', { headers: STATE }));
    expect(await endWithin(10, log.get(1, options))).toBeNull();
    expect(sent.map(({ url }) => url.replace(/&timeoutMs=\d+/, ''))).toEqual([expect.stringContaining(path)]);
  });
});
