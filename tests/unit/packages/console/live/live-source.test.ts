import { LiveSource } from '#console/live/live-source';
import type { StateUpdate } from '#console/live/state-stream';
import { type AppendRequest, Refusal } from '#console/model/source';
import type { ClusterView } from '#console/model/view';
import { knownState } from './reports';

const APPEND: AppendRequest = { message: 'm', w: 'all', timeoutMs: null, id: 'a', expectedSeq: null };
const BASE_URL = 'http://node/console/';

type Answered = readonly [status: number, body: unknown];

/** The page around the source: its worker, its storage, and the node's answers by path. */
class Page {
  readonly asked: { readonly url: string; readonly init: RequestInit }[] = [];
  readonly posted: unknown[] = [];
  readonly stored = new Map<string, string>();
  readonly views: (ClusterView | null)[] = [];
  readonly refusals: (Refusal | null)[] = [];
  readonly source: LiveSource;
  answers: (path: string) => Answered | Promise<Answered> = () => [404, { detail: 'nothing' }];
  readonly port = {
    onmessage: null as ((event: { data: StateUpdate }) => void) | null,
    postMessage: (asked: unknown) => this.posted.push(asked),
  };

  constructor() {
    const tokens = {
      getItem: (key: string) => this.stored.get(key) ?? null,
      setItem: (key: string, value: string) => void this.stored.set(key, value),
      removeItem: (key: string) => void this.stored.delete(key),
    };
    const connect = () => this.port as unknown as MessagePort;
    this.source = new LiveSource({ baseUrl: BASE_URL, connect, tokens });
    jest.spyOn(globalThis, 'fetch').mockImplementation(async (url, init = {}) => {
      this.asked.push({ url: String(url), init });
      init.signal?.throwIfAborted();
      const [status, body] = await this.answers(String(url).slice(BASE_URL.length - 1));
      return Response.json(body, { status });
    });
  }

  watch(): () => void {
    return this.source.subscribe((view, refusal) => {
      this.views.push(view);
      this.refusals.push(refusal);
    });
  }

  tell(told: Partial<StateUpdate>): void {
    this.port.onmessage?.({ data: { state: null, refusal: null, ...told } });
  }
}

let page: Page;
let unsubscribe: () => void;
const seen = Object.assign(new EventTarget(), { visibilityState: 'visible' });

beforeEach(() => {
  seen.visibilityState = 'visible';
  Object.assign(globalThis, { document: seen, window: new EventTarget() });
  page = new Page();
  unsubscribe = page.watch();
});
afterEach(() => {
  unsubscribe();
  jest.restoreAllMocks();
});

test('the state is asked for while somebody looks at the page', () => {
  const asks = { baseUrl: BASE_URL, token: null };
  expect(page.posted).toEqual([asks]);
  seen.visibilityState = 'hidden';
  seen.dispatchEvent(new Event('visibilitychange'));
  seen.visibilityState = 'visible';
  seen.dispatchEvent(new Event('visibilitychange'));
  unsubscribe();
  expect(page.posted).toEqual([asks, null, asks, null]);
});

test('a view that nobody looked at does not grow older than what was told', async () => {
  jest.useFakeTimers();
  unsubscribe();
  unsubscribe = page.watch();
  page.tell({ state: knownState() });
  await jest.advanceTimersByTimeAsync(2_000);
  const seenAt = page.views.at(-1)?.atMs;
  expect(seenAt).toBe(Date.now());
  seen.visibilityState = 'hidden';
  seen.dispatchEvent(new Event('visibilitychange'));
  await jest.advanceTimersByTimeAsync(60_000);
  expect(page.views.at(-1)?.atMs).toBe(seenAt);
  jest.useRealTimers();
});

test('whoever subscribes later is told at once', () => {
  page.tell({ state: knownState() });
  const views: (ClusterView | null)[] = [];
  page.source.subscribe((view) => views.push(view))();
  expect(views).toMatchObject([{ master: 'master', servedBy: 'secondary-1' }]);
});

test('a token that the user gives is kept for the tab, and sent with everything', async () => {
  page.tell({ refusal: { kind: 'token', message: 'send a token' } });
  expect([page.views.at(-1), page.refusals.at(-1)?.kind]).toEqual([null, 'token']);
  page.answers = () => [200, {}];
  await page.source.useToken('secret');
  expect(page.posted.at(-1)).toEqual({ baseUrl: BASE_URL, token: 'secret' });
  expect([...page.stored.values()]).toEqual(['secret']);
  page.answers = () => [200, []];
  await page.source.entries('secondary-2', 1, 10);
  expect(page.asked.at(-1)?.init.headers).toMatchObject({ Authorization: 'Bearer secret' });
});

test.each([
  ['a typo', 'secrte', 'does not accept it'],
  ['curly quotes', '“secret”', '“ (U+201C)'],
  ['an en dash', 'se–cret', '– (U+2013)'],
])('a token with %s is refused, and the token that worked stays until the user signs out', async (_, token, why) => {
  page.answers = () => [200, {}];
  await page.source.useToken('secret');
  page.answers = () => [401, { detail: 'send the header "Authorization: Bearer <token>"' }];
  const refusal = { kind: 'token', message: expect.stringContaining(why) };
  await expect(page.source.useToken(token)).rejects.toMatchObject(refusal);
  expect([[...page.stored.values()], page.posted.at(-1).token]).toEqual([['secret'], 'secret']);
  await page.source.useToken(null);
  expect([page.stored.size, page.posted.at(-1).token, page.source.hasToken]).toEqual([0, null, false]);
});

test('what is for another node goes through the one that serves the page', async () => {
  page.tell({ state: knownState() });
  const entry = { seq: 1, epoch: 1, id: 'a', ts: '1970-01-01T00:00:01.000Z', message: 'm' };
  page.answers = () => [200, [entry]];
  expect(await page.source.entries('secondary-1', 1, 10)).toEqual([{ ...entry, ts: 1_000 }]);
  await page.source.entries('secondary-2', 5, 10);
  await page.source.whatIf(['master', 'secondary-1']);
  await page.source.setFaults('secondary-2', { paused: true });
  await page.source.stop('secondary-2');
  expect(page.asked.map(({ url, init }) => `${init.method} ${url.slice(BASE_URL.length)}`)).toEqual([
    'GET messages?from=1&limit=10',
    'GET nodes/secondary-2/messages?from=5&limit=10',
    'GET nodes/master/members/what-if?lose=master,secondary-1',
    'PUT nodes/secondary-2/faults',
    'POST nodes/secondary-2/stop',
  ]);
});

test('a refusal has the words of the node, and the history of an old entry is null', async () => {
  page.tell({ state: knownState() });
  page.answers = (path) => (path.endsWith('history') ? [404, { detail: 'gone' }] : [403, { detail: 'not permitted' }]);
  expect(await page.source.history(1)).toBeNull();
  await expect(page.source.stop('master')).rejects.toMatchObject({ message: 'not permitted', kind: 'token' });
  page.answers = () => [400, { detail: 'delayMs: must be a number' }];
  await expect(page.source.setFaults('master', {})).rejects.toEqual(new Refusal('delayMs: must be a number'));
});

describe('an append', () => {
  const receipt = { seq: 5, w: 3, acks: ['master', 'secondary-1', 'secondary-2'] };
  const taken = jest.fn();
  const append = (request: Partial<AppendRequest> = {}, signal = new AbortController().signal) =>
    page.source.append({ ...APPEND, ...request }, signal, { onReceipt: taken });

  beforeEach(() => page.tell({ state: knownState() }));

  test.each<[status: number, body: object, outcome: object]>([
    [201, receipt, { status: 'acknowledged', ...receipt }],
    [200, { seq: 5, trimmed: true }, { status: 'acknowledged', repeated: true, w: null, acks: [] }],
    [200, receipt, { status: 'acknowledged', repeated: true }],
    [
      503,
      { type: '/problems/no-quorum', detail: 'read-only', stored: false },
      { status: 'refused', stored: false, detail: 'read-only', isFinal: false },
    ],
    [400, { type: '/problems/invalid-request', stored: false }, { status: 'refused', isFinal: true }],
    [
      503,
      { type: '/problems/no-master', stored: 'unknown', appended: false },
      { status: 'refused', stored: 'unknown' },
    ],
    [429, { error: 'said by a proxy' }, { status: 'refused', stored: 'unknown' }],
    [504, { detail: 'late', stored: true, seq: 5 }, { status: 'timeout', stored: true, seq: 5 }],
    [503, { detail: 'deposed', stored: 'unknown', seq: 5 }, { status: 'unknown', stored: 'unknown', seq: 5 }],
  ])('that is answered with %i', async (status, body, outcome) => {
    page.answers = () => [status, body];
    expect(await append({ timeoutMs: 100 })).toMatchObject(outcome);
    const { url, init } = page.asked[0] ?? {};
    expect([url, JSON.parse(String(init?.body))]).toEqual([
      `${BASE_URL}nodes/master/messages`,
      { message: 'm', w: 'all', timeoutMs: 100, id: 'a' },
    ]);
  });

  test('without an answer may be stored, and one that needs a token is refused', async () => {
    page.answers = () => Promise.reject(new TypeError('failed to fetch'));
    expect(await append()).toMatchObject({ status: 'unknown', stored: 'unknown' });
    page.answers = () => [401, { detail: 'send a token' }];
    await expect(append()).rejects.toMatchObject({ kind: 'token' });
  });

  test('waits without a connection of its own while two others have one', async () => {
    jest.useFakeTimers({ advanceTimers: true });
    const blocked = new AbortController();
    const never = new Promise<Answered>((_, reject) => {
      blocked.signal.addEventListener('abort', () => reject(blocked.signal.reason as Error));
    });
    page.answers = () => never;
    const held = [append({ id: 'one' }, blocked.signal), append({ id: 'two' }, blocked.signal)];
    let holders = 1;
    page.answers = (path) => {
      const acks = receipt.acks.slice(0, holders);
      if (!path.includes('/replication')) return [504, { seq: 7, w: 3, acks, stored: true, detail: 'late' }];
      holders += 1;
      return holders < 3 ? [504, { seq: 7, w: 3, acks, stored: true, detail: 'late' }] : [200, { ...receipt, seq: 7 }];
    };
    const third = append({ id: 'three' });
    await jest.advanceTimersByTimeAsync(3_000);
    expect(await third).toMatchObject({ status: 'acknowledged', seq: 7 });
    expect(taken).toHaveBeenLastCalledWith(expect.objectContaining({ seq: 7, w: 3, acks: ['master'] }));
    const own = page.asked.slice(2).map(({ url }) => url.slice(BASE_URL.length));
    const poll = 'nodes/master/messages/7/replication?w=all&timeoutMs=0';
    expect(own).toEqual(['nodes/master/messages', poll, poll]);
    blocked.abort();
    expect((await Promise.all(held)).map(({ status }) => status)).toEqual(['unknown', 'unknown']);
    jest.useRealTimers();
  });

  /** Returns the outcome of an append that has to poll, because two others hold their connections. */
  async function polled(answers: Page['answers']) {
    let release: (answer: Answered) => void = () => undefined;
    const released = new Promise<Answered>((resolve) => {
      release = resolve;
    });
    page.answers = () => released;
    const held = [append({ id: 'one' }), append({ id: 'two' })];
    page.answers = answers;
    jest.useFakeTimers({ advanceTimers: true });
    const [outcome] = await Promise.all([append({ id: 'a&b' }), jest.advanceTimersByTimeAsync(3_000)]);
    jest.useRealTimers();
    release([201, receipt]);
    await Promise.all(held);
    return outcome;
  }

  test('that polls is not acknowledged for another entry that a failover has put at its seq', async () => {
    const outcome = await polled((path) => {
      if (!path.includes('/replication')) return [504, { seq: 7, id: 'a&b', w: 3, acks: ['master'], stored: true }];
      const holds = new URL(path, BASE_URL).searchParams.get('holds');
      return holds === '7::a&b' ? [409, { detail: 'the log went on without it' }] : [200, { ...receipt, seq: 7 }];
    });
    expect(outcome).toMatchObject({ status: 'unknown', detail: 'the log went on without it' });
  });

  test.each([
    ['finds no master', () => [503, { type: '/problems/no-master', stored: false }]],
    ['is refused its token', () => [401, { stored: false }]],
    ['gets no answer', () => Promise.reject(new TypeError('failed to fetch'))],
  ])('whose poll %s is unknown, and keeps its seq', async (_, poll) => {
    const timedOut = [504, { seq: 7, w: 3, acks: ['master'], stored: true }];
    const outcome = await polled((path) => (path.includes('/replication') ? poll() : timedOut));
    expect(outcome).toMatchObject({ status: 'unknown', stored: 'unknown', seq: 7 });
  });

  test('does not poll after a 504 that no node has sent', async () => {
    expect(await polled(() => [504, null])).toMatchObject({ status: 'unknown', detail: 'The node answered 504.' });
  });
});

test('an append carries its stream, type and expected version, and may leave w to the master', async () => {
  const page = new Page();
  const request = { ...APPEND, w: null, stream: 'orders', type: 'paid', expectedVersion: 0 };
  const append = () => page.source.append(request, new AbortController().signal, {});
  page.answers = () => [201, { seq: 5, version: 1, w: 2, acks: [] }];
  expect(await append()).toMatchObject({ status: 'acknowledged', version: 1 });
  const body = { message: 'm', id: 'a', stream: 'orders', type: 'paid', expectedVersion: 0 };
  expect(JSON.parse(String(page.asked[0]?.init.body))).toEqual(body);

  page.answers = () => [409, { type: '/problems/wrong-expected-version', version: 3, seq: 9, stored: false }];
  expect(await append()).toMatchObject({
    status: 'refused',
    seq: null,
    isFinal: true,
    detail: 'Version conflict: stream "orders" is at version 3, but you expected 0.',
  });
});
