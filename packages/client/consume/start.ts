/**
 * Reads a consumer's stored position and input from the log, and decides where a new instance starts.
 *
 * A consumer stores its position by appending a *position entry* to the stream of its name. That entry's
 * message declares the consumer's input (declaration.ts), because the position says nothing about entries
 * outside that input. An instance that continued there with a wider input would silently skip the added
 * entries up to the position.
 *
 * `covers(a, b)` means that every entry of the input `b` also belongs to the input `a`.
 */
import type { Entry, StreamInfo } from '../answers';
import { ConsumerError, isRefusal, RefusedError } from '../errors';
import type { Position } from '../position';
import type { StreamLog } from '../streams/stream-log';
import { declarationAfter, declarationOf, type FormerInput, listedMessage, messageOf } from './declaration';
import { covers, type Input, inputJson, isWholeLog } from './input';
import type { RunOptions } from './run-options';
import { firstSkip, type Skip } from './skipped';
import { extentOf, isInputTrimmed, trimmed } from './steps';
import { tokenAtTime, trimmedAtTime } from './time-start';

/** The search for the newest position entry reads at most this many entries from the end of the stream. */
const SEARCHED_ENTRIES_MAX = 1_000;

/** The options that a consumer shares with subscriptions, and `from`. */
export interface StartOptions extends RunOptions {
  /**
   * Skips the unprocessed entries below this seq. It never moves the position back. If `startAt` applies too,
   * the consumer begins at the later of the two.
   */
  readonly from?: number | undefined;
}

interface Starting {
  readonly log: StreamLog;
  readonly name: string;
  readonly input: Input;
  readonly options: StartOptions;
}

/** The state of a consumer that the log stores. */
export interface Stored {
  readonly info: StreamInfo;
  /** The seq after which to continue: the stored position, or `from - 1` if that is higher. */
  readonly position: number;
  /**
   * The resume token of the last entry in the consumer's stream; undefined if it is empty or that entry was
   * trimmed.
   */
  readonly token: string | undefined;
  /** The consumer was rewound to the oldest entry. */
  readonly isOldest: boolean;
  /**
   * The stored input as JSON, if this instance has widened it (`allowWiderInput`) and therefore skips the
   * added entries up to the position; otherwise undefined.
   */
  readonly narrower: string | undefined;
  /**
   * The stored input as JSON, if it has entries that this instance's input lacks; otherwise undefined.
   * checkpoint.ts warns of the skipped entries if this field or `narrower` is set.
   */
  readonly wider: string | undefined;
  /** The stored declaration, or null if there is none or it cannot be learnt. */
  readonly storedMessage: string | null;
  /** The declaration for this instance's position entries. */
  readonly ownMessage: string;
}

/**
 * Reads the consumer's stream linearizably, and checks the stored input against this instance's input.
 * @param previous the result of this instance's last call, whose search for skipped entries is continued
 * @throws ConsumerError if an ordinary stream has the name, or the position is not valid for this input
 */
export async function inspect(
  { log, name, input, options }: Starting,
  previous: Stored | undefined,
  signal: AbortSignal,
): Promise<Stored> {
  const { from = 1, allowWiderInput = false } = options;
  const info = await log.streamInfo(name, { linearizable: true, signal }).catch((error: unknown) => {
    if (!isRefusal(error, 'not-permitted')) throw error;
    const detail = `a consumer stores its position under its name, and this grant may not append to "${name}"; rename it to a stream that the grant may append to (a program can also use subscribe, which stores nothing in the log)`;
    throw new RefusedError({ ...error.problem, detail });
  });
  const { version, seq } = info;
  if (version > 0 && info.position === null)
    throw new ConsumerError(name, 'not-a-consumer', 'an ordinary stream has this name; choose another one');
  const position = info.position ?? 0;
  const { entry: last, token } = version === 0 ? NONE : await readEntry(log, { seq }, signal);
  const entry =
    last !== undefined && last.position === undefined ? await lastPositionEntry(log, name, info, signal) : last;
  // The master's list of consumers keeps the declaration of a position entry that was trimmed.
  const storedMessage = version === 0 ? null : (entry?.message ?? listedMessage(await log.consumer(name, signal)));
  // An input that cannot be learnt counts as `{}`, the whole log, which covers every input.
  const declared = declarationOf(storedMessage ?? '{}');
  const { input: stored, isOldest } = declared;
  // A rewind asks for all input again, so it also takes back the progress of the former inputs.
  const former = declared.former.map((each) => ({ ...each, position: Math.min(each.position, position) }));
  const current = { input: stored, position };
  // A `from` beyond the position skips the earlier entries on purpose, and a rewind to the oldest entry skips
  // none. In both cases, the instance may have any input.
  const resumesAtStoredPosition = position >= from && !isOldest;
  let narrower: string | undefined;
  if (resumesAtStoredPosition && !covers(stored, input)) {
    const searchedTo = previous?.storedMessage === storedMessage ? (previous.info.position ?? 0) : 0;
    const skip = await firstSkip(log, { input, current, former, after: Math.max(from - 1, searchedTo) }, signal);
    if (skip !== null) throw skippedInput(name, input, current, skip);
    const isReturn = former.some((each) => covers(each.input, input));
    if (!isReturn && !(allowWiderInput && covers(input, stored))) throw otherInput(name, input, current);
    if (!isReturn) narrower = inputJson(stored);
  }
  // The message may not describe the stored input: a client in another language may write any text, and a
  // rewind after a trim declares the whole log if it does not know the input.
  const isStoredInputKnown = storedMessage === messageOf(declared) && !(isOldest && isWholeLog(stored));
  const wider = isStoredInputKnown && !isOldest && !covers(input, stored) ? inputJson(stored) : undefined;
  const ownMessage = messageOf(declarationAfter(isStoredInputKnown ? [...former, current] : former, input));
  // If the consumer's last entry has the very next seq after its position, start after that entry. Otherwise
  // a trim of that entry could look like lost input, because a trim need not record that it has deleted
  // only a position entry (`lastInput`).
  const isOwnEntryNext = isWholeLog(input) && version > 0 && position === seq - 1;
  const start = Math.max(isOwnEntryNext ? seq : position, from - 1);
  return { info, token, position: start, isOldest, narrower, wider, storedMessage, ownMessage };
}

/** Returns the error for entries of this instance's input that were passed with a narrower input. */
function skippedInput(name: string, input: Input, current: FormerInput, { since, seq }: Skip): ConsumerError {
  const entries = `entries of ${inputJson(input)}`;
  const effect =
    seq === null
      ? `may have skipped ${entries} that were trimmed since`
      : `has skipped ${entries}, such as entry ${seq}`;
  const cause = `its input was narrowed to ${inputJson(current.input)} after seq ${since}, as by a rollback, so it ${effect}`;
  const rewind = `To handle them, and all other input after that seq again, stop all instances and run "rlog consumer rewind ${name} --to ${since}". `;
  const remedy = `${seq === null ? '' : rewind}To do without them, ${startAfter(current.position)}`;
  return new ConsumerError(name, 'other-input', `${cause}. ${remedy}`);
}

function startAfter(position: number): string {
  return `stop all instances and start it with { from: ${position + 1} } (a running instance moves that seq)`;
}

/**
 * Returns the error for a position whose stored input lacks entries of this instance's input.
 *
 * It advises only the rewind to the oldest entry, which always helps. A rewind to a seq or a time keeps the
 * stored input, and a trim may forbid the rewind to 0.
 */
function otherInput(name: string, input: Input, { input: stored, position }: FormerInput): ConsumerError {
  const cause = `its position is of the input ${inputJson(stored)}, so earlier entries of ${inputJson(input)} would be skipped`;
  const skip = covers(input, stored) ? 'start it with { allowWiderInput: true }' : startAfter(position);
  const rewind = `run "rlog consumer rewind ${name} --to oldest" (a partial rewind is not enough)`;
  const repeat = `choose another name, or stop all instances and ${rewind}`;
  return new ConsumerError(
    name,
    'other-input',
    `${cause}. To skip them, ${skip}. To handle all input again, ${repeat}`,
  );
}

/**
 * Returns the position to start from. A new consumer whose input was trimmed fails here, before it stores a
 * position, so that `startAt` still applies at its next start.
 */
export async function startOf(
  { log, name, input, options }: Starting,
  { info, position, isOldest }: Stored,
  signal: AbortSignal,
): Promise<Pick<Stored, 'position' | 'isOldest'>> {
  const isNew = info.version === 0;
  const rewoundStart = isOldest ? 'oldest' : undefined;
  const startAt = isNew ? options.startAt : rewoundStart;
  if (typeof startAt === 'object') {
    const token = await tokenAtTime(log, { input, time: startAt }, signal);
    // A resume token begins with the seq after which it continues.
    if (token !== null) return { position: Math.max(position, Number.parseInt(token, 10)), isOldest: false };
    // Entries from that time on may have been trimmed. That is harmless only if `from` names a retained
    // entry, which is certain to be the later start.
    if (position < (await extentOf(log, signal)).first - 1) throw trimmedAtTime(name, startAt);
  } else if (startAt !== undefined) {
    const { first, end } = await extentOf(log, signal);
    return { position: Math.max(position, startAt === 'now' ? end : first - 1), isOldest: startAt === 'oldest' };
  }
  try {
    // The result of this read is not needed. The read only tests whether the input was trimmed.
    const next = log.range({ stream: input.stream, from: position + 1, limit: 1, linearizable: true, signal });
    if (isNew) for await (const _ of next.batches()) break;
  } catch (error) {
    // `isInputTrimmed` rethrows an unrelated error. It returns false if only bookkeeping was trimmed, or if
    // the read has found a retained entry that the grant may not read.
    if (isInputTrimmed(error, input, position)) throw trimmed(name, false);
  }
  return { position, isOldest: false };
}

interface Found {
  readonly entry?: Entry | undefined;
  readonly token?: string | undefined;
}

const NONE: Found = {};

/** Reads a committed entry and its resume token. Both are undefined if the entry was trimmed. */
export async function readEntry(log: StreamLog, minSeq: Position, signal: AbortSignal): Promise<Found> {
  const range = log.range({ from: minSeq.seq, limit: 1, minSeq, linearizable: true, signal });
  try {
    for await (const [entry] of range.batches()) return { entry, token: range.token ?? undefined };
  } catch (error) {
    if (!isRefusal(error, 'trimmed')) throw error;
  }
  return NONE;
}

/**
 * Returns the newest retained position entry of a stream that ends with other entries, such as fences.
 * Returns undefined if the last `SEARCHED_ENTRIES_MAX` entries include none.
 */
async function lastPositionEntry(
  log: StreamLog,
  stream: string,
  { version, firstVersion }: StreamInfo,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const limit = Math.min(version - firstVersion + 1, SEARCHED_ENTRIES_MAX);
  for await (const batch of log.range({ stream, order: 'desc', limit, linearizable: true, signal }).batches())
    for (const entry of batch) if (entry.position !== undefined) return entry;
  return undefined;
}
