/** A sole, trimmed node that starts while its disk gives read errors, and the steps that its messages advise. */

import { linkSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/index';
import { beyondCiSample } from '#tests/support/ci-sample';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { runRlog } from '#tests/support/run-rlog';

const SOLE = { secondaries: [], env: { UNHEALTHY_AFTER_MS: '4000' } };
const KEPT = ['3', '4'];

const filesIn = (folder) =>
  readdirSync(folder, { recursive: true }).filter((name) => statSync(join(folder, name)).isFile());
const contentsOf = (folder) =>
  Object.fromEntries(filesIn(folder).map((name) => [name, readFileSync(join(folder, name), 'base64')]));
const clientOf = ({ url }) => new RlogClient({ urls: [url] });
const messagesAt = async (node) => messagesOf(await all(clientOf(node).read({ linearizable: true })));

/** Resolves with the folder of the stopped node. */
async function trimmedLog(cluster, end = 'stop') {
  const log = clientOf(await cluster.start());
  for (const message of '1234') await log.append(message, { id: `id-${message}`, stream: `s${message}`, w: 1 });
  await eventually('it is purged', () => log.call('POST', '/log/trim', { before: 3, purge: true }));
  await cluster.master[end]();
  return cluster.dataDirOf('master');
}

/** Settings under which these files fail. A second link keeps their inodes from being used again. */
function failing(folder, pattern) {
  const names = filesIn(folder).filter((name) => pattern.test(name));
  expect(names).not.toEqual([]);
  mkdirSync(`${folder}.links`);
  for (const [at, name] of names.entries()) linkSync(join(folder, name), join(`${folder}.links`, `${at}`));
  return {
    READ_ERRORS: names.map((name) => statSync(join(folder, name), { bigint: true }).ino).join(),
    NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, '../../support/real/read-errors.js'))}`,
  };
}

async function refusedStart(cluster, errors) {
  const process = cluster.spawnMaster(errors);
  expect(await process.exited).toEqual({ code: 74, signal: null });
  return JSON.stringify([process.lines, process.said]);
}

test.each([
  ['every read fails', /./, 'store.json'],
  ...beyondCiSample(['only store.json can be read', /^(?!store\.json$)/, 'promise.json']),
])('a start at which %s changes nothing, and the next one has the whole log', (_, pattern, blamed) =>
  onCluster(SOLE, async (cluster) => {
    const folder = await trimmedLog(cluster);
    const before = contentsOf(folder);
    const said = await refusedStart(cluster, failing(folder, pattern));
    expect(said).toMatch(new RegExp(`${blamed} and \\S+ both give read errors.*Nothing was changed`));
    expect(said).not.toContain('checksum');
    expect(contentsOf(folder)).toEqual(before);
    expect(await messagesAt(await cluster.start())).toEqual(KEPT);
  })(),
);

test.each([
  ['store.json', /^(store|promise)\.json$/],
  ...beyondCiSample(['the sync marker', /^(synced|promise\.json)$/]),
])('if the errors in promise.json and %s last, the steps in the message bring the log back', (_, pattern) =>
  onCluster(SOLE, async (cluster) => {
    const folder = await trimmedLog(cluster);
    const errors = failing(folder, pattern);
    const [, from, to] = /rename (\S+) to (\S+) and start again.*rlog force/.exec(await refusedStart(cluster, errors));
    renameSync(from, join(folder, to));
    const master = await cluster.startMaster(errors);
    expect(await runRlog(['force', cluster.log, '--yes', '--url', master.url], {})).toMatchObject({ code: 0 });
    expect(await messagesAt(master)).toEqual(KEPT);
  })(),
);

test(
  'a node that is told to start although no file can be read names its set-aside folder',
  onCluster(SOLE, async (cluster) => {
    const folder = await trimmedLog(cluster);
    const errors = failing(folder, /./);
    renameSync(join(folder, 'store.json'), join(folder, 'store.json.unreadable'));
    const { losses } = await clientOf(await cluster.startMaster(errors)).health();
    expect(losses).toContainEqual(expect.stringContaining(join(folder, 'damaged-')));
  }),
);

test(
  'an unreadable lock is named after a crash, and does not hide the other read errors',
  onCluster(SOLE, async (cluster) => {
    const folder = await trimmedLog(cluster, 'kill');
    const errors = failing(folder, /./);
    const [, lock] = /(\/\S+) gives an I\/O error.*delete that file/.exec(await refusedStart(cluster, errors));
    rmSync(lock);
    const withNewLock = { ...errors, READ_ERRORS: `${errors.READ_ERRORS},lock` };
    expect(await refusedStart(cluster, withNewLock)).toContain('both give read errors');
    expect(await messagesAt(await cluster.start())).toEqual(KEPT);
  }),
);

test(
  'an index that could not be read at a start is whole after the steps in losses',
  onCluster(SOLE, async (cluster) => {
    const folder = await trimmedLog(cluster);
    const master = await cluster.startMaster(failing(folder, /^ids/));
    expect((await clientOf(master).health()).losses).toEqual([expect.stringMatching(/\*\.unreadable.*rename/)]);
    await master.stop();
    const unreadable = filesIn(folder).filter((name) => name.endsWith('.unreadable'));
    expect(unreadable).not.toEqual([]);
    for (const name of unreadable) renameSync(join(folder, name), join(folder, name.replace('.unreadable', '')));
    const log = clientOf(await cluster.start());
    expect((await log.health()).losses).toBeUndefined();
    expect(await log.append('1', { id: 'id-1', stream: 's1', w: 1 })).toMatchObject({ repeated: true, seq: 1 });
  }),
);
