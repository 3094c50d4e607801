/**
 * PostgreSQL: a primary with two streaming standbys; an entry is a row, inserted in a transaction
 * of its own.
 */
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '../cluster';
import { openEmmettOnPostgres } from './official/emmett';
import { versionOfOfficialClient } from './official/install';
import { connectPostgres, openOfficialPostgres, TABLES, USER } from './official/postgres';
import { ORDERED, type RunningSystem, type System } from './peer';
import { type PeerSandbox, versionIn } from './peer-sandbox';
import { createCluster, findPrograms, type Programs, startServer } from './postgres-server';

/** One who lags must not lose the stream; the other one is enough to go on. */
const WAL_KEPT = '4GB';
/** The callers of both accesses, and Emmett's pool. */
const CONNECTIONS_MAX = 200;

export const postgres: System = {
  title: 'PostgreSQL',
  officialClient: 'pg',
  async start(sandbox): Promise<RunningSystem> {
    const programs = findPrograms();
    const version = versionIn(await sandbox.run({ binary: programs.postgres, args: ['--version'] }));
    const [port = 0, ...standbyPorts] = await freePorts([undefined, undefined, undefined]);
    await startPrimary(sandbox, programs, port);
    for (const [at, own] of standbyPorts.entries())
      await startStandby(sandbox, programs, { name: `standby_${at + 1}`, port: own, primaryPort: port });
    await standbysStream(sandbox, port);
    await administer(port, TABLES);
    const { commands, close } = await openEmmettOnPostgres(`postgres://${USER}@127.0.0.1:${port}/postgres`);
    sandbox.onStop(close);
    const durable = 'fsync on 2 of 3';
    return {
      version,
      configuration: `Two synchronous standbys with \`ANY 1\`, otherwise the defaults. One table has the fields of our entries, and unique indexes on the id and on (stream, version). Each caller has a connection and prepared statements. A read is one \`SELECT\`, an append or bulk is one \`INSERT\`, and an update is one of each. Emmett ${versionOfOfficialClient('@event-driven-io/emmett-postgresql')} has its own tables and its default pool. All tables are vacuumed and analyzed after the fill.`,
      accesses: [
        {
          name: 'pg',
          durable,
          operations: ['read', 'update', 'command'],
          connect: async () => ({ ...(await openOfficialPostgres(port, 'plain')), commands }),
        },
        { name: ORDERED, durable, operations: ['update'], connect: () => openOfficialPostgres(port, 'ordered') },
      ],
      afterFill: () => administer(port, 'VACUUM ANALYZE', 'CHECKPOINT'),
    };
  },
};

async function administer(port: number, ...commands: readonly string[]): Promise<void> {
  const admin = await connectPostgres(port);
  for (const command of commands) await admin.query(command);
  await admin.end();
}

async function startPrimary(sandbox: PeerSandbox, programs: Programs, port: number): Promise<void> {
  const data = await createCluster(sandbox, programs, { name: 'primary', superuser: USER });
  const quorum = { synchronous_standby_names: 'ANY 1 (standby_1, standby_2)', wal_keep_size: WAL_KEPT };
  startServer(sandbox, programs, data, { port, max_connections: CONNECTIONS_MAX, ...quorum });
  await eventually('the primary answers', async () => {
    sandbox.checkAlive();
    const client = await connectPostgres(port).catch(() => null);
    await client?.end();
    return client !== null;
  });
}

async function startStandby(
  sandbox: PeerSandbox,
  programs: Programs,
  { name, port, primaryPort }: { readonly name: string; readonly port: number; readonly primaryPort: number },
): Promise<void> {
  const { basebackup, user } = programs;
  const data = sandbox.folder(name, user);
  const source = ['-h', '127.0.0.1', '-p', String(primaryPort), '-U', USER];
  await sandbox.run({ binary: basebackup, args: [...source, '-D', data, '-R', '-c', 'fast', '--no-sync'], user });
  const primary_conninfo = `host=127.0.0.1 port=${primaryPort} user=${USER} application_name=${name}`;
  startServer(sandbox, programs, data, { port, max_connections: CONNECTIONS_MAX, primary_conninfo });
}

async function standbysStream(sandbox: PeerSandbox, port: number): Promise<void> {
  const client = await connectPostgres(port);
  await eventually('two standbys stream', async () => {
    sandbox.checkAlive();
    const { rows } = await client.query(
      "SELECT 1 FROM pg_stat_replication WHERE state || sync_state = 'streamingquorum'",
    );
    return rows.length === 2;
  });
  await client.end();
}
