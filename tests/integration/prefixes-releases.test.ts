/** Release 0.7.0 knows neither several prefixes nor times. Its nodes say so, and its programs skip no input. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { RlogClient } from '#client/index';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { buildCliBeside, buildClientBeside, buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const RELEASE_0_7 = 'e1d63d89';
const prefix = ['a', 'b'];

/** The messages that one run of the consumer handles, or why it has ended. */
async function consumed(log, options, name = 'worker') {
  const seen = [];
  const consumer = log.consume(name, { onWarning: () => undefined, ...options }, (entries) => {
    seen.push(...messagesOf(entries));
  });
  consumer.done.catch(() => undefined);
  return consumer.caughtUp().then(
    () => consumer.stop().then(() => seen.join(' ')),
    (error) => error.reason ?? error.message,
  );
}

needing('the full Git history')(
  'a node of 0.7.0 gets the advice to upgrade, which helps, and stores no position',
  () => {
    const former = buildNodesOf(RELEASE_0_7);
    return onCluster({ secondaries: [], distOf: () => former }, async (cluster) => {
      const { url } = await cluster.start();
      const log = new RlogClient({ urls: [url] });
      const time = new Date(0);
      for (const [options, lacks] of [
        [{ prefix }, 'several prefixes: upgrade it'],
        [{ fromTime: time }, 'fromTime: upgrade it'],
      ])
        for (const reading of [log.read(options), log.tail(options)])
          await expect(reading.next()).rejects.toThrow(lacks);
      await expect(all(log.streams({ prefix }))).rejects.toThrow('several prefixes: upgrade it');
      for (const options of [{ prefix }, { startAt: time }]) {
        expect(await consumed(log, options)).toContain('upgrade it');
        await expect(log.subscribe(options, () => undefined).done).rejects.toThrow('upgrade it');
      }
      expect(await log.streamInfo('worker')).toMatchObject({ version: 0 });
      expect(await consumed(log, { prefix: ['a', 'a1'] })).toBe('');
      const rlog = (command) => runRlog([...command.split(' '), '--url', url], {});
      const [list, rewind] = ['list --from-time 2h', 'consumer rewind worker --to-time 2h --yes'];
      for (const command of [list, rewind]) expect((await rlog(command)).complaints).toContain('upgrade it');

      await log.append('a1', { stream: 'a', w: 'majority' });
      await cluster.upgrade(['master']);
      await cluster.ready(cluster.master);
      expect(messagesOf(await all(log.read({ prefix, fromTime: time })))).toEqual(['a1']);
      expect(await all(log.streams({ prefix }))).toHaveLength(1);
      expect(await rlog(list)).toMatchObject({ code: 0, out: expect.stringContaining('\ta1\t') });
      expect(await consumed(log, { prefix: 'a' })).toBe('a1');
      expect(await rlog(rewind)).toMatchObject({ code: 0 });
      expect(await consumed(log, { prefix: 'a' })).toBe('a1');
      expect(await consumed(log, { prefix, startAt: time }, 'new')).toBe('a1');
    })();
  },
);

needing('the full Git history')('the client and the rewind of 0.7.0 skip no input of several prefixes', () => {
  const dist = buildNodesOf(RELEASE_0_7);
  const [FormerClient, cli] = [buildClientBeside(dist), buildCliBeside(dist)];
  return onCluster({ secondaries: [] }, async (cluster) => {
    const { url } = await cluster.start();
    const [log, former] = [RlogClient, FormerClient].map((Client) => new Client({ urls: [url] }));
    const write = (text) => log.appendMany(text.split(' ').map((message) => ({ stream: message[0], message })));
    const rewind = (to) =>
      promisify(execFile)(process.execPath, [cli, 'consumer', 'rewind', 'worker', '--to', to, '--yes', '--url', url]);
    const expectRefusals = async () => {
      for (const options of [{}, { prefix: 'b' }, { prefix: 'c' }])
        expect(await consumed(former, options)).toBe('other-input');
    };
    await write('a1 b1 c1');
    expect(await consumed(log, { prefix })).toBe('a1 b1');
    expect(await all(former.read({ prefix: 'a', types: ['t'] }))).toEqual([]);
    await expectRefusals();
    await rewind('1');
    await expectRefusals();
    expect(await consumed(log, { prefix })).toBe('b1');

    await write('a2 b2');
    expect(await consumed(former, { prefix: 'a' })).toBe('a2');
    expect(await consumed(log, { prefix })).toBe('other-input');
    expect(await consumed(log, { prefix, allowWiderInput: true })).toBe('');

    const { first } = await write('a3');
    await write('b3 c3');
    await eventually('the log is trimmed', () => log.call('POST', '/log/trim', { before: first + 1 }));
    await eventually('the trim is visible', async () => expect((await log.health()).first).toBe(first + 1));
    for (const client of [log, former]) expect(await consumed(client, { prefix: 'b' })).toBe('trimmed');
    await rewind('oldest');
    expect(await consumed(log, { prefix })).toBe('b3');
  })();
});
