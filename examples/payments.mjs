/**
 * A ticket shop charges each payment once, and ends it as `paid` or `refund-due`. See README.md.
 *
 *     node examples/payments.mjs provider          a stand-in for the payment provider
 *     node examples/payments.mjs                   the shop's two consumers
 */
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { ConflictError, RlogClient } from 'replicated-log';

const { RLOG_URL = 'http://127.0.0.1:8000', PROVIDER_URL = 'http://127.0.0.1:8092' } = process.env;
const { PORT = '8092', RETRY_MS = '5000' } = process.env;
const PARKED = 'payments.parked';

/** Returns a schema that requires these fields, each with its `typeof`. */
const fields = (types) => (value) => {
  for (const [name, type] of Object.entries(types))
    if (typeof value?.[name] !== type) throw new TypeError(`${name} must be a ${type}`);
  return value;
};
const log = new RlogClient({ urls: RLOG_URL.split(',') });
const tickets = log.events({
  requested: fields({ card: 'string', cents: 'number' }),
  expired: fields({}),
  forgotten: fields({}), // An operator appends it after an erasure.
  paid: fields({ payment: 'string', charge: 'number' }),
  'refund-due': fields({ payment: 'string', charge: 'number' }),
});

/** Returns null for an erased entry. An event that fails its schema throws, which stops the shop. */
function unlessErased(entry) {
  try {
    return entry.value;
  } catch (error) {
    if (error.reason === 'erased') return null;
    throw error;
  }
}

/** The card may or may not have been charged. Only a retry with the same key can tell. */
class ProviderError extends Error {}

async function chargeCard(key, { card, cents }) {
  try {
    const headers = { 'Idempotency-Key': encodeURIComponent(key) };
    const request = { method: 'POST', headers, body: JSON.stringify({ card, cents }) };
    const response = await fetch(PROVIDER_URL, { ...request, signal: AbortSignal.timeout(2_000) });
    if (!response.ok) throw new Error(`status ${response.status}`);
    return (await response.json()).charge;
  } catch (cause) {
    throw new ProviderError(`the payment provider has failed: ${cause.message}`, { cause });
  }
}

/** Takes one payment. It runs again after a crash or a conflict, and the key keeps it from charging twice. */
async function pay(request) {
  const { id: payment, stream } = request;
  const order = unlessErased(request);
  if (order === null) return [];
  const charge = await chargeCard(payment, order);
  // The hold may have expired during the charge, so the stream is read afterwards.
  const history = await Array.fromAsync(tickets.read({ stream }));
  // After a rewind of a consumer, the payment already has its outcome.
  if (history.some((event) => unlessErased(event)?.payment === payment)) return [];
  const isGone = history.some(({ type }) => ['expired', 'paid', 'forgotten'].includes(type));
  const type = isGone ? 'refund-due' : 'paid';
  return [{ stream, type, value: { payment, charge }, expectedVersion: history.at(-1).version }];
}

/** A copy of the request would survive an erasure. */
const referenceTo = ({ seq }) => ({ stream: PARKED, message: `${seq}` });

/** Parks what a retry can resolve, and a payment whose ticket is trimmed. Any other error stops the shop. */
function park(requests, error) {
  if (!(error instanceof ProviderError || error instanceof ConflictError || error.kind === 'trimmed')) throw error;
  return requests.map(referenceTo);
}

/**
 * Retries the payments that one commit has parked. Those that fail again move to the end of the parked ones,
 * so that they block no other.
 */
async function payParked(references) {
  const ageMs = Math.max(0, Date.now() - Date.parse(references[0].ts));
  await sleep(Math.max(0, Number(RETRY_MS) - ageMs));
  const streams = new Set();
  const retry = async (seq) => {
    try {
      const [request] = await Array.fromAsync(tickets.read({ from: seq, limit: 1 }));
      const outcome = await tickets.encode(await pay(request));
      // A second payment for a ticket has to read the outcome of the first, which is not committed yet.
      if (streams.has(request.stream)) return [referenceTo(request)];
      streams.add(request.stream);
      return outcome;
    } catch (error) {
      const again = park([{ seq }], error);
      console.warn(`entry ${seq} stays parked: ${error.message}`);
      return again;
    }
  };
  return (await Promise.all(references.map(({ message }) => retry(Number(message))))).flat();
}

function runShop() {
  const options = { prefix: 'ticket-', types: ['requested'], concurrency: 100, retry: { attempts: 2, park } };
  const consumers = [
    // A call gets one entry, or the entries of one atomic append.
    tickets.consume('payments', options, async (requests) => (await Promise.all(requests.map(pay))).flat()),
    log.consume('payment-retries', { stream: PARKED, batchSize: 1 }, payParked),
  ];
  process.once('SIGTERM', () => consumers.map((consumer) => consumer.stop()));
  return Promise.all(consumers.map(({ done }) => done));
}

/** Charges once for each key, and always fails for the card `broken`. */
function runProvider() {
  const charges = new Map();
  const server = createServer(async (request, response) => {
    const { card, cents } = await json(request).catch(() => ({}));
    if (card === undefined || card === 'broken') return response.writeHead(503).end();
    const charge = charges.getOrInsertComputed(request.headers['idempotency-key'], () => {
      console.log(`charged ${cents} to ${card}`);
      return charges.size + 1;
    });
    response.end(JSON.stringify({ charge }));
  });
  server.listen(Number(PORT), '127.0.0.1', () => console.log(`http://127.0.0.1:${server.address().port}`));
}

await (process.argv[2] === 'provider' ? runProvider() : runShop());
