/**
 * Defines the interface through which updates, consumers and subscriptions use their client, and the backoff
 * with which updates and consumers retry after a conflict.
 */
import type { BulkReceipt, ConsumerInfo, StreamInfo } from '../answers';
import type { BulkLine } from '../append/check-lines';
import type { BulkOptions } from '../append/pending-append';
import type { FoundId } from '../read/find-id';
import type { GatheredReads } from '../read/gathered-reads';
import type { RangeOptions, RangeRead } from '../read/read';
import type { StreamInfoOptions, StreamInfoRequest } from '../read/stream-info';
import type { FilteredTailOptions, TailEvent, TailProgress, TailStart } from '../read/tail';
import type { CallOptions, OwnCallOptions } from '../transport/call';
import { pause } from '../transport/retries';

export interface StreamLog {
  /** Appends the lines. If the resume token `holds` is given, only a log that holds it accepts them. */
  appendMany(lines: readonly BulkLine[], options: BulkOptions & OwnCallOptions, holds?: string): Promise<BulkReceipt>;
  streamInfo(name: string, options: StreamInfoRequest & Pick<StreamInfoOptions, 'minSeq'>): Promise<StreamInfo>;
  /** Returns the consumer as the master lists it, or null if it is not listed for this caller. */
  consumer(name: string, signal: AbortSignal): Promise<ConsumerInfo | null>;
  /**
   * Resolves when `event` does. Rejects with an `RlogError` if the deadline passes or the signal aborts
   * first.
   */
  wait(event: Promise<unknown>, options: CallOptions): Promise<void>;
  /** Returns a read that only a log with the resume tokens `holds` serves. */
  range(options: RangeOptions, holds?: string | readonly string[]): RangeRead;
  /** Reads several streams at one commit, in a request that other reads may share. */
  readonly pages: GatheredReads['read'];
  findId(id: string, options: CallOptions): Promise<FoundId>;
  tail(options: FilteredTailOptions, start: TailStart): AsyncGenerator<TailEvent | TailProgress, void>;
  /** How long a call without a deadline of its own waits for a majority, in milliseconds. */
  readonly requestTimeoutMs: number;
}

/** A line without its `id`. Unlike a plain `Omit`, this type keeps the variants of a union apart. */
export type WithoutId<Line> = Line extends unknown ? Omit<Line, 'id'> : never;

/** The entries that a callback wants appended, if any. */
// biome-ignore lint/suspicious/noConfusingVoidType: a callback without a return statement appends nothing
export type Output<Line> = readonly Line[] | void | Promise<readonly Line[] | void>;

/**
 * The default number of attempts. With `backOff`, they last for about ten seconds of uninterrupted conflicts.
 */
export const ATTEMPTS = 25;
const PAUSE_MS_MIN = 5;
const PAUSE_MS_MAX = 1_000;

/** Waits with exponential backoff and full jitter, so that competing writers drift apart. */
export function backOff(attempt: number, signal: AbortSignal | undefined): Promise<void> {
  return pause(Math.random() * Math.min(PAUSE_MS_MIN * 2 ** attempt, PAUSE_MS_MAX), signal);
}

/**
 * Returns the lines in a callback's output.
 * @throws TypeError unless the callback returned a list of objects, or nothing
 */
export function linesIn<Line>(output: Awaited<Output<Line>>, callback: string): readonly Line[] {
  const lines: unknown = output ?? [];
  if (Array.isArray(lines) && lines.every((line) => typeof line === 'object' && line !== null)) return lines;
  throw new TypeError(`${callback} must return a list of entry objects to append, or nothing`);
}
