/**
 * Records the trims that were requested, and throws when a node deletes or hides more than that (rule S2 in
 * README.md). The limit comes from the requests alone, so a wrong trim point or trim record cannot justify
 * itself. A request counts unless it reaches beyond the commit or is refused at once.
 */
import type { MasterEffect, TrimLog } from '#master/core/events';
import { type Identity, isForeign } from '#protocol/identity';
import type { Shown } from '../model/sim-process';
import { Violation } from './violation';

export class TrimBook {
  /**
   * The highest requested `before` of each log. A trim deletes the entries below `before`. `all` covers every
   * request, and `unrecorded` only those that move the trim point without appending a trim record, as
   * retention may do.
   */
  private readonly requested = new Map<Identity | null, { all: number; unrecorded: number }>();

  /** Records a trim request, given the effects of the step in which the master handled it. */
  record({ request, before, isUnrecorded }: TrimLog, master: Shown, effects: readonly MasterEffect[]): void {
    // With `not-purged` the trim has taken effect, and only its purge is unconfirmed.
    const isRefused = effects.some(
      (effect) =>
        effect.do === 'reply' &&
        effect.to === 'trim' &&
        effect.request === request &&
        effect.reply.outcome !== 'done' &&
        effect.reply.outcome !== 'not-purged',
    );
    if (isRefused || before > master.commit + 1) return;
    const highest = this.requested.get(master.identity) ?? { all: 1, unrecorded: 1 };
    highest.all = Math.max(highest.all, before);
    if (isUnrecorded) highest.unrecorded = Math.max(highest.unrecorded, before);
    this.requested.set(master.identity, highest);
  }

  /**
   * Returns the highest `before` that was requested for this log, or for an earlier or later branch of it.
   */
  limit(log: Identity | null, kind: 'all' | 'unrecorded' = 'all'): number {
    let limit = 1;
    for (const [each, highest] of this.requested) if (!isForeign(each, log)) limit = Math.max(limit, highest[kind]);
    return limit;
  }

  /**
   * Throws a `Violation` if no request allows the log to begin at `first`.
   * @param what the subject and verb of the message, such as "s1 begins at"
   */
  check(log: Identity | null, first: number, what: string): void {
    const limit = this.limit(log);
    if (first > limit) throw new Violation('S2', `${what} ${first}, and no trim beyond ${limit} was requested`);
  }
}
