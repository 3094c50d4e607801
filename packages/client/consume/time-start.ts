/** Resolves the time at which a consumer or a subscription starts. */
import { ConsumerError, isRefusal } from '../errors';
import type { StreamLog } from '../streams/stream-log';
import type { Input } from './input';
import { extentOf } from './steps';

/**
 * The resume token before the first entry from this time on; null if input from then on may have been trimmed.
 * A tail names its start without scanning for a match. It is linearizable, because its node must hold the
 * commit that the master has just confirmed.
 * @throws RlogError, or the signal's reason
 */
export async function tokenAtTime(
  log: StreamLog,
  { input, time }: { readonly input: Input; readonly time: Date },
  signal: AbortSignal,
): Promise<string | null> {
  const { token: commit, end } = await extentOf(log, signal);
  let start: string | undefined;
  const onStart = (token: string): void => {
    start = token;
    void events.return();
  };
  const options = { ...input, fromTime: time, positions: false, committed: true, signal };
  const events = log.tail(options, { anchor: commit ?? String(end), onStart });
  try {
    await events.next();
  } catch (error) {
    if (isRefusal(error, 'trimmed')) return null;
    throw error;
  }
  await events.return();
  signal.throwIfAborted();
  return start ?? '0';
}

/** @param name of the consumer; '' for a subscription */
export function trimmedAtTime(name: string, time: Date): ConsumerError {
  const detail = `entries from ${time.toISOString()} on may have been trimmed; to do without them, start it with { startAt: 'oldest' }`;
  return new ConsumerError(name, 'trimmed', detail);
}
