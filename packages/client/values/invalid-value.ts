/** Decides which reason the error for an entry without a valid value gives. */
import type { Entry } from '../answers';
import { InvalidValueError, type InvalidValueReason } from '../errors';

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
