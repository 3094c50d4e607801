/**
 * Reads the parts of an append request that precede its body: the query, the headers, and how the body is
 * framed.
 */
import type { Context } from 'koa';
import { requestIdOf } from '#http/app';
import { grantOf } from '#http/grants/permit';
import { type RequestFault, reportProblem } from '#http/problem';
import { parseQuery } from '#http/query';
import { ID_HEADER, type RequestParams, readIdHeader } from '#master/appends/request';
import { Writer } from '#master/appends/writer';
import type { AppendParams, RequestOrder } from '#master/core/append';
import { APPEND_QUERY } from '#node/append/request-schemas';
import { parseBulkQuery } from '#node/append/wait-query';
import { readHoldsHeader } from './holds-header';
import type { AppendOptions } from './options';
import { readOrderHeader } from './order-header';

/**
 * How a body divides into units, each of which is appended whole or not at all:
 *
 * - `single`: a JSON body is one entry.
 * - `bulk`: all lines of an NDJSON body are one unit. This is the default for NDJSON.
 * - `separate` (`atomic=false`): each line is a unit of one entry.
 * - `lines` (`atomic=lines`): each line is a unit, either one entry or a whole bulk append.
 */
type Framing = 'single' | 'bulk' | 'separate' | 'lines';

/**
 * The parsed head. `order` comes from `Rlog-Order`, by which a producer keeps overlapping requests in order.
 * `holds` comes from `Rlog-Holds`, and names entries that the log must hold for the append to be accepted.
 */
export interface RequestHead extends RequestParams, Required<Pick<AppendParams, 'requestId' | 'order' | 'holds'>> {
  readonly framing: Framing;
  /**
   * The header faults that the inherited `faults` does not include: those of `Rlog-Order` and `Rlog-Holds`,
   * and an `Idempotency-Key` that comes with an NDJSON body.
   */
  readonly headerFaults: readonly RequestFault[];
  /**
   * Whether the request has `Rlog-Import: true`, which relaxes the size limit (body-size.ts) and allows lone
   * surrogates.
   */
  readonly isImport: boolean;
  /**
   * Applies the caller's grant to each entry. If no grant applies, it is undefined and entries are stored
   * unchanged.
   */
  readonly writer: Writer | undefined;
}

/** The framing for each value of the query parameter `atomic`. Any other value means `bulk`. */
const FRAMINGS: ReadonlyMap<string, Framing> = new Map([
  ['false', 'separate'],
  ['lines', 'lines'],
]);
const ID_OF_MANY: RequestFault = { path: ID_HEADER, message: 'is for one entry: give each line its own id' };

export function readRequestHead(ctx: Context, { defaultWriteConcern }: AppendOptions): RequestHead {
  const { req } = ctx;
  const { framing, query, faults } = queryOf(ctx, isNdjson(ctx));
  const { order, faults: orderFaults } = readOrderHeader(req);
  const { holds, faults: holdsFaults } = readHoldsHeader(req);
  const idHeader = framing === 'single' ? readIdHeader(req) : null;
  const misplaced = framing !== 'single' && req.headers['idempotency-key'] !== undefined ? [ID_OF_MANY] : [];
  const grant = grantOf(ctx);
  return {
    framing,
    query,
    headerId: idHeader?.id ?? undefined,
    faults: idHeader === null ? faults : [...faults, ...idHeader.faults],
    headerFaults: [...misplaced, ...orderFaults, ...holdsFaults],
    defaultWriteConcern,
    requestId: requestIdOf(ctx),
    order: order && grant?.name ? inNamespace(order, grant.name) : order,
    holds,
    isImport: /^true$/i.test(String(req.headers['rlog-import'])),
    writer: grant && new Writer(grant, (problem) => reportProblem(ctx, problem)),
  };
}

/**
 * Gives each grant its own producer names, because teams choose them independently. A producer that sends the
 * requests of several grants in one order opts out with the prefix `shared_`.
 */
function inNamespace(order: RequestOrder, grant: string): RequestOrder {
  return order.producer.startsWith('shared_') ? order : { ...order, producer: `${grant}/${order.producer}` };
}

type ReadQuery = Pick<RequestHead, 'framing' | 'query' | 'faults'>;

let lastQuery: (ReadQuery & { readonly url: string; readonly hasLines: boolean }) | null = null;

/**
 * Parses the query, and caches the last result. A producer sends the same query each time, and parsing it
 * costs more than parsing a line of the body.
 */
function queryOf(ctx: Context, hasLines: boolean): ReadQuery {
  if (lastQuery?.url === ctx.url && lastQuery.hasLines === hasLines) return lastQuery;
  const read = hasLines ? parseBulkQuery(ctx.query) : parseQuery(APPEND_QUERY, ctx.query);
  const framing = hasLines ? (FRAMINGS.get(String(ctx.query.atomic).toLowerCase()) ?? 'bulk') : 'single';
  const query = 'faults' in read ? null : read.data;
  const faults = 'faults' in read ? read.faults : [];
  lastQuery = { url: ctx.url, hasLines, framing, query, faults };
  return lastQuery;
}

/** Returns whether the content type declares NDJSON in UTF-8. */
function isNdjson(ctx: Context): boolean {
  const contentType = ctx.headers['content-type'] ?? '';
  if (contentType === 'application/json') return false;
  if (contentType === 'application/x-ndjson') return true;
  const [mediaType = '', ...parameters] = contentType.toLowerCase().split(';');
  const hasOtherCharset = parameters.some((parameter) => /^\s*charset\s*=\s*(?!"?utf-?8"?\s*$)/.test(parameter));
  return mediaType.trim() === 'application/x-ndjson' && !hasOtherCharset;
}
