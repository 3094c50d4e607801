/** Reads and tails with prefix, type, positions=false and fromVersion. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import Router from '@koa/router';
import * as fc from 'fast-check';
import { RlogClient } from '#client/index';
import { createHttpApp } from '#http/app';
import { Slices } from '#http/reading/filters/slices';
import { addReadingRoutes } from '#http/reading/routes';
import type { Entry } from '#protocol/entry';
import { all } from '#tests/support/client/target';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { EventParser, type SentEvent } from '#tests/support/http/event-stream';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let log: StreamLog;
let service: HttpService;

async function start() {
  log = new StreamLog();
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    const linearize = async () => ({ head: log.reader.position().commit });
    addReadingRoutes(router, { reader: log.reader, stopping, linearize });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
}

beforeEach(start);
afterEach(() => service.stop());

const EVENTS = { Accept: 'text/event-stream' };
const POSITION = { stream: 'reader', position: 1 };
const get = (query: string, headers = {}) => service.ask({ path: `/messages?${query}`, headers });
const seqsOf = (entries: unknown) => (entries as Entry[]).map(({ seq }) => seq);
const seqs = async (query: string) => seqsOf((await get(query)).json());
/** Three of these fill a slice. */
const large = (count: number, stream: string) =>
  Array.from({ length: count }, () => ({ stream, message: 'x'.repeat(100_000) }));

/** Calls `change` before the store's `nth` read from now. */
function beforeRead(nth: number, change: () => unknown) {
  const reads = { count: 0 };
  for (const name of ['readJoined', 'readJoinedAt'] as const) {
    const read = log.reader[name].bind(log.reader) as (...given: unknown[]) => never;
    log.reader[name] = async (...given: unknown[]) => {
      await nextTurn();
      reads.count += 1;
      if (reads.count === nth) await change();
      return read(...given);
    };
  }
  return reads;
}

async function follow(query: string, more = {}) {
  const { body, headers } = await fetch(`${service.url}/messages?${query}`, { headers: { ...EVENTS, ...more } });
  const chunks = (body as ReadableStream<Uint8Array>).getReader();
  const [parser, decoder] = [new EventParser(), new TextDecoder()];
  const events: SentEvent[] = [];
  return {
    headers,
    token: '',
    last: {} as Record<string, unknown>,
    /** The entries and resets up to the event that has this seq, or to the end. */
    async upTo(end: number) {
      const seen: (number | string)[] = [];
      for (;;) {
        const event = events.shift();
        if (event === undefined) {
          const { value } = await chunks.read();
          if (value === undefined) return seen;
          events.push(...parser.feed(decoder.decode(value, { stream: true })));
          continue;
        }
        const data = JSON.parse(event.data);
        [this.token, this.last] = [event.id, { event: event.type, ...data }];
        if (event.type !== 'progress') seen.push(data.seq ?? `${data.reason} ${data.from}`);
        if (data.seq === end) return seen;
      }
    },
  };
}

test('pages, client reads and tails equal the filtered log', async () => {
  const types = ['t', 'say "é"\\', 'rlog.fence'];
  const optional = <Value>(...values: Value[]) => fc.constantFrom<Value | undefined>(undefined, ...values);
  const content = fc.record({
    stream: optional('a-1', 'a-2', 'ba-1'),
    type: optional(...types),
    position: optional(undefined, 3),
    headers: optional({ type: 't', position: '1' }),
    message: fc.constantFrom('', ',"stream":"a-1","type":"t","position":1', 'x'.repeat(90_000)),
  });
  const filters = fc
    .record({
      prefix: optional('a-', 'a-1', 'c', ['ba', 'a-2'], ['a', 'a-1']),
      types: optional(['t'], types.slice(1)),
      positions: optional(false),
      stream: optional(undefined, 'a-1'),
    })
    .filter(({ prefix, types, positions }) => (prefix ?? types ?? positions) !== undefined);
  const ranges = fc.record({ from: optional(1, 4, 9), limit: optional(1, 3), order: optional('desc' as const) });
  const contents = fc.array(content, { minLength: 10, maxLength: 24 });
  const property = fc.property(contents, filters, ranges, async (given, filter, range) => {
    await service.stop();
    await start();
    for (const [at, each] of given.entries()) {
      if (at === 5) log.beginEpoch();
      log.append({ ...each, position: each.stream === undefined ? undefined : each.position });
    }
    const { from, limit, order } = range;
    const expected = (order === 'desc' ? log.entries.toReversed() : log.entries)
      .filter(({ seq }) => from === undefined || (order === 'desc' ? seq <= from : seq >= from))
      .filter(({ stream = '' }) => [filter.prefix ?? ''].flat().some((prefix) => stream.startsWith(prefix)))
      .filter(({ stream = '' }) => stream === (filter.stream ?? stream))
      .filter(({ type = '' }) => filter.types?.includes(type) ?? true)
      .filter(({ type, position }) =>
        (filter.positions ?? true) ? true : position === undefined && type !== 'rlog.fence',
      );
    const pairs = Object.entries({ ...filter, ...range }).flatMap(([name, value]) =>
      [value ?? []].flat().map((each): [string, string] => [name.replace('types', 'type'), String(each)]),
    );
    const query = new URLSearchParams(pairs).toString();
    const paged: unknown[] = [];
    for (let next: string | undefined = query; next !== undefined;) {
      const answer = await get(next);
      const page = JSON.parse(answer.text);
      expect(page).toEqual(expected.slice(paged.length).slice(0, limit));
      expect(answer.headers['rlog-count']).toBe(String(page.length));
      paged.push(...page);
      next = /\?(.+)>/.exec(String(answer.headers.link))?.[1];
    }
    expect(paged).toHaveLength(expected.length);
    const read = new RlogClient({ urls: [service.url] }).read({
      ...filter,
      positions: filter.positions ?? true,
      ...range,
    });
    expect(await all(read)).toEqual(expected.slice(0, limit));
    if (order === undefined)
      expect(await (await follow(query)).upTo(given.length)).toEqual(seqsOf(expected.slice(0, limit)));
  });
  await fc.assert(property, { numRuns: 25 });
});

test.each([
  ['prefix=', 'prefix'],
  ['prefix=a*', 'prefix'],
  ['prefix=a&prefix=', 'prefix'],
  ['prefix=a&'.repeat(33), 'prefix'],
  ['type=a&type=', 'type'],
  ['type=a&'.repeat(33), 'type'],
  ['positions=no', 'positions'],
  ['fromVersion=1', 'fromVersion'],
  ['stream=a&fromVersion=0', 'fromVersion'],
  ['stream=a&fromVersion=1&from=1', 'fromVersion'],
])('%s is rejected for its %s', async (query, path) => {
  expect((await get(query)).json()).toMatchObject({ status: 400, errors: [{ path }] });
});

describe('a filtered read', () => {
  test('applies to the entry of an id, and to the committed entries', async () => {
    log.append('a', 'b', 'a');
    log.commitMax = 2;
    expect([await seqs('prefix=a&id=id-1'), await seqs('prefix=a&id=id-2')]).toEqual([[1], []]);
    expect(await seqs('prefix=a&committed=true')).toEqual([1]);
  });

  test('has more matches than the node remembers', async () => {
    log.append(...'abbbbbbbbb'.repeat(1_900));
    const expected = seqsOf(log.entries.filter(({ stream }) => stream === 'b'));
    expect((await seqs('prefix=b')).join()).toBe(expected.join());
    expect((await seqs('prefix=b&order=desc')).reverse().join()).toBe(expected.join());
  });

  test('starts again when a failover interrupts its scan', async () => {
    log.append('a', ...large(6, 'b'), 'a');
    beforeRead(2, () => {
      log.truncateAfter(0);
      log.append('b', 'a', ...large(6, 'b'));
    });
    expect(await seqs('prefix=a')).toEqual([2]);
  });

  test.each([
    ['prefix=a&from=1', { status: 410, first: 7 }],
    ['prefix=a', [{ seq: 8 }]],
    ['prefix=a&order=desc', [{ seq: 8 }]],
  ])('%s, overtaken by a trim, answers %j', async (query, answer) => {
    log.append('a', ...large(6, 'b'), 'a');
    beforeRead(2, () => log.trim(7));
    expect((await get(query)).json()).toMatchObject(answer);
  });

  test('fails when retention keeps overtaking it', async () => {
    log.append(...large(20, 'b'));
    for (const nth of [2, 4, 6]) beforeRead(nth, () => log.trim(log.first + 5));
    expect((await get('prefix=a')).status).toBe(410);
  });

  test('is refused while a snapshot replaces the log', async () => {
    log.append('a', ...large(6, 'b'), 'a');
    beforeRead(2, () => log.trim(1, 7));
    expect((await get('prefix=a')).status).toBe(503);
  });

  test('of a stream, newest first, fails only if it reaches a trimmed entry', async () => {
    log.append('a', 'b', { stream: 'a', type: 't' }, 'a');
    log.trim(2);
    expect(await seqs('stream=a&type=t&order=desc&limit=1')).toEqual([3]);
    expect((await get('stream=a&type=t&order=desc')).json()).toMatchObject({ status: 410, firstVersion: 2 });
  });

  test('stops scanning when its client leaves', async () => {
    log.append(...large(30, 'b'));
    const socket = await service.connect();
    const left = new Promise((resolve) => {
      const reads = beforeRead(2, async () => {
        socket.destroy();
        await service.ask({ path: '/messages/1000' });
        resolve(reads);
      });
    });
    socket.write('GET /messages?prefix=a HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await left;
    for (let turn = 0; turn < 20; turn += 1) await service.ask({ path: '/messages/1000' });
    expect(await left).toEqual({ count: 2 });
  });
});

describe("the client's filtered read, in several pages", () => {
  /** Changes the log after the first page. */
  async function read(options: object, change: () => void) {
    log.append(...large(30, 'a'));
    const seen = [];
    for await (const { seq } of new RlogClient({ urls: [service.url] }).read({ positions: false, ...options }))
      if (seen.push(seq) === 1) change();
    return seen;
  }

  test('ends where the log ended when it began', async () => {
    expect(await read({}, () => log.append('a'))).toEqual(seqsOf(log.entries.slice(0, 30)));
  });

  test.each(['asc', 'desc'])('fails when unread entries are trimmed (%s)', async (order) => {
    await expect(read({ order }, () => log.trim(order === 'asc' ? 25 : 3))).rejects.toMatchObject({ kind: 'trimmed' });
  });

  test.each(['asc', 'desc'])('fails when a failover replaces what it has read (%s)', async (order) => {
    const failOver = () => {
      log.truncateAfter(2);
      log.append(...'a'.repeat(30));
    };
    await expect(read({ order }, failOver)).rejects.toMatchObject({ kind: 'other-history' });
  });
});

describe('fromVersion', () => {
  beforeEach(() => log.append('a', 'b', 'a', 'a', 'b', 'a'));

  test.each([
    [1, 'fromVersion=2', [3, 4, 6]],
    [1, 'fromVersion=3&order=desc', [4, 3, 1]],
    [1, 'fromVersion=9&order=desc&limit=1', [6]],
    [1, 'fromVersion=5', []],
    [4, 'fromVersion=3', [4, 6]],
    [4, 'fromVersion=2', 410],
    [4, 'fromVersion=3&order=desc&limit=1', [4]],
    [4, 'fromVersion=2&order=desc&limit=1', 410],
    [7, 'fromVersion=5', []],
    [7, 'fromVersion=4', 410],
  ])('in a log kept from %i, %s answers %j', async (first, query, expected) => {
    log.trim(first);
    const answer = await get(`stream=a&${query}`);
    expect(answer.status === 200 ? seqsOf(answer.json()) : answer.status).toEqual(expected);
    if (answer.status === 200) expect(answer.headers['rlog-version']).toBe('4');
  });

  test('the next page continues by seq, and an empty read names the last entry', async () => {
    const { link } = (await get('stream=a&fromVersion=2&limit=2')).headers;
    expect(await seqs(String(/\?(.+)>/.exec(String(link))?.[1]))).toEqual([6]);
    expect((await get('stream=b&fromVersion=3')).headers['rlog-position']).toMatch(/^5-/);
  });

  test('a tail waits for a future version, also when it resumes after a trim', async () => {
    const tail = await follow('stream=a&fromVersion=6');
    log.append('a', 'a');
    expect(await tail.upTo(8)).toEqual([8]);
    log.trim(8);
    const resumed = await follow('stream=a&fromVersion=6', { 'Last-Event-ID': tail.headers.get('Rlog-Position') });
    expect(await resumed.upTo(8)).toEqual([8]);
    expect((await get('stream=a&fromVersion=5', EVENTS)).status).toBe(410);
  });
});

describe.each(['prefix=a', 'stream=a&positions=false'])('a tail with %s', (query) => {
  test('reports its progress, and resumes there without scanning again', async () => {
    log.append('a', 'b', POSITION);
    const tail = await follow(query);
    expect(await tail.upTo(3)).toEqual([1]);
    expect(tail.last).toEqual({ event: 'progress', seq: 3, input: query === 'prefix=a' ? 2 : 1 });
    log.append('b');
    expect(await tail.upTo(4)).toEqual([]);
    log.trim(5);
    const resumed = await follow(query, { 'Last-Event-ID': tail.token });
    log.append('a');
    expect(await resumed.upTo(5)).toEqual([5]);
  });

  test('is reset when entries that it has passed are truncated', async () => {
    log.append('a', 'b', 'b');
    const tail = await follow(query);
    await tail.upTo(3);
    log.truncateAfter(1);
    log.append('a');
    expect(await tail.upTo(2)).toEqual(['cut 2', 2]);
  });

  test('is reset when a trim overtakes its scan', async () => {
    log.append(...large(6, 'a'));
    beforeRead(2, () => log.trim(6));
    expect(await (await follow(query)).upTo(6)).toEqual([1, 2, 3, 'trimmed 6', 6]);
  });

  test('reports no progress beyond the commit', async () => {
    log.append('a', 'b', 'b', 'a');
    log.commitMax = 2;
    const tail = await follow(`${query}&committed=true`);
    expect(await tail.upTo(2)).toEqual([1]);
    log.commitMax = 4;
    log.reader.moved();
    expect(await tail.upTo(4)).toEqual([4]);
  });
});

test('a tail reports its progress in a long scan', async () => {
  log.append(...large(9, 'b'));
  const now = performance.now.bind(performance);
  const clock = jest.spyOn(performance, 'now');
  beforeRead(2, () => clock.mockImplementation(() => now() + 1_000));
  const tail = await follow('prefix=a');
  await tail.upTo(6).finally(() => clock.mockRestore());
  expect(tail.last).toEqual({ event: 'progress', seq: 6, input: 6 });
});

test('tails with different filters share one read of an append', async () => {
  const tails = await Promise.all(['prefix=a', 'prefix=b', 'type=t', 'positions=false'].map((query) => follow(query)));
  const reads = beforeRead(0, () => undefined);
  log.append('a');
  expect(await Promise.all(tails.map((tail) => tail.upTo(1)))).toEqual([[1], [], [], [1]]);
  expect(reads.count).toBe(1);
});

test.each([
  ['from=2', 1],
  ['from=9', 2],
  ['stream=b', 0],
])('a tail with %s names the committed entry %i before its start', async (query, seq) => {
  log.append('a', 'b', 'a');
  log.commitMax = 2;
  expect((await follow(query)).headers.get('Rlog-Position')).toMatch(new RegExp(`^${seq}-`));
});

describe('after a trim that ends with positions', () => {
  function trim() {
    log.lastInput = 1;
    log.trim(4);
  }
  beforeEach(() => log.append('reader', POSITION, POSITION, 'reader'));

  test.each([
    ['from=2&positions=false', [4]],
    ['from=2&positions=false&prefix=r', [4]],
    ['from=2&positions=false&stream=reader', [4]],
    ['from=2&positions=false&order=desc', []],
    ['from=1&positions=false', null],
    ['fromVersion=1&positions=false&stream=reader', null],
    ['from=2&prefix=r', null],
    ['from=2', null],
  ])('%s reads %j', async (query, expected) => {
    trim();
    if (expected !== null) expect(await seqs(query)).toEqual(expected);
    else expect((await get(query)).json()).toMatchObject({ status: 410, first: 4, lastInput: 1 });
  });

  test('a tail without positions is reset only if it lacks input', async () => {
    trim();
    expect(await (await follow('from=2&positions=false')).upTo(4)).toEqual([4]);
    expect(await (await follow('positions=false', { 'Last-Event-ID': '1' })).upTo(4)).toEqual([4]);
    expect(await (await follow('positions=false', { 'Last-Event-ID': '0' })).upTo(4)).toEqual(['trimmed 4', 4]);
    const { text } = await get('limit=1', { ...EVENTS, 'Last-Event-ID': '1' });
    expect(text).toContain('{"reason":"trimmed","from":4,"head":4,"lastInput":1}');
  });
});

test('slices that end a scan add nothing to the pause of another scan', async () => {
  const slices = new Slices(log.reader);
  let nowMs = 0;
  const clock = jest.spyOn(performance, 'now').mockImplementation(() => (nowMs += 1));
  for (let seq = 1; seq <= 1_000; seq += 1) {
    log.append('a');
    await slices.read({ stream: null, from: seq, to: seq, limit: 1, order: 'asc' });
  }
  const pauseMs = slices.pauseMs();
  clock.mockRestore();
  expect(pauseMs).toBe(16);
});

it('a filtered tail sends each entry once though its connection drains between two slices', async () => {
  log.append(...large(30, 'order-1'), { stream: 'order-1', message: 'last' });
  beforeRead(0, () => undefined);
  const tail = await follow('prefix=order-');
  expect(await tail.upTo(31)).toEqual(Array.from({ length: 31 }, (_, at) => at + 1));
});
