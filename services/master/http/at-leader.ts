/**
 * Redirects status requests from a standby to the master that leads. A standby knows neither the members nor
 * which nodes hold an entry.
 */
import type { Context } from 'koa';
import { onlyAtMaster } from '#http/not-master';
import { sendProblem } from '#http/problem';
import { setStaleness } from '#http/reading/headers';
import type { MasterPort } from '../ports';

/**
 * Wraps a handler. A standby that has heard from the leading master redirects the request there (307). Any
 * other master runs the handler, and sets `Rlog-Stale` if its answer may be outdated, as it is without a
 * quorum.
 */
export function atLeader(
  master: Pick<MasterPort, 'leaderUrl' | 'reader'>,
  handle: (ctx: Context) => unknown,
): (ctx: Context) => unknown {
  return (ctx) => {
    const leader = master.leaderUrl();
    if (leader === null) setStaleness(ctx, master.reader);
    return leader === null ? handle(ctx) : sendProblem(ctx, onlyAtMaster(leader, ctx));
  };
}
