/**
 * Appends from a queue to a whole master, whose own broker confirms everything; the test plays the
 * secondaries. The queues are at a broker that hands out again what was not settled.
 */
import pino from 'pino';
import { message as amqp10, types } from 'rhea';
import { Intake } from '#master/broker/appends/intake';
import { AppendQueue } from '#master/broker/appends/queue';
import type { MasterBrokerEvents } from '#master/broker/master-broker';
import { createMaster, type MasterNode } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { Leadership } from '#master/core/leadership/leadership';
import { ReadRounds } from '#master/core/leadership/read-rounds';
import { GrantsFile } from '#process/grants/file';
import { entryOf } from '#protocol/record';
import { topologyOf } from '#protocol/topology';
import type { EntriesMessage } from '#protocol/wire/messages';
import { MemoryLogStore } from '#storage/memory';
import { eventually } from '#tests/support/eventually';
import { QueueBroker } from '#tests/support/fakes/queue-broker';
import { writeGrants } from '#tests/support/grants';

let events: MasterBrokerEvents | null = null;
let lastBatch: EntriesMessage | null = null;

jest.mock('#master/broker/master-broker', () => ({
  MasterBroker: class {
    constructor(_: unknown, given: MasterBrokerEvents) {
      events = given;
    }
    start(): void {
      events?.up({ freshBroker: true });
    }
    readonly sizes = { limit: { knownBytes: Number.MAX_SAFE_INTEGER, isKnown: () => true } };
    readonly warnings = [];
    close = async (): Promise<void> => undefined;
    publishEntries = async (message: EntriesMessage): Promise<void> => {
      lastBatch = message;
    };
    declareLog = async (): Promise<boolean> => true;
    ensureMember = async (): Promise<void> => undefined;
    sendControl = (): void => undefined;
    sendTo = (): void => undefined;
    yieldLock = (): void => undefined;
  },
}));

const { appendsQueue, rejectedAppendsQueue } = topologyOf('rlog');

let broker: QueueBroker;
let node: MasterNode;
let queue: AppendQueue;
let queueWith: (grants?: GrantsFile) => AppendQueue;
let isReady: boolean;
/** Another master has led since, and has given every seq to an entry of its own. */
let isReplaced: boolean;
/** Of the appends, as the master has got them. */
let traces: unknown[];
/** Runs before an append reaches the master; an outcome replaces the master's. */
let intercept: jest.Mock;
let confirmRead: jest.Mock;
let attached: ReturnType<QueueBroker['connect']>;

/** A master of a log of three nodes that bootstraps it alone. */
beforeEach(async () => {
  const settings = readMasterSettings({ SECONDARIES: 's1,s2', QUORUM_APPEND: 'false' });
  const fail = (error: unknown): never => {
    throw error;
  };
  const store = new MemoryLogStore();
  node = createMaster({
    settings,
    store,
    logger: pino({ level: 'silent' }),
    fail,
    restart: fail,
  });
  node.start('http://localhost:8000');
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  isReady = true;
  isReplaced = false;
  broker = new QueueBroker();
  const topology = topologyOf('rlog');
  const readiness = () => (isReady ? node.readiness() : ({ ready: false, reason: '' } as const));
  const options = {
    topology,
    logName: 'rlog',
    queueType: 'classic',
    messageBytesMax: 1_000,
    quorumAppend: true,
  } as const;
  traces = [];
  intercept = jest.fn();
  const append: MasterNode['append'] = (runs, client, listener) => {
    traces.push(client.traceHeaders);
    new Promise((resolve) => resolve(intercept(client))).then(
      (outcome) => (outcome ? listener.onOutcome(0, 1, outcome) : node.append(runs, client, listener)),
      listener.failed,
    );
  };
  const position = () => ({ ...node.reader.position(), epoch: isReplaced ? 2 : 1 });
  const reader = Object.create(node.reader, { position: { value: position } });
  const replication = (seq: number) => (isReplaced ? { acks: [], committed: true } : node.replication(seq));
  confirmRead = jest.fn(() => node.confirmRead());
  const master = { ...node, append, confirmRead, readiness, reader, replication };
  queueWith = (grants) =>
    new AppendQueue({ ...options, grants, master, seqOfId: (id) => store.seqOfId(id), trace: () => undefined, fail });
  queue = queueWith();
  attach();
});
afterEach(async () => {
  jest.restoreAllMocks();
  node.release();
  await queue.detach();
  attached.end();
  await node.stop();
});

function attach(): void {
  attached = broker.connect();
  queue.attach(attached.session);
}

/** The session ends, as with the broker's connection, and the next one begins. */
async function reconnect(): Promise<void> {
  attached.end();
  await queue.detach();
  attach();
}

/** An append that is answered to the queue `answers`. */
function publish(id: string | undefined, message: string, headers: object = {}): void {
  const messageId = id === undefined ? {} : { messageId: id };
  broker.publish(appendsQueue, message, { ...messageId, headers, replyTo: 'answers', correlationId: `c-${id}` });
}

/** What the queue `answers` has got so far. */
function answers() {
  return broker.queueOf('answers').messages.map(({ content, properties }) => {
    const { correlationId, headers } = properties;
    return { ...JSON.parse(content.toString()), correlationId, answered: headers?.status };
  });
}

async function entries(): Promise<string[]> {
  const read = await node.reader.read({ from: 1, to: 1_000, maxBytes: 2 ** 20 });
  return read.map((bytes) => entryOf(bytes).message);
}

/** Secondary s1 holds everything that was published. */
function ackAll(): void {
  if (lastBatch === null) throw new Error('nothing was published');
  const { epoch, reign, log, prevIndex, records } = lastBatch;
  const index = prevIndex + records.length;
  events?.message({ type: 'ack', epoch, reign, log, node: 's1', store: 'store', index, applied: index }, null, null);
}

/** Messages in the queue of appends, those under way included. */
const depth = () => broker.queueOf(appendsQueue).messages.length + broker.queueOf(appendsQueue).held;
const untilEmpty = () => eventually('the queue is empty', () => expect(depth()).toBe(0));

test('an append is answered as over HTTP, and leaves the queue', async () => {
  publish('a', 'one', { w: 1 });
  await eventually('it is answered', () => expect(answers()).toHaveLength(1));
  const receipt = { seq: 1, id: 'a', message: 'one', w: 1, acks: ['master'], correlationId: 'c-a', answered: 201 };
  expect(answers()[0]).toMatchObject(receipt);
  await untilEmpty();
  await reconnect();
  publish('b', 'two', { w: 1 });
  await eventually('the next one is answered', () => expect(answers()).toHaveLength(2));
  expect(answers()[1]).toMatchObject({ seq: 2, answered: 201 });
});

test('a delivery, which can wait long for its write concern, keeps no block of the pool alive', async () => {
  const take = jest.spyOn(Intake.prototype, 'take');
  publish('a', 'one', { w: 3 });
  await eventually('it is appended', async () => expect(await entries()).toEqual(['one']));
  expect(take.mock.calls.map(([{ content }]) => content.buffer.byteLength)).toEqual([3]);
});

test('after the switch to grants, a redelivery that was appended is not rejected, and a new message is', async () => {
  publish('a', 'one', { w: 3 });
  await eventually('it is appended', async () => expect(await entries()).toEqual(['one']));
  expect(answers()).toEqual([]);
  attached.end();
  await queue.detach();
  queue = queueWith(new GrantsFile(writeGrants({})));
  attach();
  ackAll();
  publish('b', 'two');
  await untilEmpty();
  expect(answers()).toMatchObject([
    { answered: 403, stored: true, seq: 1 },
    { answered: 403, appended: false, detail: 'no grant has amqpDefault, for a message without user_id' },
  ]);
  expect(queue.rejected).toBe(1);
});

test('an append belongs to the trace that its publisher names', async () => {
  const trace = { traceparent: '00-a-b-01', tracestate: 'vendor=1' };
  publish('a', 'one', { w: 1, ...trace });
  await eventually('it is answered', () => expect(answers()).toHaveLength(1));
  expect(traces).toEqual([expect.objectContaining(trace)]);
});

test('the same id twice, and both again after a lost session, is one entry; all are answered', async () => {
  publish('a', 'one');
  publish('a', 'one');
  await eventually('it is in the log', async () => expect(await entries()).toEqual(['one']));
  await reconnect();
  expect(answers()).toEqual([]);
  await eventually('a majority answers it', () => {
    ackAll();
    expect(answers()).toHaveLength(2);
  });
  expect(answers().map(({ seq, acks }) => [seq, acks])).toEqual(Array(2).fill([1, ['master', 's1']]));
  await untilEmpty();
  expect(await entries()).toEqual(['one']);
});

test('while HTTP would answer 503 the broker keeps what waits', async () => {
  isReady = false;
  // A look at the master's readiness lies between the two.
  await eventually('the queue is not consumed', () => expect(broker.queueOf(appendsQueue).consumers.size).toBe(0));
  publish('a', 'one', { w: 1 });
  expect(depth()).toBe(1);
  isReady = true;
  await eventually('it is answered', () => expect(answers()).toMatchObject([{ seq: 1 }]));
});

test('an append whose time has passed is answered 504, and leaves the queue once it is committed', async () => {
  publish('a', 'one', { w: 3, timeoutMs: 10 });
  await eventually('it is answered', () => expect(answers()).toMatchObject([{ status: 504, stored: true, seq: 1 }]));
  await untilEmpty();
  expect(await entries()).toEqual(['one']);
});

const CONDITIONAL = {
  'rlog-stream': 's',
  'rlog-expected-version': '3',
  'rlog-headers': JSON.stringify({ k: 'v'.repeat(8_000) }),
};

test.each<[string, string | undefined, string, object, object]>([
  ['an id that another message has', 'known', 'other', {}, { status: 409, problem: 'id-conflict' }],
  ['more nodes than there are', 'b', 'two', { w: 4 }, { status: 400, problem: 'unsatisfiable-write-concern', w: '4' }],
  ['another version', 'b', 'two', CONDITIONAL, { status: 409, problem: 'wrong-expected-version', ...CONDITIONAL }],
  ['no id', undefined, 'two', {}, { status: 400, problem: 'invalid-request' }],
  ['a message that is too large', 'b', 'x'.repeat(1_001), {}, { status: 413, problem: 'too-large' }],
])(
  '%s: the message goes to the rejected ones with the reason, and is answered',
  async (_, id, message, headers, why) => {
    publish('known', 'one', { w: 1 });
    await eventually('the first is answered', () => expect(answers()).toHaveLength(1));
    publish(id, message, headers);
    await eventually('the second too', () => expect(answers()).toHaveLength(2));
    expect(answers()[1]).toMatchObject({ stored: false });
    const [rejected] = broker.queueOf(rejectedAppendsQueue).messages;
    expect(rejected?.content.toString()).toBe(message);
    expect(rejected?.properties).toMatchObject({ headers: why });
    expect(rejected?.properties.messageId).toBe(id);
    expect(await entries()).toEqual(['one']);
  },
);

test('an append that depends on a lost index is rejected, and does not hold up the queue', async () => {
  intercept.mockImplementationOnce(async () => ({
    ...REFUSED,
    problem: 'lost',
    detail: 'unknown id',
    stored: 'unknown',
  }));
  publish('a', 'one', { w: 1 });
  publish('b', 'two', { w: 1 });
  await eventually('both are answered', () => expect(answers()).toHaveLength(2));
  expect(answers()).toContainEqual(expect.objectContaining({ status: 500, stored: 'unknown' }));
  expect(broker.queueOf(rejectedAppendsQueue).messages).toHaveLength(1);
  expect(await entries()).toEqual(['two']);
});

test('a rejected message is not lost with the queue for it', async () => {
  await eventually('the queue is there', () => expect(broker.queues.has(rejectedAppendsQueue)).toBe(true));
  broker.queues.delete(rejectedAppendsQueue);
  publish(undefined, 'one');
  await eventually('it is there again', () => expect(broker.queueOf(rejectedAppendsQueue).messages).toHaveLength(1));
});

test('an append stays in the queue when another entry may have got its seq while it was answered', async () => {
  jest.spyOn(broker.queueOf('answers'), 'add').mockImplementation(() => {
    isReplaced = true;
  });
  publish('a', 'one', { w: 1 });
  await eventually('it is tried again', () => expect(traces).toHaveLength(2));
  await untilEmpty();
});

test('an append whose answer nobody takes is appended all the same', async () => {
  broker.publish(appendsQueue, 'one', { messageId: 'a', headers: { w: 1 }, replyTo: 'gone' });
  broker.publish(appendsQueue, 'two', { messageId: 'b', headers: { w: 1 } });
  await eventually('both are in the log', async () => expect(await entries()).toEqual(['one', 'two']));
  await untilEmpty();
});

test('nothing is published to a queue of the log for a client', async () => {
  broker.queueOf('rlog.replies');
  broker.publish(appendsQueue, 'one', { messageId: 'a', replyTo: 'rlog.replies' });
  await eventually('it is rejected', () => expect(broker.queueOf(rejectedAppendsQueue).messages).toHaveLength(1));
  await untilEmpty();
  expect(broker.queueOf('rlog.replies').messages).toEqual([]);
});

test('a queue that is deleted under its consumer is declared and consumed again', async () => {
  await eventually('it is consumed', () => expect(broker.queueOf(appendsQueue).consumers.size).toBe(1));
  broker.delete(appendsQueue);
  await eventually('it is there again', () => expect(broker.queues.has(appendsQueue)).toBe(true));
  publish('a', 'one', { w: 1 });
  await eventually('it is answered', () => expect(answers()).toMatchObject([{ seq: 1 }]));
});

const REFUSED = { outcome: 'refused', problem: 'overloaded', retryAfterS: 1 };
const THREE = ['one', 'two', 'three'];

test('a refused append is retried without a redelivery, and nothing overtakes it', async () => {
  const giveBack = jest.spyOn(broker.queueOf(appendsQueue), 'giveBack');
  intercept.mockReturnValueOnce(undefined).mockReturnValueOnce(REFUSED).mockReturnValueOnce(REFUSED);
  for (const text of THREE) publish(text, text, { w: 1 });
  await untilEmpty();
  expect(await entries()).toEqual(THREE);
  expect(giveBack).not.toHaveBeenCalled();
});

test('a master that no majority confirms rejects nothing', async () => {
  const giveBack = jest.spyOn(broker.queueOf(appendsQueue), 'giveBack');
  confirmRead.mockResolvedValue(REFUSED);
  publish('a', 'x'.repeat(1_001));
  await eventually('it is back in the queue', () => expect(giveBack).toHaveBeenCalled());
  expect([depth(), answers(), broker.queueOf(rejectedAppendsQueue).messages]).toEqual([1, [], []]);
});

test('an unconfirmed conflict is retried before the next append', async () => {
  jest.spyOn(ReadRounds.prototype, 'release').mockImplementation(() => undefined);
  jest.spyOn(Leadership.prototype, 'answerConfirmed').mockImplementationOnce(function (this: Leadership, read) {
    // Its round times out 100 ms from now.
    this.reads.begin({ ...read, since: read.since - 2_900 });
  });
  publish('a', 'one', { w: 1, expectedSeq: 1 });
  publish('b', 'two', { w: 1 });
  await untilEmpty();
  expect(await entries()).toEqual(['two']);
});

test('nothing is appended behind an admitted entry whose write has failed', async () => {
  let failWrite = (): void => undefined;
  intercept.mockImplementationOnce((client) => {
    client.turn.pass();
    return new Promise((resolve) => {
      failWrite = () => resolve({ ...REFUSED, problem: 'storage' });
    });
  });
  intercept.mockImplementationOnce(() => {
    failWrite();
    return new Promise(setImmediate);
  });
  for (const text of THREE) publish(text, text, { w: 1 });
  await untilEmpty();
  expect(await entries()).toEqual(THREE);
});

test('an append that waits for an absent node does not hold up the next one', async () => {
  publish('a', 'one', { w: 3 });
  publish('b', 'two', { w: 1 });
  await eventually('the second is answered', () => expect(answers()).toMatchObject([{ id: 'b', seq: 2 }]));
});

test.each([
  ['more nodes than there are', 'one', { w: 4 }, { stored: true, seq: 1 }],
  ['an invalid header', 'one', { timeoutMs: 'soon' }, { stored: true, seq: 1 }],
  ['an invalid header and a stream', 'one', { timeoutMs: 'soon', 'rlog-stream': 's' }, { stored: false }],
  ['an invalid header and another text', 'other', { timeoutMs: 'soon' }, { stored: false }],
])('a known id with %s: the answer says whether the entry is stored', async (_, text, headers, said) => {
  publish('a', 'one', { w: 1 });
  await eventually('the first is answered', () => expect(answers()).toHaveLength(1));
  publish('a', text, headers);
  await eventually('it is answered', () => {
    ackAll();
    expect(answers()).toHaveLength(2);
  });
  expect(answers()[1]).toMatchObject({ status: 400, ...said });
  expect(broker.queueOf(rejectedAppendsQueue).messages).toHaveLength(said.stored ? 0 : 1);
});

/** Publishes a message with these properties, and resolves with its answer. */
async function answerTo(message: string, properties: object) {
  const count = answers().length;
  broker.publish(appendsQueue, message, { headers: { w: 1 }, replyTo: 'answers', ...properties });
  await eventually('it is answered', () => {
    if (lastBatch !== null) ackAll();
    expect(answers()).toHaveLength(count + 1);
  });
  return answers().at(-1);
}

test('the retry of a message whose type property was not stored is a duplicate', async () => {
  await answerTo('one', { messageId: 'a' });
  expect(await answerTo('one', { messageId: 'a', type: 'paid' })).toMatchObject({ answered: 200, seq: 1 });
  for (const invalid of [{ type: 'x'.repeat(200) }, { type: 'paid', contentType: '\ufffd' }])
    expect(await answerTo('one', { messageId: 'a', ...invalid })).toMatchObject({
      answered: 400,
      stored: true,
      seq: 1,
    });
  expect(queue.rejected).toBe(0);
  expect(await answerTo('other', { messageId: 'a', type: 'paid' })).toMatchObject({ answered: 409 });
  expect(await answerTo('one', { messageId: 'a', headers: { 'rlog-type': 'paid' } })).toMatchObject({ answered: 409 });
  expect(await entries()).toEqual(['one']);
});

test('a stored type property is compared', async () => {
  expect(await answerTo('one', { messageId: 'a', type: 'paid' })).toMatchObject({ answered: 201, type: 'paid' });
  expect(await answerTo('one', { messageId: 'a', type: 'paid' })).toMatchObject({ answered: 200 });
  expect(await answerTo('one', { messageId: 'a', type: 'sent' })).toMatchObject({ answered: 409 });
});

test('a lone surrogate in a header is rejected, unless the message repeats an entry', async () => {
  const headers = { w: 1, 'rlog-headers': '{"k":"\\ud83c"}' };
  const refusal = { answered: 400, stored: false, detail: expect.stringMatching(/^headers.k: has a lone surrogate/) };
  expect(await answerTo('one', { messageId: 'a', headers })).toMatchObject(refusal);
  await answerTo('one', { messageId: 'a' });
  expect(await answerTo('one', { messageId: 'a', headers })).toMatchObject({ answered: 200 });
  expect(queue.rejected).toBe(1);
});

describe('an AMQP 1.0 message that the broker cannot convert', () => {
  const uuid = types.wrap_uuid(Buffer.alloc(16));
  const rejected = () => broker.queueOf(rejectedAppendsQueue).messages;

  function publishUnconvertible(id: string, trace: unknown): void {
    const message = { message_id: id, reply_to: '/queues/answers', application_properties: { trace }, body: id };
    const content = amqp10.encode(message);
    broker.queueOf(appendsQueue).add({ content, properties: {}, redelivered: false, isUnconvertible: true });
  }

  /** Begins a new session after each crash, as the link does. Returns the number of crashes. */
  async function reconnectUntil(what: string, look: () => void): Promise<number> {
    let crashes = 0;
    await eventually(what, async () => {
      if (!attached.session.isOpen) {
        crashes += 1;
        await reconnect();
      }
      look();
    });
    return crashes;
  }

  test.each([
    ['one sweep finds all that have a UUID', uuid, 2, 'trace: holds a UUID'],
    ['two crashes identify any other', types.wrap_list([types.wrap_ulong(1)]), 5, 'has a part that RabbitMQ cannot'],
  ])('is rejected and answered, and the others keep their order: %s', async (_, trace, crashes, detail) => {
    confirmRead.mockResolvedValue({ outcome: 'confirmed' });
    expect(answers()).toEqual([]);
    for (const id of ['a', 'b']) {
      publishUnconvertible(`bad ${id}`, trace);
      publish(id, id, { w: 1 });
    }
    expect(await reconnectUntil('the queue is empty', () => expect(depth()).toBe(0))).toBe(crashes);
    expect(await entries()).toEqual(['a', 'b']);
    const headers = { status: 400, detail: expect.stringContaining(detail) };
    expect(rejected()).toMatchObject(
      ['bad a', 'bad b'].map((messageId) => ({ content: Buffer.from(messageId), properties: { messageId, headers } })),
    );
    expect(answers().filter(({ answered }) => answered === 400)).toHaveLength(2);
  });

  test('stays in the queue, with a warning, for as long as it cannot be read over AMQP 1.0', async () => {
    confirmRead.mockResolvedValue({ outcome: 'confirmed' });
    broker.holdFailure = 'no more connections';
    publishUnconvertible('bad', uuid);
    await reconnectUntil('it warns', () =>
      expect(queue.warnings.join()).toMatch(/blocks the queue.*no more connections/),
    );
    expect([depth(), rejected()]).toEqual([1, []]);
    broker.holdFailure = null;
    await reconnectUntil('the queue is empty', () => expect(depth()).toBe(0));
    expect([rejected().length, queue.warnings]).toEqual([1, []]);
  });
});
