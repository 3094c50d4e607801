/** Reads of a log that has lost its beginning. */
import Router from '@koa/router';
import { createHttpApp } from '#http/app';
import { addReadingRoutes } from '#http/reading/routes';
import { FakeLogReader } from '#tests/support/fakes/log-reader';
import { HttpService, LogLines } from '#tests/support/http/http-service';

let reader: FakeLogReader;
let service: HttpService;

beforeEach(async () => {
  reader = new FakeLogReader();
  reader.moveHead(9);
  reader.first = 4;
  service = await HttpService.start(({ stopping }) => {
    const router = new Router();
    // The grace outlasts every test, because the reset for a trim must not wait for it.
    addReadingRoutes(router, { reader, stopping, seqGraceMs: 3_600_000 });
    return createHttpApp({ logger: new LogLines().logger, router, stopping });
  });
});

afterEach(() => service.stop());

const get = (path: string, headers = {}) => service.ask({ path, headers });

test('a read without a beginning begins at the first entry that is kept', async () => {
  const answer = await get('/messages');
  expect(answer.json()).toEqual(reader.entries(4, 9));
  expect(answer.headers).toMatchObject({ 'rlog-first': '4', 'rlog-head': '9' });
  expect((await get('/messages?limit=2')).headers.link).toBe(
    '</messages?limit=2&holds=5-1.9.1a.1a&from=6>; rel="next"',
  );
});

test.each(['/messages?from=3', '/messages?id=id-2', '/messages?minSeq=1', '/messages/3'])(
  '%s is answered 410, with the first entry that is kept',
  async (path) => {
    const answer = await get(path);
    expect(answer.status).toBe(410);
    expect(answer.json()).toMatchObject({ type: '/problems/trimmed', first: 4 });
  },
);

test('a reader of later entries may wait for a trimmed one: it was there', async () => {
  expect((await get('/messages?from=8&minSeq=1')).json()).toEqual(reader.entries(8, 9));
});

test('a seq that never was is still 404', async () => {
  expect((await get('/messages/0')).status).toBe(404);
  expect((await get('/messages/10')).status).toBe(404);
});

/** What a reader that follows the log gets up to entry `seq`. */
async function followed(query: string, headers: string, seq: number): Promise<string[]> {
  const socket = await service.connect();
  socket.write(`GET /messages${query} HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n${headers}\r\n`);
  let text = '';
  for await (const data of socket) {
    text += String(data);
    if (text.includes(`"seq":${seq},`)) break;
  }
  return [...text.matchAll(/^data: (.*)$/gm)].map(([, data]) => data ?? '');
}

const reset = (reason: string, from: number) => JSON.stringify({ reason, from, head: 9 });

test('a reader that follows the log from anywhere begins there, too; from a trimmed entry it is 410', async () => {
  const [first] = await followed('', '', 4);
  expect(JSON.parse(first ?? '')).toEqual(reader.entry(4));
  expect((await get('/messages?from=1', { accept: 'text/event-stream' })).status).toBe(410);
});

test('a reader that comes back is told what it has missed, unless it has missed nothing', async () => {
  const token = (seq: number) => `Last-Event-ID: ${seq}-1.9.1a.1a\r\n`;
  expect((await followed('', token(2), 4))[0]).toBe(reset('trimmed', 4));
  expect((await followed('', 'Last-Event-ID: 1\r\n', 4))[0]).toBe(reset('trimmed', 4));
  expect(JSON.parse((await followed('', token(3), 4))[0] ?? '')).toEqual(reader.entry(4));
});

test('a reader of another log is told that first, and then what is missing of this one', async () => {
  const events = await followed('', 'Last-Event-ID: 2-1.2.ff.ff\r\n', 4);
  expect(events.slice(0, 2)).toEqual([reset('other-log', 1), reset('trimmed', 4)]);
});

test('a reader that waits is told when the log is trimmed beyond it', async () => {
  const socket = await service.connect();
  socket.write('GET /messages?from=10 HTTP/1.1\r\nHost: x\r\nAccept: text/event-stream\r\n\r\n');
  let text = '';
  for await (const data of socket) {
    text += String(data);
    if (text.includes('"seq":12,')) break;
    if (!text.includes('\r\n\r\n') || reader.head > 9) continue;
    reader.first = 12;
    reader.moveHead(12);
  }
  const data = [...text.matchAll(/^data: (.*)$/gm)].map(([, each]) => JSON.parse(each ?? ''));
  expect(data).toEqual([{ reason: 'trimmed', from: 12, head: 12 }, reader.entry(12)]);
});

describe('while entries are read they are trimmed', () => {
  beforeEach(() => {
    reader.first = 1;
    const { readJoined } = reader;
    reader.readJoined = async () => {
      reader.first = 4;
      reader.readJoined = readJoined;
      return { bytes: Buffer.alloc(0), count: 0 };
    };
  });

  test('a reader that follows the log is told, and goes on', async () => {
    const [told, next] = await followed('?from=2', '', 4);
    expect([told, JSON.parse(next ?? '')]).toEqual([reset('trimmed', 4), reader.entry(4)]);
  });

  test('a read begins at the first entry that is kept, unless it has named another one', async () => {
    expect((await get('/messages?limit=2')).json()).toEqual(reader.entries(4, 5));
  });

  test.each(['?from=2&limit=2', '?id=id-2'])('%s is answered 410', async (query) => {
    expect((await get(`/messages${query}`)).status).toBe(410);
  });
});
