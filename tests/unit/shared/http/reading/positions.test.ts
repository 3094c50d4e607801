import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { FakeLogReader } from '#tests/support/fakes/log-reader';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let reader: FakeLogReader;
let service: HttpService;

beforeEach(async () => {
  reader = new FakeLogReader();
  reader.moveHead(5, 3);
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    addReadingRoutes(router, { reader, stopping });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
});
afterEach(() => service.stop());

const get = (path: string, headers = {}) => service.ask({ path, headers });

/** A failover keeps three entries, and the next master appends up to `head`. */
function failOver(head: number) {
  reader.moveHead(3);
  reader.beginReign('2b');
  reader.moveHead(head);
}

function failOverDuringRead(number: number, head: number) {
  const read = reader.read.bind(reader);
  reader.read = async (range) => {
    const entries = await read(range);
    if (reader.readsBegun === number) failOver(head);
    return entries;
  };
}

async function untilWaiting() {
  while (reader.waiting === 0) await new Promise(setImmediate);
}

describe('holds', () => {
  it.each([
    ['5:1:id-5', 200],
    ['5:1', 200],
    ['5::id-5', 200],
    ['5', 200],
    ['5-1.3.1a.1a', 200],
    ['5:1&committed=true', 504],
    ['6:1', 504],
    ['5:2', 504],
    ['5::other', 504],
    ['3-2.0.2b.1a_2b', 504],
    ['3:2', 409],
    ['3:1:other:id', 409],
    ['3-1.3.9f.1a', 409],
    ['9-1.3.9f.9f', 409],
    ['6:1&holds=3:2', 409],
    ['', 400],
    ['5:', 400],
    ['5:1:', 400],
    ['0:1', 400],
    ['5:x', 400],
    [`1${'&holds=1'.repeat(32)}`, 400],
  ])('%s, with 5 entries of which 3 are committed, is %i', async (position, status) => {
    expect((await get(`/messages?timeoutMs=0&holds=${position}`)).status).toBe(status);
  });

  it.each([3, 5, 9])('refuses a lost entry when the new history ends at %i', async (head) => {
    failOver(head);
    expect((await get('/messages?holds=5:1')).json()).toMatchObject({ type: '/problems/other-history', seq: 5 });
  });

  it('refuses an entry that a later branch lacks, although its epoch is higher', async () => {
    reader.log = '1a/2b';
    expect((await get('/messages?holds=9-g.9.7c.1a')).status).toBe(409);
  });

  it('compares the epoch of a trimmed entry', async () => {
    failOver(9);
    reader.first = 8;
    expect((await get('/messages?holds=5:1:id-5')).status).toBe(409);
    expect((await get('/messages?holds=5:2:id-5')).json()).toEqual(reader.entries(8, 9));
  });

  it('waits until a former master has replaced its own entry', async () => {
    const answer = get('/messages?from=5&holds=5:2');
    await untilWaiting();
    failOver(5);
    expect((await answer).json()).toMatchObject([{ seq: 5, epoch: 2 }]);
  });
});

describe('a failover', () => {
  it('between two pages makes the link fail', async () => {
    const { headers } = await get('/messages?limit=4');
    expect(headers['rlog-position']).toBe('4-1.3.1a.1a');
    const next = /<(.*)>/.exec(String(headers.link))?.[1] ?? '';
    expect((await get(next)).json()).toEqual(reader.entries(5, 5));
    failOver(9);
    expect((await get(next)).status).toBe(409);
  });

  it('between two chunks aborts the response', async () => {
    reader.messageOf = () => 'x'.repeat(100_000);
    reader.moveHead(20, 3);
    failOverDuringRead(3, 20);
    await expect(get('/messages')).rejects.toThrow(/aborted|hang up/);
  });

  it.each(['/messages?from=5', '/messages/5'])('during the first read of %s restarts it', async (path) => {
    failOverDuringRead(1, 5);
    const answer = await get(path);
    expect([answer.json()].flat()).toMatchObject([{ seq: 5, epoch: 2 }]);
    expect(answer.headers['rlog-epoch']).toBe('2');
  });
});

describe('a stale node', () => {
  it.each(['no-master', 'removed'] as const)('(%s) serves what it holds, and says that it is stale', async (stale) => {
    expect((await get('/messages')).headers).not.toHaveProperty('rlog-stale');
    reader.stale = stale;
    const headers = { 'rlog-stale': stale };
    for (const path of ['/messages', '/messages/5', '/messages?holds=5:1'])
      expect(await get(path)).toMatchObject({ status: 200, headers });
    expect(await get('/messages/6')).toMatchObject({ status: 404, headers });
  });

  it.each([
    ['no-master', 'minSeq=6', 504],
    ['no-master', 'holds=6', 503],
    ['no-quorum', 'holds=3:2', 503],
    ['catching-up', 'holds=6', 504],
    ['removed', 'minSeq=6', 503],
    ['removed', 'minSeq=6&log=1a', 504],
  ] as const)('(%s) answers ?%s with %i', async (stale, query, status) => {
    reader.stale = stale;
    expect((await get(`/messages?timeoutMs=0&${query}`)).status).toBe(status);
  });

  it('ends its waits and tails when it is removed, and refuses new tails', async () => {
    const headers = { Accept: 'text/event-stream' };
    const tail = await fetch(`${service.url}/messages`, { headers });
    const wait = get('/messages?minSeq=6');
    await untilWaiting();
    reader.stale = 'removed';
    expect((await wait).json()).toMatchObject({ type: '/problems/stale-node', stale: 'removed' });
    expect(await tail.text()).toMatch(/event: error\ndata: .*stale-node/);
    expect((await get('/messages', headers)).status).toBe(503);
  });
});
