/** Reads what an append says outside its body: how the body is framed, the query and the headers. */
import type { Context } from 'koa';
import { requestIdOf } from '#http/app';
import { grantOf } from '#http/grants/permit';
import { type RequestFault, reportProblem } from '#http/problem';
import { parseQuery } from '#http/query';
import { ID_HEADER, type Outside, readIdHeader } from '#master/appends/request';
import { Writer } from '#master/appends/writer';
import type { AppendParams } from '#master/core/append';
import { APPEND_QUERY } from '#node/append/request-schemas';
import { parseBulkQuery } from '#node/append/wait-query';
import { readHoldsHeader } from './holds-header';
import type { AppendOptions } from './options';
import { readOrderHeader } from './order-header';

/**
 * How a body divides into units. `single`: a JSON body is one entry. `bulk`: all lines are one unit.
 * `separate`: each line is one entry. `lines`: each line is one entry, or a bulk append.
 */
type Framing = 'single' | 'bulk' | 'separate' | 'lines';

export interface RequestHead extends Outside, Required<Pick<AppendParams, 'requestId' | 'order' | 'holds'>> {
  readonly framing: Framing;
  /** Of the `Rlog-*` headers. */
  readonly headerFaults: readonly RequestFault[];
  readonly isImport: boolean;
  /** Undefined: no grant applies, and entries are stored as they are. */
  readonly writer: Writer | undefined;
}

const FRAMINGS: ReadonlyMap<string, Framing> = new Map([
  ['false', 'separate'],
  ['lines', 'lines'],
]);
const ID_OF_MANY: RequestFault = { path: ID_HEADER, message: 'is for one entry: give each line its own id' };

export function readRequestHead(ctx: Context, { defaultWriteConcern, master }: AppendOptions): RequestHead {
  const { req } = ctx;
  const { framing, query, faults } = queryOf(ctx, isNdjson(ctx));
  const { order, faults: orderFaults } = readOrderHeader(req);
  const { holds, faults: holdsFaults } = readHoldsHeader(req);
  const id = framing === 'single' ? readIdHeader(req) : null;
  const misplaced = id === null && req.headers['idempotency-key'] !== undefined ? [ID_OF_MANY] : [];
  const grant = grantOf(ctx);
  return {
    framing,
    query,
    headerId: id?.id ?? undefined,
    faults: id === null ? faults : [...faults, ...id.faults],
    headerFaults: [...misplaced, ...orderFaults, ...holdsFaults],
    defaultWriteConcern,
    requestId: requestIdOf(ctx),
    // Teams choose the names of their producers independently.
    order: order && grant?.name ? { ...order, producer: `${grant.name}/${order.producer}` } : order,
    holds,
    isImport: /^true$/i.test(String(req.headers['rlog-import'])),
    writer: grant && new Writer(grant, master.reader, (problem) => reportProblem(ctx, problem)),
  };
}

type ReadQuery = Pick<RequestHead, 'framing' | 'query' | 'faults'>;

let last: (ReadQuery & { readonly url: string; readonly hasLines: boolean }) | null = null;

/** A producer sends the same query each time, and parsing it costs more than a line of the body. */
function queryOf(ctx: Context, hasLines: boolean): ReadQuery {
  if (last?.url === ctx.url && last.hasLines === hasLines) return last;
  const read = hasLines ? parseBulkQuery(ctx.query) : parseQuery(APPEND_QUERY, ctx.query);
  const framing = hasLines ? (FRAMINGS.get(String(ctx.query.atomic).toLowerCase()) ?? 'bulk') : 'single';
  const [query, faults] = 'faults' in read ? [null, read.faults] : [read.data, []];
  last = { url: ctx.url, hasLines, framing, query, faults };
  return last;
}

/** Is the body NDJSON in UTF-8, by its content type? */
function isNdjson(ctx: Context): boolean {
  const contentType = ctx.headers['content-type'] ?? '';
  if (contentType === 'application/json') return false;
  if (contentType === 'application/x-ndjson') return true;
  const [mediaType = '', ...parameters] = contentType.toLowerCase().split(';');
  const isForeign = parameters.some((parameter) => /^\s*charset\s*=\s*(?!"?utf-?8"?\s*$)/.test(parameter));
  return mediaType.trim() === 'application/x-ndjson' && !isForeign;
}
