/** The filter index on real nodes: of a log that 0.10.0 has written, through a purge, and after a rollback. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { buildNodesOf, LAST_RELEASE } from '#tests/support/real/release-build';
import { runRlog } from '#tests/support/run-rlog';

const build = { dist: null };

function indexFiles(cluster) {
  const folder = join(cluster.dataDirOf('master'), 'filters');
  return existsSync(folder) ? readdirSync(folder).map((name) => readFileSync(join(folder, name))) : [];
}

it(
  'a node indexes an existing log, and discards what the last release has purged meanwhile',
  onCluster({ secondaries: [], distOf: () => build.dist }, async (cluster) => {
    const clientOf = () => new RlogClient({ urls: [cluster.master.url] });
    const restart = async (dist) => {
      await cluster.master.stop();
      build.dist = dist;
      await cluster.start();
    };
    const indexed = () =>
      eventually('the index has caught up', async () => {
        expect((await clientOf().health()).filterIndex).toMatchObject({ pendingEntries: 0 });
        expect(indexFiles(cluster)).not.toEqual([]);
      });
    const seqsOf = (filter) => Array.fromAsync(clientOf().read(filter), ({ seq }) => seq);
    const hasName = (name) => indexFiles(cluster).some((bytes) => bytes.includes(name));
    const purge = async (first) =>
      expect(await runRlog(['trim', first, '--purge', '--yes', '--url', cluster.master.url], {})).toMatchObject({
        code: 0,
      });

    const old = buildNodesOf(LAST_RELEASE);
    build.dist = old;
    await cluster.start();
    const names = { 5: 'first-secret', 15: 'second-secret' };
    await clientOf().appendMany(
      Array.from({ length: 6_000 }, (_, at) => ({
        stream: names[at + 1] ?? `t${at % 500}.a`,
        headers: { customer: String(at % 3_000) },
        message: 'm',
      })),
    );
    await restart(null);
    await indexed();
    expect(await seqsOf({ headers: { customer: '40' } })).toEqual([41, 3_041]);
    expect((await cluster.master.get('/metrics')).text).toMatch(/^rlog_filter_index_pending_entries{.*} 0$/m);

    await restart(old);
    await purge('10');
    expect(hasName('irst-secret')).toBe(true);
    await restart(null);
    expect(hasName('irst-secret')).toBe(false);
    await indexed();
    expect([hasName('irst-secret'), hasName('econd-secret')]).toEqual([false, true]);

    await purge('20');
    await eventually('the purge has removed the name', async () => expect(hasName('econd-secret')).toBe(false));
    await indexed();
    expect(await seqsOf({ prefix: 't4.' })).toEqual(Array.from({ length: 11 }, (_, at) => 505 + 500 * at));
  }),
);
