/**
 * Logs the requests that are refused with 403 or as `overloaded`, with the name of their grant. An operator
 * can thus find a team that is misconfigured, or that leaks open tails. The app uses this log only with
 * GRANTS_FILE.
 */
import type { Context } from 'koa';
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { PROBLEM_KINDS, type Problem } from '../problem';
import type { GrantGuard } from './guard';
import { grantOf } from './permit';

/**
 * The minimum time between two log lines for the same grant and problem. A client may retry without a pause.
 */
const INTERVAL_MS = 10_000;
/**
 * The paths whose 403s are not logged. The CLI and the console try them with any token, and those refusals
 * would hide the ones that matter.
 */
const UNLOGGED_PATHS: ReadonlySet<string> = new Set(['/metrics', '/state']);

export class RefusalLog {
  /**
   * The tally of each pair of problem and grant. Its `total` also counts the refusals that were not logged.
   * Tallies are never removed, but their number is bounded by the grant names that GRANTS_FILE has had since
   * this app was built.
   */
  private readonly tallies = new Map<string, { total: number; loggedAt: number }>();

  constructor(
    private readonly logger: Logger,
    private readonly guard: GrantGuard,
  ) {}

  /**
   * Counts a refusal, and logs it at most once per `INTERVAL_MS` for each problem and grant. A bulk append
   * counts once, even if several of its lines are refused.
   */
  record(ctx: Context, { kind }: Problem): void {
    const isOverload = kind === PROBLEM_KINDS.overloaded;
    const isRefusal = kind === PROBLEM_KINDS.notPermitted || isOverload;
    if (!isRefusal || ctx.state.isRefusalCounted === true) return;
    if (!isOverload && UNLOGGED_PATHS.has(ctx.path)) return;
    ctx.state.isRefusalCounted = true;
    const grant = grantOf(ctx)?.name ?? undefined;
    const key = `${kind.name} ${grant ?? ''}`;
    const tally = this.tallies.get(key) ?? { total: 0, loggedAt: Number.NEGATIVE_INFINITY };
    this.tallies.set(key, tally);
    tally.total += 1;
    if (performance.now() - tally.loggedAt < INTERVAL_MS) return;
    tally.loggedAt = performance.now();
    const request = { method: ctx.method, path: ctx.path, requestId: ctx.state.requestId as string };
    // All grants share the node's limits, so the refused caller has seldom caused the overload. The line
    // therefore counts the open requests of every grant.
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
