/** Follows the committed input of a consumer or a subscription in steps, so that no batch divides a unit. */
import type { Entry } from '../answers';
import { ConsumerError, isRefusal, RlogError } from '../errors';
import type { RangeRead } from '../read/read';
import { isToken, type TailEvent, type TailProgress, type TailStart } from '../read/tail';
import type { StreamLog } from '../streams/stream-log';
import { type Input, isInput, isPlainStream, isWholeLog } from './input';

/** A range of the log, after which a reader can resume. */
export interface Step {
  /** The input entries of one atomic append, a single one, or none. */
  readonly entries: readonly Entry[];
  /** The step ends with this seq, which `token` names. */
  readonly seq: number;
  readonly token: string;
  /** Highest seq in it that is no bookkeeping, whether it matches or not; 0: none. */
  readonly lastInput: number;
}

export interface Source extends TailStart {
  /** Of the consumer; '' for a subscription. */
  readonly name: string;
  readonly input: Input;
  /** A seq or a resume token. */
  readonly after: string;
  /** It starts at the oldest entry, so a trim that overtakes its first request is no loss. */
  readonly isOldest: boolean;
}

/**
 * The tail of a part of the log omits the end of a unit if that does not match. The unit is then
 * complete when the tail has passed its end, or when its stream has no later committed entry: a commit
 * never divides a unit.
 * @throws ConsumerError, or the error of the tail
 */
export async function* stepsOf(log: StreamLog, source: Source, signal: AbortSignal): AsyncGenerator<Step, void> {
  const { input } = source;
  const open: Entry[] = [];
  let token = '';
  let unitEnd = 0;
  let streamEnd = 0;
  const close = (): Step => {
    const seq = open.at(-1)?.seq ?? 0;
    const entries = open.splice(0).filter(isInput);
    return { entries, seq, token, lastInput: entries.at(-1)?.seq ?? 0 };
  };
  for await (const event of eventsOf(log, source, signal)) {
    if (event.type === 'progress') {
      if (open.length > 0 && event.seq < unitEnd) continue;
      if (open.length > 0) yield close();
      yield { entries: [], seq: event.seq, token: event.token, lastInput: event.input };
      continue;
    }
    const { entry } = event;
    const { seq, part } = entry;
    if (open.length > 0 && seq > unitEnd) yield close();
    open.push(entry);
    token = event.token;
    unitEnd = part === undefined ? seq : seq + part[1] - part[0];
    if (isPlainStream(input) && seq < unitEnd && seq > streamEnd)
      streamEnd = (await log.streamInfo(input.stream, { minSeq: entry, signal, timeoutMs: log.requestTimeoutMs })).seq;
    if (seq === unitEnd || seq === streamEnd) yield close();
  }
}

type Advance = (TailEvent & { readonly type: 'entry' }) | TailProgress;

/** A trim of nothing but bookkeeping is progress. Every other reset is a failure. */
async function* eventsOf(log: StreamLog, source: Source, signal: AbortSignal): AsyncGenerator<Advance, void> {
  const { name, input, after } = source;
  let seq = Number.parseInt(after, 10);
  let mayMiss = source.isOldest;
  const onResume = (): void => {
    mayMiss = false;
  };
  // Otherwise a position entry that matches would hide the progress over the entries before it.
  const positions = isWholeLog(input) || isPlainStream(input) ? undefined : false;
  try {
    for await (const event of log.tail(
      { ...input, positions, after, committed: true, signal },
      { ...source, onResume },
    )) {
      if (event.type === 'entry' && event.entry.seq <= seq)
        throw new RlogError(`a node has sent entry ${event.entry.seq} after entry ${seq}`, false);
      if (event.type !== 'reset') {
        seq = event.type === 'entry' ? event.entry.seq : event.seq;
        mayMiss = false;
        yield event;
      } else if (event.reason !== 'trimmed') throw otherHistory(name);
      else if (!mayMiss && (event.lastInput ?? event.from - 1) > seq) throw trimmed(name, name !== '' || seq > 0);
      else if (isToken(event.token)) yield { type: 'progress', seq: event.from - 1, input: 0, token: event.token };
    }
  } catch (error) {
    throw explained(name, error);
  }
}

/** The error with which a consumer ends, if the log has refused a position that it held. */
export function explained(name: string, error: unknown): unknown {
  return isRefusal(error, 'other-history') || isRefusal(error, 'predecessor-lost') ? otherHistory(name) : error;
}

export function otherHistory(name: string): ConsumerError {
  // A consumer's position was replaced with the log, but a subscription's token would be refused again.
  const how = name === '' ? ' without its token: from the beginning, or after the last seq that both logs share' : '';
  const detail = `the log was replaced, restored or forced; check what was derived from it, then start again${how}`;
  return new ConsumerError(name, 'other-history', detail);
}

/** Retention keeps trimming, so the advice names no seq. */
export function trimmed(name: string, hasPosition: boolean): ConsumerError {
  // A subscription ignores `startAt` if it has any `after`, even the seq 0.
  const start = `${name === '' ? 'drop any stored token, omit "after" and ' : ''}start it with { startAt: 'oldest' }`;
  const remedy = name === '' ? start : `run "rlog consumer rewind ${name} --to oldest"`;
  const rebuild = name === '' ? ', so a projection cannot be rebuilt from the log' : '';
  const detail = hasPosition
    ? `entries after its position were trimmed; to skip them, ${remedy}`
    : `the first entries of its input were trimmed${rebuild}; to do without them, ${start}`;
  return new ConsumerError(name, 'trimmed', detail);
}

/** The log as it is now: its first seq, its last committed one, and the token of that. */
export async function extentOf(
  log: StreamLog,
  signal: AbortSignal,
): Promise<Pick<RangeRead, 'first' | 'end' | 'token'>> {
  // Only a filtered read has a token without having an entry.
  const nothing = log.range({ from: Number.MAX_SAFE_INTEGER, positions: false, linearizable: true, signal });
  await nothing.batches().next();
  return nothing;
}

/** Whether a read's error says that input after the position was trimmed. Bookkeeping is no loss. */
export function isInputTrimmed(error: unknown, { stream }: Input, position: number): boolean {
  // A lookup by seq has met another team's entry, so that is retained.
  if (stream === undefined && isRefusal(error, 'not-permitted')) return false;
  if (!isRefusal(error, 'trimmed')) throw error;
  const { first, lastInput = Number(first) - 1 } = error.problem;
  return stream !== undefined || position < Number(lastInput);
}
