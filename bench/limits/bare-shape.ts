/**
 * A process of the bare shape, which does the I/O of a w=2 append and keeps no log: Koa, an
 * fdatasync beside a publish to two durable queues, an fdatasync in each consumer, and an ack through the
 * broker. Like our nodes, it publishes transient messages under sustained load, and settles deliveries in
 * batches. Arguments: the broker's URL, a name for the queues, a folder, and `master` or a consumer's
 * number. It prints a line when it is ready: the master its port.
 */
import { fdatasync, openSync, writeSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { type ConfirmChannel, connect, type Message } from 'amqplib';
import Koa from 'koa';
import bodyParser from 'koa-bodyparser';
import { ACK_DELAY_MS, ACKED_TOGETHER } from '#amqp/channel';
import { Settlements } from '#amqp/settlements';
import { BatchPersistence } from '#master/replication/batch-persistence';

const [url = '', name = '', folder = '', role = ''] = process.argv.slice(2);
const REPLIES = `${name}.replies`;
const CONSUMERS = ['1', '2'];
/** Written beforehand, as the store's segments are: a sync that changes no file size is faster. */
const FILE_BYTES = 4 * 2 ** 20;
const file = openSync(join(folder, role), 'w');
const sync = promisify(fdatasync);
let offset = 0;

function store(bytes: Buffer): Promise<void> {
  offset = (offset + writeSync(file, bytes, 0, bytes.length, offset)) % FILE_BYTES;
  return sync(file);
}

async function serve(channel: ConfirmChannel): Promise<void> {
  const waiting = new Map<string, () => void>();
  await channel.assertQueue(REPLIES, { exclusive: true, durable: false });
  const persistence = new BatchPersistence(() => CONSUMERS);
  const onAck = (ack: Message | null): void => {
    const [consumer = '', messageId = ''] = String(ack?.content).split(' ');
    persistence.recordAck(consumer, performance.now());
    waiting.get(messageId)?.();
  };
  await channel.consume(REPLIES, onAck, { noAck: true });
  let count = 0;
  const app = new Koa().use(bodyParser()).use(async (ctx) => {
    count += 1;
    const messageId = String(count);
    const bytes = Buffer.from(JSON.stringify(ctx.request.body));
    const stored = store(bytes);
    channel.publish(name, '', bytes, { persistent: persistence.isNeeded(performance.now()), messageId });
    await new Promise<void>((resolve) => {
      waiting.set(messageId, resolve);
    });
    waiting.delete(messageId);
    await stored;
    ctx.status = 201;
    ctx.body = bytes;
  });
  const server = app.listen(0, '127.0.0.1', () => process.stdout.write(`${(server.address() as AddressInfo).port}\n`));
}

/** @returns a function that settles a delivery, as `AmqpChannel` does */
function settlerOf(channel: ConfirmChannel, settlements: Settlements): (tag: number) => void {
  let timer: NodeJS.Timeout | undefined;
  const ack = (deliveryTag: number, multiple: boolean): void =>
    channel.ack({ fields: { deliveryTag } } as Message, multiple);
  const flush = (): void => {
    clearTimeout(timer);
    timer = undefined;
    const { upTo, single } = settlements.take();
    if (upTo > 0) ack(upTo, true);
    for (const tag of single) ack(tag, false);
  };
  return (tag) => {
    settlements.settle(tag);
    if (settlements.count >= ACKED_TOGETHER) flush();
    else timer ??= setTimeout(flush, ACK_DELAY_MS);
  };
}

async function consume(channel: ConfirmChannel, reply: (id: string) => void): Promise<void> {
  const { queue } = await channel.assertQueue(`${name}.${role}`, { durable: true, autoDelete: true });
  await channel.bindQueue(queue, name, '');
  const settlements = new Settlements();
  const settle = settlerOf(channel, settlements);
  await channel.consume(queue, (delivery) => {
    if (delivery === null) return;
    settlements.recordDelivered(delivery.fields.deliveryTag);
    void store(delivery.content).then(() => {
      reply(String(delivery.properties.messageId));
      settle(delivery.fields.deliveryTag);
    });
  });
  process.stdout.write('ready\n');
}

async function main(): Promise<void> {
  await store(Buffer.alloc(FILE_BYTES));
  const connection = await connect(url, { noDelay: true });
  const channel = await connection.createConfirmChannel();
  await channel.assertExchange(name, 'fanout', { autoDelete: true });
  if (role === 'master') return serve(channel);
  const replies = await connection.createChannel();
  await consume(channel, (id) => replies.sendToQueue(REPLIES, Buffer.from(`${role} ${id}`)));
}

void main();
