/**
 * Refuses (400) a request with a header that looks like a condition or another parameter, but that no route
 * would read. The check runs before a request is forwarded, because forwarding drops such headers.
 */
import type { Context } from 'koa';
import { meantParameter, type Parameter } from './meant-parameter';
import { invalidRequest, isAppend, type Problem, type RequestFault } from './problem';

/** The parameters that have a header, with its name. */
const HEADERS: Partial<Record<Parameter, string>> = {
  id: 'Idempotency-Key',
  holds: 'Rlog-Holds',
  order: 'Rlog-Order',
  log: 'Rlog-Log',
};

/**
 * These names need no guess. The last two are too common to refuse in an AMQP message, but no proxy adds them
 * to a request.
 */
const KNOWN_NAMES: ReadonlyMap<string, Parameter> = new Map([
  ...Object.entries(HEADERS).map(([meant, name]) => [name.toLowerCase(), meant as Parameter] as const),
  ['atomic', 'atomic'],
  ['position', 'position'],
]);

const IN_QUERY: readonly Parameter[] = ['w', 'timeoutMs', 'expectedSeq', 'atomic'];

/**
 * The conditions of requests other than appends. A read may have `If-None-Match` and the like for its cache.
 */
const OF_READS: readonly Parameter[] = ['holds', 'log'];
const OF_OTHER_WRITES: readonly Parameter[] = [...OF_READS, 'order', 'expectedVersion', 'expectedSeq'];

/** Names that mean no parameter. Clients send the same few names with every request, and a guess is slow. */
const foreignNames = new Set<string>();
const FOREIGN_NAMES_MAX = 256;

/** A refusal names at most this many headers. */
const FAULTS_MAX = 16;

/** Returns the refusal of the request, or null if it has no such header. */
export function unreadHeaders(ctx: Context): Problem | null {
  let faults: RequestFault[] | null = null;
  for (const name in ctx.req.headers) {
    const message = foreignNames.has(name) ? null : faultOf(name, ctx);
    if (message === null) continue;
    faults ??= [];
    faults.push({ path: name, message });
  }
  return faults && invalidRequest(faults.slice(0, FAULTS_MAX));
}

function faultOf(name: string, ctx: Context): string | null {
  const meant = KNOWN_NAMES.get(name) ?? meantParameter(name);
  if (meant === null && foreignNames.size < FOREIGN_NAMES_MAX) foreignNames.add(name);
  const { headers } = ctx.req;
  if (meant === null || headers[name] === '') return null;
  const header = HEADERS[meant];
  // The header is the proper one, or repeats it.
  const isGiven = header !== undefined && headers[header.toLowerCase()] === headers[name];
  if (meant === 'log' || isAppend(ctx)) return isGiven ? null : `is not read as a header; ${adviceFor(meant)}`;
  const isRead = ctx.method === 'GET' || ctx.method === 'HEAD';
  if (!(isRead ? OF_READS : OF_OTHER_WRITES).includes(meant)) return null;
  return isRead
    ? 'is not read here; a read takes holds in its query'
    : 'is not read here: only an append takes this condition';
}

function adviceFor(meant: Parameter): string {
  const header = HEADERS[meant];
  if (header !== undefined) return `send the header ${header}`;
  return `give ${meant} in the ${IN_QUERY.includes(meant) ? 'query' : 'body'}`;
}
