/** Appends through the client, to the real HTTP adapter of a master that does as the test says. */
import { getEventListeners } from 'node:events';
import { type ClientOptions, RlogClient } from '#client/client';
import { AbortedError, RefusedError, TimeoutError, UnreachableError } from '#client/errors';
import { createSecondaryApp } from '#secondary/http/app';
import { eventually } from '#tests/support/eventually';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService, LogLines } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 'all', messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 22 } as const;
const REFUSED = {
  outcome: 'refused',
  problem: 'no-quorum',
  detail: 'too few nodes are alive',
  retryAfterS: 1,
  quorum: { required: 2, alive: 1 },
  missing: [],
} as const;

let master: FakeMaster;
let service: HttpService;
/** Paths of the requests. */
let asked: string[];
/** Takes the answer away from so many requests. */
let lost: number;

beforeEach(async () => {
  master = new FakeMaster();
  // The lines of an answer are read from the log.
  master.reader.messageOf = (seq) => texts()[seq - 1] ?? '';
  service = await serveMaster(master, LIMITS);
  asked = [];
  lost = 0;
});
afterEach(() => service.stop());

const spied: typeof fetch = async (url, init) => {
  // On a busy machine, the client also probes the node.
  if (String(url).endsWith('/livez')) return fetch(url, init);
  asked.push(String(url).replace(/^http:..[^/]*/, ''));
  const response = await fetch(url, init);
  if (lost === 0) return response;
  lost -= 1;
  await response.text();
  throw new TypeError('fetch failed', { cause: new Error('other side closed') });
};

const connect = (options: Partial<ClientOptions> = {}) =>
  new RlogClient({ urls: [service.url], fetch: spied, ...options });

const texts = () => master.requests.map(({ message }) => message);

/** The error of a call that is to fail. */
const errorOf = (call: Promise<unknown>): Promise<unknown> =>
  call.then(
    () => null,
    (error: unknown) => error,
  );

describe('an append', () => {
  it('gives the receipt of its entry', async () => {
    const receipt = await connect().append('hello', { id: 'a', w: 1 });
    expect(receipt).toMatchObject({ seq: 1, message: 'hello', w: 1, acks: ['master'] });
    expect(receipt).not.toHaveProperty('status');
    expect(asked).toEqual(['/messages?atomic=false&w=1']);
  });

  it('shares its request with those that are made at the same time, in the order of the calls', async () => {
    const log = connect();
    const messages = Array.from({ length: 64 }, (_, at) => `m${at}`);
    const receipts = await Promise.all(messages.map((message) => log.append(message)));
    expect(texts()).toEqual(messages);
    expect(receipts.map(({ message }) => message)).toEqual(messages);
    expect(asked).toHaveLength(1);
  });

  it('listens once to a signal that many share', async () => {
    const { signal } = new AbortController();
    const receipts = Array.from({ length: 20 }, () => connect().append('hello', { signal }));
    expect(getEventListeners(signal, 'abort')).toHaveLength(1);
    expect(await Promise.all(receipts)).toHaveLength(20);
  });

  it('leaves messages that are large together to the next requests', async () => {
    const log = connect();
    const messages = ['a', 'b'].map((letter) => letter.repeat(600_000));
    await Promise.all(messages.map((message) => log.append(message)));
    expect(texts()).toEqual(messages);
    expect(asked).toHaveLength(2);
  });

  it('whose entry was trimmed since is done, and held by nobody', async () => {
    master.onAppend = async () => ({ outcome: 'trimmed', seq: 7, id: 'a', compared: true });
    expect(await connect().append('a', { id: 'a' })).toMatchObject({ seq: 7, id: 'a', trimmed: true, acks: [] });
  });

  it('is refused alone', async () => {
    master.onAppend = async (request) =>
      request.id === 'taken' ? { outcome: 'id-conflict', seq: 7 } : master.acknowledge(request);
    const log = connect();
    const calls = ['a', 'taken', 'c'].map((id) => log.append(id, { id }));
    const [a, taken, c] = await Promise.allSettled(calls);
    expect([a?.status, c?.status, asked.length]).toEqual(['fulfilled', 'fulfilled', 1]);
    expect(taken).toMatchObject({ reason: { kind: 'id-conflict', status: 409, stored: false, problem: { seq: 7 } } });
  });

  it('that waits for an absent node holds up no later one', async () => {
    master.onAppend = (request) =>
      request.writeConcern === 3 ? new Promise(() => undefined) : Promise.resolve(master.acknowledge(request));
    const log = connect();
    const leave = new AbortController();
    const waiting = errorOf(log.append('a', { w: 3, signal: leave.signal }));
    expect(await log.append('b', { w: 1 })).toMatchObject({ seq: 1 });
    expect(texts()).toEqual(['a', 'b']);
    leave.abort(new Error('enough'));
    const error = await waiting;
    expect(error).toBeInstanceOf(AbortedError);
    expect(error).toMatchObject({ stored: 'unknown', cause: { message: 'enough' } });
  });

  it('that was aborted before it left is never sent', async () => {
    const error = await errorOf(connect().append('a', { signal: AbortSignal.abort() }));
    expect(error).toMatchObject({ name: 'AbortedError', stored: false });
    expect(asked).toEqual([]);
  });

  it('is repeated with its id when the answer is lost', async () => {
    lost = 1;
    await connect().append('a');
    const [first, second] = master.requests;
    expect([asked.length, second?.id]).toEqual([2, first?.id]);
    expect(first?.id).toMatch(/^c_/);
  });

  it('says that nothing is stored when it was refused', async () => {
    master.onAppend = async () => REFUSED;
    const error = await errorOf(connect({ retryMs: 0 }).append('a'));
    expect(error).toBeInstanceOf(RefusedError);
    expect(error).toMatchObject({ kind: 'no-quorum', stored: false });
  });

  it('that was refused after a lost answer may be stored', async () => {
    lost = 1;
    master.onAppend = async (request) => (master.requests.length === 1 ? master.acknowledge(request) : REFUSED);
    expect(await errorOf(connect({ retryMs: 500 }).append('a'))).toMatchObject({
      kind: 'no-quorum',
      stored: 'unknown',
    });
  });

  it('that a replaced master refuses after a lost answer may be stored, whatever head that master has', async () => {
    lost = 1;
    master.onAppend = async (request) =>
      master.requests.length === 1 ? master.acknowledge(request) : { outcome: 'wrong-expected-seq', head: 2 };
    const error = await errorOf(connect().append('a', { expectedSeq: 0 }));
    expect(error).toMatchObject({ kind: 'wrong-expected-seq', stored: 'unknown' });
  });

  it('whose time passes is stored, and says where', async () => {
    master.onAppend = async ({ timeoutMs }) => {
      expect(timeoutMs).toBeLessThanOrEqual(60_000);
      const [seq, id, w, acks] = [4, 'a', 2, ['master']];
      return { outcome: 'unresolved', problem: 'write-concern-timeout', seq, id, w, acks, stored: true };
    };
    const error = await errorOf(connect({ retryMs: 0 }).append('a', { timeoutMs: 60_000 }));
    expect(error).toBeInstanceOf(TimeoutError);
    expect(error).toMatchObject({ stored: true, problem: { seq: 4, acks: ['master'] } });
  });

  it('finds its way from a secondary, and remembers it', async () => {
    const secondary = new FakeSecondary();
    secondary.master = service.url;
    const other = await HttpService.start(({ stopping }) =>
      createSecondaryApp({
        secondary,
        logger: new LogLines().logger,
        stopping,
        settings: { faultInjection: false, http: { bodyBytesMax: 1024 } },
      }),
    );
    const log = connect({ urls: [other.url] });
    await log.append('a');
    expect(asked).toHaveLength(2);
    await log.append('b');
    expect(asked).toHaveLength(3);
    await other.stop();
  });

  it('goes to the next node when one is down; when all are, nothing is stored', async () => {
    const gone = await serveMaster(new FakeMaster(), LIMITS);
    await gone.stop();
    expect(await connect({ urls: [gone.url, service.url], retryMs: 0 }).append('a')).toMatchObject({ seq: 1 });
    const error = await errorOf(connect({ urls: [gone.url], retryMs: 0 }).append('a'));
    expect(error).toBeInstanceOf(UnreachableError);
    expect(error).toMatchObject({ stored: false, message: expect.stringContaining('ECONNREFUSED') });
    const bad = errorOf(connect({ urls: ['http://127.0.0.1:1'], retryMs: 0 }).append('a'));
    expect(await bad).toMatchObject({ name: 'UnreachableError', stored: false });
  });
});

it('a bulk append is one request, and each line has an id', async () => {
  const receipt = await connect().appendMany(['a', { message: 'b', id: 'b' }], { w: 1 });
  expect(receipt).toMatchObject({
    first: 1,
    last: 2,
    count: 2,
    id: 'b',
    epoch: master.reader.entry(2).epoch,
    repeated: false,
  });
  expect(asked).toEqual(['/messages?w=1']);
});

it('a browser, which hides where a redirection leads, follows it and asks there with the token', async () => {
  const seen: string[] = [];
  const browser: typeof fetch = async (url, { redirect, headers } = {}) => {
    seen.push(`${url} ${redirect}`);
    const isMaster = String(url).startsWith('http://m');
    const to = isMaster ? url : String(url).replace('http://s', 'http://m');
    const hidden = { type: 'opaqueredirect', status: 0, ok: false, headers: new Headers(), url, body: null };
    if (!isMaster && redirect === 'manual') return hidden as unknown as Response;
    const { Authorization } = headers as Record<string, string>;
    const isLetIn = isMaster && Authorization === 'Bearer t';
    const answer = new Response(isLetIn ? '[]' : '{}', { status: isLetIn ? 200 : 401 });
    return Object.defineProperty(answer, 'url', { value: String(to) });
  };
  const log = new RlogClient({ urls: ['http://s'], token: 't', fetch: browser });
  expect([await log.members(), await log.members()]).toEqual([[], []]);
  const [asked, followed, there] = ['http://s/members manual', 'http://s/members follow', 'http://m/members manual'];
  expect(seen).toEqual([asked, followed, there, there]);
});

it('a client whose caller has gone hangs up', async () => {
  let isGone = false;
  master.onAppend = (_, client) => {
    client.onLeave(() => {
      isGone = true;
    });
    return new Promise(() => undefined);
  };
  const leave = new AbortController();
  const call = errorOf(connect().append('a', { signal: leave.signal }));
  await eventually('it is there', () => expect(texts()).toEqual(['a']));
  leave.abort();
  await call;
  await eventually('the connection is closed', () => expect(isGone).toBe(true));
});
