/**
 * A standby knows neither the members nor who holds an entry. It sends whoever asks to the master that
 * leads, once it has heard one.
 */
import type { Context } from 'koa';
import { onlyAtMaster } from '#http/not-master';
import { sendProblem } from '#http/problem';
import { setStaleness } from '#http/reading/routes';
import type { MasterPort } from '../ports';

/** A handler that answers with 307 on such a standby. A master without a quorum says that it is stale. */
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
