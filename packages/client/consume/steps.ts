/**
 * Tails the committed input of a consumer or a subscription, and groups it into *steps*.
 *
 * A step is the smallest part of the log that a reader handles and then resumes after: one entry, the
 * matching entries of one atomic append (a *unit*), or a range without input. Batches consist of whole steps,
 * so no batch divides a unit. *Bookkeeping* means the position and fence entries of consumers, which no
 * handler gets.
 */
import type { Entry } from '../answers';
import { ConsumerError, isRefusal, RlogError } from '../errors';
import type { RangeRead } from '../read/read';
import { isToken, type TailEvent, type TailProgress, type TailStart } from '../read/tail';
import type { StreamLog } from '../streams/stream-log';
import { type Input, isInput, isPlainStream, isWholeLog } from './input';

/** A range of the log, after which a reader can resume. */
export interface Step {
  /** The input entries in the range: those of one atomic append, a single entry, or none. */
  readonly entries: readonly Entry[];
  /** The last seq of the range. `token` is the resume token of that seq. */
  readonly seq: number;
  readonly token: string;
  /**
   * The seq of the newest entry that the tail has scanned, not counting bookkeeping. That entry need not
   * match the input. The value is 0 if the step reports no such entry.
   */
  readonly lastInput: number;
}

/** The input that a run reads, and where it begins. */
export interface Source extends TailStart {
  /** The consumer's name, or '' for a subscription. */
  readonly name: string;
  readonly input: Input;
  /** The seq or resume token after which to begin. */
  readonly after: string;
  /**
   * The reader wants the oldest retained entry, so a trim that overtakes its first request is not an error.
   */
  readonly isOldest: boolean;
}

/**
 * Yields the steps of the input until the signal aborts.
 *
 * A tail with a stream or a filter omits the last entry of a unit if that entry does not match. With a
 * filter, a later entry or a progress event shows that the unit is complete. A *progress event* names the seq
 * up to which the node has scanned the log.
 *
 * The tail of a *plain stream* (one stream without a filter) has no progress events, so this function asks
 * for the stream's last committed seq. The unit has no further entry of the stream after that seq, because a
 * commit never divides a unit.
 * @throws ConsumerError, or the error of the tail
 */
export async function* stepsOf(log: StreamLog, source: Source, signal: AbortSignal): AsyncGenerator<Step, void> {
  const { input } = source;
  // The entries of the unit that is not known to be complete yet.
  const open: Entry[] = [];
  let token = '';
  let unitEnd = 0;
  let streamEnd = 0;
  const close = (): Step => {
    const seq = open.at(-1)?.seq ?? 0;
    // `isInput` removes only bookkeeping. The node has already applied the filter.
    const entries = open.splice(0).filter(isInput);
    return { entries, seq, token, lastInput: entries.at(-1)?.seq ?? 0 };
  };
  for await (const event of eventsOf(log, source, signal)) {
    if (event.type === 'progress') {
      // The node has scanned only a part of the open unit, so more of its entries may follow.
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
    const [numberInUnit, unitSize] = part ?? [1, 1];
    unitEnd = seq + unitSize - numberInUnit;
    if (isPlainStream(input) && seq < unitEnd && seq > streamEnd)
      streamEnd = (
        await log.streamInfo(input.stream, {
          minSeq: entry,
          linearizable: false,
          signal,
          timeoutMs: log.requestTimeoutMs,
        })
      ).seq;
    if (seq === unitEnd || seq === streamEnd) yield close();
  }
}

type Advance = (TailEvent & { readonly type: 'entry' }) | TailProgress;

/**
 * Yields the tail's entries and progress events, and handles its resets. A *reset* says that the tail cannot
 * continue at the next seq, because entries were trimmed or truncated, or the log was replaced.
 *
 * A trim counts as progress if it has removed only bookkeeping, or if it precedes the first event on the
 * first connection of a reader with `isOldest`. Every other reset throws a `ConsumerError`.
 */
async function* eventsOf(log: StreamLog, source: Source, signal: AbortSignal): AsyncGenerator<Advance, void> {
  const { name, input, after } = source;
  let seq = Number.parseInt(after, 10);
  let maySkipTrimmed = source.isOldest;
  // The tail calls `onResume` when it reconnects.
  const onResume = (): void => {
    maySkipTrimmed = false;
  };
  // A filtered tail must leave out bookkeeping. If a position entry matched the filter, the node would send
  // that entry instead of a progress event. The reader would then not learn that it has passed other entries.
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
        maySkipTrimmed = false;
        yield event;
        continue;
      }
      if (event.reason !== 'trimmed') throw otherHistory(name);
      // `lastInput` is the seq of the last trimmed entry that was not bookkeeping. If the node does not
      // report it, every trimmed entry counts as input.
      const lastTrimmedInput = event.lastInput ?? event.from - 1;
      const hasPosition = name !== '' || seq > 0;
      if (!maySkipTrimmed && lastTrimmedInput > seq) throw trimmed(name, hasPosition);
      if (isToken(event.token)) yield { type: 'progress', seq: event.from - 1, input: 0, token: event.token };
    }
  } catch (error) {
    throw explained(name, error);
  }
}

/**
 * Turns the log's refusal of a position or token into the `ConsumerError` `other-history`. Other errors are
 * returned unchanged.
 */
export function explained(name: string, error: unknown): unknown {
  return isRefusal(error, 'other-history') || isRefusal(error, 'predecessor-lost') ? otherHistory(name) : error;
}

export function otherHistory(name: string): ConsumerError {
  // A consumer can simply start again, because its position is stored in the log and was replaced with it. A
  // subscription keeps its token elsewhere, and the log would refuse that token again.
  const how = name === '' ? ' without its token: from the beginning, or after the last seq that both logs share' : '';
  const detail = `the log was replaced, restored or forced, or the URLs lead to another log; check what was derived from it, then start again${how}`;
  return new ConsumerError(name, 'other-history', detail);
}

/**
 * Returns the error for trimmed input. Its advice names no seq, because retention keeps moving the first one.
 */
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

/** Reads the log's first seq, its last committed seq and that seq's resume token, linearizably. */
export async function extentOf(
  log: StreamLog,
  signal: AbortSignal,
): Promise<Pick<RangeRead, 'first' | 'end' | 'token'>> {
  // `positions: false` makes this a filtered read, the only kind that returns a token without returning an
  // entry.
  const nothing = log.range({ from: Number.MAX_SAFE_INTEGER, positions: false, linearizable: true, signal });
  await nothing.batches().next();
  return nothing;
}

/**
 * Returns whether a read's error means that input after `position` was trimmed. Trimmed bookkeeping does not
 * count. An unrelated error is rethrown.
 */
export function isInputTrimmed(error: unknown, { stream }: Input, position: number): boolean {
  // The read has found an entry that the grant may not read, so that entry was not trimmed.
  if (stream === undefined && isRefusal(error, 'not-permitted')) return false;
  if (!isRefusal(error, 'trimmed')) throw error;
  const { first, lastInput = Number(first) - 1 } = error.problem;
  // For a read of one stream, the refusal itself means that entries of that stream were trimmed.
  return stream !== undefined || position < Number(lastInput);
}
