/** A node is not blamed for the time in which the client could not listen or ask, in simulated time. */
import { RlogClient } from '#client/client';
import { Lease } from '#client/consume/lease';
import { FiniteNodes } from './finite-nodes';
import { pausableProcess } from './pausable-process';
import { connect, down, endWithin, never, receipt, refusal } from './scripted-nodes';

let app: ReturnType<typeof pausableProcess>;

beforeEach(() => {
  jest.useFakeTimers();
  app = pausableProcess();
});
afterEach(() => jest.useRealTimers());

const pass = (ms) => jest.advanceTimersByTimeAsync(ms);
const master = () => new Response(null, { headers: { 'Rlog-Role': 'master', 'Rlog-Epoch': '1' } });
const settled = (call) => call.catch((error) => error);
const failing = (code, syscall = 'connect') =>
  Promise.reject(new TypeError('fetch failed', { cause: { code, syscall } }));

describe('a paused application', () => {
  const PHASES = Array.from({ length: 12 }, (_, at) => 290 + 31 * at);

  test.each(PHASES)('keeps its call to a healthy master if the pause begins after %i ms', async (phaseMs) => {
    const probe = () => app.arrives(40, master());
    const { log } = connect(() => app.arrives(40_000, receipt(201)), { probe, retryMs: 30_000 });
    const call = settled(log.append('m'));
    await pass(phaseMs);
    await app.pause(32_000);
    expect(await endWithin(8_000, call)).toMatchObject({ seq: 1 });
  });

  test('lets a probe take several turns of a blocked event loop', async () => {
    const probe = async () => (await app.arrives(1)) ?? (await app.arrives(1)) ?? app.arrives(1, master());
    const { log } = connect(() => app.arrives(200_000, receipt(201)), { probe, retryMs: 3_000 });
    const call = settled(log.append('m'));
    for (let turn = 0; turn < 90; turn += 1) {
      await app.pause(2_500);
      await pass(1);
    }
    expect(await endWithin(0, call)).toMatchObject({ seq: 1 });
  });

  test('does not spend the retries of a call between two attempts', async () => {
    const { log } = connect((n) => (n <= 3 ? down() : receipt(201)), { retryMs: 30_000 });
    const call = settled(log.append('m'));
    await pass(10);
    await app.pause(32_000);
    expect(await endWithin(1_000, call)).toMatchObject({ seq: 1 });
  });

  test('does not spend the retries of a read between two attempts', async () => {
    const { log } = connect((n) => (n <= 3 ? refusal('no-master', 503) : Response.json({})), { retryMs: 30_000 });
    const call = settled(log.health());
    await pass(10);
    await app.pause(32_000);
    expect(await endWithin(1_000, call)).toEqual({});
  });

  describe('that blocks in the turn in which', () => {
    /** The time passes without a turn of the event loop. */
    function block(ms) {
      const now = performance.now.bind(performance);
      performance.now = () => now() + ms;
    }

    test.each([
      ['an append', (log) => log.append('m')],
      ['a read', (log) => log.health()],
    ])('%s moves to the next node keeps the retries of that call', async (_, run) => {
      const answer = (n) => {
        if (n === 1) setImmediate(() => block(32_000));
        return n <= 3 ? down() : receipt(201);
      };
      const { log } = connect(answer, { urls: ['a', 'b'], retryMs: 30_000 });
      expect(await endWithin(1_000, run(log))).toMatchObject({ seq: 1 });
    });

    test.each([
      [{}, '30000'],
      [{ timeoutMs: 40_000 }, '8000'],
    ])('an update with %j decides gives the master %s ms for the append', async (options, timeoutMs) => {
      const { fetch } = new FiniteNodes();
      const spy = jest.fn(fetch);
      const decide = () => {
        setImmediate(() => block(32_000));
        return [{ message: 'm' }];
      };
      const update = { streams: ['s'], initial: () => 0, evolve: () => 0, decide, ...options };
      await endWithin(1_000, new RlogClient({ urls: ['master'], fetch: spy }).update(update));
      const [url] = spy.mock.calls.find(([, { method }]) => method === 'POST');
      expect(Number(new URL(url).searchParams.get('timeoutMs'))).toBeCloseTo(Number(timeoutMs), -3);
    });
  });

  test('reads the rest of a body that has arrived meanwhile', async () => {
    const start = async (body) => {
      body.enqueue(await app.arrives(100, Buffer.from('{}')));
      body.close();
    };
    const { log, sent } = connect(() => new Response(new ReadableStream({ start })));
    const call = settled(log.health());
    await pass(10);
    await app.pause(32_000);
    expect([await endWithin(10, call), sent.length]).toEqual([{}, 1]);
  });

  test('does not report its subscription as disconnected', async () => {
    const pull = async (body) => body.enqueue(await app.arrives(2_000, Buffer.from(':\n\n')));
    const answer = () => new Response(new ReadableStream({ pull }), { headers: { 'Rlog-First': '1' } });
    const { log, sent } = connect(answer);
    const subscription = log.subscribe(() => undefined);
    await pass(100);
    const { status } = subscription;
    await app.pause(50_000);
    await pass(100);
    expect([status.state, subscription.status, sent.length]).toEqual(['idle', status, 1]);
  });

  test.each([
    ['is silent', never],
    ['refuses connections', down],
  ])('fails after retryMs of its own time at a node that %s, however often it is paused', async (_, answer) => {
    const call = settled(connect(answer, { probe: answer, retryMs: 10_000 }).log.append('m'));
    const ends = [];
    for (let round = 0; round < 11; round += 1) {
      await app.pause(5_000);
      ends.push(await endWithin(1_000, call));
    }
    expect([ends[3], ends[10]]).toMatchObject(['open', { name: 'UnreachableError' }]);
  });

  test('fails at a silent node even if every turn of its event loop is blocked', async () => {
    const call = settled(connect(never, { probe: never, retryMs: 3_000 }).log.append('m'));
    for (let turn = 0; turn < 20; turn += 1) await app.pause(1_000);
    expect(await endWithin(0, call)).toMatchObject({ message: expect.stringMatching(/in [34] s/) });
  });

  test('loses no time if its turns are merely slow', async () => {
    const call = settled(connect(never, { probe: never, retryMs: 10_000 }).log.append('m'));
    for (let turn = 0; turn < 55; turn += 1) await app.pause(200);
    expect(await endWithin(0, call)).toMatchObject({ name: 'UnreachableError' });
  });

  test('renews an overdue lease in its first turn', async () => {
    const json = jest.fn(never);
    void new Lease({ json }, 'worker').keep(new AbortController().signal);
    await app.pause(3_000);
    await Promise.resolve();
    expect(json).toHaveBeenCalledTimes(1);
  });

  test('counts timeoutMs in real time', async () => {
    const call = settled(connect(never, { probe: master, retryMs: 30_000 }).log.health({ timeoutMs: 5_000 }));
    await pass(10);
    await app.pause(5_000);
    expect(await endWithin(0, call)).toMatchObject({ name: 'TimeoutError' });
  });

  test('counts handlerTimeoutMs in real time', async () => {
    const start = (body) => {
      body.enqueue(Buffer.from('id: 1\ndata: {"seq":1,"message":""}\n\n'));
      sent[0].signal.addEventListener('abort', () => body.error(new Error('aborted')));
    };
    const tail = () => new Response(new ReadableStream({ start }), { headers: { 'Rlog-First': '1' } });
    const { log, sent } = connect((n) => (n === 1 ? tail() : never()), { retryMs: 30_000 });
    const done = settled(log.subscribe({ handlerTimeoutMs: 5_000 }, never).done);
    await pass(100);
    await app.pause(5_000);
    expect(await endWithin(10, done)).toMatchObject({ message: expect.stringContaining('(handlerTimeoutMs)') });
  });
});

describe('a client that cannot send probes', () => {
  test.each([
    ['EMFILE', 'connect'],
    ['EADDRNOTAVAIL', 'connect'],
    ['EAI_AGAIN', 'getaddrinfo'],
    ['ERR_INVALID_URL', 'none'],
  ])('fails after retryMs, and names %s as the cause', async (code, syscall) => {
    const call = settled(connect(never, { probe: () => failing(code, syscall), retryMs: 10_000 }).log.append('m'));
    expect(await endWithin(9_800, call)).toBe('open');
    expect(await endWithin(400, call)).toMatchObject({
      name: 'UnreachableError',
      message: `a request has waited at http://a, and for 10 s this client could not send a probe there: ${code}`,
      stored: 'unknown',
    });
  });

  test('gives the node all of retryMs once it can ask', async () => {
    const probe = (_, { at }) => (at < 8_000 ? failing('EMFILE') : never());
    const call = settled(connect(never, { probe, retryMs: 10_000 }).log.append('m'));
    expect(await endWithin(17_000, call)).toBe('open');
    expect(await endWithin(4_000, call)).toMatchObject({ message: expect.stringContaining('answered in 10 s') });
  });

  test('fails within twice retryMs if only every other probe leaves for a dead node', async () => {
    let count = 0;
    const probe = () => (count++ % 2 === 0 ? failing('EMFILE') : down());
    const call = connect(never, { probe, retryMs: 10_000 }).log.append('m');
    expect(await endWithin(20_000, call)).toMatchObject({ name: 'UnreachableError' });
  });

  test('names a failure of its probes that it cannot classify', async () => {
    const probe = () => Promise.reject(new Error('blocked by policy'));
    const call = connect(never, { probe, retryMs: 5_000 }).log.append('m');
    expect(await endWithin(5_200, call)).toMatchObject({ message: expect.stringContaining('blocked by policy') });
  });
});
