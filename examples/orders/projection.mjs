/** Folds all orders into PostgreSQL, each entry exactly once. Run any number of replicas. */
import { createServer } from 'node:http';
import { db, evolve, initial, log } from './model.mjs';

const ADVANCE = 'UPDATE projection SET token = $2 WHERE token IS NOT DISTINCT FROM $1';
const UPSERT = 'INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT (stream) DO UPDATE SET version = $2, state = $3';

/** Stores the rows and the token together, unless another replica or a restore has changed the token. */
async function save(entries, { previous, token, skipped = [] }) {
  const client = await db.connect();
  try {
    await client.query('BEGIN');
    if ((await client.query(ADVANCE, [previous, token])).rowCount !== 1) throw new Error('the token has changed');
    // A row's version must also pass the skipped entries, because the service reads on from there.
    for (const entry of [...entries, ...skipped].sort((a, b) => a.seq - b.seq)) {
      const { rows } = await client.query('SELECT state FROM orders WHERE stream = $1', [entry.stream]);
      const order = rows[0]?.state ?? initial();
      const counts = entry.type === 'forgotten' || !skipped.includes(entry);
      await client.query(UPSERT, [entry.stream, entry.version, counts ? evolve(order, entry) : order]);
    }
    await client.query('COMMIT');
    client.release();
  } catch (error) {
    client.release(error); // Closes the connection, which rolls back.
    throw error;
  }
}

const options = {
  prefix: 'order-',
  batchSize: 100,
  after: async () => (await db.query('SELECT token FROM projection')).rows[0].token,
  // Progress keeps the token ahead of retention while only other streams are written.
  onProgress: (token, { previous }) => save([], { previous, token }),
  // The replica waits for its database. An invalid event, a hang or a refusal of the log still ends it.
  retry: { attempts: Infinity, minMs: 1_000 },
  checkValues: true,
  skipSeqs: process.env.SKIP_SEQS,
  handlerTimeoutMs: 120_000,
};
const subscription = log.subscribe(options, save);
let isCaughtUp = false;

// A replica is ready once it has handled its backlog, while it follows the log.
const probes = createServer(({ url }, response) => {
  const { state, since, error } = subscription.status;
  const isReady = isCaughtUp && ['idle', 'handling'].includes(state);
  const status = url === '/readyz' ? (isReady ? 200 : 503) : url === '/livez' ? 200 : 404;
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(`${JSON.stringify({ state, since, error: error?.message })}\n`);
});
// In a container, listen on 0.0.0.0 instead.
probes.listen(process.env.PROBE_PORT ?? 0, '127.0.0.1', () => console.log(`http://127.0.0.1:${probes.address().port}`));

await Promise.all([subscription.caughtUp().then(() => (isCaughtUp = true)), subscription.done]).catch((error) => {
  console.error(error.message);
  process.exit(1);
});
