/** Defines the error for an entry that has no valid value, and decides which reason that error gives. */
import type { Entry } from '../answers';
import { RlogError } from '../errors';

/**
 * The reason why an entry has no value:
 *
 * - `schema`: the message is not JSON, or fails the schema. This includes the mask of an erased entry.
 * - `erased`: an erasure has left the entry blank, so no schema could read it.
 * - `unknown-type`: the view has no schema for the entry's type.
 */
export type InvalidValueReason = 'schema' | 'erased' | 'unknown-type';

const NAME = 'InvalidValueError';

/** An entry in the log has no valid value, and `reason` says why. */
export class InvalidValueError extends RlogError {
  constructor(
    message: string,
    readonly reason: InvalidValueReason,
    /** The seq of the entry. */
    readonly seq: number,
    options?: ErrorOptions,
  ) {
    super(message, false, options);
  }
}

// As for the classes of errors.ts, the name survives a minifier, and `instanceof` accepts the errors of
// another copy of this package. The ES build of the Emmett store contains such a copy.
Object.defineProperties(InvalidValueError, {
  name: { value: NAME },
  [Symbol.hasInstance]: {
    value(this: unknown, value: unknown): boolean {
      const isPlainInstance = Function.prototype[Symbol.hasInstance].call(this, value);
      return isPlainInstance || (this === InvalidValueError && value instanceof RlogError && value.name === NAME);
    },
  },
});

/** The step at which the decoding of an entry has failed. */
export type DecodingStep = 'type' | 'json' | 'schema';

/**
 * Returns the error for an entry whose decoding has failed with `cause`.
 *
 * Handlers skip the reason `erased`, so only a blank entry gets it. The header `rlog-erased` alone is not
 * enough: a mask holds data that its author wanted to keep, and any writer can set or copy that header.
 */
export function undecodable({ seq, headers, message }: Entry, step: DecodingStep, cause: unknown): InvalidValueError {
  const error = (reason: InvalidValueReason, text: string): InvalidValueError =>
    new InvalidValueError(`entry ${seq} ${text}`, reason, seq, { cause });
  const isErased = headers?.['rlog-erased'] === 'true';
  if (isErased && message === '')
    return error('erased', 'was erased, and has no value: check the header rlog-erased first');
  if (step === 'type') return error('unknown-type', `has no schema: ${String(cause)}`);
  if (isErased) return error('schema', `was erased, and its mask is no valid value: ${String(cause)}`);
  return error('schema', `${step === 'json' ? 'has no valid JSON value' : 'fails the schema'}: ${String(cause)}`);
}
