/** Resolves a time in `startAt` to the place at which a consumer or a subscription starts. */
import { ConsumerError, isRefusal } from '../errors';
import { type Time, timeText } from '../read/time';
import type { StreamLog } from '../streams/stream-log';
import type { Input } from './input';
import { extentOf } from './steps';

/**
 * Returns the resume token just before the first entry from `time` on, or null if input from that time on may
 * have been trimmed.
 *
 * The function first reads the commit linearizably. It then opens a tail at a node that holds that commit, so
 * the result is linearizable too. It needs only the tail's start token, which a node sends without scanning
 * for a match.
 * @throws RlogError, or the signal's reason
 */
export async function tokenAtTime(
  log: StreamLog,
  { input, time }: { readonly input: Input; readonly time: Time },
  signal: AbortSignal,
): Promise<string | null> {
  const { token: commit, end } = await extentOf(log, signal);
  let start: string | undefined;
  // The tail calls this function with its start token, before it yields any event. Ending the tail here keeps
  // `events.next()` below from waiting for an entry that may never come.
  const onStart = (token: string): void => {
    start = token;
    void events.return();
  };
  const options = { ...input, fromTime: time, positions: false, committed: true, signal };
  // The node answers only once its log holds the `anchor`, which is the commit's token or else its seq.
  const events = log.tail(options, { anchor: commit ?? String(end), onStart });
  try {
    await events.next();
  } catch (error) {
    if (isRefusal(error, 'trimmed')) return null;
    throw error;
  }
  await events.return();
  signal.throwIfAborted();
  // If the node has sent no token, the result is the position before the first entry.
  return start ?? '0';
}

/**
 * Returns the error for a start time whose entries may have been trimmed. `name` is '' for a subscription.
 */
export function trimmedAtTime(name: string, time: Time): ConsumerError {
  const detail = `entries from ${timeText(time)} on may have been trimmed; to do without them, start it with { startAt: 'oldest' }`;
  return new ConsumerError(name, 'trimmed', detail);
}
