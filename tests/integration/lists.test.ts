/** The lists of streams and consumers on real nodes: with tokens, a failover, a trim and a restore. */

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const NAMES = Array.from({ length: 250 }, (_, at) => `order-${at}`);
const MAJORITY = { w: 'majority' };
const position = (stream, seq) => ({ stream, expectedVersion: 0, position: seq, message: '{"prefix":"order-"}' });
const orders = () => NAMES.map((stream) => ({ stream, message: 'm' }));

async function rlog(node, ...args) {
  const ran = await runRlog(args, { environment: { RLOG_URL: node.url } });
  expect(ran).toEqual({ ...ran, code: 0 });
  return ran;
}

it(
  'a listing continues at another node after the master is killed, and the consumers need no master',
  onCluster({ env: { PROMOTABLE: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    await cluster.untilAllVote();
    const log = new RlogClient({ urls: cluster.nodes.map(({ url }) => url) });
    await log.appendMany(orders(), MAJORITY);
    await log.appendMany([position('mailer', 200)], { w: 'all' });
    const listing = log.streams({ prefix: 'order-' });
    const { value: newest } = await listing.next();
    await master.kill();
    await log.appendMany(orders(), MAJORITY);
    expect([newest, ...(await all(listing))]).toEqual(
      NAMES.map((stream, at) => ({ stream, version: 1, seq: at + 1, firstVersion: 1, position: null })).reverse(),
    );
    await eventually('the new master knows that no instance runs', async () =>
      expect(await log.consumers({ linearizable: true })).toMatchObject([{ name: 'mailer', lag: 300, active: false }]),
    );
    const last = cluster.node('secondary-1');
    await eventually('the last node has the commit', async () =>
      expect((await last.get('/consumers')).json()).toMatchObject([{ lag: 300 }]),
    );
    await cluster.node('secondary-2').kill();
    expect(await rlog(last, 'consumers', '--allow-stale')).toMatchObject({
      out: expect.stringMatching(/^mailer\t200\t--prefix order-\t300\t/),
      complaints: '',
    });
  }),
);

it(
  'a restore of a trimmed log has the same lists, and continues a listing of the former log',
  onCluster({ secondaries: [] }, async (cluster) => {
    const former = await cluster.start();
    const before = new RlogClient({ urls: [former.url] });
    await before.appendMany([position('gone', 0), ...orders()], MAJORITY);
    await before.appendMany([position('mailer', 200)], MAJORITY);
    await rlog(former, 'trim', '102', '--purge', '--yes');
    const lists = async (node) => [
      await all(new RlogClient({ urls: [node.url] }).streams()),
      (await new RlogClient({ urls: [node.url] }).consumers()).map(({ name, lag }) => [name, lag]),
    ];
    const expected = await lists(former);
    expect([expected[0].length, expected[1]]).toEqual([151, [['mailer', 51]]]);
    const [, next] = /<(.*)>/.exec((await former.get('/streams')).headers.link);
    const page = (await former.get(next)).json();
    expect(page).toHaveLength(51);
    const folder = mkdtempSync(join(tmpdir(), 'rlog-lists-'));
    try {
      await rlog(former, 'backup', join(folder, 'file'));
      await former.kill();
      rmSync(cluster.dataDirOf('master'), { recursive: true });
      await cluster.loseBrokerData();
      const { out } = await rlog(
        former,
        'restore',
        join(folder, 'file'),
        '--data',
        cluster.dataDirOf('master'),
        '--json',
      );
      const master = await cluster.startMaster({ LOG_ID: JSON.parse(out).log });
      await cluster.ready(master);
      expect(await lists(master)).toEqual(expected);
      expect((await master.get(next)).json()).toEqual(page);
    } finally {
      rmSync(folder, { recursive: true });
    }
  }),
);

it(
  'the lists need a token that may read',
  onCluster({ secondaries: [], env: { API_TOKEN: 'a'.repeat(32), READ_TOKEN: 'r'.repeat(32) } }, async (cluster) => {
    const master = await cluster.startMaster();
    for (const path of ['/streams', '/consumers']) {
      expect((await fetch(master.url + path)).status).toBe(401);
      expect((await fetch(master.url + path, { headers: { Authorization: `Bearer ${'r'.repeat(32)}` } })).status).toBe(
        200,
      );
    }
  }),
);
