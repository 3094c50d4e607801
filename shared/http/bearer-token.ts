/**
 * Checks the bearer token (RFC 6750) of each request. If a node has tokens, a request must carry one as
 * `Authorization: Bearer …`. Only probes, CORS preflights and the static files of the console and `/docs` are
 * exempt.
 *
 * The token must also have the right that the request needs. There are three *token settings*: READ_TOKEN
 * reads, APPEND_TOKEN appends and reads, and API_TOKEN may do everything. The tokens of GRANTS_FILE are
 * limited to the streams of their grant (see grants/).
 *
 * The SHA-256 digest of the request's token is compared in constant time with the digest of every token
 * setting. The response time thus reveals neither a token, nor its length, nor which token was nearly right.
 * The tokens of grants are looked up by their digest.
 */

import type Router from '@koa/router';
import type { Context } from 'koa';
import type { Logger } from 'pino';
import { type AccessToken, RIGHTS, type Right, TOKEN_VARIABLES } from '#process/access-tokens';
import { readOnChange } from '#process/file-watch';
import type { GrantsFile } from '#process/grants/file';
import { UNNAMED } from '#process/grants/grant';
import { ActiveToken, digestOf } from './active-token';
import { GrantGuard, needsOperator, routeRefusal } from './grants/guard';
import { INSUFFICIENT_SCOPE } from './grants/permit';
import { isConsoleFile } from './pages/console-files';
import { PROBE_PATHS } from './probe-routes';
import { isAppend, PROBLEM_KINDS, type Problem } from './problem';

const NO_TOKEN: Problem = {
  kind: PROBLEM_KINDS.unauthorized,
  detail: 'send the header "Authorization: Bearer <token>" with a token of this log',
  headers: { 'WWW-Authenticate': 'Bearer' },
};

const WRONG_TOKEN: Problem = { ...NO_TOKEN, detail: `the token was refused; ${NO_TOKEN.detail}` };

const READ_METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);
const LEASE_PATH = /^\/leases\/[^/]+\/?$/i;

/**
 * Creates the guard that checks tokens. The guard returns 401 for a missing or unknown token, 403 for a token
 * that lacks the right, and null if the request may pass. Token files and GRANTS_FILE are reloaded whenever
 * they change, until `stopping` aborts.
 */
export function tokenGuard(
  tokens: readonly AccessToken[],
  { logger, stopping, router }: { readonly logger: Logger; readonly stopping: AbortSignal; readonly router: Router },
  grants?: GrantsFile,
): (ctx: Context) => Problem | null {
  const activeTokens = tokens.map((setting) => {
    const { file } = setting;
    const token = ActiveToken.of(setting);
    if (file !== null) readOnChange([file], () => token.reload(), { logger, until: stopping });
    return token;
  });
  const grantGuard = grants && GrantGuard.of(grants);
  // A grant must not share a token with a token setting. A changed token file can cause or end such a clash,
  // so it also reloads the grants.
  const files = tokens.flatMap(({ file }) => file ?? []);
  const reload = (): void => grantGuard?.reload(new Map(tokens.flatMap(digestAndVariableOf)));
  if (grants) readOnChange([grants.file, ...files], reload, { logger, until: stopping });
  return (ctx) => {
    const given = /^bearer +(.*)$/i.exec(ctx.req.headers.authorization ?? '')?.[1];
    const grant = given === undefined ? undefined : grantGuard?.admit(ctx, given);
    if (grant !== undefined) {
      ctx.state.grant = grant;
      // Only the route is checked here. Its handler checks the streams against `ctx.state.grant`.
      return rightFor(ctx) === 'operate' ? needsOperator(grant) : routeRefusal(ctx, grant, router);
    }
    const token = given === undefined ? null : strongestMatch(digestOf(given), activeTokens);
    if (token === null && (PROBE_PATHS.has(ctx.path) || isConsoleFile(ctx))) return null;
    if (token === null) return given === undefined ? NO_TOKEN : WRONG_TOKEN;
    // The request is registered, so that replacing the token in its file can disconnect the request.
    token.admit(ctx.res);
    const { rightIndex } = token;
    const mayDoEverything = rightIndex === RIGHTS.length - 1;
    if (mayDoEverything || PROBE_PATHS.has(ctx.path)) return null;
    // `UNNAMED` covers all streams. It removes the `rlog-writer` header from appended entries, so that the
    // caller cannot pose as a named grant.
    if (grants) ctx.state.grant = UNNAMED;
    const needed = rightFor(ctx);
    return rightIndex >= RIGHTS.indexOf(needed) ? null : notPermitted(RIGHTS[rightIndex], needed);
  };
}

/**
 * Returns the hex digest of a setting's current token, and the name of its variable, or nothing if the token
 * is revoked. The token's file is read again first, because its watcher may not have seen a change yet.
 */
function digestAndVariableOf(setting: AccessToken): [digest: string, variable: string][] {
  const token = ActiveToken.of(setting);
  try {
    token.reload();
  } catch {
    // The watcher of the token's file logs the error.
  }
  return token.reloads.isRevoked ? [] : [[token.digest.toString('hex'), TOKEN_VARIABLES[setting.right]]];
}

/** Returns the token with the highest right among those that match `digest`, or null if none matches. */
function strongestMatch(digest: Buffer, activeTokens: readonly ActiveToken[]): ActiveToken | null {
  let match: ActiveToken | null = null;
  for (const token of activeTokens)
    if (token.matches(digest) && (match === null || token.rightIndex > match.rightIndex)) match = token;
  return match;
}

/**
 * Returns the right that a request needs. Anything but a read, an append or a consumer's lease needs
 * `operate`.
 */
function rightFor(ctx: Context): Right {
  if (READ_METHODS.has(ctx.method)) return 'read';
  return isAppend(ctx) || LEASE_PATH.test(ctx.path) ? 'append' : 'operate';
}

const RIGHT_DESCRIPTIONS: Readonly<Record<Right, string>> = {
  read: 'reads',
  append: 'appends and reads',
  operate: 'may do everything',
};

function notPermitted(right: Right | undefined, needed: Right): Problem {
  const variable = needed === 'append' ? 'APPEND_TOKEN or API_TOKEN' : 'API_TOKEN';
  return {
    kind: PROBLEM_KINDS.notPermitted,
    detail: `this token ${RIGHT_DESCRIPTIONS[right ?? 'read']}, and no more; this request needs ${variable}`,
    headers: INSUFFICIENT_SCOPE,
  };
}
