/** A node of an earlier release never ignores a filter or `fromVersion`, and serves them after an upgrade. */

import { RlogClient } from '#client/index';
import { advised } from '#tests/support/client/advised';
import { all, messagesOf } from '#tests/support/client/target';
import { onCluster } from '#tests/support/real/cluster';
import { buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';
import { runRlog } from '#tests/support/run-rlog';

const WITHOUT_STREAMS = '8ae4093';

/** Each row has the parameter that an old node lacks, a read that uses it, and the messages of that read. */
const READS = [
  ['prefix', { prefix: 'a' }, []],
  ['prefix', { prefix: ['a', 'b'] }, []],
  ['type', { types: ['t'] }, []],
  ['header', { headers: { a: 'b' } }, []],
  ['positions', { positions: false }, ['x']],
  ['fromVersion', { stream: 'a', fromVersion: 1 }, []],
  ['fromTime', { fromTime: new Date(0) }, ['x']],
] as const;

needing('the full Git history').each([WITHOUT_STREAMS, 'c9158b94'])(
  'a read with a new option says to upgrade a node of %s, and succeeds after that',
  (commit) => {
    const former = buildNodesOf(commit);
    return onCluster({ distOf: () => former }, async (cluster) => {
      const { url } = await cluster.start();
      const client = new RlogClient({ urls: [url], retryMs: 60_000 });
      const firstTailed = async (options) => {
        for await (const event of client.tail(options)) if (event.type === 'entry') return event.entry.message;
      };
      await client.append('x', { w: 3 });
      for (const [name, options] of READS) await advised(all(client.read(options)), `${name}: upgrade it`);
      expect(await all(client.read({ positions: true }))).toHaveLength(1);
      await advised(firstTailed({ headers: { a: 'b' } }), 'header: upgrade it');
      await advised(all(client.streams()), 'does not list streams: upgrade it');
      await advised(client.consumers(), 'does not list consumers: upgrade it');
      if (commit === WITHOUT_STREAMS) {
        await advised(firstTailed({ stream: 'a' }), 'upgrade it');
        await advised(client.streamInfo('a'), 'upgrade all nodes, then run "rlog upgrade"');
      }

      await cluster.upgrade(['master']);
      for (const [name, options, messages] of READS)
        expect([name, messagesOf(await all(client.read(options)))]).toEqual([name, messages]);
      expect([await all(client.streams()), await client.consumers()]).toEqual([[], []]);

      await cluster.upgrade(cluster.secondaryIds);
      await cluster.ready(cluster.master);
      expect(await runRlog(['upgrade', '--url', url], {})).toMatchObject({ code: 0 });
      await client.append('y', { stream: 'a', headers: { a: 'b' } });
      expect([await firstTailed({ headers: { a: 'b' } }), await firstTailed({ stream: 'a' })]).toEqual(['y', 'y']);
      expect(await client.streamInfo('a')).toMatchObject({ version: 1 });
    })();
  },
);
