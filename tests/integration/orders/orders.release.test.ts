/**
 * examples/orders through crashes, retention, a failover, a rolling restart and restored dumps. After
 * each, the read model, the queue and the service's answers are compared with a copy of the log.
 *
 * Retention is by entries, so it trims only when the test has filled a segment. Retention by age could
 * overtake the readers on a busy machine.
 */
import type { Entry } from 'replicated-log';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { testWithPostgres } from '#tests/support/real/postgres';
import { Customers } from './customers';
import { Deployment, NODES, RELAY_NAME, REPLICAS } from './deployment';

const SETTINGS = {
  env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2', RETENTION_ENTRIES: '50', LOG_LEVEL: 'info' },
};
/** Together, a little more than a segment. */
const PADDING = { count: 70, message: 'x'.repeat(1_000_000) };
const BLOCKED = "FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND application_name LIKE 'replica-%'";

let system: Deployment;
let customers: Customers;

afterEach(() => system?.end());

testWithPostgres(
  'the read model and the queue equal the log through crashes, retention, restarts and restores',
  onCluster(SETTINGS, async (cluster) => {
    system = await Deployment.prepare(cluster);
    customers = new Customers(system.serviceUrl);
    await system.start();
    await customers.send('dormant', 'add');
    await untilAllEqualsLog('the start');
    await untilProbesSay(200, 'idle');
    await dump('expired.dump');

    await customers.during(killEachProcess);
    await untilAllEqualsLog('the kills');

    const lastOrderSeq = orderEntries().at(-1)?.seq ?? 0;
    await fillSegment();
    await dump('recent.dump');
    await customers.during(() => untilTrimmed(cluster, lastOrderSeq));
    await customers.during(async () => {
      const master = await system.leader();
      await master.kill();
      await customers.untilMoreAnswered();
      await system.startNode(master.id);
      await restore('recent.dump');
    });
    await untilAllEqualsLog('the failover and a restore under load');

    const errorsBefore = replicaErrors();
    for (const id of NODES) {
      await system.untilWhole();
      expect(await cluster.node(id).stop()).toEqual({ code: 0, signal: null });
      await system.startNode(id);
    }
    for (const order of ['dormant', 'a', 'b']) await customers.send(order, 'pay');
    await untilAllEqualsLog('the rolling restart');
    expect(replicaErrors()).toEqual(errorsBefore);

    await untilReadersAreIdle();
    await restore('recent.dump');
    await untilAllEqualsLog('a restore while idle');
    await expectRefusals();
    expect([...system.parts].filter(([, { isRunning }]) => !isRunning).map(([name]) => name)).toEqual([]);

    for (const id of NODES) await cluster.node(id).stop();
    await untilProbesSay(503, 'disconnected');
    await Promise.all(NODES.map((id) => system.startNode(id)));
    await untilProbesSay(200, 'idle');

    await restore('expired.dump');
    await expectLoudFailure();
  }),
  480_000,
);

/** Each replica dies inside a transaction: one before it writes the rows, one before it writes the token. */
async function killEachProcess() {
  await system.kill('relay');
  system.startPart('relay');
  const locker = await system.postgres.session();
  for (const [at, replica] of REPLICAS.entries()) {
    await locker.query(`BEGIN; LOCK ${at === 0 ? 'orders' : 'projection'} IN EXCLUSIVE MODE`);
    // No snapshot has this event when the service dies, and its order is idle until after the trim.
    await customers.send('dormant', 'add');
    await system.kill('service');
    system.startPart('service');
    await eventually('both replicas wait for a lock', async () => {
      expect((await system.sql.query(`SELECT DISTINCT application_name ${BLOCKED}`)).rows).toHaveLength(2);
    });
    await system.kill(replica);
    // Otherwise PostgreSQL would finish the dead replica's statement. The other replica loses its connection.
    await system.sql.query(`SELECT pg_terminate_backend(pid) ${BLOCKED}`);
    await locker.query('COMMIT');
    system.startPart(replica);
    await customers.untilMoreAnswered();
  }
}

/** No entry of it is an order, so only progress moves the readers' positions past it. */
async function fillSegment() {
  for (let at = 0; at < PADDING.count; at += 1) await system.log.append(PADDING.message, { stream: 'padding' });
  const { seq } = await system.log.streamInfo('padding', { linearizable: true });
  await untilStoredPositionsReach(seq);
}

async function untilProbesSay(status: number, state: string) {
  await eventually(`the replicas are ${state}`, async () => {
    for (const name of REPLICAS) {
      const url = system.parts.get(name)?.said.stdout.trim();
      const [ready, live] = [await fetch(`${url}/readyz`), await fetch(`${url}/livez`)];
      expect([ready.status, live.status, await ready.json()]).toMatchObject([status, 200, { state }]);
    }
  });
}

async function untilReadersAreIdle() {
  await untilStoredPositionsReach(orderEntries().at(-1)?.seq ?? 0);
  // A replica that has just lost a race reloads its token anyway. A second check shows that it follows again.
  const checks = `SELECT application_name AS name, max(query_start)::text AS at FROM pg_stat_activity
    WHERE application_name LIKE 'replica-%' AND query LIKE 'SELECT token%' GROUP BY 1`;
  const seen = new Map<string, Set<string>>(REPLICAS.map((name) => [name, new Set()]));
  await eventually('both replicas check their token repeatedly', async () => {
    for (const { name, at } of (await system.sql.query<{ name: string; at: string }>(checks)).rows)
      seen.get(name)?.add(at);
    for (const times of seen.values()) expect(times.size).toBeGreaterThan(3);
  });
}

function untilStoredPositionsReach(seq: number) {
  return eventually(`the projection, the relay and the copy have passed seq ${seq}`, async () => {
    const { rows } = await system.sql.query<{ token: string }>('SELECT token FROM projection');
    expect(Number.parseInt(rows[0]?.token ?? '0', 10)).toBeGreaterThanOrEqual(seq);
    const relayed = system.copy.findLast(({ stream, position }) => stream === RELAY_NAME && position !== undefined);
    expect(relayed?.position).toBeGreaterThanOrEqual(seq);
  });
}

function untilTrimmed(cluster: RealCluster, seq: number) {
  return eventually(`retention has trimmed seq ${seq} on every node`, async () => {
    for (const node of cluster.nodes) expect((await node.health<{ first: number }>()).first).toBeGreaterThan(seq);
  });
}

const dump = (file: string) => system.postgres.run('pg_dump', '--format=custom', '--file', file);
const restore = (file: string) => system.postgres.run('pg_restore', '--clean', '--single-transaction', file);

/** The example retries a failed subscription, so only its output shows that one has failed. */
const replicaErrors = () => REPLICAS.map((name) => system.parts.get(name)?.said.stderr);

const orderEntries = () => system.copy.filter(({ stream }) => stream?.startsWith('order-'));

/** Computed without the example's `evolve`. */
function orderAt(stream: string, version = Number.POSITIVE_INFINITY) {
  const events = system.copy.filter((entry) => entry.stream === stream).slice(0, version);
  const prices: number[] = events.filter(({ type }) => type === 'added').map((entry) => payloadOf(entry).price);
  const total = prices.reduce((sum, price) => sum + price, 0);
  return { items: prices.length, total, paid: events.some(({ type }) => type === 'paid'), version: events.length };
}

const payloadOf = ({ message }: Entry) => JSON.parse(message);

/** Call it while no command is under way. */
async function untilAllEqualsLog(after: string) {
  const { answered } = customers;
  await eventually(`the log has each answered command once, after ${after}`, () => {
    const ids = orderEntries().map(({ id }) => id);
    expect(ids.sort()).toEqual(answered.map(({ id }) => id).sort());
  });
  expect(system.copy.filter(({ seq }, at) => seq !== at + 1)).toEqual([]);
  const entries = orderEntries();
  for (const { stream, order } of answered) expect(order).toEqual(orderAt(stream, order.version));
  for (const paid of entries.filter(({ type }) => type === 'paid'))
    expect(payloadOf(paid)).toEqual({ total: orderAt(paid.stream as string).total });

  const streams = [...new Set(entries.map(({ stream }) => stream as string))].sort();
  const orders = streams.map((stream) => ({ stream, ...orderAt(stream) }));
  await eventually(`the read model equals the log, after ${after}`, async () => {
    const { rows } = await system.sql.query<{ state: object }>('SELECT * FROM orders ORDER BY stream');
    expect(rows.map(({ state, ...row }) => ({ ...row, ...state }))).toEqual(orders);
  });

  const publications = entries.map(({ seq, type, message }) => ({ seq, routingKey: `order.${type}`, message }));
  await eventually(`the queue has every entry, first occurrences in order, after ${after}`, () => {
    // A Map keeps the position of a key's first insertion.
    expect([...new Map(system.queued.map((each) => [each.seq, each])).values()]).toEqual(publications);
  });
}

async function expectRefusals() {
  // Its entry is trimmed, and its order is paid by now.
  expect(await customers.post('dormant/add?price=1', 'k1')).toEqual({ status: 200, body: orderAt('order-dormant') });
  const refusals = [
    ['dormant/add?price=1', 'new', 422, /already paid/],
    ['c/add?price=1.5', 'new', 422, /^price must be/],
    ['c/pay', '', 400, /^Idempotency-Key must/],
    ['c/cancel', 'new', 404, /^use POST/],
  ] as const;
  for (const [path, key, status, error] of refusals)
    expect(await customers.post(path, key)).toEqual({ status, body: { error: expect.stringMatching(error) } });
}

/** The log no longer has the events that this dump lacks, so nothing may continue from it. */
async function expectLoudFailure() {
  for (const name of REPLICAS) {
    const replica = system.parts.get(name);
    await eventually(`${name} exits`, () => expect(replica?.isRunning).toBe(false));
    expect(await replica?.exited).toEqual({ code: 1, signal: null });
    expect(replica?.said.stderr).toMatch(/entries after its position were trimmed/);
  }
  const trimmed = { status: 503, body: { error: expect.stringMatching(/which was trimmed/) } };
  for (const order of ['dormant', 'a']) expect(await customers.post(`${order}/add?price=1`, 'late')).toEqual(trimmed);
}
