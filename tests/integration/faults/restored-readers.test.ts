/** Readers and writers that outlive a plain restore, after which the log lacks its newest entries. */
import { RlogClient } from '#client/client';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { replaceLog, rlog } from '#tests/support/real/erasure';

/** Brings a read model up to date, as its program does at each start. */
async function catchUp(log: RlogClient, model: { messages: string[]; token?: string }) {
  const next = { ...model, messages: [...model.messages] };
  const subscription = log.subscribe({ stream: 'in', after: model.token }, (entries, { token }) => {
    next.messages.push(...messagesOf(entries));
    next.token = token;
  });
  await Promise.all([subscription.caughtUp().then(() => subscription.stop()), subscription.done]);
  return next;
}

/** Reads the committed stream from its start up to this message, and follows its resets as docs/amqp.md says. */
function streamUpTo(cluster: RealCluster, last: string): Promise<string[]> {
  return cluster.onBroker(async (channel) => {
    const messages: string[] = [];
    await channel.prefetch(100);
    const take = (delivery) => {
      const { seq, message } = JSON.parse(delivery.content);
      messages.splice(seq - 1, messages.length, message);
      channel.ack(delivery);
    };
    await channel.consume(cluster.topology.committedStream, take, { arguments: { 'x-stream-offset': 'first' } });
    await eventually(`the stream has "${last}"`, () => expect(messages.at(-1)).toBe(last));
    return messages;
  });
}

it(
  'clients continue up to the restored end, and are refused beyond it, also after a second restore',
  onCluster({ secondaries: ['secondary-1'], env: { COMMITTED_STREAM: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    const log = new RlogClient({ urls: [master.url], retryMs: 120_000 });
    const backup = cluster.dataDirOf('backup');
    const clientsAfter = async (message: string) => {
      const [writer, session] = [log.writer(), log.session()];
      session.saw(await writer.append(message, { stream: 'in', w: 'all' }));
      return { writer, session, model: await catchUp(log, { messages: [] }) };
    };
    const expectRefused = async ({ writer, session, model }) => {
      await expect(catchUp(log, model)).rejects.toMatchObject({ reason: 'other-history' });
      await expect(writer.append('never')).rejects.toMatchObject({ kind: 'predecessor-lost' });
      await expect(all(session.read())).rejects.toMatchObject({ kind: 'other-history' });
    };
    const [early, atEnd] = [await clientsAfter('a'), await clientsAfter('b')];
    await rlog(master, 'backup', backup);
    const [lost, lostToo] = [await clientsAfter('lost'), await clientsAfter('lost too')];
    await streamUpTo(cluster, 'lost too');

    await replaceLog(cluster, backup);
    await expectRefused(lost);
    await log.appendMany(['c', 'd', 'e'].map((message) => ({ stream: 'in', message })));
    await expectRefused(lostToo);
    expect((await catchUp(log, atEnd.model)).messages).toEqual(['a', 'b', 'c', 'd', 'e']);
    expect(await streamUpTo(cluster, 'e')).toEqual(['a', 'b', 'c', 'd', 'e']);

    await rlog(master, 'backup', backup, '--overwrite');
    await replaceLog(cluster, backup);
    await early.writer.append('f', { stream: 'in' });
    await atEnd.writer.append('g', { stream: 'in' });
    const whole = ['a', 'b', 'c', 'd', 'e', 'f', 'g'];
    expect((await catchUp(log, early.model)).messages).toEqual(whole);
    expect(messagesOf(await all(early.session.read()))).toEqual(whole);
    expect(await streamUpTo(cluster, 'g')).toEqual(whole);
    await expect(catchUp(log, lost.model)).rejects.toMatchObject({ reason: 'other-history' });
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.onBroker((channel) => channel.deleteQueue(cluster.topology.committedStream));
  }),
);
