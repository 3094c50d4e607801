import { SpanStatusCode, trace } from '@opentelemetry/api';
import pino from 'pino';
import type { MasterBrokerEvents, MasterBrokerOptions } from '#master/broker/master-broker';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import type { AppendRequest } from '#master/core/append';
import type { MasterTracing } from '#master/tracing';
import { requestsIn } from '#node/tracing/headers';
import { entryRecord } from '#protocol/record';
import { MemoryLogStore } from '#storage/memory';
import { appendUnit } from '#tests/support/append-unit';
import { RecordingTracer } from '#tests/support/fakes/tracer';

/** What the last node that was made traces with; null: nothing. */
let tracing: MasterTracing | null = null;

jest.mock('#master/broker/master-broker', () => ({
  /** A broker that confirms everything and brings nothing. */
  MasterBroker: class {
    constructor(
      options: MasterBrokerOptions,
      private readonly events: MasterBrokerEvents,
    ) {
      tracing = options.tracing as MasterTracing | null;
    }
    start(): void {
      this.events.up({ freshBroker: true });
    }
    readonly sizes = { limit: { knownBytes: Number.MAX_SAFE_INTEGER, isKnown: () => true } };
    readonly warnings = [];
    status = () => ({ dropped: 0, malformed: 0 });
    close = async (): Promise<void> => undefined;
    publishEntries = async (): Promise<void> => undefined;
    declareLog = async (): Promise<boolean> => true;
    ensureMember = async (): Promise<void> => undefined;
    sendControl = (): void => undefined;
    sendTo = (): void => undefined;
  },
}));

const TRACE = '4bf92f3577b34da6a3ce929d0e0e4736';
const CALLER = {
  hasLeft: false,
  onLeave: () => undefined,
  traceHeaders: { traceparent: `00-${TRACE}-00f067aa0ba902b7-01`, tracestate: 'vendor=1' },
};
const APPEND: AppendRequest = { message: 'text', id: null, writeConcern: 1, timeoutMs: null, requestId: 'mine' };

let node: MasterNode;
let lines: Record<string, unknown>[];

/** A master alone, which leads. */
async function reign(level: string): Promise<void> {
  lines = [];
  const logger = pino({ level }, { write: (line) => lines.push(JSON.parse(line)) });
  const fail = (error: unknown): never => {
    throw error;
  };
  const settings = readMasterSettings({});
  node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
  node.start('http://localhost:8000');
  await until(() => node.readiness().ready);
}

async function until(condition: () => boolean): Promise<void> {
  const endsAt = performance.now() + 30_000;
  while (!condition()) {
    if (performance.now() > endsAt) throw new Error(`still not so: ${condition}`);
    await new Promise(setImmediate);
  }
}

/** The first entry of the log, as a batch carries it. */
const FIRST = entryRecord(1, { seq: 1, epoch: 1, id: 'r-1', ts: '2026-01-01T00:00:00.000Z', message: 'text' });
const HEADER = {
  type: 'entries',
  epoch: 1,
  reign: 'r',
  log: 'l',
  prevIndex: 0,
  prevEpoch: 0,
  prevReign: '',
  commit: 0,
} as const;

afterEach(async () => {
  await node.stop();
  trace.disable();
});

describe('with an SDK', () => {
  let tracer: RecordingTracer;
  beforeEach(async () => {
    tracer = new RecordingTracer();
    trace.setGlobalTracerProvider(tracer);
    await reign('info');
  });

  test('an append is a span of the trace of its caller, and so are its store and its publish', async () => {
    await appendUnit(node, APPEND, CALLER);
    tracing?.observe({ type: 'flush' }, [{ do: 'publish', publish: { id: 9, records: [FIRST] }, header: HEADER }]);
    tracing?.observe({ type: 'confirmed', publish: 9 }, []);
    const [append] = tracer.named('append');
    expect(append).toMatchObject({ parent: { traceId: TRACE, spanId: '00f067aa0ba902b7' }, isEnded: true });
    expect(append?.attributes).toEqual({ 'rlog.outcome': 'acknowledged', 'rlog.seq': 1, 'rlog.epoch': 1, 'rlog.w': 1 });
    const parent = append?.spanContext();
    expect(tracer.named('store')).toMatchObject([{ parent, isEnded: true }]);
    const attributes = { 'messaging.operation.type': 'send', 'messaging.destination.name': 'rlog.entries' };
    expect(tracer.named('publish')).toMatchObject([{ parent, attributes, isEnded: true }]);
  });

  test.each(['nacked', 'unconfirmed'])('the span of a publish that is %s ends as an error', async (type) => {
    await appendUnit(node, APPEND, CALLER);
    tracing?.observe({ type: 'flush' }, [{ do: 'publish', publish: { id: 9, records: [FIRST] }, header: HEADER }]);
    tracing?.observe({ type, publish: 9, random: 0 }, []);
    expect(tracer.named('publish')).toMatchObject([{ status: { code: SpanStatusCode.ERROR }, isEnded: true }]);
  });

  test('the batch names the request and its span', async () => {
    await appendUnit(node, APPEND, CALLER);
    const span = { ...tracer.named('append')[0]?.spanContext(), isRemote: true };
    expect(requestsIn(tracing?.headersOf([FIRST]))).toEqual([{ epoch: 1, first: 1, last: 1, requestId: 'mine', span }]);
  });

  test('the batch names a request that took several steps', async () => {
    const entries = Array.from({ length: 2_000 }, () => ({ id: null, message: '' }));
    await appendUnit(node, { ...APPEND, entries }, CALLER);
    const last = { ...FIRST, seq: 2_000 };
    expect(requestsIn(tracing?.headersOf([FIRST, last]))).toMatchObject([{ first: 1, last: 2_000, requestId: 'mine' }]);
  });

  test('appends that come together share a store, which is linked to each of them', async () => {
    await Promise.all([appendUnit(node, APPEND, CALLER), appendUnit(node, APPEND, CALLER)]);
    const linked = tracer.named('append').map((span) => span.spanContext().spanId);
    expect(linked).toHaveLength(2);
    expect(tracer.named('store')).toMatchObject([{ parent: undefined, linked }]);
  });

  test('a refused append is an error without a seq', async () => {
    node.release();
    await appendUnit(node, APPEND, CALLER);
    const [append] = tracer.named('append');
    expect(append).toMatchObject({ status: { code: SpanStatusCode.ERROR }, isEnded: true });
    expect(append?.attributes).toEqual({ 'rlog.outcome': 'refused' });
  });

  test('nothing is logged of it at level info', async () => {
    await appendUnit(node, APPEND, CALLER);
    expect(lines.filter(({ event }) => event === 'entries.stored')).toEqual([]);
  });
});

test('without an SDK, at level debug, the request is logged and goes on with its caller’s trace', async () => {
  await reign('debug');
  await appendUnit(node, APPEND, CALLER);
  const facts = { requestId: 'mine', epoch: 1, first: 1, seq: 1, traceId: TRACE };
  expect(lines.filter(({ event }) => event === 'entries.stored')).toEqual([expect.objectContaining(facts)]);
  const [request] = requestsIn(tracing?.headersOf([FIRST]));
  expect(request).toMatchObject({ requestId: 'mine', span: { traceId: TRACE } });
  expect(request?.span?.traceState?.serialize()).toBe('vendor=1');
});

test('without an SDK, at level info, nothing is traced at all', async () => {
  await reign('info');
  expect(tracing).toBeNull();
  const caller = {
    ...CALLER,
    get traceHeaders(): never {
      throw new Error('the headers are not looked at');
    },
  };
  expect(await appendUnit(node, APPEND, caller)).toMatchObject({ outcome: 'acknowledged' });
});
