/** An erasure rebuilds the committed stream, which gives the entries of a trimmed log other offsets. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onCluster, type RealCluster } from '#tests/support/real/cluster';
import { eraseStream, rlog } from '#tests/support/real/erasure';

const WORDS = join(__dirname, '../../../examples/words.mjs');

/** Runs the example until it has counted one word for each entry up to `seq`. */
async function countUpTo(seq: number, cluster: RealCluster): Promise<void> {
  await cluster.master.process.line('that the stream exists', ({ event }) => event === 'stream.resumed');
  const env = { AMQP_URL: brokerUrl(), LOG_NAME: cluster.log };
  const child = spawn(process.execPath, [WORDS, cluster.dataDirOf('words.json')], { env });
  const exited = once(child, 'exit');
  let said = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (part) => (said += part));
  try {
    await eventually('all entries are counted', () => expect(said).toContain(`${seq} entries`));
    expect(said).toContain(`${seq} entries: tick ${seq}\n`);
  } finally {
    child.kill();
    await exited;
  }
}

it(
  'the counter of words counts each entry once, whether its offset is beyond the new stream or inside it',
  onCluster({ secondaries: [], env: { COMMITTED_STREAM: 'true' } }, async (cluster) => {
    const log = new RlogClient({ urls: [(await cluster.start()).url], retryMs: 120_000 });
    const append = async (count: number) =>
      (await log.appendMany([...Array(count - 1).fill('tick'), { stream: 'user', message: 'tick' }])).last;
    let seq = await append(20);
    await countUpTo(seq, cluster);
    for (const count of [5, 20]) {
      await eventually('the log is trimmed', () => rlog(cluster.master, 'trim', String(seq - 1), '--yes'));
      await eraseStream(cluster, 'user');
      seq = await append(count);
      await countUpTo(seq, cluster);
    }
    await cluster.master.kill();
    await cluster.onBroker((channel) => channel.deleteQueue(cluster.topology.committedStream));
  }),
);
