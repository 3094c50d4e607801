/**
 * PostgreSQL: a primary with two streaming standbys; an entry is a row, inserted in a transaction
 * of its own.
 */
import { readdirSync } from 'node:fs';
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '../cluster';
import { connectPostgres, openOfficialPostgres, TABLES, USER } from './official/postgres';
import type { RunningSystem, System } from './peer';
import { findBinary, lesserUser, type PeerSandbox, type SystemUser, versionIn } from './peer-sandbox';

const DEBIAN_PACKAGE = 'postgresql';
const DEBIAN_FOLDER = '/usr/lib/postgresql';

/** Ends at once, its backends too, and leaves no shared memory: the data is not wanted again. */
const STOP = 'SIGQUIT';

/** One who lags must not lose the stream; the other one is enough to go on. */
const WAL_KEPT = '4GB';

/** The server's programs, and who runs them: it refuses to be root. */
interface Programs {
  readonly initdb: string;
  readonly basebackup: string;
  readonly postgres: string;
  readonly user: SystemUser | undefined;
}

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
    return {
      version,
      configuration:
        'Two synchronous standbys with `ANY 1`, otherwise the defaults. One table has the fields of our entries, and unique indexes on the id and on (stream, version). Each caller has a connection and prepared statements. A read is one `SELECT`, an append or bulk is one `INSERT`, and an update is one of each. The table is vacuumed and analyzed after the fill.',
      accesses: [
        { name: 'pg', durable: 'fsync on 2 of 3', hasStreams: true, connect: () => openOfficialPostgres(port) },
      ],
      afterFill: () => administer(port, 'VACUUM ANALYZE log', 'CHECKPOINT'),
    };
  },
};

async function administer(port: number, ...commands: readonly string[]): Promise<void> {
  const admin = await connectPostgres(port);
  for (const command of commands) await admin.query(command);
  await admin.end();
}

function findPrograms(): Programs {
  const folders = versionsIn(DEBIAN_FOLDER).map((version) => `${DEBIAN_FOLDER}/${version}/bin`);
  const [initdb = '', basebackup = '', server = ''] = ['initdb', 'pg_basebackup', 'postgres'].map((name) =>
    findBinary(name, DEBIAN_PACKAGE, folders),
  );
  return { initdb, basebackup, postgres: server, user: lesserUser('postgres', 'nobody') };
}

/** Newest first; none where there is no such folder. */
function versionsIn(folder: string): string[] {
  try {
    return readdirSync(folder).sort((a, b) => Number(b) - Number(a));
  } catch {
    return [];
  }
}

function settings(values: Readonly<Record<string, string | number>>): string[] {
  return Object.entries(values).flatMap(([name, value]) => ['-c', `${name}=${value}`]);
}

const listening = (port: number) => ({ listen_addresses: '127.0.0.1', port, unix_socket_directories: '' });

async function startPrimary(
  sandbox: PeerSandbox,
  { initdb, postgres: binary, user }: Programs,
  port: number,
): Promise<void> {
  const data = sandbox.folder('primary', user);
  const args = ['-D', data, '-U', USER, '-A', 'trust', '--no-locale', '-E', 'UTF8', '--no-sync'];
  await sandbox.run({ binary: initdb, args, user });
  const quorum = { synchronous_standby_names: 'ANY 1 (standby_1, standby_2)', wal_keep_size: WAL_KEPT };
  sandbox.start({ binary, args: ['-D', data, ...settings({ ...listening(port), ...quorum })], user }, STOP);
  await eventually('the primary answers', async () => {
    sandbox.checkAlive();
    const client = await connectPostgres(port).catch(() => null);
    await client?.end();
    return client !== null;
  });
}

async function startStandby(
  sandbox: PeerSandbox,
  { basebackup, postgres: binary, user }: Programs,
  { name, port, primaryPort }: { readonly name: string; readonly port: number; readonly primaryPort: number },
): Promise<void> {
  const data = sandbox.folder(name, user);
  const source = ['-h', '127.0.0.1', '-p', String(primaryPort), '-U', USER];
  await sandbox.run({ binary: basebackup, args: [...source, '-D', data, '-R', '-c', 'fast', '--no-sync'], user });
  const primary_conninfo = `host=127.0.0.1 port=${primaryPort} user=${USER} application_name=${name}`;
  sandbox.start({ binary, args: ['-D', data, ...settings({ ...listening(port), primary_conninfo })], user }, STOP);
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
