/**
 * Runs many readers at once against the real routes. The tests count bytes and turns of the event loop, and
 * measure no time.
 */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { StepQueue } from '#http/reading/limits/step-queue';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { RecordSource } from '#tests/contract/log-records';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { untilCollected } from '#tests/support/garbage';
import { HttpService, LogLines, readToEnd } from '#tests/support/http/http-service';

const MIB = 2 ** 20;
const EVENTS = 'text/event-stream';
const JSON_ARRAY = 'application/json';
const LARGE = { stream: 'a', message: 'x'.repeat(300_000), headers: { h: '0' } };
const FROM_TIME = 'fromTime=1970-01-01T00:00:03Z';

let log: StreamLog;
let master: FakeMaster;
let service: HttpService;
let lines = [];
/** Each read of the log: its method, its turn, its size, and a weak reference to its result. */
let reads = [];
/** Awaited by each read of the log, with its first seq. */
let beforeRead: (seq: number) => unknown;
let turn = 0;

beforeEach(() => {
  log = new StreamLog();
  master = Object.assign(new FakeMaster(), { reader: log.reader });
  master.onRead = () => ({ outcome: 'confirmed', head: log.entries.length });
  reads = [];
  beforeRead = () => undefined;
  turn = 0;
  for (const name of ['read', 'readAt', 'readJoined', 'readJoinedAt']) countReads(log.reader, name);
  countReads(master.backups.store, 'readFrames');
});
afterEach(async () => {
  await service.stop();
  jest.restoreAllMocks();
  expect(lines.filter(({ level }) => level >= 50)).toEqual([]);
});

function countReads(reader, name) {
  const original = reader[name].bind(reader);
  reader[name] = async (range, ...args) => {
    await beforeRead(range.from ?? range[0]);
    const result = await original(range, ...args);
    const parts = [result].flat().map((each) => each.bytes ?? each);
    const bytes = parts.reduce((sum, { length }) => sum + length, 0);
    reads.push({ name, turn, bytes, memory: parts[0] && new WeakRef(parts[0].buffer) });
    return result;
  };
}

async function serve(limits = {}) {
  const http = { bodyBytesMax: 1_024, limits: { ...CLIENT_LIMITS, stalledMs: 3_600_000, ...limits } };
  const settings = { defaultWriteConcern: 1, messageBytesMax: 64, logName: 'rlog', http };
  const { logger, lines: logged } = new LogLines('info');
  lines = logged;
  service = await HttpService.start(({ stopping }) => createMasterApp({ master, logger, stopping, settings }));
}

const fill = (count, content = LARGE) => log.append(...Array(count).fill(content));
const requestOf = (path, accept = '*/*', connection = 'close') =>
  `GET ${path} HTTP/1.1\r\nHost: localhost\r\nAccept: ${accept}\r\nConnection: ${connection}\r\n\r\n`;

/** Sends all requests in one turn. Their sockets take nothing until they are read. */
async function askAtOnce(count, pathOf, accept?) {
  const sockets = [];
  while (sockets.length < count) sockets.push((await service.connect()).pause());
  await service.ask({ path: '/livez' });
  for (const [at, socket] of sockets.entries()) socket.write(requestOf(pathOf(at), accept));
  return sockets;
}

async function statusOf(socket) {
  let head = '';
  for await (const chunk of socket) head ||= chunk.toString('latin1', 0, 12);
  return Number(head.slice(-3));
}

/** Makes every step wait, until `open` is called. */
function closeQueues() {
  const queues = new Set();
  const hasSpace = jest.spyOn(StepQueue.prototype, 'hasSpace', 'get').mockImplementation(function () {
    queues.add(this);
    return false;
  });
  const waiting = () => [...queues].reduce((sum, queue) => sum + queue.waiting.length, 0);
  return {
    open: () => hasSpace.mockRestore(),
    untilWaiting: (count) => eventually(`${count} steps wait`, () => expect(waiting()).toBe(count)),
  };
}

const ROUTES = [
  ['/messages', JSON_ARRAY],
  ['/messages?stream=a', JSON_ARRAY],
  ['/messages?order=desc', 'application/x-ndjson'],
  ['/messages?header=h:1', JSON_ARRAY],
  ['/messages?id=id-2', JSON_ARRAY],
  [`/messages?${FROM_TIME}&limit=1`, JSON_ARRAY],
  ['/messages/2', JSON_ARRAY],
  ['/stream-pages?committed=true&stream=a', JSON_ARRAY],
  ['/streams', JSON_ARRAY],
  ['/messages?limit=4', EVENTS],
  ['/messages?limit=4&stream=a', EVENTS],
  ['/messages?limit=4&header=h:0', EVENTS],
];

test.each(ROUTES)(
  'a burst of readers at %s as %s reads a bounded number of bytes in each turn',
  async (path, accept) => {
    fill(20, { ...LARGE, message: 'x'.repeat(100_000) });
    await serve();
    const { end } = StepQueue.prototype;
    const steps = [];
    jest.spyOn(StepQueue.prototype, 'end').mockImplementation(function (step, bytes) {
      steps.push({ turn, bytes });
      end.call(this, step, bytes);
    });
    let isOver = false;
    const counting = (async () => {
      for (; !isOver; turn += 1) await nextTurn();
    })();
    const sockets = await askAtOnce(150, () => path, accept);
    const statuses = await Promise.all(sockets.map(statusOf)).finally(() => (isOver = true));
    await counting;
    const bytesByTurn = new Map();
    // Tails share what they read, so their work shows only in their steps.
    for (const each of accept === EVENTS ? steps : reads)
      bytesByTurn.set(each.turn, (bytesByTurn.get(each.turn) ?? 0) + each.bytes);
    expect(new Set(statuses)).toEqual(new Set([200]));
    expect([...bytesByTurn.values()].reduce((sum, bytes) => sum + bytes)).toBeGreaterThan(14 * MIB);
    // A turn, as counted here, can have the end of one budget of 4 MiB and the whole of the next.
    expect(Math.max(...bytesByTurn.values())).toBeLessThan(12 * MIB);
  },
);

test.each([...ROUTES, ['/consumers', JSON_ARRAY], ['/backup', JSON_ARRAY]])(
  'a reader of %s as %s reads nothing while it waits, or after it has left',
  async (path, accept) => {
    fill(4);
    const source = new RecordSource();
    await master.backups.append(source.epochRecord(), ...source.entries(2));
    await serve({ readersMax: 1 });
    const queues = closeQueues();
    const [leaving] = await askAtOnce(1, () => path, accept);
    await queues.untilWaiting(1);
    leaving.destroy();
    await queues.untilWaiting(0);
    const [staying] = await askAtOnce(1, () => path, accept);
    await queues.untilWaiting(1);
    expect(reads).toEqual([]);
    queues.open();
    expect(await statusOf(staying)).toBe(200);
  },
);

test.each([JSON_ARRAY, EVENTS])('the queues count readers of %s that arrive on new connections', async (accept) => {
  fill(1, 'a');
  await serve();
  const steps = jest.spyOn(StepQueue.prototype, 'tryStart');
  await Promise.all((await askAtOnce(3, () => '/messages?limit=1', accept)).map(statusOf));
  expect(steps.mock.contexts[0].arrivals.count).toBe(3);
});

test('appends, their receipts, checks of positions and probes do not wait behind readers', async () => {
  fill(2, 'a');
  master.onAppend = async () => ({ outcome: 'acknowledged', repeated: true, first: 1, seq: 1, w: 1, acks: [] });
  master.replication = () => ({ acks: ['master'], committed: true });
  await serve();
  const queues = closeQueues();
  await askAtOnce(3, () => '/messages');
  await queues.untilWaiting(3);
  expect((await service.send('POST', '/messages', { message: 'é', id: 'id-1' })).json()).toMatchObject({ seq: 1 });
  for (const path of ['/livez', '/messages/1/replication?holds=1:1:id-1'])
    expect([path, (await service.ask({ path })).status]).toEqual([path, 200]);
  expect(reads.length).toBeGreaterThanOrEqual(2);
});

test.each(['/messages?limit=1&from=', '/messages?header=h:1&from=', '/messages/'])(
  'readers of %s that hang do not stop the others',
  async (path) => {
    fill(2, 'a');
    await serve();
    let resume = null;
    const repaired = new Promise((resolve) => (resume = resolve));
    let hanging = 0;
    beforeRead = (seq) => seq === 1 && ++hanging && repaired;
    const sockets = await askAtOnce(100, () => `${path}1`);
    await eventually('the first ones hang', () => expect(hanging).toBeGreaterThan(0));
    expect((await service.ask({ path: `${path}2` })).status).toBe(200);
    resume();
    expect(new Set(await Promise.all(sockets.map(statusOf)))).toEqual(new Set([200]));
  },
);

describe('among many readers', () => {
  test('a late request reads nothing until most earlier ones are served', async () => {
    fill(6);
    await serve();
    const queues = closeQueues();
    const crowd = await askAtOnce(100, () => '/messages?header=h:1');
    await queues.untilWaiting(100);
    const [late] = await askAtOnce(1, () => '/messages/1');
    await queues.untilWaiting(101);
    queues.open();
    await Promise.all([...crowd, late].map(statusOf));
    expect(reads).toHaveLength(601);
    expect(reads.findIndex(({ name }) => name === 'read')).toBeGreaterThan(400);
  });

  test('a partial page is not cut short by its wait', async () => {
    fill(6);
    await serve();
    const queues = closeQueues();
    const sockets = await askAtOnce(100, () => '/messages?header=h:1&partial=true');
    await queues.untilWaiting(100);
    const now = performance.now.bind(performance);
    jest.spyOn(performance, 'now').mockImplementation(() => now() + 300);
    queues.open();
    const [first] = await Promise.all(sockets.map(readToEnd));
    expect(first).toMatch(/^Rlog-Next: 0\r$/m);
  });

  test('long reads do not starve a later request', async () => {
    fill(100);
    await serve();
    const queues = closeQueues();
    const crowd = await askAtOnce(40, () => '/messages?header=h:1');
    await queues.untilWaiting(40);
    const [late] = await askAtOnce(1, () => '/messages/1');
    await queues.untilWaiting(41);
    queues.open();
    expect(await statusOf(late)).toBe(200);
    expect(reads.length).toBeLessThan(40 * 40);
    for (const socket of crowd) socket.destroy();
  });

  test('scans that wait keep none of their slices', async () => {
    fill(40);
    await serve();
    let queues = null;
    beforeRead = () => {
      if (reads.length >= 30) queues ??= closeQueues();
    };
    await askAtOnce(5, (at) => (at % 2 === 0 ? '/messages?header=h:1' : '/streams'));
    await eventually('the queue is closed', () => expect(queues).not.toBeNull());
    await queues.untilWaiting(5);
    await untilCollected(new Map(reads.map(({ memory }, at) => [`slice ${at}`, memory])));
  });
});

describe('a reader that waits', () => {
  test('for a tail gets keep-alives, and then a reset if the log was truncated', async () => {
    fill(3, 'a');
    await serve();
    const [socket] = await askAtOnce(1, () => '/messages?limit=5', EVENTS);
    let text = '';
    socket.on('data', (chunk) => (text += chunk)).resume();
    await eventually('three events have come', () => expect(text).toContain('"seq":3'));
    const queues = closeQueues();
    log.append({ message: 'dropped' });
    await queues.untilWaiting(1);
    text = '';
    await eventually('a comment has come', () => expect(text).toContain(':\n\n'));
    log.truncateAfter(2);
    log.append({ message: 'third' }, { message: 'fourth' });
    queues.open();
    await once(socket, 'end');
    expect(text.match(/event: reset|dropped|third|fourth/g)).toEqual(['event: reset', 'third', 'fourth']);
  });

  test.each([
    ['a trim', () => log.trim(3), ['id-3']],
    ['a truncation', () => log.truncateAfter(1), ['id-1']],
  ])('starts again after %s', async (_, change, ids) => {
    fill(3, 'a');
    await serve();
    const queues = closeQueues();
    const sockets = await askAtOnce(2, (at) => (at === 0 ? '/messages' : '/messages?prefix=a'));
    await queues.untilWaiting(2);
    change();
    queues.open();
    for (const socket of sockets) expect((await readToEnd(socket)).match(/id-\d/g)).toEqual(ids);
  });

  test('behind a pipelined request is told if a trim has passed the cursor of its list', async () => {
    fill(15, 'a');
    await serve();
    const socket = await service.connect();
    const waits = jest.spyOn(log.reader, 'whenVisible');
    socket.write(requestOf('/streams/a?minSeq=16', '*/*', 'keep-alive') + requestOf('/streams?at=15&from=10'));
    await eventually('the first request waits', () => expect(waits).toHaveBeenCalled());
    await service.ask({ path: '/livez' });
    log.trim(12);
    fill(1, 'a');
    expect((await readToEnd(socket)).match(/HTTP\/1.1 \d+/g)).toEqual(['HTTP/1.1 200', 'HTTP/1.1 410']);
  });

  test.each([
    ['/stream-pages?committed=true&stream=a,6', [{ version: 6, entries: [{ seq: 6 }] }]],
    ['/consumers', []],
    ['/streams', [{ stream: 'a', version: 6 }]],
    ['/messages/6', { seq: 6 }],
  ])('at %s gets the present log if a trim has passed all that it arrived at', async (path, body) => {
    fill(3, 'a');
    await serve();
    const socket = await service.connect();
    const waits = jest.spyOn(log.reader, 'whenVisible');
    socket.write(requestOf('/streams/a?minSeq=6', '*/*', 'keep-alive') + requestOf(path));
    await eventually('the first request waits', () => expect(waits).toHaveBeenCalled());
    await service.ask({ path: '/livez' });
    fill(3, 'a');
    log.trim(6);
    const [head, text] = (await readToEnd(socket)).split('HTTP/1.1 ').at(-1).split('\r\n\r\n');
    expect(head).toMatch(/^200 .*Rlog-Commit: 6\r/s);
    expect(JSON.parse(text)).toMatchObject(body);
  });
});

describe('readers that take nothing', () => {
  /** Each response is far longer than the kernel's buffers. */
  const ENTRIES = 60;

  const seqsIn = (text) => text.match(/(?<="seq":)\d+/g).map(Number);
  const ALL = Array.from({ length: ENTRIES }, (_, at) => at + 1);

  test.each([
    ['finite responses', '/messages', JSON_ARRAY],
    ['tails', `/messages?limit=${ENTRIES}&header=h:0`, EVENTS],
  ])('of %s keep nothing that was read, stop no other reader, and are served whole', async (_, path, accept) => {
    fill(ENTRIES);
    await serve();
    const sockets = await askAtOnce(2, () => path, accept);
    expect(seqsIn((await service.ask({ path, headers: { Accept: accept } })).text)).toEqual(ALL);
    // Tails share their newest chunks, which stay in memory.
    await untilCollected(new Map(reads.slice(0, -4).map(({ memory }, at) => [`chunk ${at}`, memory])));
    for (const socket of sockets) expect(seqsIn(await readToEnd(socket))).toEqual(ALL);
    expect(lines.filter(({ event }) => event === 'http.reader-cut-off')).toEqual([]);
  });
});

test('pipelined requests for large entries are all answered', async () => {
  fill(30);
  await serve();
  const socket = await service.connect();
  const entries = Array(20).fill(requestOf('/messages/1', '*/*', 'keep-alive'));
  socket.write([requestOf('/messages', '*/*', 'keep-alive'), ...entries, requestOf('/livez')].join(''));
  expect((await readToEnd(socket)).match(/HTTP\/1.1 \d+/g)).toEqual(Array(22).fill('HTTP/1.1 200'));
});
