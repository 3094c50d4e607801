/** The read model of examples/orders through an erasure, and at an invalid event. */

import { RlogClient } from 'replicated-log';
import { beyondCi } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { eraseStream, rlog } from '#tests/support/real/erasure';
import { PrivatePostgres, testWithPostgres } from '#tests/support/real/postgres';
import { RealProcess } from '#tests/support/real/process';
import { Customers } from './customers';
import { EXAMPLE } from './deployment';

async function prepare(cluster) {
  const [{ url }, postgres] = await Promise.all([cluster.start(), PrivatePostgres.start()]);
  await postgres.run('psql', '-X', '-v', 'ON_ERROR_STOP=1', '-f', `${EXAMPLE}/schema.sql`);
  const sql = await postgres.session();
  const start = (name, more = {}) => {
    const env = { RLOG_URL: url, DATABASE_URL: postgres.url, PORT: '0', ...more };
    const started = RealProcess.start({ name, dist: EXAMPLE, script: `${name}.mjs`, env });
    cluster.processes.push(started);
    return started;
  };
  const untilRows = (what, expected) =>
    eventually(what, async () => {
      const { rows } = await sql.query('SELECT stream, state FROM orders');
      expect(Object.fromEntries(rows.map(({ stream, state }) => [stream, state]))).toEqual(expected);
    });
  const log = new RlogClient({ urls: [url] }).json();
  const add = (stream, value) => log.append(value, { stream, type: 'added' });
  return { postgres, sql, log, start, untilRows, add };
}

const open = (items, total) => ({ items, total, paid: false });

testWithPostgres(
  'an erased order leaves the running, the restored and the rebuilt read model',
  onCluster({ secondaries: [] }, async (cluster) => {
    const { postgres, sql, start, untilRows, add } = await prepare(cluster);
    const [service] = [start('service'), start('projection')];
    await add('order-7', { price: 250 });
    await add('order-8', { price: 400 });
    await untilRows('the dump will have both orders', { 'order-7': open(1, 250), 'order-8': open(1, 400) });
    await postgres.run('pg_dump', '--format=custom', '--file', 'older.dump');
    await add('order-7', { price: 100 });

    await eraseStream(cluster, 'order-7');
    await rlog(cluster.master, 'append', '{}', '--stream', 'order-7', '--type', 'forgotten', '--w', 'majority');
    const erased = { 'order-7': { ...open(0, 0), forgotten: true }, 'order-8': open(1, 400) };
    await untilRows('the running read model forgets', erased);
    await postgres.run('pg_restore', '--clean', '--single-transaction', 'older.dump');
    await untilRows('the restored read model forgets', erased);
    await sql.query('UPDATE projection SET token = NULL; DELETE FROM orders');
    await untilRows('the read model is rebuilt', erased);

    const customers = new Customers(service.said.stdout.trim());
    expect(await customers.post('7/pay', 'late')).toEqual({ status: 422, body: { error: 'the order was erased' } });
  }),
);

beyondCi(testWithPostgres)(
  'the projection exits at an event of another shape or type, until its seq is listed',
  onCluster({ secondaries: [] }, async (cluster) => {
    const { log, start, untilRows, add } = await prepare(cluster);
    await add('order-7', { price: 250 });
    const invalid = [await add('order-7', { cents: 5 }), await log.append({}, { stream: 'order-7', type: 'gifted' })];
    await add('order-7', { price: 100 });
    const listed = [];
    for (const { seq } of invalid) {
      const projection = start('projection', { SKIP_SEQS: listed.join() });
      expect(await projection.exited).toEqual({ code: 1, signal: null });
      expect(projection.said.stderr).toMatch(new RegExp(`^entry ${seq} `, 'm'));
      listed.push(seq);
    }
    start('projection', { SKIP_SEQS: listed.join() });
    await untilRows('the valid events count', { 'order-7': open(2, 350) });
  }),
);

beyondCi(testWithPostgres)(
  'an order whose last events are skipped takes further commands, and an erased `forgotten` still counts',
  onCluster({ secondaries: [] }, async (cluster) => {
    const { start, untilRows, add } = await prepare(cluster);
    const blank = (stream, type) => ({ stream, type, message: '', headers: { 'rlog-erased': 'true' } });
    await add('order-7', { price: 250 });
    const { seq } = await add('order-7', { cents: 5 });
    await add('order-8', { price: 400 });
    const client = new RlogClient({ urls: [cluster.master.url] });
    await client.appendMany([blank('order-7', 'added'), blank('order-8', 'forgotten')]);
    const [service] = [start('service'), start('projection', { SKIP_SEQS: `${seq}` })];
    await untilRows('all is handled', { 'order-7': open(1, 250), 'order-8': { ...open(0, 0), forgotten: true } });
    await eventually('the service listens', () => expect(service.said.stdout).toContain('http'));
    const paid = await new Customers(service.said.stdout.trim()).post('7/pay', 'first');
    expect(paid).toEqual({ status: 200, body: { items: 1, total: 250, paid: true, version: 4 } });
  }),
);
