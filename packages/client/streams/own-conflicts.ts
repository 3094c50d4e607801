/**
 * Detects a conflict that no retry can resolve, so that an update does not use up its attempts.
 *
 * A callback may claim a stream with `expectedVersion: 0`, for example to reserve a unique name. The callback
 * may have read that 0 from a stale node. After a conflict, the client therefore waits until its reads show
 * the conflicting entry, and runs the callback again. If the callback makes the same claim, the conflict is
 * final.
 *
 * Any other expected version may come from a projection that lags, so such a conflict gets all attempts.
 */
import type { BulkLine } from '../append/check-lines';
import { type ConflictError, TimeoutError } from '../errors';
import type { CallOptions } from '../transport/call';
import type { StreamLog } from './stream-log';

/**
 * The client waits at most this long for a node to show the conflicting entry, because a failover may have
 * dropped that entry.
 */
const CONFLICT_WAIT_MS_MAX = 1_000;

export class OwnConflicts {
  private last: { readonly error: ConflictError; readonly conditions: string } | null = null;

  constructor(private readonly log: StreamLog) {}

  /**
   * Remembers the conflict if its line expected version 0, after waiting until a node shows the conflicting
   * entry.
   */
  async record(error: ConflictError, lines: readonly BulkLine[], call: CallOptions): Promise<void> {
    this.last = null;
    if (lines[(error.line ?? 0) - 1]?.expectedVersion !== 0) return;
    if (await becomesReadable(this.log, error, call))
      this.last = { error, conditions: conditionsOn(error.stream, lines) };
  }

  /**
   * Returns the remembered conflict if these lines have the same conditions on its stream, and otherwise
   * null.
   */
  repeatedBy(lines: readonly BulkLine[]): ConflictError | null {
    const { last } = this;
    return last !== null && conditionsOn(last.error.stream, lines) === last.conditions ? last.error : null;
  }
}

/** Waits until the client's reads show the conflicting entry. Returns false if they do not in time. */
export async function becomesReadable(
  log: StreamLog,
  { stream, seq: minSeq }: ConflictError,
  { signal, timeoutMs = CONFLICT_WAIT_MS_MAX }: CallOptions,
): Promise<boolean> {
  try {
    const limit = Math.min(timeoutMs, CONFLICT_WAIT_MS_MAX);
    await log.streamInfo(stream, { minSeq, linearizable: false, signal, timeoutMs: limit });
    return true;
  } catch (error) {
    if (error instanceof TimeoutError) return false;
    throw error;
  }
}

function conditionsOn(name: string, lines: readonly BulkLine[]): string {
  return JSON.stringify(lines.filter(({ stream }) => stream === name).map(({ expectedVersion }) => expectedVersion));
}
