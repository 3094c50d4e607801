/**
 * Moves a consumer's position back, by appending a position entry as a new instance would. The append
 * expects the version that was checked. An instance that commits too often to be overtaken is fenced.
 */
import type { RlogClient } from '#client/client';
import { hasOldestStart, inputJson, inputOfMessage, withOldestStart } from '#client/consume/input';
import { ConflictError, RlogError } from '#client/errors';
import { ATTEMPTS } from '#client/streams/stream-log';
import { FENCE_TYPE } from '#protocol/bookkeeping';
import { inputStart, keptInput, type StoredConsumer, storedConsumer } from './stored-consumer';

/** A position, or the one before the oldest entry that is retained when the consumer next starts. */
export type Target = number | 'oldest';

/** The consumer, and the position entry that rewinds it. @throws RlogError */
export async function rewindable(
  log: RlogClient,
  name: string,
  to: Target,
): Promise<StoredConsumer & { readonly message: string; readonly to: number }> {
  const { position, version, message } = await storedConsumer(log, name);
  const input = message === null ? ((await keptInput(log, name)) ?? {}) : inputOfMessage(message);
  if (to === 'oldest')
    return { position, version, message: withOldestStart(input), to: (await inputStart(log, {}, 0)).from - 1 };
  const refusal = (cause: string) => new RlogError(`"${name}" was not rewound: ${cause}`, false);
  const remedy = 'to continue with the retained entries, use --to oldest';
  if (to > position) throw refusal(`${to} is ahead of its position ${position}; to skip entries, start it with "from"`);
  if (message === null) throw refusal(`the log is trimmed beyond its position ${position}; ${remedy}`);
  const { from, isLost } = await inputStart(log, input, to);
  if (isLost) throw refusal(`its input before entry ${from} was trimmed; ${remedy}`);
  return { position, version, message: hasOldestStart(message) ? inputJson(input) : message, to };
}

/** @returns the new position, and the one that it replaces @throws RlogError */
export async function rewind(
  log: RlogClient,
  name: string,
  target: Target,
): Promise<{ readonly position: number; readonly previous: number }> {
  const options = { stream: name, w: 'majority' } as const;
  for (let attempt = 1; ; attempt += 1) {
    const { position: previous, version, message, to } = await rewindable(log, name, target);
    try {
      await log.append(message, { ...options, expectedVersion: version, position: to });
      return { position: to, previous };
    } catch (error) {
      if (!(error instanceof ConflictError) || attempt === ATTEMPTS) throw error;
    }
    await log.append(message, { ...options, type: FENCE_TYPE });
  }
}
