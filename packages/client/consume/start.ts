/** Reads what the log stores of a consumer, and decides where a new instance starts. */
import type { Entry, StreamInfo } from '../answers';
import { ConsumerError, isRefusal, RefusedError } from '../errors';
import type { Position } from '../position';
import type { StreamLog } from '../streams/stream-log';
import { covers, hasOldestStart, type Input, inputJson, inputOfMessage, isWholeLog } from './input';
import type { RunOptions } from './run-options';
import { extentOf, isInputTrimmed, trimmed } from './steps';
import { tokenAtTime, trimmedAtTime } from './time-start';

const STRAYS_MAX = 1_000;

export interface StartOptions extends RunOptions {
  /** Skips unprocessed entries below this seq. It never moves the position back. */
  readonly from?: number | undefined;
}

interface Starting {
  readonly log: StreamLog;
  readonly name: string;
  readonly input: Input;
  readonly options: StartOptions;
}

/** What the log says of a consumer. */
export interface Stored {
  readonly info: StreamInfo;
  /** The stored position, or what `from` makes of it. */
  readonly position: number;
  /** Resume token of the last entry of its stream, unless that was trimmed. */
  readonly token: string | undefined;
  /** It was rewound to the oldest entry. */
  readonly isOldest: boolean;
  /** The input of the position, as JSON, if this instance's has more entries. */
  readonly narrower: string | undefined;
  /** Likewise, if this instance's has fewer. */
  readonly wider: string | undefined;
}

/** @throws ConsumerError if the stream holds no position, or not one of this input */
export async function inspect({ log, name, input, options }: Starting, signal: AbortSignal): Promise<Stored> {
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
  const { message = '{}' } = entry ?? {};
  const [stored, isOldest] = [inputOfMessage(message), hasOldestStart(message)];
  const narrower = position >= from && !isOldest && !covers(stored, input) ? message : undefined;
  if (narrower !== undefined && !(allowWiderInput && covers(input, stored)))
    throw otherInput(name, input, { message, position });
  // Other text names no input, and neither may a rewind after a trim.
  const isNamed = entry !== undefined && message === inputJson(stored);
  const wider = isNamed && !covers(input, stored) ? message : undefined;
  // Nodes of earlier releases cannot tell that a trimmed entry was only this position.
  const isBeforeOwn = isWholeLog(input) && version > 0 && position === seq - 1;
  return { info, token, position: Math.max(isBeforeOwn ? seq : position, from - 1), isOldest, narrower, wider };
}

/**
 * The error for a position of an input that lacks entries of this one. A rewind to a seq or a time keeps the
 * stored input, and a trim may forbid the rewind to 0. Only the rewind to the oldest entry always helps.
 */
function otherInput(
  name: string,
  input: Input,
  { message, position }: { readonly message: string; readonly position: number },
): ConsumerError {
  const cause = `its position is of the input ${message}, so earlier entries of ${inputJson(input)} would be skipped`;
  const skip = covers(input, inputOfMessage(message))
    ? 'start it with { allowWiderInput: true }'
    : `stop all instances and start it with { from: ${position + 1} } (a running instance moves that seq)`;
  const rewind = `run "rlog consumer rewind ${name} --to oldest" (a partial rewind is not enough)`;
  const repeat = `choose another name, or stop all instances and ${rewind}`;
  return new ConsumerError(
    name,
    'other-input',
    `${cause}. To skip them, ${skip}. To handle all input again, ${repeat}`,
  );
}

/**
 * The position to start from. A new consumer whose input was trimmed fails here, before it stores a
 * position, so that `startAt` still applies at its next start.
 */
export async function startOf(
  { log, name, input, options }: Starting,
  { info, position, isOldest }: Stored,
  signal: AbortSignal,
): Promise<Pick<Stored, 'position' | 'isOldest'>> {
  const isNew = info.version === 0;
  const startAt = isNew ? options.startAt : isOldest ? 'oldest' : undefined;
  if (typeof startAt === 'object') {
    const token = await tokenAtTime(log, { input, time: startAt }, signal);
    if (token !== null) return { position: Math.max(position, Number.parseInt(token, 10)), isOldest: false };
    // Only a `from` among the retained entries is certain to be later than that time.
    if (position < (await extentOf(log, signal)).first - 1) throw trimmedAtTime(name, startAt);
  } else if (startAt !== undefined) {
    const { first, end } = await extentOf(log, signal);
    return { position: Math.max(position, startAt === 'now' ? end : first - 1), isOldest: startAt === 'oldest' };
  }
  try {
    const next = log.range({ stream: input.stream, from: position + 1, limit: 1, linearizable: true, signal });
    if (isNew) for await (const _ of next.batches()) break;
  } catch (error) {
    if (isInputTrimmed(error, input, position)) throw trimmed(name, false);
  }
  return { position, isOldest: false };
}

interface Found {
  readonly entry?: Entry | undefined;
  readonly token?: string | undefined;
}

const NONE: Found = {};

/** A committed entry with its resume token; neither if it was trimmed. */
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
 * The newest position entry among the last retained entries of the stream, after others were appended
 * to it.
 */
async function lastPositionEntry(
  log: StreamLog,
  stream: string,
  { version, firstVersion }: StreamInfo,
  signal: AbortSignal,
): Promise<Entry | undefined> {
  const limit = Math.min(version - firstVersion + 1, STRAYS_MAX);
  for await (const batch of log.range({ stream, order: 'desc', limit, linearizable: true, signal }).batches())
    for (const entry of batch) if (entry.position !== undefined) return entry;
  return undefined;
}
