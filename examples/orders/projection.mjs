/** Folds all orders into PostgreSQL, each entry exactly once. Run any number of replicas. */
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { AbortedError, ConsumerError, InvalidValueError } from 'replicated-log';
import { db, evolve, initial, log } from './model.mjs';
import { isStuck, watched } from './watchdog.mjs';

const ADVANCE = 'UPDATE projection SET token = $2 WHERE token IS NOT DISTINCT FROM $1';
const UPSERT = 'INSERT INTO orders VALUES ($1, $2, $3) ON CONFLICT (stream) DO UPDATE SET version = $2, state = $3';

let subscription;
/** The latest subscription that has handled its backlog. */
let caughtUp;
/** The error that ended the previous subscription, until another one has caught up. */
let failure;

const storedToken = async () => (await db.query('SELECT token FROM projection')).rows[0].token;

/** Stores the rows and the token together. False: another replica or a restore has changed the token. */
async function apply(entries, { previous, token }) {
  const client = await db.connect();
  try {
    await client.query('BEGIN');
    const isNext = (await client.query(ADVANCE, [previous, token])).rowCount === 1;
    for (const entry of isNext ? entries : []) {
      const { rows } = await client.query('SELECT state FROM orders WHERE stream = $1', [entry.stream]);
      await client.query(UPSERT, [entry.stream, entry.version, evolve(rows[0]?.state ?? initial(), entry)]);
    }
    await client.query('COMMIT');
    client.release();
    return isNext;
  } catch (error) {
    client.release(error); // Closes the connection, which rolls back.
    throw error;
  }
}

/** Follows the log from the stored token, until something else changes that token. */
async function follow() {
  let after = await storedToken();
  const outdated = new AbortController();
  const save = async (entries, { previous, token }) => {
    if (await watched(() => apply(entries, { previous, token }))) after = token;
    else outdated.abort();
  };
  // Progress keeps the token ahead of retention while only other streams are written.
  const onProgress = (token, { previous }) => save([], { previous, token });
  const options = { after, prefix: 'order-', batchSize: 100, onProgress, signal: outdated.signal };
  // While no entries arrive, only this check notices a restored dump.
  const check = async () => (await storedToken()) === after || outdated.abort();
  const timer = setInterval(() => check().catch(() => outdated.abort()), 1_000);
  const current = log.subscribe(options, save);
  subscription = current;
  const catchingUp = current.caughtUp().then(
    () => {
      caughtUp = current;
      failure = undefined;
    },
    (error) => {
      if (!(error instanceof AbortedError)) throw error;
    },
  );
  // If only `caughtUp` fails, the subscription is stopped, so that the next one asks again.
  await Promise.all([catchingUp, current.done]).finally(() => {
    clearInterval(timer);
    return current.stop();
  });
}

// A replica is ready once it has handled its backlog, while it follows the log. It is live unless a callback
// is stuck, which is the only fault that a restart would cure.
const probes = createServer(({ url }, response) => {
  const { state = 'starting', since, error = failure } = subscription?.status ?? {};
  const isReady = caughtUp === subscription && ['idle', 'handling'].includes(state);
  const status = url === '/readyz' ? (isReady ? 200 : 503) : url === '/livez' ? (isStuck() ? 503 : 200) : 404;
  response.writeHead(status, { 'Content-Type': 'application/json' });
  response.end(`${JSON.stringify({ state, since, error: error?.message })}\n`);
});
// In a container, listen on 0.0.0.0 instead.
probes.listen(process.env.PROBE_PORT ?? 0, '127.0.0.1', () => console.log(`http://127.0.0.1:${probes.address().port}`));

for (; ; await sleep(1_000))
  await follow().catch((error) => {
    failure = error;
    console.error(error.message);
    // No retry fixes a token that retention has overtaken, a token of another log, or an invalid event.
    const isTokenUnusable = error instanceof ConsumerError && error.reason !== 'stop-timeout';
    if (isTokenUnusable || error instanceof InvalidValueError) process.exit(1);
  });
