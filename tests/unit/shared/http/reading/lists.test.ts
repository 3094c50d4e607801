/** `GET /streams`, `GET /consumers` and the header filter, by HTTP and through the client. */
import Router from '@koa/router';
import * as fc from 'fast-check';
import { RlogClient } from '#client/index';
import { createHttpApp } from '#http/app';
import { Slices } from '#http/reading/filters/slices';
import { StreamLists } from '#http/reading/lists/streams';
import { addReadingRoutes } from '#http/reading/routes';
import { CONSUMER_NAMES_MAX } from '#storage/consumer-names';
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
    const linearize = async () => ({ head: log.reader.position().commit });
    addReadingRoutes(router, { reader: log.reader, stopping, linearize });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
  client = new RlogClient({ urls: [service.url], retryMs: 0 });
});
afterEach(() => service.stop());

const get = (path) => service.ask({ path });
const nextOf = (answer) => /^<(.*)>; rel="next"$/.exec(answer.headers.link ?? '')?.[1];
const namesIn = (answer) => answer.json().map(({ stream, name }) => stream ?? name);
const large = (count, stream) => Array.from({ length: count }, () => ({ stream, message: 'x'.repeat(100_000) }));
const at = (stream, position, input = {}) => ({ stream, position, message: JSON.stringify(input) });

/** Calls `change` before the store's `nth` backward read from now. */
function beforeRead(nth, change) {
  const read = log.reader.readJoinedAt.bind(log.reader);
  let count = 0;
  log.reader.readJoinedAt = async (...given) => {
    count += 1;
    if (count === nth) await change();
    return read(...given);
  };
}

describe('streams', () => {
  test('any paging equals the log at its commit, whatever the node remembers and whatever is appended', async () => {
    const contents = fc.array(fc.constantFrom('a1', 'a2', 'a3', 'b1', 'b2', 'b3', {}, at('a4', 0)), { maxLength: 30 });
    const pages = fc.array(fc.record({ limit: fc.integer({ min: 1, max: 3 }), moves: fc.boolean(), later: contents }), {
      minLength: 1,
      maxLength: 4,
    });
    const settings = fc.record({ prefix: fc.constantFrom('', 'a'), namesMax: fc.constantFrom(2, 99), trim: fc.nat(8) });
    await fc.assert(
      fc.property(contents, pages, settings, async (entries, steps, { prefix, namesMax, trim }) => {
        const own = new StreamLog();
        own.append(...entries);
        const end = entries.length;
        own.trim(Math.min(trim, end) + 1);
        const kept = own.entries.filter(({ seq, stream }) => seq >= own.first && stream?.startsWith(prefix));
        const expected = kept
          .filter((entry) => kept.findLast(({ stream }) => stream === entry.stream) === entry)
          .map(({ stream, version, seq, position = null }) => {
            const firstVersion = kept.find((entry) => entry.stream === stream).version;
            return { stream, version, seq, firstVersion, position };
          });
        const node = () => new StreamLists(own.reader, new Slices(own.reader), namesMax);
        const listed = [];
        for (let [from, step, lists] = [end, 0, node()]; from > 0; step += 1) {
          const { limit, moves, later } = steps[step % steps.length];
          if (moves) lists = node();
          const page = await lists.page({ key: '', at: end, from, prefix, limit, mayContinue: () => true });
          expect(page.streams.length).toBeLessThanOrEqual(limit);
          listed.push(...page.streams);
          from = page.next;
          own.append(...later);
        }
        expect(listed).toEqual(expected.toReversed());
      }),
      { numRuns: 150 },
    );
  });

  test('a scan of several slices misses no entry, also where entries grow', async () => {
    const sizes = [...Array(12).fill(90_000), ...Array(60).fill(10_000)];
    log.append(...sizes.map((size, each) => ({ stream: `s-${each}`, message: 'x'.repeat(size) })));
    const forwards = jest.spyOn(log.reader, 'readJoined');
    expect(namesIn(await get('/streams'))).toEqual(sizes.map((_, each) => `s-${each}`).reverse());
    expect(forwards).toHaveBeenCalled();
  });

  test('`Link` continues at the commit of the first page, and the last page has none', async () => {
    log.append('a', 'b', 'c', 'a', 'd', 'uncommitted');
    log.commitMax = 5;
    const first = await get('/streams?limit=2');
    expect(first.json()).toEqual([(await get('/streams/d')).json(), (await get('/streams/a')).json()]);
    log.commitMax = 99;
    log.append('b', 'e');
    const second = await get(nextOf(first));
    expect(second.json()).toMatchObject([{ stream: 'c' }, { stream: 'b', version: 1, seq: 2 }]);
    expect([nextOf(second), second.headers['rlog-commit']]).toEqual([undefined, '5']);
    expect((await get(nextOf(first))).json()).toEqual(second.json());
  });

  test('a listing of the prefix "null" does not share what it has met with one of all streams', async () => {
    log.append('a', 'null-1', 'null-2', 'a');
    const next = nextOf(await get('/streams?limit=2'));
    await get('/streams?limit=1&prefix=null');
    expect(namesIn(await get(next))).toEqual(['null-1']);
  });

  test('a page of another history is refused', async () => {
    log.append('a', 'b', 'c');
    const first = await get('/streams?limit=1');
    log.truncateAfter(2);
    log.append('a');
    expect((await get(nextOf(first))).json()).toMatchObject({ status: 409, type: '/problems/other-history' });
  });

  test('a trim below the cursor removes only its streams, and one that passes it gives 410', async () => {
    log.append('a', 'b', 'c', 'd', 'e', 'f');
    const next = nextOf(await get('/streams?limit=3'));
    log.trim(2);
    expect(namesIn(await get(next))).toEqual(['c', 'b']);
    log.trim(4);
    expect((await get(next)).json()).toMatchObject({ status: 410, first: 4 });
  });

  test.each([
    ['a later page gives 410', '?at=9&from=8', { status: 410, first: 9 }],
    ['a first page starts again', '', [{ stream: 'new' }]],
  ])('when a trim overtakes the scan, %s', async (_, query, expected) => {
    log.append('old', ...large(7, 'filler'), 'new');
    beforeRead(2, () => log.trim(9));
    expect((await get(`/streams${query}`)).json()).toMatchObject(expected);
  });

  test.each(['limit=0', 'prefix=a*', 'committed=false', 'stream=a'])('%s is refused by name', async (query) => {
    expect((await get(`/streams?${query}`)).json()).toMatchObject({
      status: 400,
      errors: [{ path: query.split('=')[0] }],
    });
  });

  test('an abort ends the list inside a page', async () => {
    log.append('a', 'b');
    const aborting = new AbortController();
    const streams = client.streams({ signal: aborting.signal });
    await streams.next();
    aborting.abort();
    await expect(streams.next()).rejects.toMatchObject({ name: 'AbortedError' });
  });

  test('an empty log has an empty list', async () => {
    expect([await all(client.streams()), await client.consumers()]).toEqual([[], []]);
  });

  test('the client pages through one commit, reports its progress, and fails when it is overtaken', async () => {
    const names = Array.from({ length: 150 }, (_, each) => `s-${each}`);
    log.append('other', ...names);
    const [listed, progress] = [[], []];
    for await (const { stream } of client.streams({ prefix: 's-', onProgress: (left) => progress.push(left) })) {
      listed.push(stream);
      log.append('s-0');
    }
    expect([listed, progress]).toEqual([names.toReversed(), [51]]);
    expect(await all(client.streams({ limit: 101 }))).toHaveLength(101);
    const overtaken = client.streams();
    await overtaken.next();
    log.trim(140);
    await expect(all(overtaken)).rejects.toMatchObject({ kind: 'trimmed' });
    await expect(all(client.streams({ limit: 0 }))).rejects.toThrow(/limit must be/);
  });
});

describe('consumers', () => {
  test('each has its input, position and lag, without bookkeeping and uncommitted entries', async () => {
    log.append('orders', 'users', at('whole', 1), at('mail', 1, { stream: 'orders' }), 'orders');
    log.append(at('paid', 0, { types: ['paid'] }), { stream: 'users', type: 'paid' }, 'mail');
    log.append({ stream: 'only-fenced', type: 'rlog.fence' }, 'orders', at('uncommitted', 1));
    log.commitMax = 9;
    const common = { lagExact: true, trimmed: false, active: null, waitingMs: expect.any(Number) };
    expect(await client.consumers()).toEqual([
      { name: 'mail', input: { stream: 'orders' }, position: 1, lag: 1, ...common },
      { name: 'paid', input: { types: ['paid'] }, position: 0, lag: 1, ...common },
      { name: 'whole', input: {}, position: 1, lag: 4, ...common },
    ]);
  });

  test('the wait is the age of the oldest unhandled input', async () => {
    log.append('users', 'orders', 'orders', at('all', 0), at('done', 3), at('mail', 0, { stream: 'orders' }));
    log.append(at('prefixed', 2, { prefix: 'ord' }));
    const now = Date.now();
    const clock = jest.spyOn(Date, 'now').mockReturnValue(now);
    const listed = await client.consumers().finally(() => clock.mockRestore());
    const [first, second, third] = log.entries.map(({ ts }) => now - Date.parse(ts));
    expect(listed.map(({ waitingMs }) => waitingMs)).toEqual([first, 0, second, third]);
  });

  test('a long list arrives whole', async () => {
    const names = Array.from({ length: 200 }, (_, each) => `c-${each}`);
    log.append(...names.map((name) => at(name, 0)));
    expect(namesIn(await get('/consumers'))).toEqual(names.sort());
  });

  test('a retired consumer stays off the list through a trim, until it stores a position', async () => {
    log.append(at('mail', 0), { stream: 'mail', type: 'rlog.fence', message: 'retired' }, 'orders');
    expect(await client.consumers()).toEqual([]);
    log.trim(3);
    expect(await client.consumers()).toEqual([]);
    log.append(at('mail', 3));
    expect(await client.consumers()).toMatchObject([{ name: 'mail', position: 3 }]);
  });

  test('a long backlog is an upper bound that later requests tighten, and a stream is counted at once', async () => {
    log.append(at('rare', 0, { prefix: 'none' }), at('plain', 0, { stream: 'big' }), ...large(14, 'big'));
    const [plain, rare] = await client.consumers();
    expect([plain, rare]).toMatchObject([{ lag: 14, lagExact: true }, { lagExact: false }]);
    expect(rare.lag).toBeGreaterThan(0);
    expect((await client.consumers())[1]).toMatchObject({ lag: 0, lagExact: true });
  });

  test('one consumer by name gets all the reads of its requests, and leaves the counts of the others', async () => {
    log.append(at('mine', 0, { prefix: 'none' }), at('other', 1, { prefix: 'none' }), ...large(14, 'big'));
    for (const name of ['mine', 'other']) {
      expect((await get(`/consumers?name=${name}`)).json()).toMatchObject([{ name, lagExact: false }]);
      expect((await get(`/consumers?name=${name}`)).json()).toMatchObject([{ name, lag: 0, lagExact: true }]);
    }
    expect(await client.consumers()).toMatchObject([{ lagExact: true }, { lagExact: true }]);
    expect((await get('/consumers?name=big')).json()).toEqual([]);
  });

  test('trimmed input is reported, and a consumer without a retained entry stays listed', async () => {
    log.append('orders', at('gone', 1), 'orders', at('late', 1), at('fine', 3), at('other', 0, { stream: 'users' }));
    await client.consumers();
    log.trim(4, 1);
    expect(await client.consumers()).toMatchObject([
      { name: 'fine', lag: 0, lagExact: true, trimmed: false },
      { name: 'gone', input: {}, position: 1, trimmed: true },
      { name: 'late', lagExact: false, trimmed: true },
      { name: 'other', lag: 0, trimmed: false },
    ]);
  });

  test('a position that a failover truncates is no consumer', async () => {
    log.append('orders', at('mail', 1));
    log.truncateAfter(1);
    log.append('mail');
    expect(await client.consumers()).toEqual([]);
  });

  test('until the names are rebuilt the response says so, and the client waits', async () => {
    log.append(at('idle', 0), ...large(5, 'filler'), at('busy', 6));
    log.store.consumers.purgeBelow(8);
    log.store.consumers.unknownTo = 7;
    let release = () => undefined;
    beforeRead(2, () => new Promise((resolve) => (release = resolve)));
    const partial = await get('/consumers');
    expect([namesIn(partial), partial.headers['rlog-incomplete']]).toEqual([['busy'], 'rebuilding']);
    const onProgress = jest.fn(() => release());
    expect(await client.consumers({ onProgress })).toMatchObject([{ name: 'busy' }, { name: 'idle' }]);
    expect(onProgress).toHaveBeenCalledWith(Number(partial.headers['rlog-next']));
    expect((await get('/consumers')).headers).not.toHaveProperty('rlog-incomplete');
  });

  test('the client does not spin while the entries that are left to search are not visible', async () => {
    log.append(at('mail', 0));
    log.store.consumers.unknownTo = 2;
    const onProgress = jest.fn(() => log.store.consumers.markSearched(1, 0));
    const startMs = performance.now();
    expect(await client.consumers({ onProgress })).toMatchObject([{ name: 'mail' }]);
    expect(onProgress).toHaveBeenCalledTimes(1);
    expect(performance.now() - startMs).toBeGreaterThan(450);
  });

  test('the client gives up on a search that makes no progress', async () => {
    const headers = { 'Rlog-Incomplete': 'rebuilding', 'Rlog-First': '1', 'Rlog-Commit': '9', 'Rlog-Next': '5' };
    const stalled = new RlogClient({ urls: [service.url], fetch: async () => Response.json([], { headers }) });
    await expect(stalled.consumers()).rejects.toThrow(/makes no progress/);
  });

  test('the deadline ends the wait for a search', async () => {
    log.append(at('mail', 0));
    log.store.consumers.unknownTo = 2;
    await expect(client.consumers({ timeoutMs: 300 })).rejects.toMatchObject({ name: 'TimeoutError' });
  });

  test('an input that is longer than any filter is not kept', async () => {
    log.append('orders', at('huge', 0, { prefix: 'x'.repeat(20_000) }));
    expect(await client.consumers()).toMatchObject([{ name: 'huge', input: null, lag: 1, lagExact: false }]);
  });

  test('a name that found no room makes the list incomplete until its entries are trimmed', async () => {
    for (let each = 0; each < CONSUMER_NAMES_MAX; each += 1) log.store.consumers.note(`c-${each}`, 1);
    log.append(at('omitted', 0), 'orders');
    expect((await get('/consumers')).headers['rlog-incomplete']).toBe('too-many');
    await expect(client.consumers()).rejects.toThrow(/more consumers than a node lists/);
    const byName = await get('/consumers?name=omitted');
    expect([byName.json(), byName.headers['rlog-incomplete']]).toMatchObject([[{ lag: 1 }], undefined]);
    log.trim(2);
    log.append(at('new', 2));
    expect(await client.consumers()).toMatchObject([{ name: 'new' }]);
  });
});

describe('the header filter', () => {
  const ODD = 'a:"b"\\ é+&\u2028';
  beforeEach(() =>
    log.append(
      { stream: 's', headers: { customer: '7', region: 'eu' } },
      { headers: { customer: '77' }, message: '"customer":"7"' },
      { headers: { note: '","customer":"7', 'x-customer': '7' } },
      { type: 'paid', headers: { region: 'us', customer: '7' } },
      { headers: { customer: ODD, empty: '' } },
      {},
    ),
  );
  const seqsOf = (entries) => entries.map(({ seq }) => seq);

  test.each([
    ['header=customer:7', [1, 4]],
    ['header=customer:7&header=region:eu', [1]],
    ['header=customer:7&header=customer:77', [1, 2, 4]],
    ['header=customer:7&type=paid', [4]],
    ['header=customer:7&stream=s', [1]],
    ['header=customer:7&order=desc&limit=1', [4]],
    ['header=empty:', [5]],
    ['header=constructor:', []],
  ])('%s selects %j', async (query, seqs) => {
    expect(seqsOf((await get(`/messages?${query}`)).json())).toEqual(seqs);
  });

  test.each(['customer', 'customer=7', 'Customer:7', ':7', Array(33).fill('a:1').join('&header=')])(
    'malformed header %# is refused',
    async (value) => {
      const errors = [{ path: 'header', message: expect.stringContaining('NAME:VALUE') }];
      expect((await get(`/messages?header=${value}`)).json()).toMatchObject({ status: 400, errors });
    },
  );

  test('reads and tails fail behind a gateway that keeps one of repeated parameters', async () => {
    const gateway = (given, init) => {
      const url = new URL(given);
      url.search = new URLSearchParams(Object.fromEntries(url.searchParams)).toString();
      return fetch(url, init);
    };
    const behind = new RlogClient({ urls: [service.url], fetch: gateway });
    for (const filter of [{ types: ['paid', 'sent'] }, { headers: { customer: '7', region: 'us' } }])
      for (const reading of [behind.read(filter), behind.tail(filter)])
        await expect(reading.next()).rejects.toThrow(/does not confirm all .* repeated parameters/);
    const prefix = ['a', 'b'];
    for (const reading of [
      behind.read({ prefix, types: ['paid'] }),
      behind.tail({ prefix }),
      behind.streams({ prefix }),
    ])
      await expect(reading.next()).rejects.toThrow(/does not confirm all .* repeated parameters/);
    expect(seqsOf(await all(behind.read({ types: ['paid'] })))).toEqual([4]);
  });

  test('the client reads and tails by it, with any text as the value', async () => {
    expect(seqsOf(await all(client.read({ headers: { customer: ODD } })))).toEqual([5]);
    const seqs = [];
    for await (const event of client.tail({ headers: { customer: '7', region: 'us' } })) {
      if (event.type === 'entry' && seqs.push(event.entry.seq) === 2) break;
      if (event.type === 'entry') log.append({}, { headers: { customer: '7', region: 'us' } });
    }
    expect(seqs).toEqual([4, 8]);
  });

  test.each([{ customer: undefined }, { customer: 7 }, new Map([['a', 'b']]), 'a:b', null, { 'a:b': 'c' }])(
    'the client refuses the headers %p, which would select other entries',
    (headers) => expect(all(client.read({ headers }))).rejects.toThrow(TypeError),
  );
});
