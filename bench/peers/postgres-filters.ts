/**
 * Answers the queries by filter from one PostgreSQL server with the default settings. Its table has B-trees
 * on (stream, seq) and (type, seq), and a GIN index on the headers.
 */
import { freePorts } from '#launcher/broker/ports';
import { eventually } from '../cluster';
import type { Query, TenantLog } from '../load/tenant-logs';
import { connectPostgres, USER } from './official/postgres';
import type { PeerSandbox } from './peer-sandbox';
import { createCluster, findPrograms, startServer } from './postgres-server';

const INSERTED_ROWS = 20_000;

const TABLE = `CREATE TABLE log (
  seq bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, epoch integer NOT NULL DEFAULT 1,
  id uuid NOT NULL DEFAULT gen_random_uuid(), ts timestamptz NOT NULL DEFAULT now(),
  stream text COLLATE "C", version integer, type text, headers jsonb, message text NOT NULL)`;
const INSERT = `INSERT INTO log (stream, version, type, headers, message)
  SELECT * FROM json_to_recordset($1) AS given (stream text, version integer, type text, headers jsonb, message text)`;
const AFTER_FILL = [
  'CREATE INDEX ON log (stream, seq) INCLUDE (version)',
  'CREATE INDEX ON log (type, seq)',
  'CREATE INDEX ON log USING gin (headers jsonb_path_ops)',
  'VACUUM ANALYZE',
  'CHECKPOINT',
];

const ENTRIES = 'SELECT seq, epoch, id, ts::text, stream, version, type, headers, message FROM log';
/** Every character of a stream's name sorts before `~`. */
const IN_PREFIX = "stream >= $1 AND stream < $1 || '~'";
const SELECTS = {
  prefix: `${ENTRIES} WHERE ${IN_PREFIX} ORDER BY seq`,
  type: `${ENTRIES} WHERE type = $1 ORDER BY seq`,
  header: `${ENTRIES} WHERE headers @> $1 ORDER BY seq`,
  list: `SELECT stream, max(version) AS version, max(seq) AS seq FROM log WHERE ${IN_PREFIX} GROUP BY stream ORDER BY 3 DESC`,
};

/** Starts a server with the log's entries. Resolves with a function that counts the rows of a query. */
export async function postgresWith(
  sandbox: PeerSandbox,
  { entryOf }: TenantLog,
  entries: number,
): Promise<(query: Query) => Promise<number>> {
  const programs = findPrograms();
  const [port = 0] = await freePorts([undefined]);
  startServer(sandbox, programs, await createCluster(sandbox, programs, { name: 'filters', superuser: USER }), {
    port,
  });
  await eventually('PostgreSQL answers', async () => {
    sandbox.checkAlive();
    const probe = await connectPostgres(port).catch(() => null);
    await probe?.end();
    return probe !== null;
  });
  const client = await connectPostgres(port);
  sandbox.onStop(() => client.end());
  await client.query(TABLE);
  const versions = new Map<string, number>();
  for (let start = 0; start < entries; start += INSERTED_ROWS) {
    const rows = Array.from({ length: Math.min(INSERTED_ROWS, entries - start) }, (_, at) => {
      const entry = entryOf(start + at);
      versions.set(entry.stream, (versions.get(entry.stream) ?? 0) + 1);
      return { ...entry, version: versions.get(entry.stream) };
    });
    await client.query({ name: 'insert', text: INSERT, values: [JSON.stringify(rows)] });
  }
  for (const command of AFTER_FILL) await client.query(command);
  return async ({ prefix, types, headers, isList }) => {
    const filter = types === undefined ? (prefix === undefined ? 'header' : 'prefix') : 'type';
    const name = isList ? 'list' : filter;
    const values = [prefix ?? types?.[0] ?? JSON.stringify(headers)];
    return (await client.query({ name, text: SELECTS[name], values })).rows.length;
  };
}
