/** What the types forbid, but a program in JavaScript may do: it is told at once, and nothing is sent. */
import { type ClientOptions, RlogClient } from '#client/client';

const asked = jest.fn<ReturnType<typeof fetch>, Parameters<typeof fetch>>();
const URLS = ['http://127.0.0.1:8000'];

beforeEach(() => asked.mockReset());

test.each<[given: unknown, complaint: string]>([
  [URLS[0], 'RlogClient takes its options as an object, not http://127.0.0.1:8000'],
  [undefined, 'RlogClient takes its options as an object, not undefined'],
  [{ url: URLS }, 'RlogClient has no option url; it has urls, token, retryMs, fetch'],
  [{ urls: 'http://127.0.0.1:8000' }, "urls must be a list of nodes, such as ['http://127.0.0.1:8000']"],
  [{ urls: [] }, "urls must be a list of nodes, such as ['http://127.0.0.1:8000']"],
  [{ urls: [undefined] }, 'urls must be http:// or https:// URLs, and "undefined" is none'],
  [{ urls: ['amqp://127.0.0.1'] }, 'urls must be http:// or https:// URLs, and "amqp://127.0.0.1" is none'],
])('a client of %j is refused', (given, complaint) => {
  expect(() => new RlogClient(given as ClientOptions)).toThrow(new TypeError(complaint));
});

test('an address without a scheme is http, as on the command line', async () => {
  asked.mockResolvedValue(Response.json({}));
  await new RlogClient({ urls: ['localhost:8000'], fetch: asked }).health();
  expect(asked.mock.calls[0]?.[0]).toBe('http://localhost:8000/health');
});

const wrong = { W: 1 } as object;
const APPEND_HAS = 'it has signal, timeoutMs, w, expectedSeq, id, stream, type, headers, expectedVersion, position';

test.each<[call: string, run: (log: RlogClient) => Promise<unknown>, remedy: string]>([
  ['append', (log) => log.append('x', wrong), APPEND_HAS],
  ['append', (log) => log.session().append('x', wrong), APPEND_HAS],
  ['appendMany', (log) => log.appendMany(['x'], wrong), 'it has signal, timeoutMs, w, expectedSeq'],
  ['waitFor', (log) => log.waitFor(1, wrong), 'it has signal, timeoutMs, w'],
  [
    'read',
    (log) => log.read(wrong).next(),
    'it has signal, timeoutMs, from, fromVersion, fromTime, limit, committed, linearizable, minSeq, stream, order, prefix, types, headers, positions',
  ],
  [
    'tail',
    (log) => log.tail(wrong).next(),
    'it has from, fromVersion, fromTime, after, committed, signal, stream, prefix, types, headers, positions',
  ],
  ['get', (log) => log.get(1, wrong), 'it has signal, timeoutMs, committed, linearizable'],
  ['history', (log) => log.history(1, wrong), 'it has signal, timeoutMs'],
  ['health', (log) => log.health(wrong), 'it has signal, timeoutMs'],
  ['members', (log) => log.members(wrong), 'it has signal, timeoutMs'],
  ['transfer', (log) => log.transfer('secondary-1', wrong), 'it has signal, timeoutMs'],
  ['call', (log) => log.call('GET', '/members', undefined, wrong), 'it has signal, timeoutMs'],
])('%s refuses an option that it does not know', async (call, run, remedy) => {
  const log = new RlogClient({ urls: URLS, fetch: asked });
  await expect(run(log)).rejects.toEqual(new TypeError(`${call} has no option W; ${remedy}`));
  expect(asked).not.toHaveBeenCalled();
});

test.each([Number.NaN, -1, '500'])('a timeout of %p is refused: it would pass at once, or never', async (timeoutMs) => {
  const log = new RlogClient({ urls: URLS, fetch: asked });
  const complaint = `timeoutMs must be a number of milliseconds, not ${timeoutMs}`;
  await expect(log.append('x', { timeoutMs: timeoutMs as number })).rejects.toEqual(new TypeError(complaint));
  expect(asked).not.toHaveBeenCalled();
});

test('a path without its slash is refused: it would name another host', async () => {
  const log = new RlogClient({ urls: URLS, fetch: asked });
  await expect(log.call('GET', 'members')).rejects.toEqual(
    new TypeError('a path begins with "/", and "members" does not'),
  );
  expect(asked).not.toHaveBeenCalled();
});

test('a write concern in the place of the options is not ignored, nor a message in that of a list', async () => {
  const log = new RlogClient({ urls: URLS, fetch: asked });
  await expect(log.append('x', 2 as never)).rejects.toThrow('append takes its options as an object, not 2');
  await expect(log.appendMany('x' as never)).rejects.toThrow('appendMany takes a list of messages');
  expect(asked).not.toHaveBeenCalled();
});

const update = { streams: ['a'], initial: () => 0, evolve: () => 0, decide: () => [] };

test.each<[complaint: string, run: (log: RlogClient) => unknown]>([
  ['handler must be a function', (log) => log.consume('a', {} as never)],
  ['has no option streams; it has', (log) => log.consume('a', { streams: 'b' } as never, () => [])],
  ['batchSize must be a whole number', (log) => log.consume('a', { batchSize: 0 }, () => [])],
  ['needs another name', (log) => log.consume('a', { stream: 'a' }, () => [])],
  ["a stream's name is a string", (log) => log.streamInfo('..')],
  ['different names', (log) => log.update({ ...update, streams: ['a', 'a'] })],
  ['attempts must be a whole number', (log) => log.update({ ...update, attempts: 0 })],
  ['needs a JSON value', (log) => log.json().append(undefined)],
])('a wrong use of streams is refused: %s', async (complaint, run) => {
  await expect(async () => run(new RlogClient({ urls: URLS, fetch: asked }))).rejects.toThrow(complaint);
  expect(asked).not.toHaveBeenCalled();
});
