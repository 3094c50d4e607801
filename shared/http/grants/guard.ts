/**
 * Authenticates the tokens of GRANTS_FILE, and checks that a grant may use the requested route.
 * bearer-token.ts calls both checks, and the handlers then check the streams (permit.ts). If a reload revokes
 * a token or narrows its grant, the token's unfinished requests are disconnected.
 */
import { hash } from 'node:crypto';
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { GrantsFile } from '#process/grants/file';
import { covers, type Grant, hasAllRightsOf } from '#process/grants/grant';
import { OpenRequests } from '../open-requests';
import type { Problem } from '../problem';
import { notGranted } from './permit';
import { classOf } from './route-classes';

/**
 * Each role change builds a new app, but a request can outlive its app. All apps therefore share one guard.
 */
const BY_FILE = new WeakMap<GrantsFile, GrantGuard>();

export class GrantGuard {
  private readonly requests = new OpenRequests<{ readonly digest: string; readonly grant: Grant }>();

  static of(grants: GrantsFile): GrantGuard {
    const guard = BY_FILE.get(grants) ?? new GrantGuard(grants);
    BY_FILE.set(grants, guard);
    return guard;
  }

  private constructor(private readonly grants: GrantsFile) {}

  /** The number of unfinished requests, by the name of their grant. */
  get openRequests(): Readonly<Record<string, number>> {
    const counts = new Map<string | null, number>();
    for (const { grant } of this.requests.credentials) counts.set(grant.name, (counts.get(grant.name) ?? 0) + 1);
    return Object.fromEntries(counts);
  }

  /**
   * Returns the grant of `token`, or undefined if there is none. The request is tracked until it finishes.
   */
  admit({ res }: Context, token: string): Grant | undefined {
    const digest = hash('sha256', token);
    const grant = this.grants.ofDigest(digest);
    if (grant !== undefined) this.requests.admit(res, { digest, grant });
    return grant;
  }

  /**
   * Reloads GRANTS_FILE, and disconnects the requests whose token is gone or whose grant was narrowed or
   * renamed. If the file is unusable, this method throws, also when it has revoked all grants for that.
   * @param reserved maps the hex digest of each token setting to its name, such as API_TOKEN. No grant may
   * use one of those tokens.
   */
  reload(reserved: ReadonlyMap<string, string>): void {
    try {
      this.grants.reload(reserved);
    } finally {
      this.requests.disconnect(({ digest, grant: former }) => {
        const grant = this.grants.ofDigest(digest);
        return grant === undefined || !hasAllRightsOf(grant, former);
      });
    }
  }
}

/**
 * Returns a problem (403) if the route needs more rights than `grant` has (see route-classes.ts), and null
 * otherwise. The route is found by the app's own router, so that a different spelling of a path cannot evade
 * the check.
 */
export function routeRefusal({ method, path }: Context, grant: Grant, router: Router): Problem | null {
  // Every grant may use these two hot routes, because their handlers check the streams. Returning early
  // avoids the router, which would try every route.
  if (path === '/messages' && (method === 'POST' || method === 'GET')) return null;
  for (const route of router.match(path, method).pathAndMethod) {
    const kind = classOf(method, String(route.path)) ?? 'operator';
    if (kind === 'operator') return needsOperator(grant);
    // Without a stream name, `covers` tests whether the grant's prefixes include the whole log.
    if (kind === 'whole-log' && !covers(grant.read))
      return notGranted(grant, `use ${String(route.path)}, which needs the right to read the whole log`);
  }
  return null;
}

export function needsOperator(grant: Grant): Problem {
  return notGranted(grant, 'operate the log; this request needs API_TOKEN');
}
