/**
 * Interprets the version conflicts of a consumer's output: whether another run of the handler can help, and
 * which entry of a batch a conflict belongs to.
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
import type { Step } from './steps';

/** The error that has refused a handler's output: `stream` had `version`, and not `expectedVersion`. */
export type Conflict = ConflictError & { readonly expectedVersion: number };

export function isConflict(error: unknown): error is Conflict {
  return error instanceof ConflictError && 'expectedVersion' in error;
}

/** One refusal of an output. */
export interface Refusal {
  readonly conflict: Conflict;
  /** The number of lines for the same stream that precede the refused line in the output. */
  readonly linesAhead: number;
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
  const at = (error.line ?? 0) - 1;
  const expectedVersion = output[at]?.expectedVersion;
  if (expectedVersion === undefined) return null;
  const conflict = Object.assign(error, { expectedVersion });
  const isFixedVersion = expectedVersion === 0 || hasExpectedEntry(entries, conflict);
  return {
    conflict,
    linesAhead: countLines(output.slice(0, at), conflict),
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

/**
 * Passes the refusal of a whole batch on to the steps that may have caused it, while the steps are handled
 * again one by one.
 *
 * An output does not say which entry each line is for. The suspects are the step with the very entry that the
 * refused line expected, or else the steps in the refused stream, or else all steps. A suspect that is passed
 * over wrongly loses nothing: its next output is refused too, and that refusal is certainly its own.
 */
export class BatchRefusal {
  private readonly suspects: ReadonlySet<Step>;
  /**
   * How many lines for the refused stream must still come before the refused line. A step that returns one of
   * those lines was not refused: it may even be the winner, as when two entries claim the same name. The
   * number is negative once the refused line has passed.
   */
  private linesAhead: number;

  constructor(
    private readonly refusal: Refusal,
    private readonly steps: readonly Step[],
  ) {
    const { conflict, linesAhead } = refusal;
    const inStream = steps.filter(({ entries }) => entries.some(({ stream }) => stream === conflict.stream));
    const expected = inStream.filter(({ entries }) => linesAhead === 0 && hasExpectedEntry(entries, conflict));
    this.suspects = new Set([expected, inStream].find(({ length }) => length > 0) ?? steps);
    this.linesAhead = linesAhead;
  }

  endsWith(step: Step): boolean {
    return step === this.steps.at(-1);
  }

  /** Returns the refusals that count as the step's own: that of the batch, or none. */
  refusalsOf(step: Step): Refusal[] {
    return this.linesAhead === 0 && this.suspects.has(step) ? [this.refusal] : [];
  }

  /** Records the first output that a step has returned on its own. */
  recordOutput(output: readonly BulkLine[]): void {
    this.linesAhead -= countLines(output, this.refusal.conflict);
  }
}

function hasExpectedEntry(entries: readonly Entry[], conflict: Conflict): boolean {
  return entries.some(({ stream, version }) => stream === conflict.stream && version === conflict.expectedVersion);
}

function countLines(lines: readonly BulkLine[], conflict: Conflict): number {
  return lines.filter(({ stream }) => stream === conflict.stream).length;
}
