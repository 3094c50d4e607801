/** The nodes that a log has after `rlog restore`: at a whole master in this process, and at the launcher. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pino from 'pino';
import { prepareLog } from '#launcher/kept-log';
import { withSavedSecondaries } from '#launcher/saved-secondaries';
import { createMaster } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { openLogStore } from '#storage/open';
import { RecordSource } from '#tests/contract/log-records';
import { eventually } from '#tests/support/eventually';
import { backupBytes, FakeBackups } from '#tests/support/fakes/backups';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';
import { TrimmedLog } from '#tests/unit/shared/storage/backup/trimmed-log';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let parent: string;
let file: string;
let dataDir: string;

beforeEach(async () => {
  parent = await mkdtemp(join(tmpdir(), 'rlog-restore-members-'));
  file = join(parent, 'log.backup');
  dataDir = join(parent, 'master');
});
afterEach(() => rm(parent, { recursive: true }));

/** Saves a log that has begun with one node, and has got the members after its second entry. */
async function backUp(members: readonly string[]): Promise<void> {
  const source = new RecordSource();
  const backups = new FakeBackups();
  await backups.append(source.epochRecord(), source.membersRecord([]), ...source.entries(2));
  await backups.append(source.membersRecord(members), source.formatRecord(), source.entry({ stream: 's', version: 1 }));
  await writeFile(file, await backupBytes(backups, null));
}

const restore = (...options: readonly string[]) => runRlog(['restore', file, '--data', dataDir, ...options], {});

/** Starts a master on the folder, to which no other node answers, and checks its members and its answers. */
async function expectStart(env: Record<string, string>, members: readonly string[]) {
  const settings = readMasterSettings(env);
  const { store } = await openLogStore({ kind: 'disk', dataDir, logName: env.LOG_NAME ?? 'rlog', logId: null });
  const restoredIndex = store.durableIndex;
  const fail = (error: unknown) => {
    throw error;
  };
  const node = createMaster({ settings, store, logger: pino({ level: 'silent' }), fail, restart: fail });
  node.start('http://localhost:8000');
  const service = await serveMaster(node, { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 });
  const statuses = new Set<number>();
  try {
    await eventually('the master leads with its members', async () => {
      const headers = { 'Content-Type': 'application/json' };
      const answer = await fetch(`${service.url}/messages`, { method: 'POST', headers, body: '{"message":"m"}' });
      statuses.add(answer.status);
      await answer.arrayBuffer();
      expect(store.durableIndex).toBeGreaterThan(restoredIndex);
      expect(answer.status).toBe(members.length === 0 ? 201 : 503);
      const { out } = await runRlog(['members', '--json', '--url', service.url], {});
      expect([...out.matchAll(/"id":"([^"]+)"/g)].map(([, id]) => id).filter((id) => id !== 'master')).toEqual(members);
    });
    expect(statuses.has(201)).toBe(members.length === 0);
  } finally {
    node.release();
    await service.stop();
    await node.stop();
    await store.close();
  }
}

describe('a restored log that had grown to three nodes', () => {
  beforeEach(() => backUp(['a', 'b']));

  it.each([
    { options: [], env: {}, members: ['a', 'b'] },
    { options: [], env: { SECONDARIES: '' }, members: ['a', 'b'] },
    { options: ['--log-name', 'rlog'], env: {}, members: ['a', 'b'] },
    { options: ['--erase-stream', 's'], env: {}, members: ['a', 'b'] },
    { options: ['--until', '3'], env: {}, members: ['a', 'b'] },
    { options: [], env: { SECONDARIES: 'x,y' }, members: ['x', 'y'] },
    { options: [], env: { SECONDARIES: 'b' }, members: ['b'] },
    { options: [], env: { SECONDARIES: 'master' }, members: [] },
    { options: ['--alone'], env: {}, members: [] },
    { options: ['--alone'], env: { SECONDARIES: 'x' }, members: ['x'] },
    { options: ['--log-name', 'drill'], env: { LOG_NAME: 'drill' }, members: [] },
  ])('with $options and $env has the members $members, also at its next start', async ({ options, env, members }) => {
    expect(await restore(...options)).toMatchObject({ code: 0 });
    await expectStart(env, members);
    await expectStart({ ...env, SECONDARIES: '' }, members);
  });

  it.each([
    { options: [], members: ['a', 'b'], sentence: 'takes its former members a, b, unless SECONDARIES' },
    { options: ['--erase-stream', 's'], members: ['a', 'b'], sentence: 'then a, b on empty folders' },
    { options: ['--alone'], members: [], sentence: 'master acknowledges appends alone' },
    { options: ['--log-name', 'drill'], members: [], sentence: 'master acknowledges appends alone' },
    { options: ['--same-log', '--log-name', 'drill'], members: ['a', 'b'], sentence: 'rlog force drill' },
  ])('is reported with the members $members after $options', async ({ options, members, sentence }) => {
    expect((await restore(...options)).out).toContain(sentence);
    await rm(dataDir, { recursive: true });
    const { out } = await restore(...options, '--json');
    expect(JSON.parse(out)).toMatchObject({ members, formerMembers: ['a', 'b'] });
  });

  it('cannot be the same log and alone', async () => {
    const complaints = expect.stringContaining('rlog members remove');
    expect(await restore('--same-log', '--alone')).toMatchObject({ code: 2, complaints });
  });
});

it('a trimmed log takes the members that only its snapshot names', async () => {
  await writeFile(file, await backupBytes((await TrimmedLog.make()).backups, null));
  await restore();
  await expectStart({}, ['a']);
});

describe('npm start', () => {
  const FOUR = [1, 2, 3, 4].map((number) => `secondary-${number}`);

  it.each([
    { members: FOUR, options: [], count: 4 },
    { members: FOUR, options: ['--same-log'], count: 4 },
    { members: FOUR, options: ['--alone'], count: 0 },
    { members: ['node-2', 'node-3'], options: [], count: 2 },
  ])('runs $count secondaries for $members restored with $options', async ({ members, options, count }) => {
    await backUp(members);
    await restore(...options);
    expect(await withSavedSecondaries(['--data', parent])).toContain(`--secondaries=${count}`);
    // A start that fails after this step has used up the restore's note.
    await prepareLog(parent, [dataDir]);
    expect(await withSavedSecondaries(['--data', parent])).toContain(`--secondaries=${count}`);
  });
});
