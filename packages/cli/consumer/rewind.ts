/**
 * Moves a consumer's position back, for `rlog consumer rewind`.
 *
 * A rewind appends a position entry to the consumer's stream, as a new instance would. The append expects the
 * version at which the rewind was checked, so it conflicts if a running instance commits in between. The
 * rewind then appends an unconditional fence entry, which stops that instance, and tries again.
 *
 * A rewind is itself an entry, so it is lost if retention trims it before the consumer starts.
 *
 * The `message` of a position entry describes the consumer's input. If the last position entry was trimmed,
 * `knownDeclaration` looks the input up in the node's list of consumers.
 */
import type { RlogClient } from '#client/client';
import { declarationOf, messageOf } from '#client/consume/declaration';
import { ConflictError, ConsumerError, RlogError } from '#client/errors';
import { ATTEMPTS } from '#client/streams/stream-log';
import { FENCE_TYPE } from '#protocol/bookkeeping';
import {
  inputStart,
  isBeyondEnd,
  knownDeclaration,
  nextInput,
  type StoredConsumer,
  storedConsumer,
} from './stored-consumer';

/**
 * The new position. With `oldest`, the consumer continues at the oldest entry that is retained when it next
 * starts.
 */
export type Target = number | 'oldest';

const TO_OLDEST = 'to continue with the retained entries, use --to oldest';

function notRewound(name: string, cause: string): RlogError {
  return new RlogError(`"${name}" was not rewound: ${cause}`, false);
}

/**
 * Converts the seq or time that the user has asked for into a target.
 *
 * A consumer need not store its position when it passes entries that are not its input. It may thus be at
 * entry 90 while its stored position is 50, so a request for seq 70 can still be a rewind. The result is
 * `{ idleAt: position }` if such a request needs no rewind, because no input follows the stored position.
 * @throws RlogError if a seq lies beyond the end of the log, if a time would skip input, or if entries from
 * that time on may have been trimmed
 */
export async function resolveTarget(
  log: RlogClient,
  name: string,
  asked: Target | Date,
): Promise<Target | { readonly idleAt: number }> {
  if (asked === 'oldest') return asked;
  const to = asked instanceof Date ? await positionAtTime(log, name, asked) : asked;
  const { position, message } = await storedConsumer(log, name);
  if (to <= position) return to;
  if (await isBeyondEnd(log, to))
    throw notRewound(name, `${to} is ahead of its position ${position}, and beyond the end of the log`);
  const known = await knownDeclaration(log, name, message);
  const next = await nextInput(log, known?.input ?? {}, position);
  if (next === null) return { idleAt: position };
  // No input lies between the stored position and `to`, so the two are equivalent. The rewind is still
  // needed: an instance may be handling the next input now, and the rewind fences it so that this input is
  // repeated.
  if (next > to) return position;
  if (asked instanceof Date)
    throw notRewound(name, `${asked.toISOString()} is after entry ${to}, and so ahead of its position ${position}`);
  // This seq would skip input. `rewindable` refuses it, and tells the user how to skip entries.
  return to;
}

/**
 * Returns the position just before the first entry at or after `time`.
 * @throws RlogError if that entry may have been trimmed
 */
async function positionAtTime(log: RlogClient, name: string, time: Date): Promise<number> {
  const { position, message } = await storedConsumer(log, name);
  // A null message means that the last position entry was not found, normally because it was trimmed.
  if (message === null) throw notRewound(name, `the log is trimmed beyond its position ${position}; ${TO_OLDEST}`);
  const { input } = declarationOf(message);
  // A subscription finds the position for a time, and reports it as a resume token before it delivers any
  // entry. The token begins with the seq.
  let to = 0;
  const started = new AbortController();
  const onProgress = (token: string): void => {
    to = Number.parseInt(token, 10);
    started.abort();
  };
  try {
    await log.subscribe({ ...input, startAt: time, onProgress, signal: started.signal }, () => undefined).done;
  } catch (error) {
    if (!(error instanceof ConsumerError && error.reason === 'trimmed')) throw error;
    throw notRewound(name, `entries from ${time.toISOString()} on may have been trimmed; ${TO_OLDEST}`);
  }
  return to;
}

/**
 * Checks that the consumer can be rewound to `to`, and changes nothing. It returns the consumer's current
 * position and version, with the `message` and the position (`to`) of the entry to append. If the consumer's
 * input cannot be found, `isInputKnown` is false, and `message` declares the whole log as the input.
 * @throws RlogError if the rewind would skip entries, or needs entries that were trimmed
 */
export async function rewindable(
  log: RlogClient,
  name: string,
  to: Target,
): Promise<StoredConsumer & { readonly message: string; readonly to: number; readonly isInputKnown: boolean }> {
  const { position, version, message } = await storedConsumer(log, name);
  const known = await knownDeclaration(log, name, message);
  const declared = known ?? declarationOf('{}');
  const stored = { position, version, isInputKnown: known !== null };
  if (to === 'oldest') {
    const { from: firstRetained } = await inputStart(log, {}, 0);
    return { ...stored, message: messageOf({ ...declared, isOldest: true }), to: firstRetained - 1 };
  }
  const refusal = (cause: string) => notRewound(name, cause);
  if (to > position) {
    const skip = `to skip entries, start it with { from: ${to + 1} }, or a relay with --from ${to + 1}`;
    throw refusal(`${to} is ahead of its position ${position}; ${skip}`);
  }
  if (message === null) throw refusal(`the log is trimmed beyond its position ${position}; ${TO_OLDEST}`);
  const { from, isLost } = await inputStart(log, declared.input, to);
  if (isLost) throw refusal(`its input before entry ${from} was trimmed; ${TO_OLDEST}`);
  // An earlier rewind to `oldest` has marked the message. That mark is removed, so that the consumer starts
  // after `to`.
  return { ...stored, message: declared.isOldest ? messageOf({ ...declared, isOldest: false }) : message, to };
}

/**
 * Rewinds the consumer, and returns the new position and the previous one.
 * @throws RlogError if `rewindable` refuses the target, or the append fails
 */
export async function rewind(
  log: RlogClient,
  name: string,
  target: Target,
): Promise<{ readonly position: number; readonly previous: number; readonly isInputKnown: boolean }> {
  const options = { stream: name, w: 'majority' } as const;
  for (let attempt = 1; ; attempt += 1) {
    const { position: previous, version, message, to, isInputKnown } = await rewindable(log, name, target);
    try {
      await log.append(message, { ...options, expectedVersion: version, position: to });
      return { position: to, previous, isInputKnown };
    } catch (error) {
      if (!(error instanceof ConflictError) || attempt === ATTEMPTS) throw error;
    }
    await log.append(message, { ...options, type: FENCE_TYPE });
  }
}
