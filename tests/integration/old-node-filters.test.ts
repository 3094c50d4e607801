/** A node of an earlier release never ignores a filter or `fromVersion`. */

import { RlogClient } from '#client/index';
import { all } from '#tests/support/client/target';
import { onCluster } from '#tests/support/real/cluster';
import { buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';

needing('the full Git history').each(['8ae4093', 'c9158b94'])(
  'a read with a new option says to upgrade a node of %s',
  (commit) => {
    const former = buildNodesOf(commit);
    return onCluster({ distOf: () => former }, async (cluster) => {
      const client = new RlogClient({ urls: [(await cluster.start()).url] });
      await client.append('x');
      for (const [name, options] of Object.entries({
        prefix: { prefix: 'a' },
        type: { types: ['t'] },
        header: { headers: { a: 'b' } },
        positions: { positions: false },
        fromVersion: { stream: 'a', fromVersion: 1 },
        fromTime: { fromTime: new Date(0) },
      }))
        await expect(all(client.read(options))).rejects.toThrow(new RegExp(`${name}: upgrade it`));
      await expect(all(client.read({ prefix: ['a', 'b'] }))).rejects.toThrow(/prefix: upgrade it/);
      expect(await all(client.read({ positions: true }))).toHaveLength(1);
      await expect(all(client.tail({ headers: { a: 'b' } }))).rejects.toThrow(/header: upgrade it/);
      await expect(all(client.streams())).rejects.toThrow(/does not list streams: upgrade it/);
      await expect(client.consumers()).rejects.toThrow(/does not list consumers: upgrade it/);
    })();
  },
);
