/** Reads and tails with `fromTime`. Entry N of a `StreamLog` is dated N seconds after 1970. */
import Router from '@koa/router';
import * as fc from 'fast-check';
import { RlogClient } from '#client/index';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { startAtTime } from '#http/reading/time-start';
import { StorageError } from '#storage/log-store';
import { all } from '#tests/support/client/target';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let log: StreamLog;
let service: HttpService;
let client: RlogClient;

beforeEach(async () => {
  log = new StreamLog();
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    addReadingRoutes(router, { reader: log.reader, stopping });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
  client = new RlogClient({ urls: [service.url] });
});
afterEach(() => service.stop());

const at = (seconds) => new Date(seconds * 1_000);
const iso = (seconds) => at(seconds).toISOString();
const get = (query, headers = {}) => service.ask({ path: `/messages?${query}`, headers });
const read = async (seconds, more = {}) =>
  (await all(client.read({ fromTime: at(seconds), committed: false, ...more }))).map(({ seq }) => seq);
const next = async (tail) => (await tail.next()).value.entry.seq;

test('the start is a seq at which the times cross, and never lies inside a unit', async () => {
  const units = fc.array(fc.record({ second: fc.nat(9), size: fc.integer({ min: 1, max: 3 }) }), { maxLength: 12 });
  const property = fc.property(units, fc.boolean(), fc.nat(10), async (given, ascends, second) => {
    log = new StreamLog();
    const { reader, entries } = log;
    for (const { second: stamp, size } of ascends ? given.toSorted((a, b) => a.second - b.second) : given)
      for (let part = 1; part <= size; part += 1)
        log.append({ ts: iso(stamp), ...(size > 1 && { part: [part, size] }) });
    const { from } = await startAtTime(reader, second * 1_000, { committed: true });
    const isEarly = entries.map(({ ts }) => ts < iso(second));
    expect([isEarly[from - 2] ?? from === 1, isEarly[from - 1] ?? from !== entries.length + 1]).toEqual([true, false]);
    expect(entries[from - 1]?.part?.[0] ?? 1).toBe(1);
    if (ascends) expect(from).toBe(isEarly.filter(Boolean).length + 1);
  });
  await fc.assert(property, { numRuns: 300 });
});

test.each([0, 1, 777_777, 2_000_000, 2_000_001])(
  'second %i of 2 million entries takes at most 21 reads',
  async (second) => {
    const line = (seq) => Buffer.from(JSON.stringify({ seq, epoch: 1, id: 'a', ts: iso(seq), message: '' }));
    const reader = {
      position: () => ({ first: 1, head: 2e6, commit: 2e6, log: null }),
      outline: log.reader.outline,
      read: jest.fn(async ({ from }) => [line(from)]),
    };
    expect(await startAtTime(reader, second * 1_000, { committed: true })).toMatchObject({ from: Math.max(1, second) });
    expect(reader.read.mock.calls.length).toBeLessThanOrEqual(21);
  },
);

test.each([
  [0, {}, [1, 2, 3, 4, 5]],
  [2.001, {}, [3, 4, 5]],
  [3, { limit: 2 }, [3, 4]],
  [2, { stream: 'a' }, [3, 5]],
  [3, { prefix: ['b', 'c'] }, [4]],
  [5.001, {}, []],
  [6, { stream: 'a' }, []],
  [6, { prefix: 'a' }, []],
])('from second %d with %j, a read has %j', async (second, more, seqs) => {
  log.append(...'abaca');
  expect(await read(second, more)).toEqual(seqs);
});

test('a link continues by seq', async () => {
  log.append(...'aaaa');
  const { link } = (await get(`fromTime=${iso(2)}&limit=2`)).headers;
  expect(link).toMatch(/from=4/);
  expect(link).not.toMatch(/fromTime/);
});

test('a read that is cut off resumes by seq', async () => {
  log.append(...'aaaa');
  const asked = [];
  const cutting = async (url, init) => {
    asked.push(new URL(url).searchParams.has('fromTime'));
    const response = await fetch(url, init);
    return new Response(`${(await response.text()).split('\n')[0]}\n`, response);
  };
  client = new RlogClient({ urls: [service.url], fetch: cutting });
  expect(await read(2)).toEqual([2, 3, 4]);
  expect(asked.filter(Boolean)).toHaveLength(1);
});

test('a tail from a future time starts at the end, and a reconnect does not resolve the time again', async () => {
  log.append('a');
  let count = 0;
  const cutting = async (url, init) => {
    const response = await fetch(url, init);
    if (!url.includes('/messages') || count++ > 0) return response;
    await response.body.cancel();
    log.append('a');
    return new Response('', response);
  };
  const tail = new RlogClient({ urls: [service.url], fetch: cutting }).tail({ fromTime: at(100) });
  expect(await next(tail).finally(() => tail.return())).toBe(2);
});

test('uncommitted early entries are omitted, but those that a failover puts in their place are not', async () => {
  log.append(...'aaaa');
  log.commitMax = 1;
  expect([await read(4), await read(4, { committed: true, linearizable: false })]).toEqual([[4], []]);
  const plain = client.tail({ fromTime: at(4), committed: false });
  expect(await next(plain).finally(() => plain.return())).toBe(4);
  const failing = async (url, init) => {
    const response = await fetch(url, init);
    if (!url.includes('fromTime')) return response;
    log.truncateAfter(1);
    log.commitMax = 2;
    log.append({ ts: iso(9) });
    return response;
  };
  const tail = new RlogClient({ urls: [service.url], fetch: failing }).tail({ fromTime: at(4), committed: true });
  expect(await next(tail).finally(() => tail.return())).toBe(2);
});

describe('in a trimmed log', () => {
  const TRIMMED = { kind: 'trimmed', problem: { first: 3 } };
  beforeEach(() => {
    log.append(...'aabab');
    log.trim(3);
  });

  test.each([{}, { stream: 'a' }, { prefix: 'b' }])('a time up to the first entry fails with %j', async (more) => {
    for (const second of [1, 3]) {
      await expect(read(second, more)).rejects.toMatchObject(TRIMMED);
      await expect(client.tail({ fromTime: at(second), ...more }).next()).rejects.toMatchObject(TRIMMED);
      await expect(
        client
          .session()
          .read({ fromTime: at(second), ...more })
          .next(),
      ).rejects.toMatchObject(TRIMMED);
    }
  });

  test('a later time, and a stream that has lost nothing, are read', async () => {
    expect([await read(3.5), await read(1, { stream: 'b' })]).toEqual([
      [4, 5],
      [3, 5],
    ]);
  });

  test('without a retained entry, only a future time is known to start at the end', async () => {
    log.trim(6);
    await expect(read(100)).rejects.toThrow('entries from this time on may have been trimmed');
    expect(await read(Date.now() / 1_000 + 600)).toEqual([]);
  });

  test.each([
    [5.5, [6]],
    [4.5, 'trimmed'],
  ])('a trim during the search for second %d gives %j', async (second, expected) => {
    log.append('a');
    const reading = log.reader.read.bind(log.reader);
    jest.spyOn(log.reader, 'read').mockImplementationOnce(async (range) => {
      const lines = await reading(range);
      log.trim(5);
      return lines;
    });
    expect(await read(second).catch(({ kind }) => kind)).toEqual(expected);
  });
});

test("a damaged entry gives the read's usual error", async () => {
  log.append(...'aaa');
  const damage = () => Promise.reject(new StorageError('damaged', 'record 3 is damaged'));
  jest.spyOn(log.store, 'read').mockImplementation(damage);
  const { type, status } = (await service.ask({ path: '/messages/2' })).json();
  expect(status).toBeGreaterThanOrEqual(500);
  expect((await get(`fromTime=${iso(3)}`)).json()).toMatchObject({ type, status });
});

test.each([
  ['fromTime=yesterday', 'ISO 8601'],
  ['fromTime=2027-01-31T09:00:00', 'zone'],
  ['fromTime=2027-01-31T09:00:00+01:00', '%2B'],
  [`fromTime=${iso(1)}&from=1`, 'with from'],
  [`fromTime=${iso(1)}&stream=a&fromVersion=1`, 'with fromVersion'],
  [`fromTime=${iso(1)}&order=desc`, 'with order=desc'],
])('%s is refused', async (query, cause) => {
  const errors = [{ path: 'fromTime', message: expect.stringContaining(cause) }];
  expect((await get(query)).json()).toMatchObject({ status: 400, errors });
});

test.each([
  { fromTime: iso(1) },
  { fromTime: new Date('never') },
  { from: 1 },
  { stream: 'a', fromVersion: 'oldest' },
  { order: 'desc' },
])('the client refuses %j before it sends anything', async (more) => {
  await expect(read(1, more)).rejects.toMatchObject({ name: 'TypeError', message: expect.stringMatching(/^fromTime/) });
});
