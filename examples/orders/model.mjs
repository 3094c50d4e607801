/**
 * What the service and the projection share: the connections, the events, and how they fold into an order.
 */
import pg from 'pg';
import { RlogClient } from 'replicated-log';

/** Returns a schema for an event with this amount. A schema of Zod or Valibot would also do. */
const withCents = (field) => (value) => {
  if (!Number.isSafeInteger(value?.[field])) throw new TypeError(`${field} must be an integer`);
  return value;
};
const schemas = { added: withCents('price'), paid: withCents('total'), forgotten: (value) => value };

const urls = (process.env.RLOG_URL ?? 'http://127.0.0.1:8000').split(',');
export const log = new RlogClient({ urls, retryMs: Infinity }).events(schemas);

export const db = new pg.Pool({
  connectionString: process.env.DATABASE_URL,
  connectionTimeoutMillis: 10_000,
  query_timeout: 60_000,
  // A frozen replica must not keep its locks.
  idle_in_transaction_session_timeout: 10_000,
});
// Without these listeners, a lost connection would end the process. Its queries still reject.
db.on('error', () => undefined).on('connect', (client) => client.on('error', () => undefined));

export const initial = () => ({ items: 0, total: 0, paid: false });

export function evolve(order, entry) {
  // An operator appends this event after erasing the order (docs/operations/erasure.md). The row stays,
  // because the service needs its version.
  if (entry.type === 'forgotten') return { ...initial(), forgotten: true };
  const { type, value } = entry;
  if (type === 'paid') return { ...order, paid: true };
  return { ...order, items: order.items + 1, total: order.total + value.price };
}
