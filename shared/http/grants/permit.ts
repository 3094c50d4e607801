/**
 * Checks the streams of a request against its grant; each `permit…` throws a `ProblemError` (403). A read is
 * refused and never filtered, because a position would pass entries that a wider grant needs later.
 */
import type { Context } from 'koa';
import { covers, type Grant } from '#process/grants/grant';
import { entryOf } from '#protocol/record';
import { PROBLEM_KINDS, type Problem, ProblemError } from '../problem';

export const INSUFFICIENT_SCOPE = { 'WWW-Authenticate': 'Bearer error="insufficient_scope"' };

/** Undefined without GRANTS_FILE, and for API_TOKEN. */
export function grantOf(ctx: Context): Grant | undefined {
  return ctx.state.grant as Grant | undefined;
}

/** Whether the log can have entries that the caller may not read. */
export function isRestricted(ctx: Context): boolean {
  const grant = grantOf(ctx);
  return grant !== undefined && !covers(grant.read);
}

export function notGranted({ name }: Grant, action: string): Problem {
  const detail = `the grant "${name}" may not ${action}`;
  return { kind: PROBLEM_KINDS.notPermitted, detail, headers: INSUFFICIENT_SCOPE };
}

/** @param selection with both, `stream` counts, because the response tells its version */
export function permitRead(ctx: Context, selection: { stream?: string | null; prefix?: readonly string[] }): void {
  const grant = grantOf(ctx);
  if (grant === undefined) return;
  const { stream, prefix: prefixes = [] } = selection;
  const names = stream ? [stream] : prefixes.length > 0 ? prefixes : [''];
  const denied = names.find((name) => !covers(grant.read, name));
  if (denied === undefined) return;
  const streams = denied === '' ? 'the whole log' : `all streams with the prefix "${denied}"`;
  const remedy = `it reads only by stream or prefix, within ${JSON.stringify(grant.read)}`;
  throw new ProblemError(notGranted(grant, `read ${stream ? `the stream "${stream}"` : streams}; ${remedy}`));
}

/** For a lookup by seq or id. The refusal does not name the entry's stream. */
export function permitEntry(ctx: Context, line: Uint8Array): void {
  const grant = grantOf(ctx);
  if (grant === undefined || covers(grant.read)) return;
  const { seq, stream } = entryOf(line);
  if (!covers(grant.read, stream)) throw new ProblemError(notGranted(grant, `read entry ${seq}`));
}

export function permitLease(ctx: Context, consumer: string): void {
  const grant = grantOf(ctx);
  if (grant === undefined || covers(grant.append, consumer)) return;
  const remedy = `choose a name within ${JSON.stringify(grant.append)}`;
  throw new ProblemError(notGranted(grant, `run the consumer "${consumer}"; ${remedy}`));
}
