/** Which reads are linearizable, and what a node answers if it cannot confirm one. */
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { HttpService } from '#tests/support/http/http-service';

const logger = pino({ level: 'silent' });
const QUERIES = [
  '/messages?stream=a',
  '/messages?id=id-1',
  '/messages?prefix=a',
  '/messages?type=t',
  '/messages?header=h:1',
  '/messages?positions=false',
  '/streams',
  '/streams/a',
  '/stream-pages?stream=a',
];
const failed = (hindrance, obstacle = null) => ({ outcome: 'failed', hindrance, obstacle });
const withParameter = (path, parameter) => `${path}${path.includes('?') ? '&' : '?'}${parameter}`;

let services = [];
afterEach(() => Promise.all(services.splice(0).map((service) => service.stop())));

async function serve(node, forwardsToMaster = false) {
  node.reader.log = new FakeSecondary().log;
  node.reader.moveHead(3);
  node.reader.commit = 3;
  const settings = { http: { bodyBytesMax: 1024, forwardsToMaster }, defaultWriteConcern: 1, logName: 'rlog' };
  const createApp = node instanceof FakeMaster ? createMasterApp : createSecondaryApp;
  const service = await HttpService.start(({ stopping }) =>
    createApp({ master: node, secondary: node, logger, stopping, settings }),
  );
  services = [...services, service];
  return service;
}

/** A secondary whose reads end with `outcome`, and the master that it follows. */
async function following(outcome, forwardsToMaster = false) {
  const master = await serve(new FakeMaster());
  const onRead = outcome && jest.fn(async () => outcome);
  const node = Object.assign(new FakeSecondary(), { master: master.url, onRead });
  const service = await serve(node, forwardsToMaster);
  return { node, master, onRead, get: (path, headers) => service.ask({ path, headers }) };
}

test.each([false, true])(
  'a secondary serves queries itself once they are confirmed; forwarding: %s',
  async (forwards) => {
    const { get, onRead } = await following({ outcome: 'confirmed', head: 3 }, forwards);
    for (const path of QUERIES.flatMap((each) => [each, withParameter(each, 'linearizable=true')])) {
      onRead.mockClear();
      const { status, headers } = await get(path);
      const timeoutMs = path.includes('linearizable') ? 1_000 : 3_000;
      expect([path, status, headers['rlog-master'], onRead.mock.calls]).toEqual([path, 200, undefined, [[timeoutMs]]]);
    }
  },
);

test('plain reads, tails and reads that name their consistency need no confirmation', async () => {
  const { get, onRead, node } = await following(failed('behind'));
  const named = ['committed=true', 'linearizable=false', 'minSeq=0', 'holds=1', `log=${node.log}`];
  const plain = ['/messages', '/messages?from=2&limit=1&order=desc', '/messages/1', '/consumers?name=a'];
  const paths = [...plain, ...QUERIES.flatMap((path) => named.map((each) => withParameter(path, each)))];
  for (const path of [...paths, '/messages?stream=a&committed=false'])
    expect([path, (await get(path)).status]).toEqual([path, 200]);
  expect((await get('/messages?positions=false&limit=1', { Accept: 'text/event-stream' })).status).toBe(200);
  expect(onRead).not.toHaveBeenCalled();
});

test('no page of a default query shows an uncommitted entry', async () => {
  const { get, node } = await following({ outcome: 'confirmed', head: 2 });
  node.reader.commit = 2;
  const seqs = [];
  for (let path = '/messages?positions=false&limit=1'; path !== undefined;) {
    const page = await get(path);
    seqs.push(...page.json().map(({ seq }) => seq));
    path = /<(.*)>/.exec(page.headers.link ?? '')?.[1];
    expect(path ?? 'committed=true').toContain('committed=true');
  }
  expect(seqs).toEqual([1, 2]);
});

test.each([
  [failed('behind'), 'catching up'],
  [failed('differs'), 'differs'],
  [failed('removed'), 'removed'],
  [failed('unconfirmed', 'The disks are full.'), 'The disks are full'],
  [failed('ended'), 'shutting down'],
])('after %j, a default query gets 503 and a requested one a redirect', async (outcome, cause) => {
  const { get } = await following(outcome);
  for (const path of QUERIES) {
    const detail = expect.stringMatching(`${cause}.*committed=true`);
    expect((await get(path)).json()).toMatchObject({ status: 503, detail });
    expect((await get(withParameter(path, 'linearizable=true'))).status).toBe(307);
  }
});

test('with FORWARD_TO_MASTER, the master answers what a secondary cannot', async () => {
  const { get, master } = await following(failed('behind'), true);
  for (const path of QUERIES.flatMap((each) => [each, withParameter(each, 'linearizable=true')])) {
    const { status, headers } = await get(path);
    expect([path, status, headers['rlog-master']]).toEqual([path, 200, master.url]);
  }
});

test('only the master lists consumers and sends backups linearizably', async () => {
  const { get } = await following({ outcome: 'confirmed', head: 3 });
  for (const path of ['/consumers', '/backup']) expect((await get(`${path}?linearizable=true`)).status).toBe(307);
});

test('under a master of 0.10.0, a query shows what the secondary holds', async () => {
  const { get, node } = await following(null);
  node.reader.commit = 1;
  expect((await get('/messages?positions=false')).json()).toHaveLength(3);
  expect((await get('/messages?positions=false&linearizable=true')).status).toBe(307);
});

test('a master that is not confirmed, and a standby, refuse a default query without a redirect', async () => {
  const situation = { quorum: { required: 2, alive: 1 }, missing: [], retryAfterS: 1 };
  const onRead = () => ({ outcome: 'refused', problem: 'recovering', detail: 'No answer from: a.', ...situation });
  for (const leader of [null, 'http://localhost:1']) {
    const service = await serve(Object.assign(new FakeMaster(), { onRead, leader }));
    for (const path of QUERIES)
      expect((await service.ask({ path })).json()).toMatchObject({
        status: 503,
        detail: expect.stringMatching(`${leader ?? 'No answer from: a'}.*committed=true`),
      });
  }
});

test('a default query waits for the election of a master that has just started', async () => {
  const master = new FakeMaster();
  const service = await serve(master);
  const confirmed = master.onRead;
  master.reader.logHead = null;
  master.onRead = () => ({ outcome: 'refused', problem: 'recovering', detail: '', quorum: {}, missing: [] });
  const waiting = Promise.withResolvers();
  master.leaderUrl = () => waiting.resolve() ?? null;
  const answer = service.ask({ path: '/streams/a' });
  await waiting.promise;
  master.reader.logHead = 3;
  master.onRead = confirmed;
  expect((await answer).status).toBe(200);
});

test('under a master of 0.10.0, a query shows what a standby holds', async () => {
  const leadingElsewhere = () => ({ node: 'other', httpUrl: 'http://localhost:1', isFormerRelease: true });
  const standby = Object.assign(new FakeMaster(), { leadingElsewhere, onRead: jest.fn() });
  const service = await serve(standby);
  standby.reader.commit = 1;
  expect((await service.ask({ path: '/messages?positions=false' })).json()).toHaveLength(3);
  expect(standby.onRead).not.toHaveBeenCalled();
});

test('a default query names what the election has lacked, also if the role ends meanwhile', async () => {
  const master = new FakeMaster();
  const service = await serve(master);
  master.reader.logHead = null;
  const quorum = { required: 2, alive: 1 };
  const refusal = (problem, detail) => ({ outcome: 'refused', problem, detail, quorum, missing: [], retryAfterS: 1 });
  master.onRead = () => {
    void service.server.close();
    master.onRead = () => refusal('shutting-down', 'This master is shutting down.');
    return refusal('recovering', 'Waiting for secondary-1.');
  };
  expect((await service.ask({ path: '/streams/a' })).json().detail).toContain('Waiting for secondary-1');
});
