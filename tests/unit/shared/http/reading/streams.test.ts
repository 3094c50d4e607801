/** Reads and tails of one stream, and descending reads. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import Router from '@koa/router';
import { createParser, type EventSourceMessage } from 'eventsource-parser';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let log: StreamLog;
let service: HttpService;

beforeEach(async () => {
  log = new StreamLog();
  log.append('a', 'b', 'a', {}, 'a', 'b');
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    addReadingRoutes(router, { reader: log.reader, stopping });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
});

afterEach(() => service.stop());

const EVENTS = { Accept: 'text/event-stream' };
const get = (path: string, headers = {}) => service.ask({ path, headers });
const entries = (...seqs: number[]) => seqs.map((seq) => log.entries[seq - 1]);

/** Changes the log between the lookup and the store's `nth` read from now. */
function beforeRead(nth: number, change: () => void): void {
  const readAt = log.store.readAt.bind(log.store);
  let reads = 0;
  log.store.readAt = async (...given) => {
    await nextTurn();
    reads += 1;
    if (reads === nth) change();
    return readAt(...given);
  };
}

describe('finite reads', () => {
  test.each([1, 2])('a trim while lookup %i waits for the disk is reported, and shortens no page', async (nth) => {
    let lookups = 0;
    log.store.lookUp = async (find) => {
      find();
      await nextTurn();
      lookups += 1;
      if (lookups === nth) log.trim(3);
      return find();
    };
    expect((await get('/messages?stream=a')).json()).toMatchObject({ status: 410, firstVersion: 2 });
  });

  test.each([
    ['stream=a', [[1, 3, 5]]],
    ['stream=none', [[]]],
    ['stream=a&limit=2', [[1, 3], [5]]],
    ['stream=a&from=2&limit=2', [[3, 5]]],
    ['stream=a&committed=true', [[1, 3]]],
    ['stream=a&order=desc&limit=2', [[5, 3], [1]]],
    ['order=desc&from=99&limit=5', [[6, 5, 4, 3, 2], [1]]],
    ['order=desc&committed=true', [[4, 3, 2, 1]]],
    ['order=desc&from=2&id=id-3', [[]]],
  ])('%s has the pages %j', async (query, pages) => {
    log.commitMax = 4;
    let path: string | undefined = `/messages?${query}`;
    for (const seqs of pages) {
      const answer = await get(String(path));
      expect(answer.json()).toEqual(entries(...seqs));
      expect(answer.headers['rlog-count']).toBe(String(seqs.length));
      expect(Number.parseInt(String(answer.headers['rlog-position'] ?? 0), 10)).toBe(Math.max(0, ...seqs));
      path = /<(.+)>/.exec(String(answer.headers.link))?.[1];
    }
    expect(path).toBeUndefined();
  });

  test.each([
    ['/messages?stream=a&id=x', 'id', {}],
    ['/messages?stream=', 'stream', {}],
    ['/messages?order=up', 'order', {}],
    ['/messages?order=desc', 'order', EVENTS],
    ['/streams/a%2Fb', 'name', {}],
    ['/streams/a?from=1', 'from', {}],
  ])('%s is rejected for its %s', async (path, name, headers) => {
    expect((await get(path, headers)).json()).toMatchObject({ status: 400, errors: [{ path: name }] });
  });

  test('only a trimmed entry of the stream itself gives 410', async () => {
    log.trim(2);
    const gone = { status: 410, first: 2, firstVersion: 2 };
    expect((await get('/messages?stream=a')).json()).toMatchObject(gone);
    expect((await get('/messages?stream=a', EVENTS)).json()).toMatchObject(gone);
    expect((await get('/messages?stream=b&minSeq=1')).json()).toEqual(entries(2, 6));
    expect((await get('/messages?order=desc')).json()).toEqual(entries(6, 5, 4, 3, 2));
    expect((await get('/messages?order=desc&from=1')).status).toBe(410);
  });

  test('a failover before the first byte restarts the read', async () => {
    beforeRead(1, () => {
      log.truncateAfter(2);
      log.append('b', 'a', 'b', 'b');
    });
    expect((await get('/messages?stream=a')).json()).toEqual(entries(1, 4));
  });

  test('a trim before the first byte gives 410', async () => {
    beforeRead(1, () => log.trim(3));
    expect((await get('/messages?stream=a')).status).toBe(410);
  });

  test('a store whose base is ahead of the core gives 503', async () => {
    log.trim(1, 6);
    for (const path of ['/messages?stream=a', '/streams/a', '/messages']) expect((await get(path)).status).toBe(503);
  });

  describe.each(['stream=c', 'stream=c&order=desc', 'order=desc&limit=2500'])('%s, in several chunks', (query) => {
    const fill = () => log.append(...'c'.repeat(2500));
    const read = async () =>
      (await fetch(`${service.url}/messages?${query}`, { headers: { Accept: 'application/x-ndjson' } })).text();
    beforeEach(fill);

    test('is whole', async () => {
      const seqs = (await read())
        .trimEnd()
        .split('\n')
        .map((line) => JSON.parse(line).seq);
      expect(query.includes('desc') ? seqs.reverse() : seqs).toEqual(log.entries.slice(6).map(({ seq }) => seq));
    });

    test('is aborted by a failover that replaces its entries', async () => {
      beforeRead(2, () => {
        log.truncateAfter(6);
        fill();
      });
      await expect(read()).rejects.toThrow('terminated');
    });

    test('is aborted by a trim of unsent entries', async () => {
      beforeRead(2, () => log.trim(1200));
      await expect(read()).rejects.toThrow('terminated');
    });
  });
});

test('the version and position of a stream outlive its entries', async () => {
  const summary = async (query = '') => (await get(`/streams/c${query}`)).json();
  log.commitMax = 6;
  log.append({ stream: 'c', position: 5 }, 'c');
  expect(await summary('?committed=true')).toEqual({
    stream: 'c',
    version: 0,
    seq: 0,
    firstVersion: 1,
    position: null,
  });
  expect(await summary('?minSeq=9&timeoutMs=0')).toMatchObject({ status: 504 });
  log.commitMax = 8;
  log.trim(9);
  expect(await summary()).toEqual({ stream: 'c', version: 2, seq: 8, firstVersion: 3, position: 5 });
});

describe('tails', () => {
  async function follow(query: string, headers = {}) {
    const { body } = await fetch(`${service.url}/messages?${query}`, { headers: { ...EVENTS, ...headers } });
    const chunks = (body as ReadableStream<Uint8Array>).getReader();
    const events: EventSourceMessage[] = [];
    const parser = createParser({ onEvent: (event) => events.push(event) });
    return {
      token: '',
      /** The next events, fewer at the end: the seq of an entry, or the reason and seq of a reset. */
      async take(count: number) {
        while (events.length < count) {
          const { value } = await chunks.read();
          if (value === undefined) break;
          parser.feed(Buffer.from(value).toString());
        }
        return events.splice(0, count).map(({ id = '', data }) => {
          this.token = id;
          const { seq, reason, from } = JSON.parse(data);
          return seq ?? `${reason} ${from}`;
        });
      },
    };
  }

  test('the limit counts matches, and a committed tail waits for the commit', async () => {
    log.commitMax = 4;
    const tail = await follow('stream=a&committed=true&limit=4');
    expect(await tail.take(2)).toEqual([1, 3]);
    log.append(...'b'.repeat(20), 'a', 'a');
    log.commitMax = 28;
    log.reader.moved();
    expect(await tail.take(3)).toEqual([5, 27]);
  });

  test('an append costs the tails of other streams no lookup', async () => {
    const [a, b] = [await follow('stream=a'), await follow('stream=b')];
    await Promise.all([a.take(3), b.take(2)]);
    const lookups = jest.spyOn(log.store, 'streamAt');
    log.append('b');
    expect(await b.take(1)).toEqual([7]);
    expect(new Set(lookups.mock.calls.map(([stream]) => stream))).toEqual(new Set(['b']));
  });

  test('a truncation resets only the tails that were sent a lost entry', async () => {
    const [a, b] = [await follow('stream=a'), await follow('stream=b')];
    log.commitMax = 4;
    await Promise.all([a.take(3), b.take(2)]);
    log.truncateAfter(5);
    expect(await b.take(1)).toEqual(['cut 6']);
    log.append('a', 'b');
    expect([await a.take(1), await b.take(1)]).toEqual([[6], [7]]);
  });

  test('a failover during a read sends no entry of another stream', async () => {
    beforeRead(1, () => {
      log.truncateAfter(2);
      log.append('b', 'a', 'b', 'b');
    });
    expect(await (await follow('stream=a')).take(2)).toEqual([1, 4]);
  });

  test('a trim resets only the readers that missed an entry of their stream', async () => {
    const tail = await follow('stream=a');
    await tail.take(2);
    const behind = { 'Last-Event-ID': tail.token };
    await tail.take(1);
    const current = { 'Last-Event-ID': tail.token };
    log.trim(7);
    log.append('b', 'a');
    expect(await tail.take(1)).toEqual([8]);
    expect(await (await follow('stream=a', current)).take(1)).toEqual([8]);
    expect(await (await follow('stream=a', behind)).take(2)).toEqual(['trimmed 7', 8]);
  });

  test('a trim that overtakes a running tail resets it', async () => {
    beforeRead(1, () => log.trim(4));
    expect(await (await follow('stream=a')).take(2)).toEqual(['trimmed 4', 5]);
  });
});
