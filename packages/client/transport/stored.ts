/**
 * Decides whether a failed append has stored its entry, from the outcomes of all its attempts. The console
 * sends its own requests, because each must reach one named node, but it shares these rules.
 */
import { RefusedError, type RlogError, type Stored } from '../errors';

/** A verdict is what the failure of one attempt says about the entry. */
export interface Verdict {
  /** Whether the log has the entry, from this attempt or from any earlier one. */
  readonly stored: Stored;
  /** False if this attempt has stored nothing, so that `stored` can only refer to an earlier attempt. */
  readonly appended?: false;
}

export function verdictOf(error: RlogError): Verdict {
  const { stored } = error;
  const isRefusal = error instanceof RefusedError;
  if (stored !== false && !(isRefusal && error.problem.appended === false)) return { stored };
  // Only a node can rule out an earlier attempt. A refusal without a `kind` comes from a proxy, and
  // `ids-known` means that a part of the bulk append is in the log.
  const coversEarlier = isRefusal && error.kind !== '' && error.kind !== 'ids-known';
  return { stored: coversEarlier ? stored : 'unknown', appended: false };
}

/** Returns whether the attempt itself may have stored something, regardless of earlier attempts. */
export function mayHaveStored({ stored, appended }: Verdict): boolean {
  return stored !== false && appended !== false;
}

/** The sender's knowledge of the time before the last attempt. */
interface Earlier {
  /** An earlier attempt may have stored the entry, or may still do so. */
  readonly mayBeStored: boolean;
  /** The id may have been sent in a request that the sender knows nothing about. */
  readonly mayBeRepeat: boolean;
}

/** Returns whether the log has the entry of an append whose last attempt has failed with `last`. */
export function storedAfter(last: Verdict, { mayBeStored, mayBeRepeat }: Earlier): Stored {
  if (mayHaveStored(last)) return last.stored;
  if (mayBeStored) return 'unknown';
  return mayBeRepeat ? last.stored : false;
}
