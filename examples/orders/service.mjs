/**
 * Takes `POST /orders/ID/add?price=CENTS` and `POST /orders/ID/pay`, each with an Idempotency-Key.
 *
 * It only reads snapshots. If it also saved them, a crash after an append would leave that event in
 * no snapshot, and retention would later delete it. The projection gets every event, crash or not.
 */
import { createServer } from 'node:http';
import { db, evolve, initial, log } from './model.mjs';

class Rejected extends Error {}

function decide(order, command, price) {
  if (order.forgotten) throw new Rejected('the order was erased');
  if (order.paid) throw new Rejected('the order is already paid');
  if (command === 'pay') return [{ type: 'paid', value: { total: order.total } }];
  if (!Number.isSafeInteger(price) || price <= 0) throw new Rejected('price must be a positive integer');
  return [{ type: 'added', value: { price } }];
}

async function handle({ method, url, headers: { 'idempotency-key': key } }) {
  const [, id, command, price] = /^\/orders\/(\w{1,64})\/(add|pay)(?:\?price=(.*))?$/.exec(url) ?? [];
  if (method !== 'POST' || !id) return [404, { error: 'use POST /orders/ID/add?price=CENTS or /orders/ID/pay' }];
  if (!/^[\w-]{1,48}$/.test(key ?? '')) return [400, { error: 'Idempotency-Key must match [\\w-]{1,48}' }];
  const stream = `order-${id}`;
  // The token ties the snapshot to this log.
  const { rows } = await db.query('SELECT state, version, token FROM projection, orders WHERE stream = $1', [stream]);
  const { snapshots } = await log.update({
    // Ids are unique in the whole log. Another service that writes to orders needs its own name in them.
    id: `${stream}:${key}`,
    streams: [stream],
    start: { [stream]: rows[0] },
    timeoutMs: 30_000,
    initial,
    evolve,
    decide: ([order]) => decide(order, command, Number(price)),
  });
  return [200, { ...snapshots[stream].state, version: snapshots[stream].version }];
}

const server = createServer(async (request, response) => {
  // After a 503 the command may be stored. The caller repeats it with the same key.
  const [status, body] = await handle(request).catch((e) => [e instanceof Rejected ? 422 : 503, { error: e.message }]);
  response.writeHead(status, { 'Content-Type': 'application/json' }).end(`${JSON.stringify(body)}\n`);
});
server.listen(process.env.PORT ?? 8091, '127.0.0.1', () => console.log(`http://127.0.0.1:${server.address().port}`));
