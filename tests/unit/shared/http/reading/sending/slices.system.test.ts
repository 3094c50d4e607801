/**
 * Sends large responses through the real routes to a client that is slow at every slice. A real client's
 * socket buffers would hide most slices, so the outlet is told that no slice was taken promptly.
 */
import { once } from 'node:events';
import { Outlet } from '#http/reading/limits/outlet';
import { Read } from '#http/reading/limits/reads';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { FakeMaster } from '#tests/support/fakes/master';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { HttpService, LogLines } from '#tests/support/http/http-service';

const SLICE_BYTES = 65_536;
const [ARRAY, LINES, EVENTS] = ['application/json', 'application/x-ndjson', 'text/event-stream'];
/** The period of 13 bytes is odd, so the slices' limits fall on every byte of these characters. */
const BREAKS = 'a\u2028\u0085😀\u2029'.repeat(30_000);

let log: StreamLog;
let service: HttpService;
let lines = [];
let sliceSizes = [];

beforeEach(async () => {
  log = new StreamLog();
  const master = Object.assign(new FakeMaster(), { reader: log.reader });
  const http = { bodyBytesMax: 1_024, limits: CLIENT_LIMITS };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http };
  const { logger, lines: logged } = new LogLines('info');
  lines = logged;
  service = await HttpService.start(({ stopping }) => createMasterApp({ master, logger, stopping, settings }));
  sliceSizes = [];
  const { write } = Outlet.prototype;
  jest.spyOn(Outlet.prototype, 'write').mockImplementation(function (slice) {
    sliceSizes.push(Buffer.byteLength(slice));
    write.call(this, slice);
  });
});
afterEach(async () => {
  await service.stop();
  jest.restoreAllMocks();
});

const setPrompt = (isPrompt) =>
  jest.spyOn(Outlet.prototype, 'isPrompt').mockImplementation(async function () {
    await this.whenTaken();
    return isPrompt;
  });

/** Calls `change` once, when the client has taken the first slices. */
function betweenSlices(change) {
  const { untilTaken } = Read.prototype;
  const waits = jest.spyOn(Read.prototype, 'untilTaken').mockImplementation(function () {
    if (sliceSizes.some((size) => size > 1_000)) {
      waits.mockRestore();
      change();
    }
    return untilTaken.call(this);
  });
}

/** Resolves with the bytes of a response that the node has to break. */
async function brokenResponse(path, accept) {
  const socket = await service.connect();
  let text = '';
  socket.on('data', (piece) => (text += piece)).on('error', () => undefined);
  socket.write(`GET ${path} HTTP/1.1\r\nHost: localhost\r\nAccept: ${accept}\r\n\r\n`);
  await once(socket, 'close');
  expect(text).toMatch(/^HTTP\/1.1 200/);
  expect(text).not.toMatch(/\r\n0\r\n\r\n$/);
  return text;
}

function entriesIn(text, accept) {
  if (accept === ARRAY) return JSON.parse(text);
  expect(text).not.toMatch(/[\u0085\u2028\u2029]/);
  const found = accept === LINES ? text.split('\n').slice(0, -1) : text.match(/(?<=^data: ).*"message".*(?=\n\n)/gm);
  return found.map((line) => JSON.parse(line));
}

describe.each([
  ['prompt', true],
  ['slow', false],
])('a %s client gets slices of at most 64 KiB', (_, isPrompt) => {
  beforeEach(() => void setPrompt(isPrompt));
  afterEach(() => {
    expect(sliceSizes.length).toBeGreaterThan(1);
    expect(Math.max(...sliceSizes)).toBeLessThanOrEqual(SLICE_BYTES);
  });

  const entryOf = (message) => ({ stream: 'a', message, headers: { h: '1' } });

  describe.each([ARRAY, LINES, EVENTS])('as %s', (accept) => {
    test.each(['', '&stream=a', '&header=h:1', ...(accept === EVENTS ? [] : ['&order=desc'])])(
      'of small and large entries with the query "%s"',
      async (query) => {
        const small = Array(100).fill('é'.repeat(500));
        // These sizes put the end of a slice on each of the last bytes of an entry and of its framing.
        const aboutOneSlice = Array.from({ length: 170 }, (__, at) => 'x'.repeat(SLICE_BYTES - at));
        const messages = [...small, BREAKS, 'a', '\u0085'.repeat(20_000), ...small, BREAKS];
        log.append(...[...messages, ...(query === '' ? aboutOneSlice : [])].map(entryOf));
        const path = `/messages?committed=false&limit=${log.entries.length}${query}`;
        const entries = entriesIn((await service.ask({ path, headers: { Accept: accept } })).text, accept);
        expect(query === '&order=desc' ? entries.toReversed() : entries).toEqual(log.entries);
      },
    );
  });

  test.each([
    ['/messages/1', ARRAY],
    ['/messages', ARRAY],
    ['/messages', LINES],
  ])('of one large entry at %s as %s, with its length', async (path, accept) => {
    log.append(entryOf(BREAKS));
    const { text, headers } = await service.ask({ path, headers: { Accept: accept } });
    expect([entriesIn(text, accept)].flat()).toEqual(log.entries);
    expect(Number(headers['content-length'])).toBe(Buffer.byteLength(text));
  });

  test('of stream pages', async () => {
    for (let at = 0; at < 300; at += 1) log.append({ stream: 'bcd'[at % 3], message: 'é'.repeat(500) });
    log.append(entryOf(BREAKS));
    const streams = ['b', 'none', 'a', 'c', 'd'];
    const pages = (
      await service.ask({ path: `/stream-pages?committed=true&stream=${streams.join('&stream=')}` })
    ).json();
    expect(pages).toMatchObject(
      streams.map((stream) => ({ stream, next: null, entries: log.entries.filter((each) => each.stream === stream) })),
    );
  });

  test('of a page of streams', async () => {
    const names = Array.from({ length: 2_500 }, (__, at) => `stream-${at}`);
    log.append(...names, ...names.slice(-100));
    const answer = await service.ask({ path: '/streams?committed=true&limit=2000' });
    const last = Number(answer.headers['rlog-next']);
    expect(answer.json().map(({ stream }) => stream)).toEqual(names.slice(last).toReversed());
  });

  test('of consumers', async () => {
    const names = Array.from({ length: 1_500 }, (__, at) => `consumer-${at}`);
    log.append(...names.map((stream) => ({ stream, position: 0, message: '{"stream":"a"}' })));
    expect((await service.ask({ path: '/consumers' })).json().map(({ name }) => name)).toEqual(names.sort());
  });
});

describe.each([
  ['/messages/2', ARRAY],
  ['/messages?from=2', ARRAY],
  ['/messages?from=2', EVENTS],
  ['/stream-pages?committed=true&stream=a', ARRAY],
])('the end of a large entry at %s as %s is withheld', (path, accept) => {
  const large = (letter) => ({ stream: 'a', message: `${letter.repeat(300_000)}END` });
  beforeEach(() => {
    log.append('b', large('x'));
    setPrompt(false);
  });

  test.each([
    ['a trim', () => log.trim(3, 1)],
    [
      'a truncation',
      () => {
        log.truncateAfter(1);
        log.append(large('y'));
      },
    ],
  ])('after %s between two slices', async (_, change) => {
    betweenSlices(change);
    expect(await brokenResponse(path, accept)).not.toMatch(/END|yyy/);
  });

  test('after an erasure between two slices, and no byte of a neighbour is sent', async () => {
    log.append(large('y'));
    const readSlice = jest.spyOn(log.store, 'readSlice');
    betweenSlices(() => jest.spyOn(log.reader, 'rewriteCount', 'get').mockReturnValue(1));
    expect(await brokenResponse(path, accept)).not.toMatch(/END|yyy/);
    expect(readSlice).not.toHaveBeenCalled();
  });

  test('if an earlier slice was damaged, and the store is made to verify the entry', async () => {
    const readSlice = log.store.readSlice.bind(log.store);
    jest.spyOn(log.store, 'readSlice').mockImplementationOnce(async (...args) => {
      jest.spyOn(log.store, 'read');
      return (await readSlice(...args)).fill('z', 5, 6);
    });
    expect(await brokenResponse(path, accept)).not.toContain('END');
    expect(log.store.read).toHaveBeenCalled();
    expect(JSON.stringify(lines)).toContain('did not match its checksum');
  });
});

test.each([
  ['/streams?committed=true&limit=2000', {}],
  ['/consumers', { position: 0, message: '{}' }],
])('a trim between two slices breaks %s', async (path, content) => {
  log.append(...Array.from({ length: 2_000 }, (_, at) => ({ stream: `stream-${at}`, ...content })));
  setPrompt(false);
  betweenSlices(() => {
    log.append('a', 'a');
    log.trim(2_002);
  });
  expect(await brokenResponse(path, ARRAY)).not.toContain('}]');
});

describe('an erasure between two slices of small entries', () => {
  const eraseSoon = (count) => {
    log.append(...Array(count).fill({ stream: 'a', message: 'x'.repeat(1_000) }));
    setPrompt(false);
    betweenSlices(() => jest.spyOn(log.reader, 'rewriteCount', 'get').mockReturnValue(1));
  };

  test.each(['/messages', '/stream-pages?committed=true&stream=a'])('breaks %s, whose length is sent', async (path) => {
    eraseSoon(100);
    const text = await brokenResponse(path, ARRAY);
    expect(text).toMatch(/content-length/i);
    expect(text).not.toContain('"seq":100,');
  });

  test('does not break a response without a length', async () => {
    eraseSoon(1_000);
    expect((await service.ask({ path: '/messages' })).json()).toHaveLength(1_000);
  });
});

test('concurrent filtered tails reuse buffers, and each gets its own entries', async () => {
  jest.spyOn(Outlet.prototype, 'isPrompt').mockImplementation(async function () {
    await Promise.all([this.whenTaken(), new Promise(setImmediate)]);
    return true;
  });
  const tenants = [...'abcdef'];
  for (let round = 0; round < 4; round += 1)
    log.append(...tenants.map((tenant) => ({ stream: `${tenant}.1`, message: tenant.repeat(300_000) })));
  const tail = async (tenant) => {
    const response = await fetch(`${service.url}/messages?prefix=${tenant}.&limit=4`, { headers: { Accept: EVENTS } });
    return entriesIn(await response.text(), EVENTS).map(({ message }) => [...new Set(message)].join(''));
  };
  expect(await Promise.all(tenants.map(tail))).toEqual(tenants.map((tenant) => Array(4).fill(tenant)));
});
