/**
 * Refuses an append that depends on an entry which this log does not hold.
 *
 * A client may have based its append on entries that a failover or a restore has since dropped. It can name
 * such entries by resume tokens (`holds`), or by the seq and epoch of its previous entry (`order.follows`).
 * Only a token identifies the log. A restored, forced or new log reuses seqs and epochs, so `follows` counts
 * as an entry of the log that the tokens name. Without a token, it counts as an entry of this log.
 *
 * If the missing entry is from this master's epoch or an earlier one, the log has lost it. If the entry is
 * from a later epoch or branch, this master may be the stale one, so the client is told to retry.
 */
import { extendsLog, type Identity, isForeign, logIdOf } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import { isCopyOf, isInOutline, type Position } from '#protocol/position';
import { presenceOfForeign } from '#protocol/resume-token';
import type { Append } from '../events';
import { type Refused, refused, type Situation } from '../refusals';

interface Leader {
  readonly outline: OutlineView;
  readonly epoch: { readonly epoch: number };
  situation(now: number): Situation;
}

/** Returns the refusal, or null if the log holds every entry that the append names. */
export function historyRefusal({ holds, order }: Append, master: Leader, now: number): Refused | null {
  const follows = order?.follows ?? null;
  const missingToken = holds?.find((each) => !isHeld(each, master.outline));
  const missing = missingToken ?? missingPredecessor(follows, holds ?? [], master.outline);
  if (missing === null) return null;
  const entry = `entry ${missing.seq} of epoch ${missing.epoch}`;
  if (isAhead(missing, master.outline.identity, master.epoch.epoch)) {
    const detail = `This master is behind ${entry}, which the producer has seen.`;
    // A newer master may exist, and may have stored an earlier attempt of this append.
    return { ...refused('recovering', detail, master.situation(now)), stored: 'unknown' };
  }
  // A lost `follows` is reported as `predecessor-lost`. So is a lost token of a fail-stop request, which asks
  // that nothing be appended after a missing entry (docs/writing-a-client.md).
  const breaksProducerOrder = missingToken === undefined || order?.isFailStop === true;
  const problem = breaksProducerOrder ? 'predecessor-lost' : 'other-history';
  const detail = `The ${entry} is not in this log: a failover or a restore dropped it, or it belongs to another log.`;
  return refused(problem, detail, master.situation(now));
}

function isHeld(position: Position, outline: OutlineView): boolean {
  if (!isForeign(position.log ?? null, outline.identity)) return isInOutline(position, outline);
  // The entry of a foreign log can be here only if a restore has made this log from that log.
  return presenceOfForeign(position, { head: outline.lastSeq, logHead: outline.lastSeq }, outline) === 'held';
}

/** Returns `follows`, the producer's previous entry, if the log lacks that entry, and null otherwise. */
function missingPredecessor(
  follows: Position | null,
  tokens: readonly Position[],
  outline: OutlineView,
): Position | null {
  if (follows === null) return null;
  if (tokens.length === 0 || tokens.some(({ log }) => log === outline.identity))
    return isInOutline(follows, outline) ? null : follows;
  const candidates = tokens.map(({ log = '' }) => ({ ...follows, log }));
  return candidates.some((each) => isInherited(each, outline)) ? null : (candidates[0] ?? follows);
}

/**
 * Whether this log has taken over the entry that has this seq and epoch in another log or branch. An entry
 * that this log has appended since is never that entry, even if it has the same seq and epoch.
 */
function isInherited(entry: Position & { readonly log: Identity }, outline: OutlineView): boolean {
  const { seq, epoch = 0, log } = entry;
  if (seq === 0) return true;
  if (isForeign(log, outline.identity)) return isCopyOf(entry, outline, [logIdOf(log)]);
  return epoch <= outline.lastEpochOfBranch(log) && isInOutline(entry, outline);
}

/** Returns whether the position is from a later epoch or branch than this master's. */
function isAhead({ log, epoch = 0 }: Position, identity: Identity | null, leaderEpoch: number): boolean {
  return log === undefined || log === identity ? epoch > leaderEpoch : extendsLog(log, identity);
}
