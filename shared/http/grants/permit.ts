/**
 * Lets handlers check the streams of a request against the caller's grant. Each `permit…` function throws a
 * `ProblemError` (403) if the grant does not cover the request.
 *
 * A read that exceeds its grant is refused, and never filtered. Filtering would move the reader's position
 * past the hidden entries, and the reader would then miss them if its grant were widened later.
 */
import type { Context } from 'koa';
import { covers, type Grant } from '#process/grants/grant';
import { entryOf } from '#protocol/record';
import { PROBLEM_KINDS, type Problem, ProblemError } from '../problem';

export const INSUFFICIENT_SCOPE = { 'WWW-Authenticate': 'Bearer error="insufficient_scope"' };

/**
 * Returns the caller's grant. Returns undefined without GRANTS_FILE, for API_TOKEN, and for a request without
 * a valid token.
 *
 * With GRANTS_FILE, a request with APPEND_TOKEN or READ_TOKEN has the grant `UNNAMED`, which covers all
 * streams. If that request is a probe, it has no grant.
 */
export function grantOf(ctx: Context): Grant | undefined {
  return ctx.state.grant as Grant | undefined;
}

/**
 * Returns whether the caller's grant reads less than the whole log. Without a name, `covers` tests for the
 * whole log.
 */
export function isRestricted(ctx: Context): boolean {
  const grant = grantOf(ctx);
  return grant !== undefined && !covers(grant.read);
}

export function notGranted({ name }: Grant, action: string): Problem {
  const detail = `${name === null ? 'this token' : `the grant "${name}"`} may not ${action}`;
  return { kind: PROBLEM_KINDS.notPermitted, detail, headers: INSUFFICIENT_SCOPE };
}

/**
 * Checks that the caller may read the selected stream or prefixes, or the whole log if nothing is selected.
 * If `selection` has both, `stream` is checked, because the response reveals that stream's version.
 */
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

/**
 * Checks that the caller may read an entry that was looked up by seq or id. `line` is the entry's JSON. The
 * refusal does not reveal the entry's stream.
 */
export function permitEntry(ctx: Context, line: Uint8Array): void {
  const grant = grantOf(ctx);
  if (grant === undefined || covers(grant.read)) return;
  const { seq, stream } = entryOf(line);
  if (!covers(grant.read, stream)) throw new ProblemError(notGranted(grant, `read entry ${seq}`));
}

/**
 * Checks that the caller may take or release a consumer's lease, which tells standby instances that the
 * consumer is running. The caller needs the right to append to the stream with the consumer's name.
 */
export function permitLease(ctx: Context, consumer: string): void {
  const grant = grantOf(ctx);
  if (grant === undefined || covers(grant.append, consumer)) return;
  const remedy = `choose a name within ${JSON.stringify(grant.append)}`;
  throw new ProblemError(notGranted(grant, `run the consumer "${consumer}"; ${remedy}`));
}
