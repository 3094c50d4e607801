/**
 * The stream of committed entries at a real broker, over a killed master and a killed broker. A
 * reader that takes the next seq and nothing else has the log.
 */
import { type ConsumeMessage, connect } from 'amqplib';
import type { OwnBroker } from '#launcher/broker/own-broker';
import type { Entry } from '#protocol/entry';
import { eventually } from '#tests/support/eventually';
import { onShared, RealCluster } from '#tests/support/real/cluster';
import { launchOwnBroker } from '#tests/support/real/own-broker';
import { outputOf, startExample } from './page-example';

let broker: OwnBroker;
let cluster: RealCluster;

beforeAll(async () => {
  broker = await launchOwnBroker('rlog-stream');
  const env = { COMMITTED_STREAM: 'true', COMMITTED_STREAM_MAX_AGE: '7D' };
  cluster = new RealCluster({ brokerUrl: broker.amqpUrl, env });
  await cluster.start();
});
afterAll(async () => {
  await cluster?.end();
  await broker?.stop();
});

let appended = 0;

/** Appends so many entries at once. */
async function append(count: number): Promise<void> {
  const lines = Array.from({ length: count }, (_, at) => JSON.stringify({ message: 'x', id: `id-${appended + at}` }));
  appended += count;
  const headers = { 'Content-Type': 'application/x-ndjson' };
  const asked = { method: 'POST', path: '/messages?w=majority', headers, body: lines.join('\n') };
  await eventually('the entries are appended', async () => {
    const { status, text } = await cluster.master.ask(asked);
    if (status > 201) throw new Error(text);
  });
}

/** All messages from `offset` to the one with the seq `to`. */
async function read(offset: string | number, to: number): Promise<ConsumeMessage[]> {
  const connection = await connect(broker.amqpUrl, { timeout: 30_000 });
  const channel = await connection.createChannel();
  await channel.prefetch(1_000);
  const messages: ConsumeMessage[] = [];
  await new Promise<void>((resolve) => {
    const take = (message: ConsumeMessage | null) => {
      if (message === null) return;
      messages.push(message);
      channel.ack(message);
      if (seqOf(message) === to) resolve();
    };
    void channel.consume(cluster.topology.committedStream, take, { arguments: { 'x-stream-offset': offset } });
  });
  await connection.close();
  return messages;
}

const seqOf = ({ properties }: ConsumeMessage) => Number(properties.headers?.seq);

it(
  'holds every committed entry in order, over a killed master and a killed broker',
  onShared(
    () => cluster,
    async () => {
      await append(1_000);
      await cluster.master.kill();
      await cluster.ready(await cluster.startMaster());
      await append(1_000);
      await read('first', 2_000);
      await broker.kill();
      await broker.start();
      await append(1_000);
      const messages = await read('first', 3_000);
      const taken: ConsumeMessage[] = [];
      for (const message of messages) if (seqOf(message) === taken.length + 1) taken.push(message);
      const entries = taken.map(({ content }) => JSON.parse(content.toString()) as Entry);
      expect(entries).toEqual(await cluster.agreed(3_000));
      // A seam repeats a chunk at most.
      expect(messages.length - taken.length).toBeLessThanOrEqual(2 * 200);
      const [first] = taken;
      expect(first?.properties).toMatchObject({ messageId: 'id-0', headers: { seq: 1, epoch: 1 } });
      const [from] = await read(1_500, 3_000);
      expect(from?.properties.headers?.['x-stream-offset']).toBe(1_500);
    },
  ),
);

it(
  'the example of docs/amqp.md reads the log from its beginning, and a tail goes on behind the stream',
  onShared(
    () => cluster,
    async () => {
      const example = startExample('Reading', { log: cluster.log, url: broker.amqpUrl });
      const output = outputOf(example);
      let lines = 0;
      await new Promise<void>((resolve) => {
        example.stdout.on('data', (data: Buffer) => {
          lines += data.toString().split('\n').length - 1;
          if (lines >= 3_000) resolve();
        });
      });
      example.kill();
      const seqs = (await output)
        .trim()
        .split('\n')
        .map((line) => (JSON.parse(line) as Entry).seq);
      expect(seqs).toEqual(Array.from({ length: 3_000 }, (_, at) => at + 1));
      const [last] = await read('last', 3_000).then((messages) => messages.slice(-1));
      const headers = { Accept: 'text/event-stream', 'Last-Event-ID': String(last?.properties.headers?.eventId) };
      await append(1);
      const { text } = await cluster.master.ask({ path: '/messages?limit=1', headers });
      expect(text).toMatch(/^id: 3001-.*\ndata: \{"seq":3001,/);
    },
  ),
);

it(
  'the log can be trimmed up to its end once that is in the stream',
  onShared(
    () => cluster,
    async () => {
      await append(1);
      const headers = { 'Content-Type': 'application/json' };
      const trimTo = (before: number) => ({
        method: 'POST',
        path: '/log/trim',
        headers,
        body: JSON.stringify({ before }),
      });
      const beyond = await cluster.master.ask(trimTo(appended + 2));
      expect(beyond.text).toContain(`entry ${appended + 1} is not committed`);
      const asked = trimTo(appended + 1);
      await eventually('it is trimmed', async () => expect((await cluster.master.ask(asked)).status).toBe(200));
      await append(1);
      expect((await read('last', appended)).map(seqOf)).toContain(appended);
    },
  ),
);
