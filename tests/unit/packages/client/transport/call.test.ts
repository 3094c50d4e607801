/** The rules that every call shares, in simulated time: deadline, retries, liveness and `stored`. */
import { RlogClient } from '#client/client';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const RECEIPT = { seq: 1, last: 1, status: 201 };
const CALLS = Object.entries({
  append: (log, options) => log.append('a', options),
  appendMany: (log, options) => log.appendMany(['a', 'b'], options),
  waitFor: (log, options) => log.waitFor(1, options),
  get: (log, options) => log.get(1, { ...options, committed: false }),
  health: (log, options) => log.health(options),
  members: (log, options) => log.members(options),
});

const connect = (fetch, options = {}) => new RlogClient({ urls: ['http://a', 'http://b'], fetch, ...options });
const failing = (code, syscall) => Promise.reject(new TypeError('fetch failed', { cause: { code, syscall } }));
const silent = ({ signal }) => new Promise((_, reject) => signal.addEventListener('abort', () => reject(new Error())));
const problem = (name, status, more) => Response.json({ type: `/problems/${name}`, ...more }, { status });
const isProbe = (url) => url.endsWith('/livez');

/** The value or error of a call after so much time; 'open' if it has not ended. */
async function endWithin(ms, call) {
  const ended = call.catch((error) => error);
  await jest.advanceTimersByTimeAsync(ms);
  return Promise.race([ended, Promise.resolve('open')]);
}

describe.each(CALLS)('%s', (name, run) => {
  it('ends at its deadline when there is no master', async () => {
    const log = connect(async () => problem('no-master', 503, { stored: false }));
    expect(await endWithin(501, run(log, { timeoutMs: 500 }))).toMatchObject({ stored: false });
  });

  it.each(['a', 'b'])('reports the refusal of node %s rather than that the other is down', async (host) => {
    const answer = async (url) =>
      url.startsWith(`http://${host}/`)
        ? problem('no-quorum', 503, { stored: false })
        : failing('ECONNREFUSED', 'connect');
    const ended = await endWithin(5_000, run(connect(answer, { retryMs: 2_000 }), {}));
    expect(ended).toMatchObject({ name: 'RefusedError', kind: 'no-quorum', stored: false });
  });

  it.each(['a', 'b', 'c'])('reports the refusal of the master %s rather than that of a secondary', async (host) => {
    const answer = async (url) =>
      problem(url.startsWith(`http://${host}/`) ? 'no-quorum' : 'no-master', 503, { stored: false });
    const log = connect(answer, { urls: ['http://a', 'http://b', 'http://c'], retryMs: 2_000 });
    expect(await endWithin(5_000, run(log, {}))).toMatchObject({ kind: 'no-quorum', stored: false });
  });

  it('does not report the refusal of a master that has stepped down since', async () => {
    let count = 0;
    const answer = async () => problem(count++ === 0 ? 'no-quorum' : 'no-master', 503, { stored: false });
    expect(await endWithin(5_000, run(connect(answer, { retryMs: 2_000 }), {}))).toMatchObject({ kind: 'no-master' });
  });

  it('ends at its deadline when a live node never answers, and waits without one', async () => {
    const log = () => connect(async (url, init) => (isProbe(url) ? new Response() : silent(init)));
    expect(await endWithin(6_001, run(log(), { timeoutMs: 5_000 }))).toMatchObject({ name: 'TimeoutError' });
    expect(await endWithin(60_000, run(log(), {}))).toBe('open');
  });

  it.each([
    ['hangs in the body', (url, init) => (isProbe(url) ? silent(init) : new Response(new ReadableStream()))],
    [
      'is silent and refuses connections',
      (url, init) => (isProbe(url) ? failing('ECONNREFUSED', 'connect') : silent(init)),
    ],
    ['cuts the body short', () => new Response('{"seq":')],
    ['redirects in a circle', (url) => new Response(null, { status: 307, headers: { Location: url } })],
  ])('leaves a node that %s', async (_, atFirst) => {
    const log = connect(async (url, init) =>
      url.startsWith('http://a') ? atFirst(url, init) : Response.json(RECEIPT),
    );
    expect(await endWithin(3_200, run(log, {}))).toMatchObject({ seq: 1 });
  });

  it.each([
    ['leaves a master without a quorum for a later epoch', { 'Rlog-Epoch': '2' }, expect.objectContaining({ seq: 1 })],
    ['stays with it while the others follow it', { 'Rlog-Epoch': '1' }, 'open'],
    ['stays with it while the others have no master', { 'Rlog-Epoch': '2', 'Rlog-Stale': 'no-master' }, 'open'],
  ])('%s', async (_, headers, end) => {
    const log = connect(async (url, init) => {
      // A read's copy gets no answer either.
      if (end === 'open' && !isProbe(url) && ['get', 'health'].includes(name)) return silent(init);
      if (url.startsWith('http://b')) return Response.json(RECEIPT, { headers });
      return isProbe(url)
        ? new Response('', { headers: { 'Rlog-Epoch': '1', 'Rlog-Stale': 'no-quorum' } })
        : silent(init);
    });
    expect(await endWithin(3_200, run(log, {}))).toEqual(end);
  });

  it('does not take a sign-in page for an answer', async () => {
    const log = connect(async () => new Response('Sign in', { headers: { 'Content-Type': 'text/html' } }));
    expect(await endWithin(10, run(log, {}))).toMatchObject({ name: 'RefusedError', stored: false });
  });
});

it('a retry asks the node to wait for the remaining time only', async () => {
  const asked = [];
  const log = connect(async (url) => {
    asked.push(new URL(url).searchParams.get('timeoutMs'));
    if (asked.length > 1) return Response.json(RECEIPT);
    return new Response('', { status: 503, headers: { 'Retry-After': '4' } });
  });
  await endWithin(5_000, log.waitFor(1, { timeoutMs: 10_000 }));
  expect(asked).toEqual(['10000', '6000']);
});

it.each([
  ['no route at connect', {}, () => failing('EHOSTUNREACH', 'connect'), false],
  ['no route on an open connection', {}, () => failing('EHOSTUNREACH', 'read'), 'unknown'],
  ['no connection, with a given id', { id: 'x' }, () => failing('ECONNREFUSED', 'connect'), 'unknown'],
  ['a node that cannot know', {}, () => problem('standby', 503, { stored: 'unknown', appended: false }), false],
  [
    'the same, with a given id',
    { id: 'x' },
    () => problem('standby', 503, { stored: 'unknown', appended: false }),
    'unknown',
  ],
  ['a look-up of the given id', { id: 'x' }, () => problem('no-quorum', 503, { stored: false }), false],
])('after %s the error has the id, and what is known of the entry', async (_, options, answer, stored) => {
  let sent = null;
  const fetch = async (_url, { body }) => {
    sent = JSON.parse(body).id;
    return answer();
  };
  const error = await endWithin(100, connect(fetch, { retryMs: 0 }).append('a', options));
  expect(error).toMatchObject({ stored, id: sent, ids: [sent] });
});

it('appends that queue behind an outage share its retry budget', async () => {
  const log = connect(() => failing('ECONNREFUSED', 'connect'), { retryMs: 5_000 });
  const ends = await endWithin(8_000, Promise.allSettled(Array.from({ length: 20 }, () => log.appendMany(['a']))));
  expect(ends).toMatchObject(Array(20).fill({ reason: { name: 'UnreachableError', stored: false } }));
});
