/** What every release has stored (tests/contract/releases) comes up whole on a real master, in format 3. */

import { randomUUID } from 'node:crypto';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import type { Entry } from '#protocol/entry';
import { entryOf } from '#protocol/record';
import { loadStore } from '#tests/contract/releases/ballast';
import { RECORDED, RECORDED_VERSIONS, storedRecords } from '#tests/contract/releases/recording';
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { ManagementApi } from '#tests/support/real/management-api';
import { runRlog } from '#tests/support/run-rlog';
import { findBroker } from './amqp/amqp-support';

/** The last release whose logs have format 2. */
const FORMAT_2 = '0.2.0-4f3fc41';
const WITH_RUNNING_LOG = RECORDED_VERSIONS.filter((version) => existsSync(join(RECORDED, version, 'entries.ndjson')));
/** One release of each format. tests/contract/releases/compatibility.system.test.ts opens the data of all. */
const IN_CI = [FORMAT_2, '0.3.0'];
const DIE_AT_SYNC = `--require ${JSON.stringify(join(__dirname, '../support/real/die-at-sync.js'))}`;

/**
 * A store or a chain of backups, and the range of entries.ndjson that it holds. Earlier entries are trimmed.
 */
const RECORDINGS = [
  { files: ['store-whole'], from: 0, to: 4 },
  { files: ['store-trimmed'], from: 6, to: 7 },
  { files: ['whole.backup'], from: 0, to: 4 },
  { files: ['whole.backup', 'increment.backup'], from: 0, to: 6 },
  { files: ['trimmed.backup'], from: 6, to: 7 },
];

/** Every recording has the log name `rlog`, so each test gets a vhost of its own. */
async function onOwnVhost(play: (cluster: RealCluster) => Promise<void>): Promise<void> {
  const broker = await findBroker();
  const api = new ManagementApi(broker.management);
  const vhost = `recorded-${randomUUID()}`;
  await api.addVhost(vhost, {});
  const brokerUrl = new URL(`/${vhost}`, broker.url).href;
  await onCluster({ brokerUrl, secondaries: [], env: { LOG_NAME: 'rlog' } }, play)();
  await api.deleteVhost(vhost);
}

/** Puts the recording into the master's folder, and returns the entries that the log must know. */
async function load(cluster: RealCluster, version: string, { files, from, to }: (typeof RECORDINGS)[number]) {
  const dataDir = cluster.dataDirOf('master');
  const paths = files.map((file) => join(RECORDED, version, file));
  const isStore = files[0].startsWith('store');
  rmSync(dataDir, { recursive: true, force: true });
  if (isStore) loadStore({ recorded: paths[0], dataDir });
  else expect(await runRlog(['restore', ...paths, '--data', dataDir], {})).toMatchObject({ code: 0 });
  const lines = readFileSync(join(RECORDED, version, 'entries.ndjson'), 'utf8').trimEnd();
  const entries: Entry[] = lines.split('\n').map((line) => JSON.parse(line));
  // A restore bootstraps a new log, whose first epoch precedes those of the backup.
  const kept = entries.slice(from, to).map((entry) => ({ ...entry, epoch: entry.epoch + (isStore ? 0 : 1) }));
  return { kept, trimmed: entries.slice(0, from) };
}

/** The master shows every entry, recognizes every id, and continues the log and its streams with a unit. */
async function expectWhole(cluster: RealCluster, { kept, trimmed }: Record<string, readonly Entry[]>): Promise<void> {
  const { master } = cluster;
  const log = new RlogClient({ urls: [master.url] });
  const head = kept.at(-1).seq;
  expect(await master.health()).toMatchObject({ format: 3, first: kept[0].seq, head, commit: head });
  expect(await master.entries()).toEqual(kept);
  for (const { seq, id, message, stream, type, headers } of [...trimmed, ...kept]) {
    const retry = await master.post({ id, message, stream, type, headers, w: 1 });
    expect([retry.status, retry.json().seq]).toEqual([200, seq]);
  }
  const expectedVersion = [...trimmed, ...kept].filter(({ stream }) => stream === 'a').length;
  const unit = [
    { message: 'next', stream: 'a', expectedVersion },
    { message: '{}', stream: 'reader', expectedVersion: 0, position: head },
  ];
  expect(await log.appendMany(unit, { w: 1 })).toMatchObject({ first: head + 1 });
  const entries = await master.entries();
  await master.kill();
  const again = await cluster.start();
  expect(await again.entries()).toEqual(entries);
  expect((await again.get('/streams/reader')).json()).toMatchObject({ version: 1, position: head });
  await again.kill();
}

describe.each([...IN_CI, ...beyondCiSample(...WITH_RUNNING_LOG.filter((each) => !IN_CI.includes(each)))])(
  'release %s',
  (version) => {
    test.each(RECORDINGS)('$files comes up', (recording) =>
      onOwnVhost(async (cluster) => {
        const entries = await load(cluster, version, recording);
        await cluster.start();
        await expectWhole(cluster, entries);
      }),
    );
  },
);

// This recording is no running log: its configuration names a store that does not exist, so it needs a force.
test('the store of 0.1.0 comes up', () =>
  onOwnVhost(async (cluster) => {
    loadStore({ recorded: join(RECORDED, '0.1.0', 'store'), dataDir: cluster.dataDirOf('master') });
    const master = await cluster.startMaster();
    const forced = await runRlog(['force', 'rlog', '--yes'], { environment: { RLOG_URL: master.url } });
    expect(forced).toMatchObject({ code: 0 });
    expect(await runRlog(['members', 'remove', 'secondary-1', '--yes', '--url', master.url], {})).toMatchObject({
      code: 0,
    });
    await cluster.ready(master);
    const kept = storedRecords().records.flatMap(({ control, bytes }) => (control === null ? [entryOf(bytes)] : []));
    await expectWhole(cluster, { kept, trimmed: [] });
  }));

test.each([RECORDINGS[1], ...beyondCiSample(RECORDINGS[0], RECORDINGS[4])])(
  '$files of format 2 comes up after a kill before any sync of its first start',
  (recording) =>
    onOwnVhost(async (cluster) => {
      const formatsAtKill = new Set<number>();
      for (let sync = 1, isKilled = true; isKilled; sync += 1) {
        const entries = await load(cluster, FORMAT_2, recording);
        const dying = cluster.spawnMaster({ NODE_OPTIONS: DIE_AT_SYNC, DIE_AT_SYNC: `${sync}` });
        isKilled = await eventually('the master dies or opens', () => {
          const isOpen = dying.lines.some(({ event }) => event === 'leader.elected');
          expect(isOpen || !dying.isRunning).toBe(true);
          return !isOpen;
        });
        await dying.end('SIGKILL');
        const inspected = await runRlog(['inspect', cluster.dataDirOf('master'), '--json'], {});
        if (isKilled) formatsAtKill.add(JSON.parse(inspected.out).format);
        await cluster.start();
        await expectWhole(cluster, entries);
      }
      expect(formatsAtKill).toEqual(new Set([2, 3]));
    }),
);
