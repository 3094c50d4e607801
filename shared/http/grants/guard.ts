/** Authenticates the tokens of GRANTS_FILE, and ends their requests when they lose a right. */
import { hash } from 'node:crypto';
import type Router from '@koa/router';
import type { Context } from 'koa';
import type { GrantsFile } from '#process/grants/file';
import { covers, type Grant, includes } from '#process/grants/grant';
import { OpenRequests } from '../open-requests';
import type { Problem } from '../problem';
import { notGranted } from './permit';
import { classOf } from './route-classes';

/** A request can outlive its app, which each role change builds again. */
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

  /** Undefined: no grant has this token. */
  admit({ res }: Context, token: string): Grant | undefined {
    const digest = hash('sha256', token);
    const grant = this.grants.ofDigest(digest);
    if (grant !== undefined) this.requests.admit(res, { digest, grant });
    return grant;
  }

  /** As `GrantsFile.reload`. */
  reload(reserved: ReadonlyMap<string, string>): void {
    this.grants.reload(reserved);
    this.requests.disconnect(({ digest, grant: former }) => {
      const grant = this.grants.ofDigest(digest);
      return grant === undefined || !includes(grant, former);
    });
  }
}

/** Judges by the routes that the app's own router finds, so no other spelling of a path gets past. */
export function routeRefusal({ method, path }: Context, grant: Grant, router: Router): Problem | null {
  // These two are `by-stream`. Like the app, they bypass the router, which would try every route.
  if (path === '/messages' && (method === 'POST' || method === 'GET')) return null;
  for (const route of router.match(path, method).pathAndMethod) {
    const kind = classOf(method, String(route.path)) ?? 'operator';
    if (kind === 'operator') return needsOperator(grant);
    if (kind === 'whole-log' && !covers(grant.read))
      return notGranted(grant, `use ${String(route.path)}, which needs the right to read the whole log`);
  }
  return null;
}

export function needsOperator(grant: Grant): Problem {
  return notGranted(grant, 'operate the log; this request needs API_TOKEN');
}
