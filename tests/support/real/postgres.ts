/** A private PostgreSQL server on a free port. Tests that need one are skipped where none is installed. */
import { realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { NotInstalled, PeerSandbox } from '#bench/peers/peer-sandbox';
import { createCluster, findPrograms, startServer } from '#bench/peers/postgres-server';
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '../eventually';

/** What the tests use of pg, which has no types of its own. */
export interface Session {
  on(event: 'error', listener: () => void): unknown;
  connect(): Promise<unknown>;
  query<Row>(text: string, values?: readonly unknown[]): Promise<{ rows: Row[] }>;
  end(): Promise<void>;
}
const { Client } = createRequire(__filename)('pg') as { Client: new (url: string) => Session };

function isInstalled(): boolean {
  try {
    findPrograms();
    return true;
  } catch (error) {
    if (!(error instanceof NotInstalled)) throw error;
    if (process.env.REQUIRE_POSTGRES === '1') throw new Error(`REQUIRE_POSTGRES=1, but ${error.message}`);
    process.stderr.write(`Tests with PostgreSQL are skipped: ${error.message}\n`);
    return false;
  }
}

/** `test`, or `test.skip` where there is no PostgreSQL; the reason is on stderr. */
export const testWithPostgres = isInstalled() ? test : test.skip;

const running = new Set<PeerSandbox>();

afterEach(async () => {
  for (const sandbox of running) await sandbox.stop();
  running.clear();
});

/** Its server and its files are removed after the test. */
export class PrivatePostgres {
  private constructor(
    readonly url: string,
    private readonly sandbox: PeerSandbox,
    /** Has the client programs of the server's own version. */
    private readonly bin: string,
  ) {}

  static async start(): Promise<PrivatePostgres> {
    const programs = findPrograms();
    const sandbox = new PeerSandbox();
    running.add(sandbox);
    const data = await createCluster(sandbox, programs, { name: 'data', superuser: 'postgres' });
    const [port = 0] = await freePorts([undefined]);
    startServer(sandbox, programs, data, { port, fsync: 'off' });
    const url = `postgres://postgres@127.0.0.1:${port}/postgres?sslmode=disable`;
    const server = new PrivatePostgres(url, sandbox, dirname(realpathSync(programs.initdb)));
    await eventually('PostgreSQL accepts connections', () =>
      server.run('pg_isready').catch((cause: unknown) => Promise.reject(new Error(sandbox.lastWords(), { cause }))),
    );
    return server;
  }

  /** Runs a client program on the database. Relative paths are in the server's temporary folder. */
  run(program: 'psql' | 'pg_dump' | 'pg_restore' | 'pg_isready', ...args: string[]): Promise<string> {
    return this.sandbox.run({ binary: join(this.bin, program), args: ['-d', this.url, ...args] });
  }

  async session(): Promise<Session> {
    const session = new Client(this.url);
    session.on('error', () => 'the query that waits is rejected');
    await session.connect();
    this.sandbox.onStop(() => session.end());
    return session;
  }
}
