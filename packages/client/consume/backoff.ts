/** Declares the option `retry` as far as consumers and subscriptions share it, and computes its pauses. */
import { checkCounts, type Names } from '../options';

/** How often, and after which pauses, a callback that fails is tried. */
export interface BackoffOptions {
  /**
   * How many times the handler is tried on the same entries, including the first call. The default is 5, and
   * `Infinity` never gives up.
   */
  readonly attempts?: number | undefined;
  /**
   * The backoff after the first failure, in milliseconds. It doubles with each further failure, and jitter
   * shortens each pause by up to a quarter. The default is 100.
   */
  readonly minMs?: number | undefined;
  /** The longest backoff, in milliseconds. The default is 10,000. */
  readonly maxMs?: number | undefined;
}

export const BACKOFF: Names<BackoffOptions> = { attempts: true, minMs: true, maxMs: true };

/** @throws TypeError */
export function checkBackoff({ attempts, minMs, maxMs }: BackoffOptions): void {
  checkCounts({ minMs, maxMs, 'retry.attempts': attempts === Number.POSITIVE_INFINITY ? 1 : attempts });
}

/** Returns the number of attempts, which is 1 without the option `retry`. */
export function attemptsOf(retry: BackoffOptions | undefined): number {
  return retry === undefined ? 1 : (retry.attempts ?? 5);
}

/** Returns the pause in milliseconds after this number of failures in a row. */
export function backoffMs(failures: number, { minMs = 100, maxMs = 10_000 }: BackoffOptions = {}): number {
  return Math.min(minMs * 2 ** (failures - 1), maxMs) * (1 - Math.random() / 4);
}
