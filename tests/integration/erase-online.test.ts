/** `rlog erase` on three real nodes. The tests share the cluster, and each erases a tenant of its own. */
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { TEAMS, writeGrants } from '#tests/support/grants';
import { onShared, RealCluster, type RealNode } from '#tests/support/real/cluster';
import { runRlog, type World } from '#tests/support/run-rlog';

const TOKEN = 'operator-token';
const cluster = new RealCluster({ env: { PROMOTABLE: 'true', API_TOKEN: TOKEN, GRANTS_FILE: writeGrants(TEAMS) } });
const shared = (play: () => Promise<void>) => onShared(() => cluster, play);
let log: RlogClient;

const urls = () => cluster.nodes.map(({ url }) => url);
const rlog = (line: string, world: World = {}) =>
  runRlog(line.split(' '), { ...world, environment: { RLOG_URL: urls().join(), RLOG_TOKEN: TOKEN, USER: 'ann' } });
const holdersOf = (secret: string) =>
  cluster.nodes.map(({ id }) => id).filter((id) => filesWith(cluster.dataDirOf(id), secret).length > 0);

async function entriesAt({ url }: RealNode, prefix: string) {
  const node = new RlogClient({ urls: [url], token: TOKEN });
  return Array.fromAsync(node.read({ prefix, committed: false }));
}

async function roles(): Promise<{ leader: RealNode; followers: RealNode[] }> {
  const ids = (await log.members()).map(({ id }) => id);
  const followers = cluster.nodes.filter(({ id }) => ids.includes(id));
  return { leader: cluster.nodes.find((node) => !followers.includes(node)), followers };
}

function restart({ id, url }: RealNode): Promise<RealNode> {
  const env = { HTTP_PORT: new URL(url).port };
  return id === 'master' ? cluster.startMaster(env) : cluster.startSecondary(id, env);
}

const untilAllVote = () =>
  eventually('all members vote', async () => {
    expect(await log.members()).toMatchObject(Array(2).fill({ voter: true, status: 'Healthy' }));
  });

beforeAll(async () => {
  await Promise.all([cluster.startMaster(), ...cluster.secondaryIds.map((id) => cluster.startSecondary(id))]);
  log = new RlogClient({ urls: urls(), token: TOKEN, retryMs: 120_000 });
  await untilAllVote();
});
afterAll(() => cluster.end());

test(
  'one tenant leaves every folder, and the log, its readers and its neighbours go on',
  shared(async () => {
    const streams = ['clinic-7.a', 'clinic-70.a', 'clinic-7.b'];
    for (const stream of streams)
      await log.append(`secret of ${stream}`, {
        stream,
        type: 'seen',
        headers: { of: `header of ${stream}` },
        w: 'all',
      });
    const before = await entriesAt(cluster.master, 'clinic-7');
    const { log: id, epoch } = await log.health();
    const seen = [];
    const subscription = log.subscribe({ prefix: 'clinic-7.' }, (entries) => void seen.push(...entries));
    await subscription.caughtUp();

    for (const token of ['audit-token', 'orders-token']) {
      const denied = await rlog(`erase --prefix orders. --no-notice --yes --token ${token}`);
      expect(denied).toMatchObject({ code: 1, complaints: expect.stringContaining('403') });
    }
    const { followers } = await roles();
    const ran = await rlog(`erase --prefix clinic-7. --notice forgotten --url ${followers[0].url}`, { answer: '2' });
    expect(ran).toMatchObject({ code: 0, out: expect.stringMatching(/2 entries in 2 streams.*backups.*broker/s) });

    expect([holdersOf('of clinic-7.'), holdersOf('secret of clinic-70.').length]).toEqual([[], 3]);
    const blank = (entry) => ({ ...entry, message: '', headers: { 'rlog-erased': 'true' } });
    for (const node of cluster.nodes) {
      const entries = await entriesAt(node, 'clinic-7');
      expect(entries.slice(0, 3)).toEqual([blank(before[0]), before[1], blank(before[2])]);
      await node.process.line('who has erased', ({ by, count }) => String(by).startsWith('ann at ') && count === 2);
    }
    await subscription.caughtUp().finally(() => subscription.stop());
    expect(seen.map(({ type }) => type)).toEqual(['seen', 'seen', 'forgotten', 'forgotten']);
    expect(await log.health()).toMatchObject({ log: id, epoch });
    expect((await rlog('verify')).code).toBe(0);
  }),
);

test(
  'a nightly job erases only what is older than its time',
  shared(async () => {
    const job = (time: string) => rlog(`erase --prefix visit. --before ${time} --no-notice --yes`);
    expect(await job('2017-01-01T00:00:00Z')).toMatchObject({
      code: 0,
      out: expect.stringContaining('Nothing is left'),
    });
    await log.append('old visit', { stream: 'visit.1', w: 'all' });
    const { ts } = await log.get(await log.append('new visit', { stream: 'visit.1', w: 'all' }));
    expect((await job(ts)).code).toBe(0);
    expect([holdersOf('old visit'), holdersOf('new visit').length]).toEqual([[], 3]);
  }),
);

test(
  'an absent member causes the exit code 5, and the wait survives a failover and ends when all are back',
  shared(async () => {
    await log.append('secret of clinic-8', { stream: 'clinic-8.a', w: 'all' });
    const { leader, followers } = await roles();
    const [absent] = followers;
    await absent.kill();
    const line = 'erase --prefix clinic-8. --no-notice --yes';
    const late = await rlog(`${line} --timeout 1000`);
    expect(late).toMatchObject({ code: 5, complaints: expect.stringContaining(absent.id) });
    expect(holdersOf('secret of clinic-8')).toContain(absent.id);

    const isWaiting = Promise.withResolvers();
    const waiting = rlog(line, { progress: isWaiting.resolve });
    await isWaiting.promise;
    await leader.kill();
    await restart(absent);
    await eventually('the absent member has erased', () =>
      expect(holdersOf('secret of clinic-8')).not.toContain(absent.id),
    );
    await restart(leader);
    expect(await waiting).toMatchObject({ code: 0, out: expect.stringContaining('Nothing is left') });
    expect(holdersOf('secret of clinic-8')).toEqual([]);
    await untilAllVote();
  }),
);

test(
  'a member that keeps the log in memory erases too',
  shared(async () => {
    const [member] = (await roles()).followers;
    await member.stop();
    const env = { HTTP_PORT: new URL(member.url).port, LOG_STORE: 'memory', PROMOTABLE: 'false' };
    const inMemory = await cluster.startSecondary(member.id, env);
    await log.append('secret of clinic-9', { stream: 'clinic-9.a', headers: { customer: '9' }, w: 'all' });
    expect((await rlog('erase --header customer=9 --no-notice --yes')).code).toBe(0);
    expect(await entriesAt(inMemory, 'clinic-9.')).toMatchObject([{ message: '' }]);
    expect((await rlog('verify')).code).toBe(0);
  }),
);
