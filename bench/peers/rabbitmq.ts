/** RabbitMQ by itself: a stream and a quorum queue on three brokers, with publisher confirms. */
import { randomUUID } from 'node:crypto';
import { connect } from 'amqplib';
import { EVENT } from '../load/events';
import { startBrokerCluster } from './broker-cluster';
import type { AppendClient, RunningSystem, System } from './peer';

const BODY = Buffer.from(EVENT);

export const rabbitmq: System = {
  title: 'RabbitMQ',
  async start(sandbox): Promise<RunningSystem> {
    const [broker] = await startBrokerCluster(sandbox);
    const { amqpUrl } = broker;
    return {
      version: /[0-9][0-9.]+/.exec(broker.describe())?.[0] ?? 'unknown',
      configuration:
        'Three brokers, three replicas, and confirmed publishes to the leader over AMQP 0-9-1, with no consumer. Ids are sent but not checked, and a bulk is not atomic. The native stream protocol is not measured.',
      accesses: [
        { name: 'stream, amqplib', durable: 'written on 2 of 3, no fsync', connect: await declare(amqpUrl, 'stream') },
        { name: 'quorum queue, amqplib', durable: 'fsync on 2 of 3', connect: await declare(amqpUrl, 'quorum') },
      ],
    };
  },
};

/** Declares a queue named after its type. Resolves with a function that opens a publisher to it. */
async function declare(url: string, type: 'stream' | 'quorum'): Promise<() => Promise<AppendClient>> {
  const connection = await connect(url);
  const channel = await connection.createChannel();
  await channel.assertQueue(type, { arguments: { 'x-queue-type': type, 'x-queue-leader-locator': 'client-local' } });
  await connection.close();
  return () => openPublisher(url, type);
}

async function openPublisher(url: string, queue: string): Promise<AppendClient> {
  const connection = await connect(url, { noDelay: true });
  connection.on('error', () => 'the append that waits is rejected');
  const channel = await connection.createConfirmChannel();
  return {
    append: ({ lines }) => {
      for (let line = 0; line < lines; line += 1)
        channel.sendToQueue(queue, BODY, { persistent: true, messageId: randomUUID() });
      return channel.waitForConfirms();
    },
    close: () => connection.close(),
  };
}
