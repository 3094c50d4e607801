/**
 * Moves a consumer's position back, by appending a position entry as a new instance would. The append
 * expects the version that was checked. An instance that commits too often to be overtaken is fenced.
 */
import type { RlogClient } from '#client/client';
import { hasOldestStart, inputJson, inputOfMessage, withOldestStart } from '#client/consume/input';
import { ConflictError, ConsumerError, RlogError } from '#client/errors';
import { ATTEMPTS } from '#client/streams/stream-log';
import { FENCE_TYPE } from '#protocol/bookkeeping';
import { inputStart, isBeyondEnd, keptInput, nextInput, type StoredConsumer, storedConsumer } from './stored-consumer';

/** A position, or the one before the oldest entry that is retained when the consumer next starts. */
export type Target = number | 'oldest';

const TO_OLDEST = 'to continue with the retained entries, use --to oldest';

function notRewound(name: string, cause: string): RlogError {
  return new RlogError(`"${name}" was not rewound: ${cause}`, false);
}

/**
 * Resolves what the user has asked for. A consumer need not store its position over entries that are no
 * input, so a point beyond the position can still lie before all input that the consumer has yet to commit.
 * @returns the target, or the position of a consumer that has had no input since and needs no rewind
 * @throws RlogError for a time that would skip input, and for a seq beyond the end of the log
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
  const input = message === null ? await keptInput(log, name) : inputOfMessage(message);
  const next = await nextInput(log, input ?? {}, position);
  if (next === null) return { idleAt: position };
  // An instance may be handling that input now. A rewind to its position fences it, so the input is repeated.
  if (next > to) return position;
  if (asked instanceof Date)
    throw notRewound(name, `${asked.toISOString()} is after entry ${to}, and so ahead of its position ${position}`);
  // `rewindable` refuses this seq, and says how to skip entries.
  return to;
}

/** The position before the first entry from this time on. @throws RlogError if that entry may be trimmed */
async function positionAtTime(log: RlogClient, name: string, time: Date): Promise<number> {
  const { position, message } = await storedConsumer(log, name);
  if (message === null) throw notRewound(name, `the log is trimmed beyond its position ${position}; ${TO_OLDEST}`);
  const input = inputOfMessage(message);
  // A subscription hands out the token of its start before any entry.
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

/** The consumer, and the position entry that rewinds it. @throws RlogError */
export async function rewindable(
  log: RlogClient,
  name: string,
  to: Target,
): Promise<StoredConsumer & { readonly message: string; readonly to: number; readonly isInputKnown: boolean }> {
  const { position, version, message } = await storedConsumer(log, name);
  const known = message === null ? await keptInput(log, name) : inputOfMessage(message);
  const input = known ?? {};
  const stored = { position, version, isInputKnown: known !== null };
  if (to === 'oldest')
    return { ...stored, message: withOldestStart(input), to: (await inputStart(log, {}, 0)).from - 1 };
  const refusal = (cause: string) => notRewound(name, cause);
  if (to > position) {
    const skip = `to skip entries, start it with { from: ${to + 1} }, or a relay with --from ${to + 1}`;
    throw refusal(`${to} is ahead of its position ${position}; ${skip}`);
  }
  if (message === null) throw refusal(`the log is trimmed beyond its position ${position}; ${TO_OLDEST}`);
  const { from, isLost } = await inputStart(log, input, to);
  if (isLost) throw refusal(`its input before entry ${from} was trimmed; ${TO_OLDEST}`);
  return { ...stored, message: hasOldestStart(message) ? inputJson(input) : message, to };
}

/** @returns the new position, and the one that it replaces @throws RlogError */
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
