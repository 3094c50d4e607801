/**
 * Reads what the log stores about a consumer, and measures its lag, for `rlog consumer`.
 *
 * A consumer stores its position in the stream of its name. The message of each position entry describes the
 * consumer's *input*: the stream, prefixes or types that it reads. Position and fence entries are
 * *bookkeeping*, which never counts as input.
 */

import type { ConsumerInfo, Entry, StreamInfo } from '#client/answers';
import type { RlogClient } from '#client/client';
import { type Input, inputOfMessage, isPlainStream } from '#client/consume/input';
import { isInputTrimmed } from '#client/consume/steps';
import { isRefusal, type RefusedError, RlogError } from '#client/errors';
import { isBookkeeping } from '#protocol/bookkeeping';

/**
 * The number of entries at the end of a consumer's stream that are searched for its last position entry.
 * Fences and other writers' entries may follow that entry.
 */
const SEARCHED_MAX = 100;
/** Counting the lag downloads the entries, so it stops after this many entries or message characters. */
const COUNTED_MAX = { entries: 100_000, length: 64 * 2 ** 20 };

export interface StoredConsumer {
  readonly position: number;
  /** The version of the consumer's stream. */
  readonly version: number;
  /**
   * The message of the last position entry, which describes the input. It is null if that entry was trimmed,
   * or is not among the last `SEARCHED_MAX` entries of the stream.
   */
  readonly message: string | null;
}

export interface Lag {
  readonly entries: number;
  /** If false, the count stopped early, and `entries` is a lower bound. */
  readonly isExact: boolean;
  /** The timestamp of the oldest unprocessed entry, or undefined if there is none. */
  readonly oldest: string | undefined;
}

/**
 * Reads a consumer's state from the master.
 * @throws RlogError if the name is not a consumer's
 */
export async function storedConsumer(log: RlogClient, name: string): Promise<StoredConsumer> {
  const info = await log.streamInfo(name, { linearizable: true });
  const { version, position } = info;
  if (version === 0) throw new RlogError(`there is no consumer "${name}"`, false);
  if (position === null) throw new RlogError(`"${name}" is an ordinary stream, not a consumer`, false);
  return { position, version, message: await lastPositionMessage(log, name, info) };
}

async function lastPositionMessage(log: RlogClient, stream: string, info: StreamInfo): Promise<string | null> {
  const limit = Math.min(SEARCHED_MAX, info.version - info.firstVersion + 1);
  if (limit === 0) return null;
  for await (const entry of log.read({ stream, from: info.seq, limit, order: 'desc', linearizable: true }))
    if (entry.position !== undefined) return entry.message;
  return null;
}

/**
 * Returns the seq from which the input after `position` can be read, which is the first retained seq if the
 * entries right after `position` were trimmed. `isLost` is true if input may have been trimmed. Trimmed
 * bookkeeping is no loss.
 */
export async function inputStart(
  log: RlogClient,
  { stream }: Input,
  position: number,
): Promise<{ readonly from: number; readonly isLost: boolean }> {
  const from = position + 1;
  try {
    await firstEntry(log, stream, from);
    return { from, isLost: false };
  } catch (error) {
    // `isInputTrimmed` rethrows unrelated errors, so only a refusal reaches the cast below.
    const isLost = isInputTrimmed(error, { stream }, position);
    return { from: Number((error as RefusedError).problem.first ?? from), isLost };
  }
}

/**
 * Returns the seq of the first input entry after `position`, or null if there is none. If that entry may have
 * been trimmed, or the token may not read it, `position` + 1 is assumed to be input.
 */
export async function nextInput(log: RlogClient, input: Input, position: number): Promise<number | null> {
  try {
    const { from, isLost } = await inputStart(log, input, position);
    if (isLost) return position + 1;
    for await (const entry of log.read({ ...input, from, linearizable: true }))
      if (!isBookkeeping(entry)) return entry.seq;
    return null;
  } catch (error) {
    if (isRefusal(error, 'not-permitted')) return position + 1;
    throw error;
  }
}

/**
 * Returns whether `seq` lies beyond the last committed entry. A refused read shows that the seq exists: its
 * entry was trimmed, or the grant does not cover it.
 */
export async function isBeyondEnd(log: RlogClient, seq: number): Promise<boolean> {
  try {
    return (await firstEntry(log, undefined, seq)) === null;
  } catch (error) {
    if (isRefusal(error, 'trimmed') || isRefusal(error, 'not-permitted')) return false;
    throw error;
  }
}

/** Counts the committed input from the seq `from` on. */
export async function lagOf(log: RlogClient, input: Input, from: number): Promise<Lag> {
  // The versions of an unfiltered stream give its lag without a download.
  if (isPlainStream(input)) {
    const { stream } = input;
    const next = await firstEntry(log, stream, from);
    const { version } = await log.streamInfo(stream, { linearizable: true });
    return { entries: next?.version === undefined ? 0 : version - next.version + 1, isExact: true, oldest: next?.ts };
  }
  let entries = 0;
  let length = 0;
  let oldest: string | undefined;
  for await (const entry of log.read({ ...input, from, linearizable: true })) {
    if (isBookkeeping(entry)) continue;
    if (entries === COUNTED_MAX.entries || length >= COUNTED_MAX.length) return { entries, isExact: false, oldest };
    oldest ??= entry.ts;
    entries += 1;
    length += entry.message.length;
  }
  return { entries, isExact: true, oldest };
}

/**
 * Returns a consumer's input from the list of consumers, where it survives a trim of the position entry.
 * Returns null if the list lacks the input, or the grant does not permit the list.
 */
export async function keptInput(log: RlogClient, name: string): Promise<Input | null> {
  try {
    const listed = await log.call<ConsumerInfo[]>('GET', '/consumers');
    const input = listed.find((each) => each.name === name)?.input;
    return input ? inputOfMessage(JSON.stringify(input)) : null;
  } catch (error) {
    if (isRefusal(error, 'not-permitted')) return null;
    throw error;
  }
}

async function firstEntry(log: RlogClient, stream: string | undefined, from: number): Promise<Entry | null> {
  for await (const entry of log.read({ stream, from, limit: 1, linearizable: true })) return entry;
  return null;
}
