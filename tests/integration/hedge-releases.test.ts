/** Hedging needs nothing new from a node, and the clients of earlier releases lose nothing by it. */
import { RlogClient } from '#client/client';
import { beyondCiSample } from '#tests/support/ci-sample';
import { behindLosingGateway } from '#tests/support/http/losing-gateway';
import { onCluster } from '#tests/support/real/cluster';
import { buildClientBeside, buildNodesOf } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';

const COMMITS = { '0.5.0': 'f943f7ec', '0.6.0': '6e71cdae', '0.7.0': 'e1d63d89', '0.8.0': '2e1bf778' };

describe.each([...beyondCiSample('0.5.0', '0.6.0', '0.7.0'), '0.8.0'])('release %s', (release) => {
  needing('the full Git history')('serves hedged calls, and its client leaves a frozen node for a current one', () => {
    const former = buildNodesOf(COMMITS[release]);
    const distOf = (id) => (id === 'master' ? former : null);
    return onCluster({ secondaries: ['secondary-1'], distOf }, async (cluster) => {
      const master = await cluster.start();
      // The copy of the conditional appends may not store them, so they are sent a third time.
      for (const stream of ['plain', 'conditional'])
        await behindLosingGateway(master.url, async (url) => {
          const log = new RlogClient({ urls: [url] });
          const append = (at) =>
            log.append(`${at}`, { stream, w: 'all', ...(stream === 'conditional' && { expectedVersion: at }) });
          await Promise.all([0, 1].map(append));
          expect(await log.streamInfo(stream)).toMatchObject({ version: 2 });
        });
      expect(await master.messages()).toEqual(['0', '1', '0', '1']);

      const FormerClient = buildClientBeside(former);
      master.process.signal('SIGSTOP');
      const log = new FormerClient({ urls: [master.url, cluster.node('secondary-1').url] });
      expect(await log.health()).toMatchObject({ node: 'secondary-1' });
    })();
  });
});
