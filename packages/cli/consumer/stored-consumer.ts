/** Reads what the log stores of a consumer, and measures the input that follows a position. */

import type { ConsumerInfo, Entry, StreamInfo } from '#client/answers';
import type { RlogClient } from '#client/client';
import { type Input, inputOfMessage, isPlainStream } from '#client/consume/input';
import { isInputTrimmed } from '#client/consume/steps';
import { isRefusal, type RefusedError, RlogError } from '#client/errors';
import { isBookkeeping } from '#protocol/bookkeeping';

/** Fences and foreign entries that may follow the last position entry. */
const SEARCHED_MAX = 100;
/** Counting downloads the entries, so it stops at this many entries or characters. */
const COUNTED_MAX = { entries: 100_000, length: 64 * 2 ** 20 };

export interface StoredConsumer {
  readonly position: number;
  /** Of the consumer's stream. */
  readonly version: number;
  /** The message of its last position entry, which names the input; null: that entry was trimmed. */
  readonly message: string | null;
}

export interface Lag {
  readonly entries: number;
  /** False: `entries` is a lower bound. */
  readonly isExact: boolean;
  /** The time of the first of them. */
  readonly oldest: string | undefined;
}

/** @throws RlogError if the name is no consumer's */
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
 * Where the input after `position` can be read. Trimmed bookkeeping is no loss.
 * @returns `isLost` if input was trimmed; `from` is then the first retained seq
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
    const isLost = isInputTrimmed(error, { stream }, position);
    return { from: Number((error as RefusedError).problem.first ?? from), isLost };
  }
}

/**
 * The seq of the first input after the position, or null if there is none. If that input may have been
 * trimmed, or the token may not read it, the very next seq counts as input.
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

/** Whether the log has never committed this seq. A refused lookup has met a trimmed or a foreign entry. */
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
  if (isPlainStream(input)) {
    const { stream } = input;
    const next = await firstEntry(log, stream, from);
    const { version } = await log.streamInfo(stream, { linearizable: true });
    return { entries: next?.version === undefined ? 0 : version - next.version + 1, isExact: true, oldest: next?.ts };
  }
  let [entries, length] = [0, 0];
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
 * The input that the master has kept of a trimmed position entry. Releases up to 0.4.0 have no list, and a
 * grant may not permit it.
 */
export async function keptInput(log: RlogClient, name: string): Promise<Input | null> {
  try {
    const listed = await log.call<ConsumerInfo[]>('GET', '/consumers');
    const input = listed.find((each) => each.name === name)?.input;
    return input ? inputOfMessage(JSON.stringify(input)) : null;
  } catch (error) {
    if (isRefusal(error, 'not-found') || isRefusal(error, 'not-permitted')) return null;
    throw error;
  }
}

async function firstEntry(log: RlogClient, stream: string | undefined, from: number): Promise<Entry | null> {
  for await (const entry of log.read({ stream, from, limit: 1, linearizable: true })) return entry;
  return null;
}
