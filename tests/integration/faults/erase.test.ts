/** The procedure of docs/operations/erasure.md, on real nodes. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { onCluster } from '#tests/support/real/cluster';
import { replaceLog, rlog } from '#tests/support/real/erasure';

const SECRET = 'hunter2';
const MAJORITY = { w: 'majority' };
const COUNT = { initial: () => 0, evolve: (count) => count + 1, decide: () => [{ stream: 'user', message: '1' }] };

async function firstEvent(log, options) {
  for await (const event of log.tail({ committed: true, ...options })) return event;
}

function committedUpTo(cluster, seq) {
  return cluster.onBroker(async (channel) => {
    const messages = [];
    const take = (message) => channel.ack(messages[messages.push(message) - 1]);
    await channel.prefetch(100);
    await channel.consume(cluster.topology.committedStream, take, { arguments: { 'x-stream-offset': 'first' } });
    await eventually('the stream has all', () =>
      expect(messages.map((each) => each.properties.headers.seq)).toContain(seq),
    );
    return messages.map(({ content, properties }) => content + JSON.stringify(properties)).join();
  });
}

it(
  'an erasure under load leaves no copy, loses no append, and keeps tokens and positions, also twice',
  onCluster({ env: { PROMOTABLE: 'true', COMMITTED_STREAM: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    const log = new RlogClient({ urls: cluster.nodes.map(({ url }) => url), retryMs: 120_000 });
    const [backup, list] = ['backup', 'list'].map((name) => cluster.dataDirOf(name));
    await log.append(`trimmed ${SECRET}`);
    await log.append(SECRET, { id: 'leak', headers: { password: SECRET }, w: 'all' });
    await eventually('the committed stream allows the trim', () => rlog(master, 'trim', '2', '--yes'));
    await cluster.node('secondary-2').kill();
    const unit = [
      { stream: 'user', message: `"${SECRET}"` },
      { stream: 'kept', message: 'first' },
    ];
    await log.appendMany(unit, MAJORITY);
    const { token: oldest } = await firstEvent(log, { from: 3 });
    const { snapshots: start } = await log.update({ streams: ['user', 'unwritten'], ...COUNT });
    expect(await committedUpTo(cluster, 4)).toContain(SECRET);
    const [subscribed, consumed] = [[], []];
    const into = (seen) => (entries) => void seen.push(...entries.map(({ message }) => message));
    const readers = [
      log.subscribe({ stream: 'kept' }, into(subscribed)),
      log.consume('mailer', { stream: 'kept' }, into(consumed)),
    ];
    const [acked, ended] = [[], new AbortController()];
    try {
      for (const reader of readers) await reader.caughtUp();
      const write = async () => {
        for (;;) acked.push(await log.append('load', { ...MAJORITY, signal: ended.signal }));
      };
      const writers = Promise.allSettled(Array.from({ length: 8 }, write));
      await eventually('the load runs', () => expect(acked.length).toBeGreaterThan(100));

      await cluster.node('secondary-1').stop();
      writeFileSync(list, '{"seq":2,"id":"leak"}\n');
      await rlog(master, 'backup', backup, '--allow-stale');
      await replaceLog(cluster, backup, '--erase', list, '--erase-stream', 'user');
      expect(filesWith(cluster.dataDirOf('old'), SECRET)).not.toEqual([]);
      const before = acked.length;
      await eventually('the load continues', () => expect(acked.length).toBeGreaterThan(before + 100));
      ended.abort();
      expect((await writers).map(({ reason }) => reason.name)).toEqual(Array(8).fill('AbortedError'));
      const { seq } = await log.append('second', { stream: 'kept', w: 'all' });
      for (const reader of readers) await reader.caughtUp();
      expect([subscribed, consumed]).toEqual(Array(2).fill(['first', 'second']));
      expect(await committedUpTo(cluster, seq)).not.toContain(SECRET);
    } finally {
      ended.abort();
      await Promise.allSettled(readers.map((reader) => reader.stop()));
    }
    const stored = await all(log.read({ from: 2, linearizable: true }));
    expect(acked.map(({ seq }) => stored[seq - 2].id)).toEqual(acked.map(({ id }) => id));
    await expect(log.append(SECRET, { id: 'leak' })).rejects.toMatchObject({ kind: 'id-conflict' });
    expect(await rlog(master, 'list', '--stream', 'user', '--limit', '1')).toBe('3\t\tuser\t1\t\terased\n');
    await rlog(master, 'verify');
    await rlog(master, 'backup', backup, '--overwrite');
    expect(readFileSync(backup).includes(SECRET)).toBe(false);

    const { token: beyond } = await firstEvent(log, { from: (await log.append('late', { w: 'all' })).seq });
    const LOG_ID = await replaceLog(cluster, backup, '--erase-stream', 'kept');
    expect(filesWith(cluster.dataDirOf('old'), SECRET)).toEqual([]);
    for (const { url } of cluster.nodes) {
      const reader = new RlogClient({ urls: [url] });
      expect(await firstEvent(reader, { after: oldest })).toMatchObject({ entry: { seq: 4, message: '' } });
      expect(await firstEvent(reader, { after: beyond })).toMatchObject({ type: 'reset', reason: 'other-log' });
    }
    expect((await log.update({ streams: ['user', 'unwritten'], start, ...COUNT })).states).toEqual({
      user: 3,
      unwritten: 0,
    });
    await cluster.node('secondary-2').kill();
    const DATA_DIR = join(cluster.dataDirOf('old'), 'secondary-2');
    expect(await cluster.spawnSecondary('secondary-2', { LOG_ID, DATA_DIR }).exited).toMatchObject({ code: 78 });
    await cluster.master.kill();
    await cluster.onBroker((channel) => channel.deleteQueue(cluster.topology.committedStream));
  }),
);
