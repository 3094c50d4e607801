/** The options that consumers and subscriptions share. */
import { subjectOf } from '../errors';
import { checkCounts, checkFunctions, type Names } from '../options';
import { isValidDate, shown } from '../read/start';
import { TIMER_MS_MAX } from '../transport/retries';
import type { Input } from './input';

export interface RunOptions extends Input {
  /**
   * Where to begin if there is no stored position or `after`. A `Date` means the first entry whose `ts` is
   * not earlier. Left out: at seq 1, which must not be trimmed.
   */
  readonly startAt?: 'oldest' | 'now' | Date | undefined;
  /** Continues from the position of a narrower input. Added input below it is skipped, with a warning. */
  readonly allowWiderInput?: boolean | undefined;
  /** Most entries in a batch, unless one atomic append has more; 500 when left out. */
  readonly batchSize?: number | undefined;
  /**
   * A handler that takes longer counts as failed, in ms. Left out: there is only a warning, after a
   * minute.
   */
  readonly handlerTimeoutMs?: number | undefined;
  /** How long the current batch may take after a stop or a failure, in ms; 10,000 when left out. */
  readonly stopTimeoutMs?: number | undefined;
  /** Gets each warning as a sentence; `console.warn` when left out. */
  readonly onWarning?: ((warning: string) => void) | undefined;
  /** Acts like `stop()`. */
  readonly signal?: AbortSignal | undefined;
}

export const RUN: Names<RunOptions> = {
  stream: true,
  prefix: true,
  types: true,
  startAt: true,
  allowWiderInput: true,
  batchSize: true,
  handlerTimeoutMs: true,
  stopTimeoutMs: true,
  onWarning: true,
  signal: true,
};

/** @throws TypeError */
export function checkRunOptions(options: RunOptions): void {
  const { startAt = 'oldest', allowWiderInput = false, batchSize, stopTimeoutMs, onWarning } = options;
  checkCounts({ batchSize, stopTimeoutMs, handlerTimeoutMs: Math.min(options.handlerTimeoutMs ?? 1, TIMER_MS_MAX) });
  if (onWarning !== undefined) checkFunctions({ onWarning });
  if (startAt !== 'oldest' && startAt !== 'now' && !isValidDate(startAt))
    throw new TypeError(`startAt must be 'oldest', 'now' or a valid Date, not ${shown(startAt)}`);
  if (typeof allowWiderInput !== 'boolean')
    throw new TypeError(`allowWiderInput must be true or false, not ${String(allowWiderInput)}`);
}

/** @param name of the consumer; '' for a subscription */
export function warn(name: string, { onWarning = console.warn }: RunOptions, text: string): void {
  onWarning(`${subjectOf(name)} ${text}`);
}
