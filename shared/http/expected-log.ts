/**
 * Keeps a request that one node has sent to another from reaching a different log. An address does not
 * identify a log: behind a tunnel, the master's `127.0.0.1:8000` may be the user's own cluster. The request
 * therefore names the log that it is meant for, and a node of any other log refuses it.
 *
 * - A node that passes a request on sends the header `Rlog-Log`. So does the client library, at an address
 *   that it knows only from a redirect.
 * - A redirect can carry nothing but a URL, so it puts `/in-log/ID` before the path. A query parameter would
 *   not do, because the client library follows only a `Location` that ends with its own path and query.
 */
import type { Context } from 'koa';
import { type Identity, logIdOf } from '#protocol/identity';
import { PROBLEM_KINDS, type Problem } from './problem';

/** The request header that names the expected log by its id. */
export const LOG_HEADER = 'rlog-log';

/** packages/client/transport/address.ts has its own copy of this prefix, so the two must change together. */
const PREFIX = '/in-log/';
const LEADING_LOG = /^\/in-log\/(\w{1,64})(?=\/)/;
const TRAILING_LOG = /\/in-log\/\w+$/;

/** A master as it has announced itself. */
interface Announced {
  readonly httpUrl: string;
  /** The log that the master leads, or null if its messages name none. */
  readonly log: Identity | null;
}

/** Returns the base URL for redirects to this master, or null if there is no master. */
export function redirectBaseOf(master: Announced | null): string | null {
  if (master === null || master.log === null) return master?.httpUrl ?? null;
  return `${master.httpUrl.replace(/\/$/, '')}${PREFIX}${logIdOf(master.log)}`;
}

/** Returns the node's own address in a result of `redirectBaseOf`. */
export function addressIn(redirectBase: string): string {
  return redirectBase.replace(TRAILING_LOG, '');
}

/** Removes the prefix from the request's URL, and keeps the id for `wrongLog`. */
export function enterLogPrefix(ctx: Context): void {
  const [prefix, log] = LEADING_LOG.exec(ctx.url) ?? [];
  if (prefix === undefined) return;
  ctx.state.expectedLog = log;
  ctx.url = ctx.url.slice(prefix.length);
}

/** The part of a master or a secondary that knows its log. */
export interface LogHolder {
  readonly reader: { position(): { readonly log: Identity | null } };
  report(): { readonly log: string | null };
}

/**
 * Returns the id of the node's log, or null if the node is blank. The report is slow to build, so it is asked
 * only for a node that follows a log without holding its records, as a standby does.
 */
export function ownLogId(node: LogHolder): string | null {
  const { log } = node.reader.position();
  return log === null ? node.report().log : logIdOf(log);
}

/**
 * Returns the refusal of a request that is meant for another log, or null. A blank node refuses too, because
 * it may yet bootstrap another log. The status is 503, so that a client forgets the address and asks again:
 * after a restore, its nodes redirect it to the new log.
 */
export function wrongLog(ctx: Context, node: LogHolder): Problem | null {
  const inPath = ctx.state.expectedLog as string | undefined;
  const inHeader = ctx.req.headers[LOG_HEADER];
  if (inPath === undefined && inHeader === undefined) return null;
  const log = ownLogId(node);
  const expectedLog = [inPath, inHeader].find((named) => named !== undefined && named !== log);
  if (expectedLog === undefined) return null;
  const held = log === null ? 'no log yet' : `the log ${log}`;
  const detail = `this request is for the log ${expectedLog}, but it has reached a node that holds ${held}. Send it to the master of that log, or give that log's nodes a PUBLIC_URL that leads to them`;
  return { kind: PROBLEM_KINDS.wrongLog, detail, members: { log, expectedLog } };
}
