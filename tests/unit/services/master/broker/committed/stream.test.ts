/** The stream of committed entries at a broker that loses channels, refuses publishes and forgets. */
import { CommittedStream } from '#master/broker/committed/stream';
import { entryOf } from '#protocol/record';
import { parseResumePoint } from '#protocol/resume-token';
import { topologyOf } from '#protocol/topology';
import { eventually } from '#tests/support/eventually';
import { FakeLogReader } from '#tests/support/fakes/log-reader';
import { QueueBroker } from '#tests/support/fakes/queue-broker';

const topology = topologyOf('rlog');

let broker: QueueBroker;
let reader: FakeLogReader;
let stream: CommittedStream;
let attached: ReturnType<QueueBroker['connect']>;

beforeEach(() => {
  broker = new QueueBroker();
  reader = new FakeLogReader();
  startMaster();
});
afterEach(() => endMaster());

/** A master process that has just taken the lock. */
function startMaster(): void {
  const fail = (error: unknown): never => {
    throw error;
  };
  const bounds = { maxAge: null, maxBytes: null };
  stream = new CommittedStream({ reader, topology, bounds, trace: () => undefined, fail });
  attached = broker.connect();
  stream.attach(attached.session);
}

async function endMaster(): Promise<void> {
  attached.end();
  await stream.detach();
}

const published = () => broker.queues.get(topology.committedStream)?.messages ?? [];
const seqs = () => published().map(({ content }) => entryOf(content).seq);

/** The entries of a reader that takes the seq after its last one and nothing else. */
const taken = () => seqs().reduce((last, seq) => (seq === last + 1 ? seq : last), 0);

const untilTaken = (seq: number) => eventually(`entry ${seq} is in the stream`, () => expect(taken()).toBe(seq));

test('committed entries are published in order, each once, with what identifies them', async () => {
  reader.moveHead(500, 450);
  await untilTaken(450);
  expect(seqs()).toEqual(Array.from({ length: 450 }, (_, at) => at + 1));
  const { messageId, headers } = published()[6]?.properties ?? {};
  expect([messageId, headers]).toMatchObject(['id-7', { seq: 7, epoch: 1, log: '1a' }]);
  expect(parseResumePoint(String(headers?.eventId))).toMatchObject({ token: { seq: 7, epoch: 1, reign: '1a' } });
  reader.moveHead(500);
  await untilTaken(500);
});

test('it says up to where the log is in the stream, as long as that is known', async () => {
  reader.moveHead(10);
  await eventually('entry 10 is confirmed', () => expect(stream.published).toBe(10));
  await endMaster();
  await eventually('it is not known any more', () => expect(stream.published).toBe(0));
});

test('the next master goes on after the last entry in the stream', async () => {
  reader.moveHead(250);
  await untilTaken(250);
  await endMaster();
  reader.beginReign('2b');
  reader.moveHead(260);
  startMaster();
  await untilTaken(260);
  expect(seqs()).toEqual(Array.from({ length: 260 }, (_, at) => at + 1));
});

test('a channel that ends in the middle of a chunk, without its confirms, leaves no hole', async () => {
  broker.publishesLeft = 130;
  reader.moveHead(450);
  await untilTaken(450);
});

test('a refused publish leaves no hole: its chunk is published again', async () => {
  broker.nacks.push(false, false, true, false, true);
  reader.moveHead(10);
  await untilTaken(10);
  expect(seqs().length).toBeGreaterThan(10);
});

test('a stream that is deleted begins anew', async () => {
  reader.moveHead(10);
  await untilTaken(10);
  broker.queues.delete(topology.committedStream);
  reader.moveHead(11);
  await untilTaken(11);
});

test('a master that does not lead, or has another log than its members, publishes nothing', async () => {
  await endMaster();
  broker = new QueueBroker();
  reader.logHead = null;
  reader.moveHead(10);
  startMaster();
  await new Promise(setImmediate);
  expect(broker.queues.has(topology.committedStream)).toBe(false);
  reader.logHead = undefined;
  reader.moved();
  await untilTaken(10);
});

test('an id that is longer than an AMQP property is in the body alone', async () => {
  const id = '☃'.repeat(100);
  reader.entry = (seq) => ({ seq, epoch: 1, id, ts: '', message: '' });
  reader.moveHead(1);
  await untilTaken(1);
  expect(published()[0]?.properties.messageId).toBeUndefined();
});

test.each([
  ['a lower epoch', ['2b', '3c', '4d']],
  ['a higher epoch', []],
])('a forced branch with %s and fewer entries resets readers at once, and only once', async (_, reigns) => {
  reader.moveHead(3);
  for (const reign of reigns) reader.beginReign(reign);
  reader.moveHead(8);
  await untilTaken(8);
  await endMaster();
  reader = new FakeLogReader();
  reader.moveHead(3);
  reader.beginReign('5e');
  reader.log = '1a/5e';
  startMaster();
  const ofBranch = () =>
    published().flatMap(({ properties: { headers } }) => (headers.log === '1a/5e' ? headers.seq : []));
  await eventually('the branch is in the stream', () => expect(ofBranch()).toEqual([3]));
  await endMaster();
  reader.moveHead(4);
  startMaster();
  await eventually('it continues', () => expect(ofBranch()).toEqual([3, 4]));
});
