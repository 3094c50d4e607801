/**
 * Decides whether another run of a consumer's handler can resolve a version conflict of its output.
 *
 * Versions only grow. If the log refuses `expectedVersion: 0`, or the version of the handler's own input
 * entry in that stream, it will refuse that version forever. The handler gets one *rerun*, in which it is
 * told of the conflict and can decide otherwise. A second refusal of the same version ends the reruns.
 *
 * Any other version may come from a projection that lags, so such a conflict gets all attempts.
 */
import type { Entry } from '../answers';
import type { BulkLine } from '../append/check-lines';
import { ConflictError } from '../errors';
import { becomesReadable } from '../streams/own-conflicts';
import type { StreamLog } from '../streams/stream-log';

/** The error that has refused a handler's output: `stream` had `version`, and not `expectedVersion`. */
export type Conflict = ConflictError & { readonly expectedVersion: number };

export function isConflict(error: unknown): error is Conflict {
  return error instanceof ConflictError && 'expectedVersion' in error;
}

/** One refusal of an output. */
export interface Refusal {
  readonly conflict: Conflict;
  /** The refused version can never become right, and the handler's reads now show why. */
  readonly isPermanent: boolean;
}

/**
 * Describes the refusal of `output`, which the handler has returned for `entries`. Returns null if the
 * conflict is not in the output, but on the consumer's own stream.
 */
export async function refusalOf(
  log: StreamLog,
  error: ConflictError,
  { entries, output }: { readonly entries: readonly Entry[]; readonly output: readonly BulkLine[] },
  signal: AbortSignal,
): Promise<Refusal | null> {
  const expectedVersion = output[(error.line ?? 0) - 1]?.expectedVersion;
  if (expectedVersion === undefined) return null;
  const conflict = Object.assign(error, { expectedVersion });
  const isFixedVersion = expectedVersion === 0 || hasExpectedEntry(entries, conflict);
  return {
    conflict,
    // The handler may have read the version from a stale node. Its rerun must not read that version again.
    isPermanent: isFixedVersion && (await becomesReadable(log, conflict, { signal })),
  };
}

/** Returns whether the refusal ends the reruns, because it repeats an earlier one that is permanent. */
export function isFinal({ conflict, isPermanent }: Refusal, earlier: readonly Refusal[]): boolean {
  const isSame = ({ stream, expectedVersion }: Conflict): boolean =>
    stream === conflict.stream && expectedVersion === conflict.expectedVersion;
  return isPermanent && earlier.some((refusal) => refusal.isPermanent && isSame(refusal.conflict));
}

/**
 * Returns whether the permanent refusals concern several streams. A handler is told of only one conflict, so
 * a rerun of the whole batch would resolve that one and bring back the other.
 */
export function areSeveral(refusals: readonly Refusal[]): boolean {
  return new Set(refusals.filter(({ isPermanent }) => isPermanent).map(({ conflict }) => conflict.stream)).size > 1;
}

function hasExpectedEntry(entries: readonly Entry[], conflict: Conflict): boolean {
  return entries.some(({ stream, version }) => stream === conflict.stream && version === conflict.expectedVersion);
}
