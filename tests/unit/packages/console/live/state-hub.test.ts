import { type Port, StateHub, type Subscription } from '#console/live/state-hub';
import type { StateUpdate } from '#console/live/state-stream';
import { eventually } from '#tests/support/eventually';
import { secondaryReport } from './reports';

const BASE_URL = 'http://node/';

/** A tab of the browser. */
class Tab implements Port {
  readonly told: StateUpdate[] = [];
  onmessage: Port['onmessage'] = null;
  postMessage(told: StateUpdate): void {
    this.told.push(told);
  }
  ask(asked: Subscription): void {
    this.onmessage?.({ data: asked });
  }
}

/** A stream that the node sends. */
class Sent {
  private controller: ReadableStreamDefaultController<Uint8Array> | null = null;
  readonly body = new ReadableStream<Uint8Array>({
    start: (controller) => {
      this.controller = controller;
    },
  });

  constructor(
    readonly token: string | undefined,
    readonly signal: AbortSignal | null | undefined,
  ) {}

  send(text: string): void {
    this.controller?.enqueue(new TextEncoder().encode(text));
  }

  end(): void {
    this.controller?.close();
  }
}

let streams: Sent[];
let answer: (stream: Sent) => Response;
let hub: StateHub;
let tabs: Tab[];

beforeEach(() => {
  streams = [];
  answer = ({ body }) => new Response(body);
  jest.spyOn(globalThis, 'fetch').mockImplementation(async (_, init) => {
    const { Authorization: token } = (init?.headers ?? {}) as Record<string, string>;
    const stream = new Sent(token, init?.signal);
    streams.push(stream);
    return answer(stream);
  });
  hub = new StateHub();
  tabs = [new Tab(), new Tab(), new Tab()];
  for (const tab of tabs) hub.connect(tab);
});
afterEach(() => {
  for (const tab of tabs) tab.ask(null);
  jest.restoreAllMocks();
});

const event = (applied: number) =>
  `data: ${JSON.stringify({ from: 'a', nodes: { a: secondaryReport('a', { applied }) } })}\n\n`;
const appliedIn = ({ told }: Tab) => told.map(({ state }) => state?.nodes.a?.report.applied);

test('tabs with one token share a stream, and a later one is told at once', async () => {
  tabs[0]?.ask({ baseUrl: BASE_URL, token: 'x' });
  tabs[1]?.ask({ baseUrl: BASE_URL, token: 'x' });
  await eventually('a stream', () => expect(streams).toHaveLength(1));
  // An event may come in pieces.
  const text = event(1);
  streams[0]?.send(text.slice(0, 30));
  streams[0]?.send(`${text.slice(30)}:\n\n`);
  await eventually('both are told', () => expect(tabs.slice(0, 2).map(appliedIn)).toEqual([[1], [1]]));
  tabs[2]?.ask({ baseUrl: BASE_URL, token: 'x' });
  expect(tabs.map(appliedIn)).toEqual([[1], [1], [1]]);
  expect(streams.map(({ token }) => token)).toEqual(['Bearer x']);
});

test('the stream ends with the last tab that asks for it', async () => {
  for (const tab of tabs) tab.ask({ baseUrl: BASE_URL, token: null });
  await eventually('a stream', () => expect(streams).toHaveLength(1));
  for (const tab of tabs.slice(1)) tab.ask(null);
  expect(streams[0]?.signal?.aborted).toBe(false);
  tabs[0]?.ask(null);
  expect(streams[0]?.signal?.aborted).toBe(true);
});

test('a node that ends a stream in order is asked again before anybody is told', async () => {
  tabs[0]?.ask({ baseUrl: BASE_URL, token: null });
  await eventually('a stream', () => expect(streams).toHaveLength(1));
  streams[0]?.send(event(1));
  await eventually('told', () => expect(tabs[0]?.told).toHaveLength(1));
  streams[0]?.end();
  await eventually('another stream', () => expect(streams).toHaveLength(2));
  streams[1]?.send(event(2));
  await eventually('told again', () => expect(appliedIn(tabs[0] as Tab)).toEqual([1, 2]));
});

test('a new stream knows nothing of the nodes of the stream before it', async () => {
  tabs[0]?.ask({ baseUrl: BASE_URL, token: null });
  await eventually('a stream', () => expect(streams).toHaveLength(1));
  streams[0]?.send(`data: ${JSON.stringify({ from: 'a', nodes: { dead: secondaryReport('dead') } })}\n\n`);
  streams[0]?.end();
  await eventually('another stream', () => expect(streams).toHaveLength(2));
  streams[1]?.send(event(2));
  await eventually('told again', () => expect(Object.keys(tabs[0]?.told[1]?.state.nodes)).toEqual(['a']));
});

test('a refused token is tried again, because the node may come to accept it', async () => {
  answer = () => Response.json({ detail: 'send the header' }, { status: 401 });
  tabs[0]?.ask({ baseUrl: BASE_URL, token: 'x' });
  const refusal = { kind: 'token', message: 'The token is no longer accepted.' };
  await eventually('refused', () => expect(tabs[0]?.told[0]).toEqual({ state: null, refusal }));
  answer = (stream) => {
    stream.send(event(3));
    return new Response(stream.body);
  };
  await eventually('it is accepted', () => expect(appliedIn(tabs[0] as Tab).at(-1)).toBe(3));
});

test('a stored token that cannot be sent is refused, and is not taken for a failure of the node', async () => {
  tabs[0]?.ask({ baseUrl: BASE_URL, token: '“x”' });
  await eventually('refused', () => expect(tabs[0]?.told[0]?.refusal?.kind).toBe('token'));
  expect(streams).toEqual([]);
});

test('a node that is gone is tried again', async () => {
  answer = () => {
    throw new TypeError('failed to fetch');
  };
  tabs[0]?.ask({ baseUrl: BASE_URL, token: null });
  await eventually('told', () => expect(tabs[0]?.told[0]?.refusal?.kind).toBe('unreachable'));
  answer = ({ body }) => new Response(body);
  await eventually('another try', () => expect(streams.length).toBeGreaterThan(1));
  streams.at(-1)?.send(event(3));
  await eventually('it is back', () => expect(appliedIn(tabs[0] as Tab).at(-1)).toBe(3));
});
