/**
 * Checks the bearer token (RFC 6750) of requests. With a token set, every request except the probes and the
 * files of the console must carry one as `Authorization: Bearer …`, and one whose right reaches: some tokens
 * read, some append and read, some do everything. Those of GRANTS_FILE are limited to their streams.
 *
 * SHA-256 digests are compared in constant time, with every token, so the delay of a response reveals neither
 * a token nor its length, nor which one was nearly right.
 */

import { timingSafeEqual } from 'node:crypto';
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { Logger } from 'pino';
import { type AccessToken, RIGHTS, type Right, readTokenFile, TOKEN_VARIABLES } from '#process/access-tokens';
import { readOnChange } from '#process/file-watch';
import type { GrantsFile } from '#process/grants/file';
import { UNNAMED } from '#process/grants/grant';
import { logEvent } from '#process/logger';
import { isPlaceholder, PLACEHOLDER_FAULT } from '#process/placeholder';
import { ActiveToken, digestOf } from './active-token';
import { GrantGuard, needsOperator, routeRefusal } from './grants/guard';
import { INSUFFICIENT_SCOPE } from './grants/permit';
import { isConsoleFile } from './pages/console-files';
import { PROBE_PATHS } from './probe-routes';
import { isAppend, PROBLEM_KINDS, type Problem } from './problem';

const UNKNOWN: Problem = {
  kind: PROBLEM_KINDS.unauthorized,
  detail: 'send the header "Authorization: Bearer <token>" with a token of this log',
  headers: { 'WWW-Authenticate': 'Bearer' },
};

const REFUSED: Problem = { ...UNKNOWN, detail: `the token was refused; ${UNKNOWN.detail}` };

const READS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'OPTIONS']);
const LEASE_PATH = /^\/leases\/[^/]+\/?$/i;

/**
 * Refuses a request without a token (401), and one whose token does not permit it (403); null for
 * one that may pass, for a probe, and for a file of the console. Tokens in files are read again when these change, until
 * `stopping`.
 */
export function tokenGuard(
  tokens: readonly AccessToken[],
  { logger, stopping, router }: { readonly logger: Logger; readonly stopping: AbortSignal; readonly router: Router },
  grants?: GrantsFile,
): (ctx: Context) => Problem | null {
  const known = tokens.map((setting) => {
    const { file } = setting;
    const token = ActiveToken.of(setting);
    if (file === null) return token;
    const reread = (): void => {
      const text = readTokenFile(file);
      token.replace(text);
      const variable = `${TOKEN_VARIABLES[setting.right]}_FILE`;
      if (isPlaceholder(text))
        logEvent(logger, 'warn', 'settings.suspicious', { variable, message: PLACEHOLDER_FAULT });
    };
    readOnChange([file], reread, { logger, until: stopping });
    return token;
  });
  const named = grants && GrantGuard.of(grants);
  // A change of a token file can cause or end a clash with a grant's token.
  const files = tokens.flatMap(({ file }) => file ?? []);
  const reload = (): void => {
    named?.reload(new Map(tokens.map(variableOf)));
    for (const message of grants?.suspicions ?? [])
      logEvent(logger, 'warn', 'settings.suspicious', { variable: 'GRANTS_FILE', message });
  };
  if (grants) readOnChange([grants.file, ...files], reload, { logger, until: stopping });
  return (ctx) => {
    const given = /^bearer +(.*)$/i.exec(ctx.req.headers.authorization ?? '')?.[1];
    const grant = given === undefined ? undefined : named?.admit(ctx, given);
    if (grant !== undefined) {
      ctx.state.grant = grant;
      return rightFor(ctx) === 'operate' ? needsOperator(grant) : routeRefusal(ctx, grant, router);
    }
    const token = given === undefined ? null : strongestMatch(digestOf(given), known);
    if (token === null && (PROBE_PATHS.has(ctx.path) || isConsoleFile(ctx))) return null;
    if (token === null) return given === undefined ? UNKNOWN : REFUSED;
    token.admit(ctx.res);
    const { reach } = token;
    if (reach === RIGHTS.length - 1 || PROBE_PATHS.has(ctx.path)) return null;
    if (grants) ctx.state.grant = UNNAMED;
    const needed = rightFor(ctx);
    return reach >= RIGHTS.indexOf(needed) ? null : notPermitted(RIGHTS[reach], needed);
  };
}

/** Rereads a token's file, whose own watch may not have seen the change yet. */
function variableOf(setting: AccessToken): [digest: string, variable: string] {
  const token = ActiveToken.of(setting);
  try {
    if (setting.file !== null) token.replace(readTokenFile(setting.file));
  } catch {
    // That watch reports it, and the previous token applies.
  }
  return [token.digest.toString('hex'), TOKEN_VARIABLES[setting.right]];
}

/** Of the tokens that equal the request's, the one that permits most; null if there is none. */
function strongestMatch(digest: Buffer, known: readonly ActiveToken[]): ActiveToken | null {
  let match: ActiveToken | null = null;
  for (const token of known)
    if (timingSafeEqual(token.digest, digest) && (match === null || token.reach > match.reach)) match = token;
  return match;
}

/** What a request needs. Anything but a read, an append or a consumer's lease operates the log. */
function rightFor(ctx: Context): Right {
  if (READS.has(ctx.method)) return 'read';
  return isAppend(ctx) || LEASE_PATH.test(ctx.path) ? 'append' : 'operate';
}

const DOES: Readonly<Record<Right, string>> = {
  read: 'reads',
  append: 'appends and reads',
  operate: 'may do everything',
};

function notPermitted(right: Right | undefined, needed: Right): Problem {
  const variable = needed === 'append' ? 'APPEND_TOKEN or API_TOKEN' : 'API_TOKEN';
  return {
    kind: PROBLEM_KINDS.notPermitted,
    detail: `this token ${DOES[right ?? 'read']}, and no more; this request needs ${variable}`,
    headers: INSUFFICIENT_SCOPE,
  };
}
