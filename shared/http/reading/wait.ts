/**
 * Delays a read until the node has caught up with its client. The query's `minSeq` is a seq that must be
 * visible. Its `holds` lists positions, such as those of the client's receipts, whose entries the log must
 * contain.
 */
import type { Context } from 'koa';
import type { ConcurrencyLimit, KindLimits } from '../concurrency-limit';
import { PROBLEM_KINDS, type Problem, ProblemError } from '../problem';
import { waitSignal } from '../wait-signal';
import { checkPositions, highestSeq, otherHistory, type Pin } from './history-check';
import { queuedLookups } from './limits/queued-lookups';
import type { Reads } from './limits/reads';
import type { LogReader } from './log-reader';
import type { ReadingQuery } from './query';
import { isDetached, STALE_CHECK_MS, staleNode } from './staleness';

export interface WaitParts {
  readonly reader: LogReader;
  readonly reads: Reads;
  readonly stopping: AbortSignal;
  readonly waitMsMax: number;
  readonly waits: KindLimits;
  /** Returns the outage that keeps this master from committing, or null if it knows of none. */
  readonly commitObstacle?: (() => Problem | null) | undefined;
}

/**
 * Resolves with a `Pin`: a function that tells whether the log still has the entries of `holds`. Throws a
 * `ProblemError`: 409 if the log has continued without one of those entries, 503 if the client should ask
 * another node or retry later, and 504 after the timeout.
 */
export async function waitUntilShown(ctx: Context, query: ReadingQuery, parts: WaitParts): Promise<Pin> {
  const { reader, stopping, waitMsMax } = parts;
  const { holds, committed } = query;
  const minSeq = Math.max(query.minSeq, highestSeq(holds));
  const lookups = queuedLookups(reader, parts.reads.of(ctx));
  const signal = waitSignal(ctx.res, stopping);
  const deadline = performance.now() + Math.min(query.timeoutMs ?? waitMsMax, waitMsMax);
  // A read takes a slot only once it has to wait.
  let slot: ConcurrencyLimit | null = null;
  try {
    for (;;) {
      const { head, commit } = reader.position();
      const check = await checkPositions(lookups, holds);
      if (check.presence === 'held' && minSeq <= (committed ? commit : head)) return check.isStillHeld;
      refuseIfDetached(reader, query);
      if (check.presence === 'lost') throw new ProblemError(otherHistory(check.seq));
      // This node has another, uncommitted entry at the position's seq. Only a commit can decide between the
      // two entries, so the check is repeated when the commit advances.
      const isContested = check.presence === 'pending' && check.seq <= head;
      const leftMs = Math.ceil(deadline - performance.now());
      if (leftMs <= 0 || signal.aborted) throw new ProblemError(notShown(minSeq, committed || isContested, parts));
      const lacksOnlyCommit = minSeq <= head;
      slot ??= taken(parts.waits.of(lacksOnlyCommit ? 'reads wait for a commit' : 'reads wait for an entry'));
      // A master's silence raises no event, so the wait ends at intervals to repeat `refuseIfDetached`.
      const timeoutMs = Math.min(leftMs, STALE_CHECK_MS);
      const awaited = isContested ? commit + 1 : minSeq;
      const isVisible = await reader.whenVisible(awaited, { timeoutMs, signal, committed: committed || isContested });
      // The outage is reported only after a wait, because full disks still commit the positions of consumers.
      if (!isVisible && query.linearizable && lacksOnlyCommit && leftMs > timeoutMs) refuseIfHindered(parts);
    }
  } finally {
    slot?.give();
  }
}

function taken(limit: ConcurrencyLimit): ConcurrencyLimit {
  limit.take();
  return limit;
}

function refuseIfHindered({ commitObstacle }: WaitParts): void {
  const obstacle = commitObstacle?.() ?? null;
  if (obstacle !== null) throw new ProblemError(obstacle);
}

/**
 * Throws a `ProblemError` (503) if no master sends entries to this node and the query has `holds`. A query
 * with only `minSeq` keeps waiting through a failover, because its client may know no other node.
 *
 * A removed node refuses that query too, unless the query names a log (`?log=`). A client that names none
 * wants the master's log, which a removed node no longer receives.
 */
function refuseIfDetached(reader: LogReader, { holds, log }: ReadingQuery): void {
  const stale = reader.staleness();
  if (!isDetached(stale)) return;
  if (holds.length > 0 || (stale === 'removed' && log === null)) throw new ProblemError(staleNode(stale));
}

function notShown(minSeq: number, committed: boolean, { reader, stopping }: WaitParts): Problem {
  const { head, commit } = reader.position();
  const members = { minSeq, head };
  if (stopping.aborted) {
    const detail = `entry ${minSeq} is not visible here yet, and this node is shutting down; retry at another node`;
    return { kind: PROBLEM_KINDS.shuttingDown, detail, members };
  }
  const seen = committed
    ? `is not known to be committed here yet: the commit index is ${commit}`
    : `is not visible here yet: the head is ${head}`;
  const stale = reader.staleness();
  const detail = `entry ${minSeq} ${seen}`;
  return { kind: PROBLEM_KINDS.notYetVisible, detail, members: { ...members, ...(stale !== null && { stale }) } };
}
