/** PostgreSQL through node-postgres (pg), the usual client for Node: PostgreSQL has none itself. */
import { randomUUID } from 'node:crypto';
import { EVENT } from '#bench/load/events';
import type { AppendClient, FollowClient, StreamClient, StreamEvent } from '../peer';
import { loadOfficialClient } from './install';

interface Query {
  /** Prepared under this name at its first use. */
  readonly name: string;
  readonly text: string;
  readonly values: readonly unknown[];
}

interface Result {
  readonly rows: readonly unknown[];
  readonly rowCount: number;
}

interface Client {
  on(event: 'error', listener: (error: Error) => void): this;
  connect(): Promise<unknown>;
  query(query: Query | string): Promise<Result>;
  end(): Promise<void>;
}

interface Pg {
  readonly Client: new (options: {
    readonly host: string;
    readonly port: number;
    readonly user: string;
    readonly database: string;
  }) => Client;
}

export const USER = 'postgres';

/** The fields of our entries. As in our log, an event without a stream costs no stream index entry. */
export const TABLES = `
  CREATE TABLE log (
    seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, epoch integer NOT NULL DEFAULT 1, id uuid NOT NULL UNIQUE,
    ts timestamptz NOT NULL DEFAULT now(), stream text, version integer, message text NOT NULL);
  CREATE UNIQUE INDEX ON log (stream, version) WHERE stream IS NOT NULL`;

const PLAIN = {
  one: 'INSERT INTO log (id, message) VALUES ($1, $2) RETURNING seq',
  // Our receipt for a bulk names a range, not each entry.
  many: `WITH added AS (INSERT INTO log (id, message) SELECT * FROM unnest($1::uuid[], $2::text[]) RETURNING seq)
    SELECT min(seq), max(seq), count(*)::integer FROM added`,
  // The time is text, as ours is: pg would parse a timestamp into a Date.
  read: 'SELECT seq, epoch, id, ts::text, stream, version, message FROM log WHERE stream = $1 ORDER BY version',
  next: 'INSERT INTO log (id, stream, version, message) VALUES ($1, $2, $3, $4) RETURNING seq',
  extend: `INSERT INTO log (id, stream, version, message)
    SELECT id, stream, $3, $4 FROM unnest($1::uuid[], $2::text[]) AS given (id, stream)`,
  last: 'SELECT coalesce(max(seq), 0) AS seq FROM log',
  after: 'SELECT seq, epoch, id, ts::text, stream, version, message FROM log WHERE seq > $1 ORDER BY seq',
};

/** Held until the commit. A row that is selected from it draws its seq after the lock was granted. */
const TURN = 'WITH turn AS (SELECT pg_advisory_xact_lock(1))';

/** A plain append can commit after one with a higher seq. Ordered ones take turns, as in Message DB. */
export const STATEMENTS = {
  plain: PLAIN,
  ordered: {
    ...PLAIN,
    one: `${TURN} INSERT INTO log (id, message) SELECT $1, $2 FROM turn RETURNING seq`,
    many: `${TURN}, added AS (
      INSERT INTO log (id, message) SELECT given.* FROM turn, unnest($1::uuid[], $2::text[]) AS given RETURNING seq)
      SELECT min(seq), max(seq), count(*)::integer FROM added`,
    next: `${TURN} INSERT INTO log (id, stream, version, message) SELECT $1, $2, $3, $4 FROM turn RETURNING seq`,
  },
};

type Run = (name: keyof typeof PLAIN, ...values: readonly unknown[]) => Promise<Result>;

export async function connectPostgres(port: number): Promise<Client> {
  const { Client } = loadOfficialClient<Pg>('pg');
  const client = new Client({ host: '127.0.0.1', port, user: USER, database: 'postgres' });
  client.on('error', () => 'the query that waits is rejected');
  await client.connect();
  return client;
}

/** A connection of its own. */
export async function openOfficialPostgres(port: number, commits: keyof typeof STATEMENTS): Promise<AppendClient> {
  const client = await connectPostgres(port);
  const run: Run = (name, ...values) => client.query({ name, text: STATEMENTS[commits][name], values });
  return {
    streams: streamsOf(run),
    follow: followerOf(run),
    append: async ({ lines }) => {
      if (lines === 1) return expectInserted((await run('one', randomUUID(), EVENT)).rowCount, 1);
      const ids = Array.from({ length: lines }, () => randomUUID());
      const { rows } = await run('many', ids, Array<string>(lines).fill(EVENT));
      expectInserted((rows[0] as { readonly count: number }).count, lines);
    },
    close: () => client.end(),
  };
}

function followerOf(run: Run): FollowClient {
  const seqsIn = ({ rows }: Result): number[] => rows.map((row) => Number((row as { readonly seq: string }).seq));
  return {
    lastSeq: async () => seqsIn(await run('last'))[0] ?? 0,
    seqsAfter: async (seq) => seqsIn(await run('after', seq)),
  };
}

function streamsOf(run: Run): StreamClient {
  const eventsOf = async (stream: string) => (await run('read', stream)).rows as readonly StreamEvent[];
  return {
    read: async (stream, evolve) => (await eventsOf(stream)).reduce(evolve, 0),
    // The unique index on (stream, version) refuses a conflict, so no transaction is needed.
    update: async (stream, evolve, decide) => {
      const events = await eventsOf(stream);
      const message = decide(events.reduce(evolve, 0));
      expectInserted((await run('next', randomUUID(), stream, events.length + 1, message)).rowCount, 1);
    },
    extend: async (streams, version) => {
      const ids = streams.map(() => randomUUID());
      expectInserted((await run('extend', ids, streams, version, EVENT)).rowCount, streams.length);
    },
  };
}

function expectInserted(rows: number, expected: number): void {
  if (rows !== expected) throw new Error(`postgres inserted ${rows} rows of ${expected}`);
}
