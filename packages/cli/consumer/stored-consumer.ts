/**
 * Reads what the log stores about a consumer, and what the master lists for it, for `rlog consumer`.
 *
 * A consumer stores its position in the stream of its name. The message of each position entry describes the
 * consumer's *input*: the stream, prefixes or types that it reads. Position and fence entries are
 * *bookkeeping*, which never counts as input.
 */

import type { ConsumerInfo, Entry, StreamInfo } from '#client/answers';
import type { RlogClient } from '#client/client';
import { type Declaration, declarationOf, listedMessage } from '#client/consume/declaration';
import type { Input } from '#client/consume/input';
import { isInputTrimmed } from '#client/consume/steps';
import { isRefusal, type RefusedError, RlogError } from '#client/errors';
import { isBookkeeping } from '#protocol/bookkeeping';

/**
 * The number of entries at the end of a consumer's stream that are searched for its last position entry.
 * Fences and other writers' entries may follow that entry.
 */
const SEARCHED_MAX = 100;
/**
 * The number of times that the master is asked for an exact lag. Each request counts under 1 MiB of further
 * input.
 */
const LISTINGS_MAX = 100;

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

/**
 * Reads a consumer's state from the master.
 * @throws RlogError if the name is not a consumer's
 */
export async function storedConsumer(log: RlogClient, name: string): Promise<StoredConsumer> {
  const info = await log.streamInfo(name);
  const { version, position } = info;
  if (version === 0) throw new RlogError(`there is no consumer "${name}"`, false);
  if (position === null) throw new RlogError(`"${name}" is an ordinary stream, not a consumer`, false);
  return { position, version, message: await lastPositionMessage(log, name, info) };
}

async function lastPositionMessage(log: RlogClient, stream: string, info: StreamInfo): Promise<string | null> {
  const limit = Math.min(SEARCHED_MAX, info.version - info.firstVersion + 1);
  if (limit === 0) return null;
  for await (const entry of log.read({ stream, from: info.seq, limit, order: 'desc' }))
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
    for await (const entry of log.read({ ...input, from })) if (!isBookkeeping(entry)) return entry.seq;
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

/**
 * Returns the consumer as the master lists it, and asks again while that makes its lag more exact. Returns
 * null if the list lacks the consumer, or the grant does not cover its input.
 */
export async function countedConsumer(log: RlogClient, name: string): Promise<ConsumerInfo | null> {
  for (let listings = 1; ; listings += 1) {
    const listed = await listedConsumer(log, name);
    if (!listed?.input || listed.trimmed || listings === LISTINGS_MAX) return listed;
    if (listed.lagExact && listed.waitingMs !== null) return listed;
  }
}

/**
 * Returns what a consumer has declared in `message`, its last position entry. If that entry was trimmed, the
 * list of consumers is asked. Returns null if the list lacks the input, or the grant does not cover it.
 */
export async function knownDeclaration(
  log: RlogClient,
  name: string,
  message: string | null,
): Promise<Declaration | null> {
  const known = message ?? listedMessage(await listedConsumer(log, name));
  return known === null ? null : declarationOf(known);
}

/** `log.consumers()` is not used, because it fails if the list is incomplete, even if it has this name. */
async function listedConsumer(log: RlogClient, name: string): Promise<ConsumerInfo | null> {
  try {
    const path = `/consumers?linearizable=true&name=${encodeURIComponent(name)}`;
    const listed = await log.call<ConsumerInfo[]>('GET', path);
    return listed.find((each) => each.name === name) ?? null;
  } catch (error) {
    if (isRefusal(error, 'not-permitted')) return null;
    throw error;
  }
}

async function firstEntry(log: RlogClient, stream: string | undefined, from: number): Promise<Entry | null> {
  for await (const entry of log.read({ stream, from, limit: 1 })) return entry;
  return null;
}
