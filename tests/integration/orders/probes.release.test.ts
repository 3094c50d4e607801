/** The probes of the projection in examples/orders, before it has caught up. */
import { RlogClient } from 'replicated-log';
import { eventually } from '#tests/support/eventually';
import { onCluster } from '#tests/support/real/cluster';
import { PrivatePostgres, testWithPostgres } from '#tests/support/real/postgres';
import { RealProcess } from '#tests/support/real/process';
import { EXAMPLE } from './deployment';

async function startDatabase() {
  const postgres = await PrivatePostgres.start();
  await postgres.run('psql', '-X', '-v', 'ON_ERROR_STOP=1', '-f', `${EXAMPLE}/schema.sql`);
  return postgres;
}

/** Starts a replica. `untilReadiness` waits until `/readyz` gives the expected answer. */
function startReplica(cluster, postgres) {
  const env = { RLOG_URL: cluster.master.url, DATABASE_URL: postgres.url };
  const replica = RealProcess.start({ name: 'replica', dist: EXAMPLE, script: 'projection.mjs', env });
  cluster.processes.push(replica);
  const untilReadiness = (expected) =>
    eventually(`/readyz answers ${expected.status}`, async () => {
      const response = await fetch(`${replica.said.stdout.trim()}/readyz`);
      expect({ status: response.status, ...(await response.json()) }).toMatchObject(expected);
    });
  return { replica, untilReadiness };
}

testWithPostgres(
  'a replica is not ready before it has handled its backlog',
  onCluster({ secondaries: [] }, async (cluster) => {
    const [{ url }, postgres] = await Promise.all([cluster.start(), startDatabase()]);
    await new RlogClient({ urls: [url] }).append('{"price":1}', { stream: 'order-1', type: 'added' });
    const locker = await postgres.session();
    await locker.query('BEGIN; LOCK orders IN EXCLUSIVE MODE');
    const { untilReadiness } = startReplica(cluster, postgres);
    await untilReadiness({ status: 503, state: 'handling' });
    await locker.query('COMMIT');
    await untilReadiness({ status: 200, state: 'idle' });
  }),
);

testWithPostgres(
  'a replica that the log refuses exits, and names the cause',
  onCluster({ secondaries: [], env: { API_TOKEN: 'api-token' } }, async (cluster) => {
    const [, postgres] = await Promise.all([cluster.startMaster(), startDatabase()]);
    const { replica } = startReplica(cluster, postgres);
    expect([await replica.exited, replica.said.stderr]).toEqual([
      { code: 1, signal: null },
      expect.stringContaining('401'),
    ]);
  }),
);
