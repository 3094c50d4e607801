/** Logs which grant is refused, so that a misconfigured team, or one that leaks tails, can be named. */
import type { Context } from 'koa';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { PROBLEM_KINDS, type Problem } from '../problem';
import type { GrantGuard } from './guard';
import { grantOf } from './permit';

/** For each grant and problem, since a client may repeat its request without a pause. */
const INTERVAL_MS = 10_000;
/** The CLI and the console try these with any token. Their refusals would hide those that matter. */
const OPTIONAL_PATHS: ReadonlySet<string> = new Set(['/metrics', '/state']);

export class RefusalLog {
  /** It is bounded by the names that GRANTS_FILE has had since this app was built. */
  private readonly tallies = new Map<string, { total: number; loggedAt: number }>();

  constructor(
    private readonly logger: Logger,
    private readonly guard: GrantGuard,
  ) {}

  record(ctx: Context, { kind }: Problem): void {
    const isOverload = kind === PROBLEM_KINDS.overloaded;
    if ((kind !== PROBLEM_KINDS.notPermitted && !isOverload) || ctx.state.isRefusalCounted === true) return;
    if (!isOverload && OPTIONAL_PATHS.has(ctx.path)) return;
    ctx.state.isRefusalCounted = true;
    const grant = grantOf(ctx)?.name ?? undefined;
    const key = `${kind.name} ${grant ?? ''}`;
    const tally = this.tallies.get(key) ?? { total: 0, loggedAt: Number.NEGATIVE_INFINITY };
    this.tallies.set(key, tally);
    tally.total += 1;
    if (performance.now() - tally.loggedAt < INTERVAL_MS) return;
    tally.loggedAt = performance.now();
    const request = { method: ctx.method, path: ctx.path, requestId: ctx.state.requestId as string };
    // The team that has used up the slots is seldom the one that is refused.
    const load = isOverload && { openRequests: this.guard.openRequests };
    logEvent(this.logger, 'warn', 'http.request-refused', {
      grant,
      problem: kind.name,
      total: tally.total,
      ...request,
      ...load,
    });
  }
}
