/**
 * Requests with `atomic=false` to a whole master behind its HTTP adapter: each line must end as the same
 * append alone would. The broker is one that confirms everything; the test plays the secondary.
 */
import { once } from 'node:events';
import pino from 'pino';
import type { MasterBrokerEvents } from '#master/broker/master-broker';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import type { UnitListener } from '#master/core/append';
import type { MasterPort } from '#master/ports';
import { entryOf } from '#protocol/record';
import type { EntriesMessage } from '#protocol/wire/messages';
import { StorageError } from '#storage/log-store';
import { MemoryLogStore } from '#storage/memory';
import { appendUnit } from '#tests/support/append-unit';
import { eventually } from '#tests/support/eventually';
import { collectGarbage } from '#tests/support/garbage';
import type { HttpResponse, HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';
import { countingTurns, mostInOneTurn } from '#tests/support/slices';

/** The events of the last broker that a node made, and what was published to it. */
let events: MasterBrokerEvents | null = null;
let published: EntriesMessage[] = [];
/** Bytes of the largest message that the broker is known to take, and that it turns out to take. */
let sizes = { known: Number.MAX_SAFE_INTEGER, taken: Number.MAX_SAFE_INTEGER };
const sizeTrial = jest.fn(() => Promise.resolve());

jest.mock('#master/broker/master-broker', () => ({
  MasterBroker: class {
    constructor(_: unknown, given: MasterBrokerEvents) {
      events = given;
    }
    start(): void {
      events?.up({ freshBroker: true });
    }
    readonly sizes = {
      limit: { knownBytes: sizes.known, isKnown: (bytes: number) => bytes <= sizes.known },
    };
    learnSize = (): Promise<void> => sizeTrial().then(() => events?.messageLimitChanged(sizes.taken));
    readonly warnings = [];
    close = async (): Promise<void> => undefined;
    publishEntries = async (message: EntriesMessage): Promise<void> => {
      published.push(message);
    };
    declareLog = async (): Promise<boolean> => true;
    ensureMember = async (): Promise<void> => undefined;
    sendControl = (): void => undefined;
    sendTo = (): void => undefined;
    yieldLock = (): void => undefined;
  },
}));

class CountingStore extends MemoryLogStore {
  groups: number[] = [];
  unreadable: StorageError | null = null;
  failNext = false;
  override append(...given: Parameters<MemoryLogStore['append']>): Promise<void> {
    const [records] = given;
    const entries = records.filter(({ control }) => control === null);
    if (entries.length > 0) this.groups.push(entries.length);
    if (this.failNext && entries.length > 0) {
      this.failNext = false;
      return Promise.reject(new StorageError('the disk is full', { code: 'full', fatal: false }));
    }
    return super.append(...given);
  }
  lookups: string[] = [];
  override streamAt(stream: string, upToIndex: number) {
    if (this.unreadable !== null) throw this.unreadable;
    this.lookups.push(stream);
    return super.streamAt(stream, upToIndex);
  }
  override seqOfId(id: string): number | null {
    if (this.unreadable !== null) throw this.unreadable;
    return super.seqOfId(id);
  }
}

const MESSAGE_BYTES_MAX = 100_000;
const NDJSON = { 'Content-Type': 'application/x-ndjson' };

/** The entries of every section that the master was given. */
const asked: WeakRef<object>[] = [];
let node: MasterNode;
let store: CountingStore;
let service: HttpService;

/** A master of a log of three nodes, which takes appends without a quorum. */
async function start(env: Readonly<Record<string, string>> = {}): Promise<void> {
  published = [];
  store = new CountingStore();
  const settings = readMasterSettings({ SECONDARIES: 's1,s2', QUORUM_APPEND: 'false', ...env });
  const fail = (error: unknown): never => {
    throw error;
  };
  node = createMaster({ settings, store, logger: pino({ level: 'silent' }), fail, restart: fail });
  node.start('http://localhost:8000');
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  const limits = { defaultWriteConcern: 1, messageBytesMax: MESSAGE_BYTES_MAX, bodyBytesMax: 2 ** 24 } as const;
  const port: MasterPort = {
    ...node,
    submission: (sections, client, lines) => {
      for (const { entries } of sections) asked.push(new WeakRef(entries));
      return node.submission(sections, client, lines);
    },
  };
  service = await serveMaster(port, limits);
}

afterEach(async () => {
  node.release();
  await service.stop();
  await node.stop();
  sizes = { known: Number.MAX_SAFE_INTEGER, taken: Number.MAX_SAFE_INTEGER };
});

const post = (lines: readonly unknown[] | string, query = ''): Promise<HttpResponse> => {
  const body = typeof lines === 'string' ? lines : lines.map((line) => JSON.stringify(line)).join('\n');
  return service.ask({ method: 'POST', path: `/messages?atomic=false${query}`, headers: NDJSON, body });
};

const linesOf = ({ text }: HttpResponse) =>
  text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Record<string, unknown>);

const messages = async () => {
  const read = await node.reader.read({ from: 1, to: node.reader.position().head, maxBytes: 2 ** 24 });
  return read.map((bytes) => entryOf(bytes).message);
};

/** Sends the lines in one request and then as single appends, and returns the results of both. */
async function both(lines: readonly Record<string, unknown>[]) {
  const together = linesOf(await post(lines));
  const alone = [];
  for (const line of lines) alone.push((await service.send('POST', '/messages', line)).json());
  return { together, alone };
}

describe('a line of a request with atomic=false', () => {
  beforeEach(() => start());

  it('has a history with the id of its request', async () => {
    const answer = await post(['a', 'b']);
    const { requestId, receivedAt, storedMs } = (await service.ask({ path: '/messages/2/history' })).json();
    expect([requestId, receivedAt]).toEqual([answer.headers['x-request-id'], linesOf(answer)[1]?.ts]);
    expect(storedMs).toBeGreaterThanOrEqual(0);
  });

  it('may expect the head that the line before it makes', async () => {
    const lines = [
      { message: 'a', expectedSeq: 0 },
      { message: 'b', expectedSeq: 1 },
      { message: 'c', expectedSeq: 1 },
    ];
    const answers = linesOf(await post(lines));
    expect(answers).toMatchObject([{ status: 201 }, { status: 201 }, { status: 409, head: 2, stored: false }]);
    expect(await messages()).toEqual(['a', 'b']);
  });

  it('is answered as a single append, with its status', async () => {
    const answer = await post([{ message: 'a', id: 'x' }, 'ü', { message: '}\n{' }]);
    expect([answer.status, answer.headers['content-type']]).toEqual([200, 'application/x-ndjson']);
    const lines = linesOf(answer);
    expect(lines.map(({ seq, message, status, w, acks }) => [seq, message, status, w, acks])).toEqual([
      [1, 'a', 201, 1, ['master']],
      [2, 'ü', 201, 1, ['master']],
      [3, '}\n{', 201, 1, ['master']],
    ]);
    expect(lines[0]).toMatchObject({ id: 'x', epoch: 1, ts: expect.any(String) });
    const alone = (await service.ask({ path: '/messages' })).json() as unknown as Record<string, unknown>[];
    expect(lines).toEqual(alone.map((entry) => ({ ...entry, w: 1, acks: ['master'], status: 201 })));
  });

  it('shares one group of the log with the others, in their order', async () => {
    const lines = Array.from({ length: 2_000 }, (_, at) => ({ message: `m${at}`, ...(at % 7 === 0 ? { w: 1 } : {}) }));
    const answers = linesOf(await post(lines));
    expect(answers.map(({ message }) => message)).toEqual(lines.map(({ message }) => message));
    expect(await messages()).toEqual(lines.map(({ message }) => message));
    expect(store.groups).toEqual([2_000]);
  });

  it('costs only itself when it is bad', async () => {
    const large = 'x'.repeat(MESSAGE_BYTES_MAX + 1);
    const bad = [
      'not json',
      '{"message": 1}',
      '{"mesage": "x"}',
      '{"message":"m","w":0}',
      '[1]',
      JSON.stringify(large),
    ];
    const answers = linesOf(await post(bad.flatMap((line, at) => [line, `"good ${at}"`]).join('\n')));
    expect(answers.map(({ status }) => status)).toEqual([400, 400, 400, 400, 400, 413].flatMap((bad) => [bad, 201]));
    expect(answers.filter(({ stored }) => stored === false)).toHaveLength(6);
    expect(answers[4]).toMatchObject({
      type: '/problems/invalid-request',
      detail: expect.stringContaining('message: must be given; mesage: not known'),
    });
    expect(await messages()).toEqual(bad.map((_, at) => `good ${at}`));
  });

  it('with an id that an earlier line has is the same entry, or a conflict', async () => {
    const answers = linesOf(
      await post([
        { message: 'a', id: 'x' },
        { message: 'b', id: 'y' },
        { message: 'a', id: 'x' },
        { message: 'c', id: 'x' },
        'd',
      ]),
    );
    expect(answers.map(({ status, seq }) => [status, seq])).toEqual([
      [201, 1],
      [201, 2],
      [200, 1],
      [409, 1],
      [201, 3],
    ]);
    expect(await messages()).toEqual(['a', 'b', 'd']);
  });

  it('that was appended before is 200, and its neighbours are appended in order', async () => {
    await post([{ message: 'b', id: 'b' }]);
    const lines = ['a', 'b', 'c', 'd'].map((id) => ({ message: id, id }));
    expect(linesOf(await post(lines)).map(({ status, seq }) => [status, seq])).toEqual([
      [201, 2],
      [200, 1],
      [201, 3],
      [201, 4],
    ]);
    const again = linesOf(await post(lines));
    expect(again.map(({ status, seq }) => [status, seq])).toEqual([
      [200, 2],
      [200, 1],
      [200, 3],
      [200, 4],
    ]);
    expect(await messages()).toEqual(['b', 'a', 'c', 'd']);
  });

  it('with an id that a master will give is refused alone', async () => {
    const [first] = linesOf(await post(['a']));
    const reserved = String(first?.id).replace(/-1$/, '-9');
    const { together, alone } = await both([
      { message: 'b', id: reserved, w: 1 },
      { message: 'c', id: 'c', w: 1 },
    ]);
    expect(together[0]).toEqual(alone[0]);
    expect([together[1]?.status, together[1]?.seq]).toEqual([201, 2]);
  });

  it('asks for more nodes than there are: that line alone', async () => {
    const { together, alone } = await both([{ message: 'a', w: 4 }]);
    expect(together).toEqual(alone);
    expect(linesOf(await post([{ message: 'a', w: 4 }, { message: 'b' }])).map(({ status }) => status)).toEqual([
      400, 201,
    ]);
  });

  it('waits for its own w and its own timeout, and holds back those after it meanwhile', async () => {
    const lines = [
      'a',
      { message: 'b', w: 2, timeoutMs: 50, id: 'b' },
      { message: 'c', w: 2, timeoutMs: 60 },
      { message: 'd', w: 2, timeoutMs: 60 },
      'e',
    ];
    const answers = linesOf(await post(lines));
    expect(answers.map(({ status, seq }) => [status, seq])).toEqual([
      [201, 1],
      [504, 2],
      [504, 3],
      [504, 4],
      [201, 5],
    ]);
    expect(answers[1]).toMatchObject({
      type: '/problems/write-concern-timeout',
      stored: true,
      committed: true,
      w: 2,
      acks: ['master'],
      id: 'b',
    });
    const entries = (await service.ask({ path: '/messages?from=3&limit=2' })).json() as unknown as { id: string }[];
    expect(answers.slice(2, 4).map(({ id }) => id)).toEqual(entries.map(({ id }) => id));
    expect(answers[2]?.detail).toContain(`a retry with the id ${entries[0]?.id} is safe`);
  });

  it('takes w and timeoutMs from the query, with which its own must agree', async () => {
    const lines = ['a', { message: 'b', w: 2 }, { message: 'c', w: 1 }, { message: 'd', timeoutMs: 7 }];
    const answers = linesOf(await post(lines, '&w=2&timeoutMs=20'));
    expect(answers.map(({ status, w }) => [status, w])).toEqual([
      [504, 2],
      [504, 2],
      [400, undefined],
      [400, undefined],
    ]);
    expect(answers[2]?.detail).toBe('w: must be the same wherever it is given: body and query');
  });

  it('is sent while later lines wait, and the rest when the master stops', async () => {
    const { texts, ended } = await stream([{ message: 'a' }, { message: 'b', w: 2, id: 'b' }, { message: 'c' }]);
    await eventually('the first is there', () => expect(texts.join('')).toMatch(/^\{"seq":1,.*\}\n$/));
    node.release();
    await ended;
    const [, b, c] = linesOf({ text: texts.join('') } as HttpResponse);
    expect(b).toMatchObject({ status: 503, type: '/problems/shutting-down', stored: 'unknown', seq: 2, id: 'b' });
    expect(c).toMatchObject({ status: 201, seq: 3 });
  });

  it('that comes while the master stops is refused', async () => {
    node.release();
    const answers = linesOf(await post(['a', { message: 'b', id: 'b' }]));
    expect(answers).toMatchObject(
      [false, 'unknown'].map((stored) => ({ status: 503, type: '/problems/shutting-down', stored })),
    );
  });

  it('that is repeated shares its reads with the lines around it', async () => {
    const lines = Array.from({ length: 500 }, (_, at) => ({ message: `m${at}`, id: `id${at}` }));
    const first = linesOf(await post(lines));
    const reads = [jest.spyOn(store, 'read'), jest.spyOn(store, 'readEntries')];
    const again = linesOf(await post([...lines.slice(250), ...lines.slice(0, 250)]));
    expect(again).toEqual([...first.slice(250), ...first.slice(0, 250)].map((line) => ({ ...line, status: 200 })));
    expect(reads.flatMap(({ mock }) => mock.calls).length).toBeLessThan(20);
  });

  it('does not keep its message in memory while it waits', async () => {
    asked.splice(0);
    const { socket, texts } = await stream(['a', { message: 'b', w: 2 }, { message: 'c', w: 2, id: 'c' }]);
    await eventually('the first is there', () => expect(texts).not.toEqual([]));
    await eventually('the entries are collected', () => {
      collectGarbage();
      expect(asked.map((entries) => entries.deref())).toEqual([undefined, undefined, undefined]);
    });
    socket.destroy();
  });

  it('that waits when the leadership ends is told so', async () => {
    const { texts, ended } = await stream(['a', { message: 'b', w: 2 }, { message: 'c', w: 2 }]);
    await eventually('the first is there', () => expect(texts).not.toEqual([]));
    depose();
    await ended;
    const [, b, c] = linesOf({ text: texts.join('') } as HttpResponse);
    expect(b).toMatchObject({ status: 503, type: '/problems/deposed', stored: 'unknown', seq: 2 });
    expect(c).toMatchObject({ status: 503, type: '/problems/deposed', stored: 'unknown', seq: 3 });
  });

  it('could not be stored, and is in no log', async () => {
    store.failNext = true;
    const answers = linesOf(await post(['a', { message: 'b', id: 'b' }]));
    expect(answers.map(({ status, type, stored }) => [status, type, stored])).toEqual([
      [503, '/problems/storage', false],
      [503, '/problems/storage', false],
    ]);
    expect(linesOf(await post([{ message: 'b', id: 'b' }]))).toMatchObject([{ status: 201, seq: 1 }]);
  });

  it('is refused for good when its id or the version of its stream is lost', async () => {
    store.unreadable = new StorageError('a block is damaged', { code: 'lost', fatal: false });
    expect(linesOf(await post([{ message: 'a', id: 'a' }, { message: 'b', stream: 's' }, 'c']))).toMatchObject([
      { status: 500, type: '/problems/lost', stored: 'unknown' },
      { status: 500, type: '/problems/lost', stored: false },
      { status: 201, seq: 1 },
    ]);
  });

  it('has no outcome when its id cannot be looked up: the request fails as a single append does', async () => {
    store.unreadable = new StorageError('damaged', { code: 'damaged', fatal: false });
    const answer = await post([
      { message: 'a', id: 'a' },
      { message: 'b', id: 'b' },
    ]);
    expect(answer.json()).toMatchObject({ status: 503, type: '/problems/storage', stored: 'unknown' });
  });

  it('stays when its client leaves, and nobody waits for it any more', async () => {
    const told: unknown[] = [];
    let leave: (() => void) | null = null;
    const client = {
      hasLeft: false,
      onLeave: (listener: (() => void) | null) => {
        leave = listener;
      },
    };
    const section = (at: number, writeConcern: number) => {
      const entries = [0, 1].map((line) => ({ message: `m${at + line}`, id: null }));
      return { at, entries, writeConcern, timeoutMs: 60_000 };
    };
    const lines = { onOutcome: (...what: unknown[]) => told.push(what), failed: (error: unknown) => told.push(error) };
    node.append([section(0, 1), section(2, 2), section(4, 3)], client, lines);
    await eventually('the first two are acknowledged', () => expect(told).toHaveLength(1));
    (leave as unknown as () => void)();
    expect((told as unknown[][]).map(([at, count]) => [at, count])).toEqual([
      [0, 2],
      [2, 2],
      [4, 2],
    ]);
    node.release();
    expect(told).toHaveLength(3);
    expect(await messages()).toEqual(['m0', 'm1', 'm2', 'm3', 'm4', 'm5']);
  });
});

it('lines beyond what may be in flight are refused with 503, those before them are taken', async () => {
  await start({ MAX_IN_FLIGHT_BYTES: '1000000' });
  const message = 'x'.repeat(90_000);
  const answers = linesOf(await post(Array.from({ length: 30 }, () => message)));
  const statuses = answers.map(({ status }) => status);
  const taken = statuses.filter((status) => status === 201).length;
  expect(taken).toBeGreaterThan(9);
  expect(taken).toBeLessThan(20);
  expect(statuses).toEqual([...Array(taken).fill(201), ...Array(30 - taken).fill(503)]);
  expect(answers.at(-1)).toMatchObject({ type: '/problems/overloaded', stored: false });
  expect(node.reader.position().head).toBe(taken);
});

it('of lines that the broker may not take, those are refused that it does not', async () => {
  sizes = { known: 10_000, taken: 50_000 };
  await start();
  const answers = linesOf(await post(['a', 'x'.repeat(60_000), 'b']));
  expect(answers.map(({ status, seq }) => [status, seq])).toEqual([
    [201, 1],
    [413, undefined],
    [201, 2],
  ]);
  expect(answers[1]).toMatchObject({ brokerBytesMax: 50_000, stored: false });
});

/** Posts the lines on a connection of its own; what comes of the body is in `texts`. */
async function stream(lines: readonly unknown[]) {
  const socket = await service.connect();
  const body = lines.map((line) => JSON.stringify(line)).join('\n');
  const head = `POST /messages?atomic=false HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Type: application/x-ndjson`;
  const texts: string[] = [];
  socket.on('data', (data: Buffer) => texts.push(...chunksOf(data.toString())));
  socket.write(`${head}\r\nContent-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`);
  return { socket, texts, ended: once(socket, 'end') };
}

/** The lines of JSON among the framing of a chunked answer. */
function chunksOf(text: string): readonly string[] {
  return text.split('\r\n').filter((line) => line.startsWith('{'));
}

function depose(): void {
  const { epoch, log } = node.reader.position();
  if (log === null) throw new Error('there is no log');
  const sender = { epoch: epoch + 1, reign: 'f'.repeat(16), log };
  const heartbeat = {
    type: 'heartbeat',
    ...sender,
    node: 's1',
    store: 's',
    index: 0,
    applied: 0,
    httpUrl: 'http://s1',
  };
  events?.message(heartbeat as Parameters<MasterBrokerEvents['message']>[0], null, null);
}

describe('appends to streams', () => {
  const to = (stream, expectedVersion?, more = {}) => ({ message: 'm', stream, expectedVersion, ...more });
  const single = async (body) => (await service.send('POST', '/messages', body)).json();
  const bulk = (lines, query = '', headers = {}) => {
    const body = lines.map((line) => JSON.stringify(line)).join('\n');
    return service.ask({ method: 'POST', path: `/messages${query}`, headers: { ...NDJSON, ...headers }, body });
  };
  const entries = async () => (await service.ask({ path: '/messages' })).json();
  const inEveryMode = async (line) => [
    await single(line),
    (await bulk([line])).json(),
    linesOf(await post([line, line]))[1],
  ];
  const manyStreams = (length) => Array.from({ length }, (_, at) => to(`s${at}`, 0));

  it('a unit counts its earlier lines, and looks each stream up once', async () => {
    await start();
    await bulk([to('a', 0), to('b'), 'plain', to('a', 1)]);
    expect((await entries()).map(({ part, version }) => `${part} ${version}`)).toEqual([
      '1,4 1',
      '2,4 1',
      '3,4 undefined',
      '4,4 2',
    ]);
    expect(store.lookups).toEqual(['a', 'b']);
    const conflict = { type: '/problems/wrong-expected-version', stream: 'b', seq: 2, stored: false };
    const emptyLine = undefined;
    expect((await bulk([to('b', 1), emptyLine, to('b', 1), to('a', 9)])).json()).toMatchObject({
      ...conflict,
      version: 2,
      line: 3,
    });
    const alone = await single(to('b', 0));
    expect(alone).toMatchObject({ ...conflict, version: 1 });
    expect(alone).not.toHaveProperty('line');
    expect(await entries()).toHaveLength(4);
  });

  it('checks ids, then expectedSeq, then versions, then the position', async () => {
    await start();
    await single(to('a', 0, { id: 'x', headers: { try: '1' } }));
    expect(await single(to('a', 0, { id: 'x', headers: { try: '2' } }))).toMatchObject({
      version: 1,
      headers: { try: '1' },
    });
    for (const other of [{ stream: 'b' }, { type: 't' }, { position: 0 }])
      expect((await single(to('a', 0, { id: 'x', ...other }))).type).toBe('/problems/id-conflict');
    expect((await single(to('a', 0, { expectedSeq: 0 }))).type).toBe('/problems/wrong-expected-seq');
    expect((await bulk([to('c', 0, { position: 9 }), to('a', 0)])).json()).toMatchObject({ stream: 'a', line: 2 });
    for (const answer of await inEveryMode(to('c', 0, { position: 2 })))
      expect(answer).toMatchObject({ type: '/problems/position-ahead', commit: 1, stored: false });
    expect(await single(to('c', 0, { position: 1 }))).toMatchObject({ version: 1, position: 1 });
  });

  it('a separate line that fails takes no version, and the others still share a write', async () => {
    await start();
    const answers = linesOf(await post([to('a', 0), to('b', 0), to('a', 0), to('c', 5), to('a', 1), to('c', 0)]));
    expect(answers.map(({ status, version }) => `${status} ${version}`)).toEqual([
      '201 1',
      '201 1',
      '409 1',
      '409 0',
      '201 2',
      '201 1',
    ]);
    expect(answers.filter((answer) => 'part' in answer)).toEqual([]);
    expect(store.groups).toEqual([4]);
    expect(await single(to('a', 2))).toMatchObject({ seq: 5, version: 3 });
  });

  it.each([
    ['', [201, 409, 201, 201]],
    [', failStop=true', [201, 409, 503, 503]],
  ])('a conflict of an ordered producer%s gives %j', async (mode, statuses) => {
    await start();
    const order = { 'Rlog-Order': `producer=p, request=1${mode}` };
    const answer = await bulk([to('a', 0), to('a', 0), to('b', 0), to('c', 0)], '?atomic=false', order);
    expect(linesOf(answer).map(({ status }) => status)).toEqual(statuses);
  });

  it('failStop with after is refused unless the request is atomic', async () => {
    await start();
    await bulk([to('a', 0)], '', { 'Rlog-Order': 'producer=p, request=1, failStop=true' });
    const order = { 'Rlog-Order': 'producer=p, request=2, after=1, failStop=true' };
    const refused = await bulk([to('a', 1)], '?atomic=false', order);
    expect(refused.json()).toMatchObject({ status: 400, stored: false, errors: [{ path: 'Rlog-Order: after' }] });
    expect((await bulk([to('a', 1)], '', order)).status).toBe(201);
  });

  it('a failed write frees its version, and an unreadable index is not version 0', async () => {
    await start();
    store.failNext = true;
    expect(await single(to('a', 0))).toMatchObject({ status: 503, stored: false });
    expect(await single(to('a', 0))).toMatchObject({ seq: 1, version: 1 });
    store.unreadable = new StorageError('the store is closed', { code: 'closed', fatal: false });
    expect(await single(to('a', 0))).toMatchObject({ status: 503 });
    expect(await messages()).toHaveLength(1);
  });

  it('lines that conflict cost a bounded number of lookups each', async () => {
    await start();
    const answers = linesOf(await post(Array.from({ length: 1_000 }, (_, at) => to(`s${at}`, at % 2))));
    expect(answers.map(({ status }) => status)).toEqual(answers.map((_, at) => (at % 2 === 0 ? 201 : 409)));
    expect(store.lookups.length).toBeLessThanOrEqual(2_000);
  });

  it('resent separate lines are repeats, although their versions are taken', async () => {
    await start();
    const lines = [0, 1, 2, 3].map((version) => to('a', version, { id: `a${version}` }));
    await post(lines.slice(0, 2));
    const answers = linesOf(await post(lines));
    expect(answers.map(({ status, version }) => `${status} ${version}`)).toEqual(['200 1', '200 2', '201 3', '201 4']);
  });

  it('a unit may name 1,000 streams', async () => {
    await start();
    expect((await bulk(manyStreams(1_001))).json()).toMatchObject({ status: 413, streamsMax: 1_000, stored: false });
    expect((await bulk([...manyStreams(1_000), to('s0', 1)])).status).toBe(201);
  });

  it('many separate lookups take several turns and keep their order', async () => {
    await start();
    const answers = linesOf(await post([...manyStreams(2_100), to('s0', 1)]));
    expect(answers.filter(({ seq, status }, at) => seq === at + 1 && status === 201)).toHaveLength(2_101);
    expect(store.groups).toEqual([2_048, 53]);
  });

  it("headers count towards the broker's limit", async () => {
    sizes = { known: 4_096, taken: 8_000 };
    await start();
    for (const answer of await inEveryMode({ message: '', headers: { k: 'v'.repeat(8_000) } }))
      expect(answer).toMatchObject({ status: 413, brokerBytesMax: 8_000 });
  });

  it('names every invalid field at once, in every mode', async () => {
    await start();
    const bad = { stream: 'a b', type: 7, headers: { K: 'v' }, expectedVersion: -1, position: 0.5, version: 1 };
    for (const { status, errors } of await inEveryMode({ message: 'm', ...bad })) {
      expect(status).toBe(400);
      expect(errors.map(({ path }) => path.replace('line 1: ', '')).sort()).toEqual(Object.keys(bad).sort());
    }
    expect(await entries()).toEqual([]);
  });
});

test('pipelined requests keep their order while one with Rlog-Order waits for the disk', async () => {
  await start();
  const scheduled = jest.spyOn(node.scheduler, 'run');
  const fetched = eventually('both are scheduled', () => expect(scheduled).toHaveBeenCalledTimes(2));
  jest.spyOn(store, 'prefetch').mockReturnValueOnce(fetched);
  const head = 'POST /messages HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 15\r\n';
  const socket = await service.connect();
  socket.write(`${head}Rlog-Order: producer=p, request=1\r\n\r\n{"message":"a"}${head}\r\n{"message":"b"}`);
  await eventually('both are appended', () => expect(node.reader.position().head).toBe(2));
  socket.destroy();
  expect(await messages()).toEqual(['a', 'b']);
});

describe('a large request', () => {
  const CLIENT = { hasLeft: false, onLeave: () => undefined };
  const PARAMS = { writeConcern: 1, timeoutMs: null } as const;
  const ORDER = { producer: 'p', request: 1, after: 0, isFailStop: false, follows: null };
  const entriesOf = (length: number, first = 0) =>
    Array.from({ length }, (_, at) => ({ id: `id-${first + at}`, message: '' }));

  /** Five sections of 1,024 lines. Resolves with the outcome of each. */
  function appendSections(more = {}): Promise<string[]> {
    const sections = [0, 1, 2, 3, 4].map((at) => ({ at, entries: entriesOf(1_024, at * 1_024), ...PARAMS, ...more }));
    return new Promise((resolve, failed) => {
      const outcomes = new Map<number, string>();
      const onOutcome: UnitListener['onOutcome'] = (at, _, outcome) => {
        outcomes.set(at, 'problem' in outcome ? outcome.problem : outcome.outcome);
        if (outcomes.size === 5) resolve(sections.map((each) => outcomes.get(each.at) ?? ''));
      };
      node.append(sections, CLIENT, { onOutcome, failed });
    });
  }

  it.each([
    ['atomic', ''],
    ['atomic=false', '?atomic=false'],
  ])('%s: looks up a bounded number of ids per turn, and so does its retry', async (_, query) => {
    await start();
    const body = entriesOf(12_000).map((entry) => `${JSON.stringify(entry)}\n`);
    const turns: number[] = [];
    await countingTurns(async (turn) => {
      const seqOfId = store.seqOfId.bind(store);
      store.seqOfId = (id) => {
        turns.push(turn());
        return seqOfId(id);
      };
      for (const _attempt of [1, 2])
        await service.ask({ method: 'POST', path: `/messages${query}`, headers: NDJSON, body: body.join('') });
    });
    expect(node.reader.position().head).toBe(12_000);
    expect(mostInOneTurn(turns)).toBeLessThanOrEqual(6_144);
  });

  it('that is atomic keeps its position, its request id and its single write', async () => {
    await start();
    const all = appendUnit(node, { entries: entriesOf(5_000), ...PARAMS, requestId: 'large' }, CLIENT);
    const next = appendUnit(node, { id: null, message: '', ...PARAMS }, CLIENT);
    expect([await all, await next]).toMatchObject([{ first: 1, seq: 5_000 }, { seq: 5_001 }]);
    expect(store.groups).toEqual([5_000, 1]);
    expect(node.history(5_000)?.requestId).toBe('large');
  });

  it('that is atomic is dropped when its client leaves', async () => {
    await start();
    let leave = (): void => undefined;
    const client = { hasLeft: false, onLeave: (listener) => (leave = listener) };
    const all = appendUnit(node, { entries: entriesOf(5_000), ...PARAMS }, client);
    leave();
    await all;
    expect(await appendUnit(node, { id: null, message: '', ...PARAMS }, CLIENT)).toMatchObject({ seq: 1 });
  });

  it('with atomic=false lets other appends pass', async () => {
    await start();
    const lines = appendSections();
    expect(await appendUnit(node, { id: null, message: '', ...PARAMS }, CLIENT)).toMatchObject({ seq: 4_097 });
    await lines;
  });

  it('does not hold back the deliveries of a queue while it waits in a backlog', async () => {
    await start();
    const message = 'x'.repeat(2 ** 21);
    const backlog = [1, 2, 3].map(() => appendUnit(node, { id: null, message, ...PARAMS }, CLIENT));
    for (let count = 0; count < 100; count += 1)
      await new Promise((pass) => {
        const client = { ...CLIENT, turn: { isLost: () => false, pass } };
        void appendUnit(node, { id: null, message: '', ...PARAMS }, client);
      });
    expect(await Promise.all(backlog)).toMatchObject([{ seq: 1 }, { seq: 102 }, { seq: 103 }]);
  });

  it('passes another that waits for a size trial', async () => {
    sizes = { known: 16_384, taken: 100_000 };
    await start();
    const trial = new Promise<() => void>((begun) => sizeTrial.mockImplementationOnce(() => new Promise(begun)));
    const waiting = post([...entriesOf(1_500), 'x'.repeat(50_000)]);
    const endTrial = await trial;
    expect(linesOf(await post(entriesOf(1_500, 1_500)))[0]).toMatchObject({ seq: 1 });
    endTrial();
    expect(linesOf(await waiting)[0]).toMatchObject({ seq: 1_501 });
  });

  it('that is an ordered retry reads its first records before its last ids are looked up', async () => {
    await start();
    await appendSections();
    const [reads, lookups] = [jest.spyOn(store, 'read'), jest.spyOn(store, 'seqOfId')];
    await new Promise<void>((resolve, failed) => {
      const runs = [0, 1_024, 2_048].map((at) => ({ at, entries: entriesOf(1_024, at), ...PARAMS, order: ORDER }));
      node.append(runs, CLIENT, { onOutcome: (at) => at === 3_071 && resolve(), failed });
    });
    const last = lookups.mock.calls.findIndex(([id]) => id === 'id-3071');
    expect(reads.mock.invocationCallOrder[0]).toBeLessThan(lookups.mock.invocationCallOrder[last]);
  });

  it('with Rlog-Order is not overtaken by its successor', async () => {
    await start();
    const lines = appendSections({ order: ORDER });
    const order = { ...ORDER, request: 2, after: 1 };
    expect(await appendUnit(node, { id: null, message: '', ...PARAMS, order }, CLIENT)).toMatchObject({ seq: 5_121 });
    await lines;
  });

  it.each([
    ['out-of-order', { order: ORDER }],
    ['storage', {}],
  ])('appends nothing after lines that a failed write has removed: %s', async (problem, more) => {
    await start();
    store.failNext = true;
    const outcomes = await appendSections(more);
    expect(outcomes).not.toContain('acknowledged');
    expect(outcomes.at(-1)).toBe(problem);
  });

  it('is not needed to fill a turn: a burst of long messages takes several, in order', async () => {
    await start();
    const turns: number[] = [];
    const outcomes = await countingTurns((turn) => {
      store.seqOfId = () => {
        turns.push(turn());
        return null;
      };
      const message = 'x'.repeat(2 ** 20);
      return Promise.all(entriesOf(6).map(({ id }) => appendUnit(node, { id, message, ...PARAMS }, CLIENT)));
    });
    expect(outcomes).toMatchObject([1, 2, 3, 4, 5, 6].map((seq) => ({ seq })));
    expect(mostInOneTurn(turns)).toBe(2);
  });
});
