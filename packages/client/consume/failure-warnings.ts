/**
 * Emits warnings about the failures of a handler that the consumer's `done` promise will not report, for
 * example because the call is retried. The warnings about retries of a handler that throws are rate-limited.
 */
import type { Entry } from '../answers';
import { isConflict } from './conflicts';
import { warnQuietly } from './run-options';

/**
 * Failures within this time after a warning are combined into one, so that a handler that keeps failing does
 * not cause a warning for each failure.
 */
const WARNING_INTERVAL_MS = 10_000;
const ERROR_LENGTH_MAX = 500;

export interface Failure {
  /** The handler's entries. The list is empty if a subscription's `after` or `onProgress` has failed. */
  readonly entries: readonly Entry[];
  readonly error: unknown;
  /** The consumer's next action, such as "scheduled a retry". The warning may come seconds later. */
  readonly sequel: string;
  /** The stream that the warning names, if any. */
  readonly stream?: string | undefined;
}

/**
 * `record` reports the first failure at once. Further failures within the interval become one warning at its
 * end.
 */
export class FailureWarnings {
  private warnedAt = Number.NEGATIVE_INFINITY;
  private unreported: { readonly latest: Failure; readonly count: number } | null = null;
  private timer: ReturnType<typeof setTimeout> | undefined;

  constructor(private readonly warn: (text: string) => void) {}

  record(failure: Failure): void {
    const dueInMs = this.warnedAt + WARNING_INTERVAL_MS - performance.now();
    this.defer(failure, dueInMs);
    if (dueInMs <= 0) this.flush();
  }

  /**
   * Warns at once, however recent the last warning is. This is for a rerun after a conflict and for a parked
   * entry, each of which an operator must be able to find.
   */
  report(failure: Failure): void {
    const stream = failure.entries[0]?.stream;
    const isShared = failure.entries.every((entry) => entry.stream === stream);
    this.defer({ ...failure, stream: isShared ? stream : undefined });
    this.flushQuietly();
  }

  /**
   * Records a failure without warning at once; the warning follows within `ms`. This suits a failure that is
   * likely to be followed by a more precise one.
   */
  defer(failure: Failure, ms: number = WARNING_INTERVAL_MS): void {
    this.unreported = { latest: failure, count: (this.unreported?.count ?? 0) + 1 };
    this.timer ??= setTimeout(() => this.flushQuietly(), Math.max(0, ms));
  }

  /** Emits the pending warning, and ignores an error of `onWarning`. */
  flushQuietly(): void {
    warnQuietly(() => this.flush());
  }

  private flush(): void {
    const { unreported } = this;
    clearTimeout(this.timer);
    this.timer = undefined;
    this.unreported = null;
    if (unreported === null) return;
    this.warnedAt = performance.now();
    const { entries, error, sequel, stream } = unreported.latest;
    const first = entries[0]?.seq;
    const last = entries.at(-1)?.seq;
    const input = first === last ? `entry ${first}` : `the entries ${first} to ${last}`;
    const others = unreported.count > 1 ? ` (the latest of ${unreported.count} new failures)` : '';
    const where = stream === undefined ? '' : ` in stream "${stream}"`;
    const what = first === undefined ? 'to load or store its token' : `on ${input}`;
    this.warn(`has failed${where} ${what} and ${sequel}${others}: ${lineOf(error)}`);
  }
}

/**
 * Returns an error's text as one line of limited length. Control characters are replaced, because the text
 * may quote an entry and be printed to a terminal.
 */
function lineOf(error: unknown): string {
  // The node's text lacks the expected version, and its advice is for the caller of an append.
  if (isConflict(error))
    return `stream "${error.stream}" has version ${error.version}, but the output expected ${error.expectedVersion}`;
  const { message } = Object(error) as { readonly message?: unknown };
  const text = typeof message === 'string' && message !== '' ? message : textOf(error);
  const line = text.slice(0, ERROR_LENGTH_MAX).replace(/[\p{Cc}\u2028\u2029]+/gu, ' ');
  return text.length > ERROR_LENGTH_MAX ? `${line}…` : line;
}

function textOf(value: unknown): string {
  try {
    return typeof value === 'object' && !(value instanceof Error) ? JSON.stringify(value) : String(value);
  } catch {
    return 'a value that has no text';
  }
}
