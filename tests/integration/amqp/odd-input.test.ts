/**
 * Odd ids, properties and headers neither end the master's broker session nor block the append
 * queue or the committed stream. Run it on RabbitMQ 3.10 and 4: they convert messages differently.
 */

import { randomUUID } from 'node:crypto';
import { type ConsumeMessage, connect } from 'amqplib';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onShared, RealCluster } from '#tests/support/real/cluster';
import { TEST_QUEUE_TYPE } from '#tests/support/real/process';
import { publishOverAmqp10, utf8 } from './amqp10-sender';
import { type Field, hex, joined, nestedArrays, publishRaw, type RawProperties, table, text } from './raw-message';

const UUID = 'urn:uuid:0f8fad5b-d9cb-469f-a165-70867728950e';
/** RabbitMQ parses these 36 bytes as a UUID. */
const FALSE_UUIDS = [
  'urn:uuid:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx',
  `urn:uuid:${'a'.repeat(36)}`,
  `urn:uuid:${'-'.repeat(36)}`,
  `urn:uuid:${'é'.repeat(18)}`,
  'urn:uuid:0f8fad5-bd9cb-469f-a165-70867728950e',
] as const;
const [FALSE_UUID] = FALSE_UUIDS;
const DIRECT = 'amq.rabbitmq.reply-to';
/** A well-formed Erlang process id, on a broker that does not exist. */
const UNKNOWN_BROKER = `${joined(hex('8358640007'), 'reply@1', Buffer.alloc(12)).toString('base64')}.eA==`;
const notUtf8 = (bytes: number): Buffer => Buffer.alloc(bytes, 0xff);
const headers = (...fields: readonly Field[]): RawProperties => ({ headers: table(fields) });
const many = (count: number, field: (at: number) => Field): RawProperties => ({
  headers: table(Array.from({ length: count }, (_, at) => field(at))),
});

const EVERY_TYPE: readonly Field[] = Object.entries({
  t: '02',
  b: '80',
  B: 'ff',
  s: '8000',
  u: 'ffff',
  I: '80000000',
  i: 'ffffffff',
  l: '8000000000000000',
  f: '7f7fffff',
  d: '7fefffffffffffff',
  D: 'ffffffffff',
  T: 'ffffffffffffffff',
  V: '',
  x: '00000001ff',
  S: '00000001ff',
  A: '00000000',
  F: '00000000',
}).map(([tag, value]) => [`type-${tag}`, joined(tag, hex(value))]);

const APPENDED: Readonly<Record<string, RawProperties>> = {
  "py-amqp's large integer": headers(['sent', joined('L', hex('0000019b56b7f600'))]),
  'every field type': headers(...EVERY_TYPE),
  'names that objects have': headers(
    ...['__proto__', 'toString', '!', ''].map((name): Field => [name, joined('F', table([[name, text('x')]]))]),
  ),
  'a header that fills the frame': headers(['large', text('x'.repeat(130_900))]),
  'thousands of headers': many(9_000, (at) => [`name-${at}`, joined('V')]),
  'forged headers of the broker': headers(
    ['x-death', text('x')],
    ['x-delivery-count', text('x')],
    ['x-stream-offset', joined('V')],
  ),
  'CC and BCC': headers(['CC', joined('A', hex('00000006'), text('x'))], ['BCC', joined('A', hex('00000000'))]),
  'a trace context that is not text': headers(['traceparent', nestedArrays(3)], ['tracestate', joined('V')]),
  'properties at their limits': {
    ...Object.fromEntries(['contentEncoding', 'appId'].map((name) => [name, notUtf8(255)])),
    contentType: 'x'.repeat(255),
    type: 'x'.repeat(128),
    priority: hex('ff'),
    timestamp: notUtf8(8),
    expiration: '4000000000',
  },
  'a reply queue that is not UTF-8': { replyTo: notUtf8(255) },
  'a reply queue with control characters': { replyTo: 'a\0\r\n' },
};

const REJECTED: Readonly<Record<string, RawProperties>> = {
  'deeply nested headers': headers(['deep', nestedArrays(20_000)]),
  'a header name that is not UTF-8': headers([joined('rlog-', notUtf8(250)), text('x')]),
  'many long headers that are not UTF-8': many(40, (at) => [`rlog-${at}`.padEnd(255, 'x'), text(notUtf8(2_500))]),
  'every field type as entry headers': headers(['rlog-headers', joined('F', table(EVERY_TYPE))]),
  'a table with amqplib’s type marker as w': headers(['w', joined('F', table([['!', text('timestamp')]]))]),
  'a type that is not UTF-8': { type: notUtf8(255) },
  'a content type that is not UTF-8': { contentType: notUtf8(255) },
  'an id that is not UTF-8': { messageId: notUtf8(255), correlationId: notUtf8(255), contentType: notUtf8(255) },
};

describe.each([TEST_QUEUE_TYPE, ...beyondCiSample(TEST_QUEUE_TYPE === 'classic' ? 'quorum' : 'classic')])(
  'with %s queues',
  (QUEUE_TYPE) => {
    const url = brokerUrl();
    const env = { QUEUE_TYPE, APPEND_QUEUE: 'true', COMMITTED_STREAM: 'true' };
    let cluster: RealCluster;
    let target: { readonly url: string; readonly queue: string };
    let replies: string;

    beforeAll(async () => {
      cluster = new RealCluster({ secondaries: ['secondary-1'], env });
      target = { url, queue: cluster.topology.appendsQueue };
      replies = `replies-of-${cluster.log}`;
      await cluster.start();
      await eventually('the queues exist', async () =>
        expect(await cluster.hasQueue(cluster.topology.rejectedAppendsQueue)).toBe(true),
      );
    });

    afterAll(async () => {
      await cluster.end();
      const { appendsQueue, rejectedAppendsQueue, committedStream } = cluster.topology;
      await cluster.onBroker(async (channel) => {
        for (const queue of [appendsQueue, rejectedAppendsQueue, committedStream, replies])
          await channel.deleteQueue(queue);
      });
    });

    const story = (play: () => Promise<void>) => onShared(() => cluster, play);
    const eventsOf = (name: RegExp) => cluster.master.process.lines.filter(({ event }) => name.test(String(event)));

    /** A lost session, channel or publish is logged with its reason. */
    function expectUndisturbed(): void {
      expect(eventsOf(/^(broker|appends|stream)\..*(ended|failed|put-off|restarted)$/)).toEqual([]);
    }

    /** Takes the messages out of a queue. A stream keeps them. */
    function read(queue: string, count: number, offset: object = {}): Promise<readonly ConsumeMessage[]> {
      return cluster.onBroker(async (channel) => {
        const messages: ConsumeMessage[] = [];
        await channel.prefetch(1_000);
        await channel.consume(queue, (message) => message && messages.push(message), { arguments: offset });
        await eventually(`${queue} has ${count} messages`, () => expect(messages.length).toBe(count));
        for (const message of messages) channel.ack(message);
        await channel.close();
        return messages;
      });
    }

    /** Waits until the log's messages after the first `head` are these. */
    const untilAppended = (head: number, messages: readonly string[], patience = {}) =>
      eventually(
        'the messages are appended',
        async () => expect((await cluster.master.messages()).slice(head)).toEqual(messages),
        patience,
      );

    const readStream = (stream: string, count: number) => read(stream, count, { 'x-stream-offset': 'first' });

    it(
      'the stream carries every id in the body, and ordinary ids as message_id too',
      story(async () => {
        const ordinary = ['i', UUID, 'urn:uuid:short', `${FALSE_UUID}x`, 'é😀 "\\', 'x'.repeat(128)];
        const odd = [...FALSE_UUIDS, 'é'.repeat(128)];
        for (const id of [...odd, ...ordinary]) await cluster.master.post({ id, message: 'text', w: 1 });
        const messages = await readStream(cluster.topology.committedStream, odd.length + ordinary.length);
        expect(messages.map(({ content }) => JSON.parse(content.toString()).id)).toEqual([...odd, ...ordinary]);
        expect(messages.map(({ properties }) => properties.messageId)).toEqual([
          ...odd.map(() => undefined),
          ...ordinary,
        ]);
        expectUndisturbed();
      }),
    );

    it(
      'messages with odd properties are appended',
      story(async () => {
        for (const [name, properties] of Object.entries(APPENDED)) {
          await publishRaw(target, { messageId: name, ...properties }, name).catch((cause) => {
            throw new Error(`the broker refused ${name}`, { cause });
          });
          await eventually(`${name}: appended`, async () => expect(await cluster.master.messages()).toContain(name));
        }
        await publishRaw(target, { messageId: 'last', replyTo: cluster.topology.appendsQueue }, 'last');
        await read(cluster.topology.rejectedAppendsQueue, 1);
        expectUndisturbed();
      }),
    );

    it.each([131_072, 8_192])('invalid messages reach the rejected queue, with frames of %d bytes', (frameMax) =>
      story(async () => {
        await cluster.master.stop();
        await cluster.ready(await cluster.startMaster({ AMQP_URL: `${url}?frameMax=${frameMax}` }));
        for (const [name, properties] of Object.entries(REJECTED))
          await publishRaw(target, { messageId: name, ...properties }, name);
        const names = Object.keys(REJECTED);
        const rejected = await read(cluster.topology.rejectedAppendsQueue, names.length);
        const found = rejected.map(({ content, properties }) => [content.toString(), properties.headers?.status]);
        expect(Object.fromEntries(found)).toEqual(Object.fromEntries(names.map((name) => [name, 400])));
        expectUndisturbed();
      })(),
    );

    it(
      'a stream can be the reply queue, whatever the correlation id',
      story(async () => {
        await cluster.onBroker((channel) => channel.assertQueue(replies, { arguments: { 'x-queue-type': 'stream' } }));
        for (const correlationId of [UUID, FALSE_UUID])
          await publishRaw(target, { messageId: correlationId, correlationId, replyTo: replies }, 'text');
        const answers = (await readStream(replies, 2)).map(({ properties }) => properties);
        expect(answers).toContainEqual(expect.objectContaining({ correlationId: UUID }));
        expect(answers.map((answer) => answer.headers?.correlation_id)).toContain(FALSE_UUID);
        expectUndisturbed();
      }),
    );

    it(
      'AMQP 1.0 messages are appended in order, or rejected if the broker cannot convert them',
      story(async () => {
        const uuid = joined(hex('98'), notUtf8(16));
        if (!(await hasAmqp10(url))) {
          await expect(publishOverAmqp10(target, 'a', uuid)).rejects.toThrow(/closed the connection|ECONNRESET/);
          return;
        }
        const { head } = await cluster.master.health();
        await cluster.master.stop();
        // The master does not know that a ulong in a list is unconvertible, and must find that out.
        const nested = hex('c003015305');
        const properties = { a: utf8('x'.repeat(100_000)), X: uuid, b: utf8(''), Y: nested, Z: uuid, c: utf8('') };
        for (const [id, property] of Object.entries(properties)) await publishOverAmqp10(target, id, property);
        await cluster.startMaster();
        await untilAppended(head, ['a', 'b', 'c'], { withinMs: 100_000 });
        const rejected = await read(cluster.topology.rejectedAppendsQueue, 3);
        expect(rejected.map(({ content }) => content.toString()).sort()).toEqual(['X', 'Y', 'Z']);
        await publishOverAmqp10(target, 'd', utf8(''));
        await untilAppended(head, ['a', 'b', 'c', 'd']);
      }),
    );

    // This test can end a session and leave appends in the queue, so it comes last.
    it(
      'a forged direct reply-to is appended, and a real one gets its reply',
      story(async () => {
        const forged = ['', 'x', '!.!', 'AAAA.AAAA', 'g2EB.eA==', 'a.b.c', 'é', UNKNOWN_BROKER];
        const { head } = await cluster.master.health();
        await cluster.master.stop();
        for (const suffix of forged)
          await publishRaw(target, { messageId: `to ${suffix}`, replyTo: `${DIRECT}.${suffix}` }, `to ${suffix}`);
        await cluster.startMaster();
        await untilAppended(
          head,
          forged.map((suffix) => `to ${suffix}`),
        );
        await cluster.onBroker(async (channel) => {
          const statuses: unknown[] = [];
          await channel.consume(DIRECT, (reply) => statuses.push(reply?.properties.headers?.status), { noAck: true });
          // On RabbitMQ 3.10 the first replies can be lost with the connection.
          await eventually('a reply arrives', () => {
            channel.sendToQueue(target.queue, Buffer.from('text'), { messageId: randomUUID(), replyTo: DIRECT });
            expect(statuses).toContain(201);
          });
        });
      }),
    );
  },
);

/** RabbitMQ 3 needs a plugin for it, which the test brokers lack. */
async function hasAmqp10(url: string): Promise<boolean> {
  const model = await connect(url);
  await model.close();
  return Number.parseInt(model.connection.serverProperties.version, 10) >= 4;
}
