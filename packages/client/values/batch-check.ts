/** Implements `checkValues` and `skipSeqs`, which decide what a view's handler gets of a batch. */
import type { Entry } from '../answers';
import { InvalidValueError } from '../errors';
import { argumentError, type Names } from '../options';
import { mapInOrder, settle } from './awaitable';
import type { JsonEntry, ValueCodec } from './value-codec';

/** The options that only the consumers and subscriptions of a view have. */
export interface CheckOptions {
  /**
   * Checks every `value` of a batch before the handler gets any of it. An entry that an erasure has left
   * blank is skipped. Any other invalid entry fails the call with its `InvalidValueError`. By default, the
   * handler gets every entry, and the error is thrown only when it accesses that `value`.
   */
  readonly checkValues?: boolean | undefined;
  /**
   * The seqs of invalid entries to skip, each with a warning. A text such as `'15,22'` lets an operator set
   * them in an environment variable. A valid entry is handled even if it is listed.
   */
  readonly skipSeqs?: readonly number[] | string | undefined;
}

/** The handler of a view's subscription gets this member beside the tokens. */
export interface Skipped<Read = Entry> {
  /**
   * The batch's entries that `checkValues` or `skipSeqs` has skipped, without a `value`. The handler is
   * called even if all were skipped, because it has to store the token.
   */
  readonly skipped: readonly Read[];
}

export const CHECK: Names<CheckOptions> = { checkValues: true, skipSeqs: true };

/**
 * Returns a function that decodes a batch, and omits the entries that the options skip. That function rejects
 * at an invalid entry if `checkValues` is set, and at an unknown type in a strict view.
 * @throws TypeError if an option is invalid
 */
export function batchCheckOf(
  codec: ValueCodec,
  { checkValues = false, skipSeqs = [] }: CheckOptions,
  warn: (text: string) => void,
): (entries: readonly Entry[]) => Promise<JsonEntry<unknown>[]> {
  if (typeof checkValues !== 'boolean')
    throw new TypeError(`checkValues must be true or false, not ${String(checkValues)}`);
  const listed = seqsIn(skipSeqs);
  const check = (entry: JsonEntry<unknown>): JsonEntry<unknown> | null => {
    try {
      void entry.value;
      return entry;
    } catch (error) {
      return skip(entry, error);
    }
  };
  const skip = ({ seq }: Entry, error: unknown): null => {
    if (!(error instanceof InvalidValueError) || !(listed.has(seq) || error.reason === 'erased')) throw error;
    if (listed.has(seq)) warn(`skips an entry that skipSeqs lists: ${error.message}`);
    return null;
  };
  return async (entries) => {
    const decoded = await mapInOrder(entries, (entry) =>
      checkValues || listed.has(entry.seq)
        ? settle(
            () => codec.decode(entry),
            check,
            (error) => skip(entry, error),
          )
        : codec.decode(entry),
    );
    return decoded.filter((entry) => entry !== null);
  };
}

function seqsIn(given: readonly number[] | string): Set<number> {
  const seqs: unknown = typeof given === 'string' ? (given.match(/[^\s,]+/g) ?? []) : given;
  if (!Array.isArray(seqs) || !seqs.every((seq) => /^[1-9]\d{0,14}$/.test(String(seq))))
    throw argumentError(`skipSeqs must be a list of seqs, or a text such as "15,22", not "${String(given)}"`);
  return new Set(seqs.map(Number));
}
