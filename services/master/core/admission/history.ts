/**
 * Refuses an append that was decided on another history than this log's. Its client names that history
 * by resume tokens, or by a seq and an epoch, which cannot tell a restored or replaced log.
 *
 * A log that lacks an entry of its own epoch or an earlier one has lost it. If the entry is of a later
 * epoch or branch, this master may be the one that is outdated, so the client is told to retry.
 */
import { extendsLog, type Identity, isForeign, logIdOf } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import { isInOutline, type Position } from '#protocol/position';
import { presenceOfForeign } from '#protocol/resume-token';
import type { Append } from '../events';
import { type Refused, refused, type Situation } from '../refusals';

interface Leader {
  readonly outline: OutlineView;
  readonly epoch: { readonly epoch: number };
  situation(now: number): Situation;
}

/** Null: the log holds every entry that the append names. */
export function historyRefusal({ holds, order }: Append, master: Leader, now: number): Refused | null {
  const follows = order?.follows ?? null;
  const token = holds?.find((each) => !isHeld(each, master.outline));
  const missing = token ?? (follows === null || hasPredecessor(follows, holds ?? [], master.outline) ? null : follows);
  if (missing === null) return null;
  const entry = `entry ${missing.seq} of epoch ${missing.epoch}`;
  if (isAhead(missing, master.outline.identity, master.epoch.epoch)) {
    const detail = `This master is behind ${entry}, which the producer has seen.`;
    return { ...refused('recovering', detail, master.situation(now)), stored: 'unknown' };
  }
  const problem = token === undefined || order?.isFailStop === true ? 'predecessor-lost' : 'other-history';
  const detail = `The ${entry} is not in this log: a failover or a restore dropped it, or it belongs to another log.`;
  return refused(problem, detail, master.situation(now));
}

function isHeld(position: Position, outline: OutlineView): boolean {
  if (!isForeign(position.log ?? null, outline.identity)) return isInOutline(position, outline);
  return presenceOfForeign(position, { head: outline.lastSeq, logHead: outline.lastSeq }, outline) === 'held';
}

/** Its epoch may be that of a former log, which a token names. Each erasure since then has added one. */
function hasPredecessor(follows: Position, tokens: readonly Position[], outline: OutlineView): boolean {
  if (isHeld(follows, outline)) return true;
  const { seq, epoch = 0 } = follows;
  return tokens.some(({ log = '' }) => {
    const at = outline.formerLogs.indexOf(logIdOf(log));
    return at >= 0 && isInOutline({ seq, epoch: epoch + outline.formerLogs.length - at }, outline);
  });
}

function isAhead({ log, epoch = 0 }: Position, identity: Identity | null, leaderEpoch: number): boolean {
  return log === undefined || log === identity ? epoch > leaderEpoch : extendsLog(log, identity);
}
