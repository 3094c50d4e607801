/** A node is not blamed for the time in which the client could not listen or ask, in simulated time. */
import { Lease } from '#client/consume/lease';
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
    for (let turn = 0; turn < 70; turn += 1) await app.pause(1_000);
    expect(await endWithin(0, call)).toMatchObject({ message: expect.stringContaining('in 3 s') });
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
