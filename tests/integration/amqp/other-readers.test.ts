/** What the log and its relay publish, as py-amqp reads it, the library under Celery and Kombu. */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, RealCluster } from '#tests/support/real/cluster';
import { RealProcess } from '#tests/support/real/process';

const PYTHON = '/usr/bin/python3';
const hasAmqp = spawnSync(PYTHON, ['-c', 'import amqp']).status === 0;
if (!hasAmqp && process.env.REQUIRE_PYTHON_AMQP === '1')
  throw new Error(`REQUIRE_PYTHON_AMQP=1, but ${PYTHON} lacks amqp`);
if (!hasAmqp) process.stderr.write(`Tests with py-amqp are skipped: ${PYTHON} lacks amqp\n`);
const testWithAmqp = hasAmqp ? test : test.skip;

/** amqplib would write the numbers from 128 on as 16 bits. */
const NUMBERS = Array.from({ length: 200 }, (_, at) => at + 1);

let cluster: RealCluster;
const declared = [];

beforeAll(async () => {
  cluster = new RealCluster({ secondaries: [], env: { COMMITTED_STREAM: 'true', APPEND_QUEUE: 'true' } });
  const log = new RlogClient({ urls: [(await cluster.start()).url] });
  // RabbitMQ 4 would take the body of that type for AMQP 1.0 on its way into a stream.
  await log.appendMany(NUMBERS.map((n) => ({ stream: 'task-1', type: n === 2 ? 'amqp-1.0' : 'run', message: 'x' })));
});
afterAll(async () => {
  await cluster.onBroker((channel) => Promise.all(declared.map((queue) => channel.deleteQueue(queue))));
  await cluster.end();
});

async function headersIn(queue, count, ...more) {
  const args = [join(__dirname, 'python-amqp.py'), brokerUrl(), queue, String(count), ...more];
  const { stdout } = await promisify(execFile)(PYTHON, args);
  return stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

async function declare(name, type = 'classic') {
  const queue = `test.${name}.${cluster.log}`;
  declared.push(queue);
  await cluster.onBroker((channel) => channel.assertQueue(queue, { arguments: { 'x-queue-type': type } }));
  return queue;
}

testWithAmqp.each(['classic', 'stream'])('relayed entries in a %s queue', async (type) => {
  const queue = await declare(type, type);
  await cluster.onBroker(async (channel) => {
    await channel.assertExchange(queue, 'topic', { autoDelete: true });
    await channel.bindQueue(queue, queue, '#');
  });
  const args = ['relay', type, '--exchange', queue, '--stream', 'task-1'];
  const env = { AMQP_URL: brokerUrl(), RLOG_URL: cluster.master.url };
  const relay = RealProcess.start({ name: type, script: 'packages/cli/main.js', args, env });
  const headers = await headersIn(queue, NUMBERS.length, type).finally(() => relay.end('SIGTERM'));
  expect(headers).toMatchObject(NUMBERS.map((n) => ({ 'rlog-seq': n, 'rlog-version': n })));
});

testWithAmqp('the committed stream', async () => {
  const queue = cluster.topology.committedStream;
  const headers = await eventually('the stream exists', () => headersIn(queue, NUMBERS.length, 'stream'));
  expect(headers).toMatchObject(NUMBERS.map((seq) => ({ seq, epoch: expect.any(Number) })));
});

testWithAmqp('replies and rejected appends', async () => {
  const replyTo = await declare('replies');
  const { appendsQueue, rejectedAppendsQueue: rejectedQueue } = cluster.topology;
  await eventually('the queues exist', () => cluster.onBroker((channel) => channel.checkQueue(rejectedQueue)));
  await cluster.onBroker(async (channel) => {
    channel.sendToQueue(appendsQueue, Buffer.from('valid'), { replyTo, messageId: 'a' });
    channel.sendToQueue(appendsQueue, Buffer.from('invalid'), { replyTo, messageId: 'b', headers: { w: 'some' } });
    await channel.checkQueue(appendsQueue);
  });
  expect((await headersIn(replyTo, 2)).map(({ status }) => status).sort()).toEqual([201, 400]);
  expect(await headersIn(rejectedQueue, 1)).toMatchObject([{ status: 400 }]);
});
