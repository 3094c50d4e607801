/** The reader of docs/amqp.md on a stream with a repeat, a gap and a branch with a lower epoch. */
import { randomUUID } from 'node:crypto';
import { eventually } from '#tests/support/eventually';
import { findBroker, Operator } from './amqp-support';
import { startExample } from './page-example';

const STREAM = [
  { log: 'a', epoch: 1, seq: 1 },
  { log: 'a', epoch: 16, seq: 2 },
  { log: 'a', epoch: 16, seq: 2 },
  { log: 'a', epoch: 16, seq: 5 },
  { log: 'a/b', epoch: 2, seq: 2 },
  { log: 'a/b', epoch: 2, seq: 3 },
];

it('drops repeats, and reports and continues after a gap and a reset', async () => {
  const broker = await findBroker();
  const operator = await Operator.at(broker);
  const log = `reader-${randomUUID()}`;
  const stream = `${log}.committed`;
  await operator.do(async (channel) => {
    await channel.assertQueue(stream, { arguments: { 'x-queue-type': 'stream' } });
    for (const headers of STREAM)
      channel.sendToQueue(stream, Buffer.from(`${headers.log} ${headers.seq}`), { headers });
  });
  const example = startExample('Reading', { log, url: broker.url });
  const said = { stdout: '', stderr: '' };
  for (const output of ['stdout', 'stderr'] as const)
    example[output].on('data', (data) => {
      said[output] += data;
    });
  try {
    await eventually('the stream is read', () =>
      expect(said).toEqual({
        stdout: 'a 1\na 2\na 5\na/b 2\na/b 3\n',
        stderr: 'gap: entries 3 to 4 are not in the stream\nreset: discard the entries from 2 on\n',
      }),
    );
  } finally {
    example.kill();
    await operator.do((channel) => channel.deleteQueue(stream));
    await operator.close();
  }
});
