/** What callers get from a secondary that cannot keep up, or that waits for another node. */
import pino from 'pino';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { createSecondaryApp } from '#secondary/http/app';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { ask } from '#tests/support/http/ask';
import { HttpService } from '#tests/support/http/http-service';

const logger = pino({ level: 'silent' });
const BEHIND = { outcome: 'failed', hindrance: 'behind', obstacle: null };

const services = [];
afterEach(() => Promise.all(services.splice(0).map((service) => service.stop())));

async function serve(node, head, { readersMax = 1_000, forwardsToMaster = false } = {}) {
  node.reader.log = new FakeSecondary().log;
  node.reader.moveHead(head);
  const http = { bodyBytesMax: 1024, forwardsToMaster, limits: { ...CLIENT_LIMITS, readersMax } };
  const settings = { http, defaultWriteConcern: 1, logName: 'rlog' };
  const createApp = node instanceof FakeMaster ? createMasterApp : createSecondaryApp;
  const service = await HttpService.start(({ stopping }) =>
    createApp({ master: node, secondary: node, logger, stopping, settings }),
  );
  services.push(service);
  return service;
}

/** A secondary that holds two of its master's three entries. */
async function lagging(options) {
  const master = new FakeMaster();
  const { url } = await serve(master, 3);
  const node = Object.assign(new FakeSecondary(), { master: url, onRead: async () => BEHIND });
  const service = await serve(node, 2, options);
  return { master, node, get: (path) => ask(service.url, { path }) };
}

test('the later pages of a default query end no sooner than the log did at the first', async () => {
  const { node, get } = await lagging({ forwardsToMaster: true });
  const first = await get('/messages?positions=false&limit=1');
  const next = /<(.*)>/.exec(first.headers.link)[1].replace('limit=1', 'limit=9');
  expect((await get(`${next}&timeoutMs=1`)).status).toBe(504);
  node.reader.moveHead(3);
  expect((await get(next)).json().map(({ seq }) => seq)).toEqual([2, 3]);
});

test('default queries that wait leave room for the reads that go to the master', async () => {
  const { node, get } = await lagging({ readersMax: 1 });
  const [begun, over] = [Promise.withResolvers(), Promise.withResolvers()];
  node.onRead = async (timeoutMs) => (timeoutMs > 1_000 ? (begun.resolve() ?? over.promise) : BEHIND);
  const waiting = get('/streams');
  await begun.promise;
  const statuses = [];
  for (const path of ['/streams', '/messages?linearizable=true', '/consumers?linearizable=true'])
    statuses.push((await get(path)).status);
  over.resolve(BEHIND);
  await waiting;
  expect(statuses).toEqual([503, 307, 307]);
});

test.each([
  [{ storage: { freeBytes: 1, freeBytesMin: 2 } }, 'DISK_FREE_MIN'],
  [{ warning: 'The disk has completed no sync for 9 s' }, 'no sync for 9 s'],
  [{ broker: { connected: true, blocked: true, consuming: true } }, 'alarm'],
])('a default query names what keeps the node behind: %j', async (facts, cause) => {
  const { node, get } = await lagging();
  const health = { ...node.health(), ...facts };
  node.health = () => health;
  expect((await get('/streams')).json()).toMatchObject({ status: 503, detail: expect.stringContaining(cause) });
});

test.each(['', '/nodes/master'])('waits for w=all at "%s/" leave room for those for a majority', async (prefix) => {
  const { master, get } = await lagging({ readersMax: 1, forwardsToMaster: true });
  const [begun, over] = [Promise.withResolvers(), Promise.withResolvers()];
  const held = { outcome: 'acknowledged', seq: 2, w: 2, acks: [] };
  master.onAwaitHeld = ({ writeConcern }) => (writeConcern === 'all' ? (begun.resolve() ?? over.promise) : held);
  const waitFor = (w) => get(`${prefix}/messages/2/replication?w=${w}`);
  const waiting = waitFor('all');
  await begun.promise;
  const statuses = [(await waitFor('all')).status, (await waitFor('majority')).status, (await waitFor(2)).status];
  over.resolve(held);
  await waiting;
  expect(statuses).toEqual([503, 200, 200]);
});
