/** `GET /stream-pages`, and the client's reads that share it. */

import { AsyncLocalStorage } from 'node:async_hooks';
import Router from '@koa/router';
import * as fc from 'fast-check';
import { RlogClient } from '#client/index';
import { Nodes } from '#client/transport/nodes';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { StorageError } from '#storage/log-store';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { withoutFailoverPolicy } from '#tests/support/without-failover';

withoutFailoverPolicy();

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
    addReadingRoutes(router, { reader: log.reader, stopping, linearize: async () => ({ head: 0 }) });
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
    for (const later of ['linearizable=true', 'minSeq=2'])
      expect((await get(`stream=a&at=1&${later}`)).status).toBe(400);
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
    await fc.assert(fc.property(...inputs, property), { numRuns: 15 });
  });

  test('end as the same reads and updates do alone, whatever token each caller has', async () => {
    log.append('a', 'b', 'a');
    const identity = new AsyncLocalStorage<string>();
    const gateway = async (url, init) => {
      urls.push(new URL(url));
      const isKnown = url.endsWith('/livez') || /Bearer (ann|bob)/.test(init.headers.Authorization);
      return isKnown ? fetch(url, init) : Response.json({ type: '/problems/unauthorized' }, { status: 401 });
    };
    const token = async () => identity.getStore() || Promise.reject(new Error('signed out'));
    const folded = async (stream) => {
      const seen = [];
      const decide = (counts) => void seen.push(counts);
      await client.update({ streams: [stream], initial: () => 0, evolve: (count) => count + 1, decide });
      return seen.at(-1);
    };
    const ending = ([who, run, stream]) => identity.run(who, () => run(stream).catch(({ message }) => message));
    const call = fc.tuple(
      fc.constantFrom('ann', 'bob', 'wrong', ''),
      fc.constantFrom(read, folded),
      fc.constantFrom('a', 'b'),
    );
    const property = async (calls) => {
      client = new RlogClient({ urls: [service.url], retryMs: 0, fetch: gateway, token });
      const together = await Promise.all(calls.map(ending));
      for (const [at, each] of calls.entries()) {
        expect(together[at]).toEqual(await ending(each));
        expect(Array.isArray(together[at])).toBe(['ann', 'bob'].includes(each[0]));
      }
    };
    await fc.assert(fc.property(fc.array(call, { minLength: 6 }), property), { numRuns: 15 });
    expect(urls.some(({ searchParams }) => searchParams.getAll('stream').length > 1)).toBe(true);
  });

  test.each(['read', 'update'])('download no entry twice when the pages of a %s are short', async (kind) => {
    const names = Array.from({ length: 32 }, (_, at) => `s${at}`);
    log.append(...names.flatMap((stream) => Array(12).fill({ stream, message: 'x'.repeat(8_000) })));
    const seqs = [];
    const counting = async (url, init) => {
      urls.push(new URL(url));
      const answer = await fetch(url, init);
      seqs.push(...Array.from((await answer.clone().text()).matchAll(/\{"seq":(\d+)/g), ([, seq]) => Number(seq)));
      return answer;
    };
    client = new RlogClient({ urls: [service.url], fetch: counting });
    const fold = { initial: () => 0, evolve: (count) => count + 1, decide: () => undefined };
    await Promise.all(
      names.map((name) => (kind === 'read' ? read(name) : client.update({ streams: [name], ...fold }))),
    );
    expect(paths().length).toBeGreaterThan(1);
    expect(seqs.sort((a, b) => a - b)).toEqual(log.entries.map(({ seq }) => seq));
  });

  test('call the token function once, also alone', async () => {
    const token = jest.fn(async () => 'ann');
    await all(new RlogClient({ urls: [service.url], token }).read({ stream: 'a' }));
    expect(token).toHaveBeenCalledTimes(1);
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

  test('yield all of a stream that is longer than its page, although it is trimmed meanwhile', async () => {
    log.append(...Array(300).fill('long'));
    const long = client.read({ stream: 'long' });
    const [first] = await Promise.all([long.next(), ...Array.from({ length: 31 }, () => read('none'))]);
    log.trim(290);
    expect([first.value, ...(await all(long))]).toEqual(stored('long'));
  });

  test('share a request only if they may wait equally long for their own writes', async () => {
    await Promise.all([30_000, 40_000, 30_000].map((timeoutMs, at) => read(`s${at}`, { timeoutMs })));
    expect(urls.map(({ searchParams }) => searchParams.getAll('stream').join())).toEqual(['s0,s2', 's1']);
  });

  test('also ask alone when the shared request is slow, and take the first response', async () => {
    // This file turns the failover policy off, which would find the evidence and send a copy.
    const { exchange } = Nodes.prototype;
    jest.spyOn(Nodes.prototype, 'exchange').mockImplementationOnce(function (ask, attempt) {
      return exchange.call(this, ask, Object.assign(attempt, { isHedged: true }));
    });
    log.append('a', 'b');
    let release = null;
    shared = (url, init) => {
      if (release !== null) return (url.includes('stream=a') ? fetch : hanging)(url, init);
      return new Promise((resolve) => {
        release = () => resolve(fetch(url, init));
      });
    };
    const [a, b] = [read('a'), read('b')];
    expect(await a).toEqual(stored('a'));
    release();
    expect(await b).toEqual(stored('b'));
    await Promise.all([read('a'), read('b')]);
    expect(paths()).toEqual([...Array(3).fill('/stream-pages'), '/messages', '/messages']);
  });

  const rewritten = (change) => async (url, init) => {
    const answer = await fetch(url, init);
    return new Response(change(await answer.text()), { headers: answer.headers });
  };
  test.each([
    ['fails', () => Promise.reject(new Error('reset'))],
    ['is cut off', rewritten((text) => text.slice(0, -9))],
    ['lacks an entry', rewritten((text) => text.replace(/\{"seq":1,.*?\},/, ''))],
    ['is no list', rewritten(() => '{}')],
  ])('go alone when the shared request %s', async (_, answer) => {
    log.append('a', 'b', 'a');
    shared = answer;
    expect(await Promise.all([read('a'), read('b')])).toEqual([stored('a'), stored('b')]);
  });

  test('ask only once for the route if a proxy does not pass it', async () => {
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

test.each([
  ['the rest of a long stream', ['a', 'b'], 600_000],
  ['further streams', ['a', ...Array.from({ length: 31 }, (_, at) => `s${at}`), 'b'], 1],
])('an update sees no half of a pair when a restore comes before it reads %s', async (_, streams, length) => {
  log.append({ stream: 'a', message: 'x'.repeat(length) }, 'a', 'z', 'z');
  shared = async (url, init) => {
    const answer = await fetch(url, init);
    shared = fetch;
    log.truncateAfter(2);
    log.append('a', 'b');
    return answer;
  };
  const gaps = new Set();
  const decide = (counts) => void gaps.add(counts[0] - counts.at(-1));
  await client.update({ streams, initial: () => 0, evolve: (count) => count + 1, decide });
  expect([...gaps]).toEqual([2]);
});
