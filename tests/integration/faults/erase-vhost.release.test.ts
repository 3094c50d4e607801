/**
 * "Clearing the broker" in docs/operations/erasure.md: the page's commands on a shared broker, under a
 * running log.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'amqplib';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { onCluster } from '#tests/support/real/cluster';
import { rlog } from '#tests/support/real/erasure';
import { ROOT } from '#tools/build';
import { findRabbitmq4 } from '#tools/test-runner/rabbitmq-4';
import { PrivateNode } from '../amqp/private-node';
import { testWithPrivateNode } from '../amqp/with-private-node';

const SECRET = 'hunter2';
/**
 * RabbitMQ keeps a small message in the queue's files, and a large one in the virtual host's shared store.
 */
const MESSAGES = [SECRET, `${SECRET}${'x'.repeat(9_000)}`];
const PAGE = readFileSync(join(ROOT, 'docs/operations/erasure.md'), 'utf8');
/** The page's user is this broker's administrator, so the log gets another one. */
const COMMANDS = [...PAGE.matchAll(/^rabbitmqctl (.*\bclinics\b.*)$/gm)].map(([, line]) =>
  line.replace(' rlog ', ' rlog-user ').replaceAll("'", '').split(' '),
);

async function publish(url: string, queue: string, message: string, messageId: string): Promise<void> {
  const connection = await connect(url);
  const channel = await connection.createConfirmChannel();
  await channel.checkQueue(queue);
  channel.sendToQueue(queue, Buffer.from(message), { messageId, persistent: true, headers: { 'rlog-stream': 'user' } });
  await channel.waitForConfirms();
  await connection.close();
}

testWithPrivateNode('a new virtual host clears the files of classic queues, and spares other teams', async () => {
  const rabbitmq4 = findRabbitmq4(process.env);
  if ('path' in rabbitmq4) process.env.PATH = rabbitmq4.path;
  const broker = (await PrivateNode.launch()) as PrivateNode;
  const brokerUrl = Object.assign(new URL(broker.url), {
    username: 'rlog-user',
    password: 'pw',
    pathname: '/clinics',
  }).href;
  const env = { QUEUE_TYPE: 'classic', APPEND_QUEUE: 'true', COMMITTED_STREAM: 'true', LOG_NAME: 'rlog' };
  await onCluster({ brokerUrl, secondaries: ['secondary-1', 'secondary-2'], env }, async (cluster) => {
    await broker.ctl('add_user', 'rlog-user', 'pw');
    await broker.ctl('add_vhost', 'clinics');
    await broker.ctl('set_permissions', '--vhost', 'clinics', 'rlog-user', '.*', '.*', '.*');
    const neighbour = await connect(broker.url);
    const theirs = await neighbour.createConfirmChannel();
    await theirs.assertQueue('theirs', { durable: true });
    theirs.sendToQueue('theirs', Buffer.from('kept'), { persistent: true });
    await theirs.waitForConfirms();
    const master = await cluster.start();
    for (const [at, message] of MESSAGES.entries()) {
      await master.post({ message, stream: 'user', w: 'all' });
      await publish(brokerUrl, 'rlog.appends', message, `queued-${at}`);
    }
    await cluster.agreed(4);
    await rlog(master, 'erase', '--stream', 'user', '--no-notice', '--yes');
    expect(filesWith(broker.dataDir, SECRET)).not.toEqual([]);

    expect(COMMANDS.map(([name]) => name)).toEqual(['list_queues', 'delete_vhost', 'add_vhost', 'set_permissions']);
    for (const command of COMMANDS) await broker.ctl(...command);

    await cluster.ready(master);
    await eventually('the append queue is back', async () => expect(await cluster.hasQueue('rlog.appends')).toBe(true));
    await publish(brokerUrl, 'rlog.appends', 'next', 'next');
    expect((await cluster.agreed(5)).map(({ message }) => message)).toEqual(['', '', '', '', 'next']);
    await eventually('the committed stream is rebuilt', async () => {
      expect(await cluster.onBroker((on) => on.checkQueue('rlog.committed'))).toMatchObject({ messageCount: 5 });
    });
    expect((await theirs.checkQueue('theirs')).messageCount).toBe(1);
    await neighbour.close();
    await broker.server.halt();
    expect(filesWith(broker.dataDir, SECRET)).toEqual([]);
  })().finally(() => broker.stop());
});
