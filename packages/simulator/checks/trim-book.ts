/**
 * Records the trims that were requested, and throws when a node deletes or hides more (S2). The
 * limit comes from the requests alone, never from a trim point or a record that a node has written.
 * A request counts unless it reaches beyond the commit or is refused at once.
 */
import type { MasterEffect, TrimLog } from '#master/core/events';
import { type Identity, isForeign } from '#protocol/identity';
import type { Shown } from '../model/sim-process';
import { Violation } from './violation';

export class TrimBook {
  /** The highest `before` by log: of all requests, and of those that only move the trim point. */
  private readonly requested = new Map<Identity | null, { all: number; unrecorded: number }>();

  /** A master has taken a request, with these effects. */
  record({ request, before, isUnrecorded }: TrimLog, master: Shown, effects: readonly MasterEffect[]): void {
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

  /** The seq up to which this log, or a log that it shares a beginning with, may be trimmed. */
  limit(log: Identity | null, kind: 'all' | 'unrecorded' = 'all'): number {
    let limit = 1;
    for (const [each, highest] of this.requested) if (!isForeign(each, log)) limit = Math.max(limit, highest[kind]);
    return limit;
  }

  /** @param what the subject and verb of the complaint, such as "s1 begins at" */
  check(log: Identity | null, first: number, what: string): void {
    const limit = this.limit(log);
    if (first > limit) throw new Violation('S2', `${what} ${first}, and no trim beyond ${limit} was requested`);
  }
}
