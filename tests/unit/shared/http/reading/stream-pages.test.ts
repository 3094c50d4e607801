/** `GET /stream-pages`, and the client's reads that share it. */
import Router from '@koa/router';
import fc from 'fast-check';
import { RlogClient } from '#client/index';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { StorageError } from '#storage/log-store';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let log: StreamLog;
let service: HttpService;
let client: RlogClient;
let urls: URL[];
/** Serves the shared requests. */
let shared: typeof fetch;

async function start() {
  [log, urls, shared] = [new StreamLog(), [], fetch];
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    addReadingRoutes(router, { reader: log.reader, stopping });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
  const link = (url, init) => {
    urls.push(new URL(url));
    return (url.includes('/stream-pages') ? shared : fetch)(url, init);
  };
  client = new RlogClient({ urls: [service.url], retryMs: 0, fetch: link });
}
beforeEach(start);
afterEach(() => service.stop());

const get = (query) => service.ask({ path: `/stream-pages?${query}` });
const paths = () => urls.map(({ pathname }) => pathname).filter((path) => path !== '/livez');
const stored = (name) => log.entries.filter(({ stream }) => stream === name);
const read = (stream, more = {}) => all(client.read({ stream, ...more }));
const hanging = (_url, { signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject));

/** Replaces the store's reads of the stream whose first entry has this seq. */
function onRead(seq, replaced) {
  const real = log.reader.readJoinedAt.bind(log.reader);
  log.reader.readJoinedAt = (seqs, ...rest) => (seqs[0] === seq ? replaced() : real(seqs, ...rest));
}

describe('the route', () => {
  test('reads all streams at the commit, or at an earlier one', async () => {
    log.append('a', 'b', 'a', 'b');
    log.commitMax = 3;
    const { headers } = await service.ask({ path: '/messages?stream=a&committed=true' });
    expect((await get('stream=a,2&stream=b&stream=c')).json()).toMatchObject([
      { stream: 'a', version: 2, next: null, entries: [log.entries[2]], token: headers['rlog-position'] },
      { stream: 'b', version: 1, next: null, entries: [log.entries[1]] },
      { stream: 'c', version: 0, next: null, entries: [] },
    ]);
    const earlier = await get('stream=a&stream=b&at=1');
    expect([earlier.headers['rlog-commit'], earlier.json()]).toMatchObject(['1', [{ version: 1 }, { version: 0 }]]);
    expect((await get('stream=a&at=4&timeoutMs=0')).status).toBe(504);
    log.trim(3);
    expect((await get('stream=a&at=1')).status).toBe(410);
  });

  test.each([
    ['never arrives', () => new Promise(() => undefined)],
    ['is damaged', () => Promise.reject(new StorageError('damaged', { code: 'damaged', fatal: false }))],
  ])('answers without a stream that %s', async (_, replaced) => {
    log.append('a', 'b');
    onRead(1, replaced);
    expect((await get('stream=a&stream=b')).json()).toMatchObject([
      { version: null, next: 1, entries: [] },
      { next: null, entries: stored('b') },
    ]);
  });

  test('sends nothing of a history that is replaced meanwhile', async () => {
    log.append('a', 'b');
    onRead(2, async () => {
      log.truncateAfter(1);
      log.append('c');
      return { bytes: Buffer.from('{},'), count: 1 };
    });
    expect((await get('stream=a&stream=b')).status).toBe(503);
  });

  test('stays small however large the entries are', async () => {
    log.append({ stream: 'a', message: 'x'.repeat(2 ** 20) });
    expect((await get('stream=a&'.repeat(32))).json()).toMatchObject(Array(32).fill({ next: 1, entries: [] }));
  });

  test.each(['', 'stream=', 'stream=a b', 'stream=a,0', 'stream=a,b', 'stream=a,1,2', 'stream=a&'.repeat(33)])(
    'refuses the query "%s"',
    async (query) => {
      expect((await get(encodeURI(query))).json()).toMatchObject({ status: 400, errors: [{ path: 'stream' }] });
    },
  );
});

describe('concurrent reads', () => {
  test('end as the same reads do alone, whatever is trimmed, large or invalid', async () => {
    const name = fc.constantFrom('a', 'b', 'c:@');
    const entry = fc.record({ stream: name, message: fc.constantFrom('é', '', 'x'.repeat(150_000)) });
    const asked = fc.tuple(fc.oneof(name, fc.constantFrom('none', 'a,2')), fc.constantFrom(undefined, 2, 4, 'oldest'));
    const ending = ([stream, fromVersion]) => read(stream, { fromVersion }).catch(({ message }) => message);
    const property = async (entries, reads, trimmed) => {
      await service.stop();
      await start();
      log.append(...entries);
      log.trim(trimmed + 1);
      log.commitMax = entries.length - 1;
      const together = await Promise.all(reads.map(ending));
      for (const [at, each] of reads.entries()) expect(together[at]).toEqual(await ending(each));
    };
    const inputs = [fc.array(entry, { minLength: 5 }), fc.array(asked, { minLength: 4 }), fc.nat(4)];
    await fc.assert(fc.asyncProperty(...inputs, property), { numRuns: 15 });
  });

  test('share requests, also with signals, and a lone one goes alone', async () => {
    const names = Array.from({ length: 64 }, (_, at) => `s${at}`);
    log.append(...names, ...names);
    const reads = names.map((name) => read(name, { signal: new AbortController().signal }));
    expect(await Promise.all(reads)).toEqual(names.map(stored));
    await read('s0');
    expect(paths()).toEqual(['/stream-pages', '/stream-pages', '/messages']);
  });

  test('keep their URLs short', async () => {
    await Promise.all(Array.from({ length: 32 }, (_, at) => read(`${at}${':'.repeat(120)}`)));
    expect(Math.max(...urls.map(({ search }) => search.length))).toBeLessThan(2_048);
    expect(paths().length).toBeLessThan(10);
  });

  test('continue a long stream behind its page, up to the same commit', async () => {
    log.append(...Array(300).fill('long'));
    const expected = stored('long');
    shared = (url, init) => fetch(url, init).finally(() => log.append('long'));
    const [long] = await Promise.all(['long', ...Array(31).fill('none')].map((name) => read(name)));
    expect(long).toEqual(expected);
    expect(urls.at(-1).searchParams.get('from')).toBe('257');
  });

  const rewritten = (change) => async (url, init) => {
    const answer = await fetch(url, init);
    return new Response(change(await answer.text()), { headers: answer.headers });
  };
  test.each([
    ['fails', () => Promise.reject(new Error('reset'))],
    ['hangs', hanging],
    ['is cut off', rewritten((text) => text.slice(0, -9))],
    ['lacks an entry', rewritten((text) => text.replace(/\{"seq":1,.*?\},/, ''))],
    ['is no list', rewritten(() => '{}')],
  ])('go alone when the shared request %s', async (_, answer) => {
    log.append('a', 'b', 'a');
    shared = answer;
    expect(await Promise.all([read('a'), read('b')])).toEqual([stored('a'), stored('b')]);
  });

  test('ask a node of an earlier release for the route only once', async () => {
    shared = async () => Response.json({ type: '/problems/not-found' }, { status: 404 });
    for (const _round of [1, 2]) await Promise.all([read('a'), read('b')]);
    expect(paths()).toEqual(['/stream-pages', ...Array(4).fill('/messages')]);
  });

  test('leave a shared request on a signal or when abandoned, and the others keep it', async () => {
    log.append('c');
    let release = null;
    shared = (url, init) =>
      new Promise((resolve) => {
        release = () => resolve(fetch(url, init));
      });
    const [aborting, abandoned] = [new AbortController(), client.read({ stream: 'b' })];
    const [a, b, c] = [read('a', { signal: aborting.signal }), abandoned.next(), read('c')];
    await eventually('it has left', () => expect(release).not.toBeNull());
    aborting.abort();
    await expect(a).rejects.toMatchObject({ name: 'AbortedError' });
    expect(await Promise.all([b, abandoned.return()])).toMatchObject([{ done: true }, { done: true }]);
    release();
    expect([await c, paths()]).toEqual([stored('c'), ['/stream-pages']]);
  });
});
