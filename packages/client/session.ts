/**
 * A session reads its own writes at any node: it remembers the highest seq that it has appended or
 * read, and each read waits until the node shows that one.
 *
 * An entry that is acknowledged with less than a majority can be lost with its master; then reads
 * wait until the log is as long again, or `timeoutMs` passes.
 */
import type { Entry, Receipt } from './answers';
import type { ReadOptions, RlogClient } from './client';
import { RefusedError } from './errors';
import type { AppendOptions } from './pending-append';

/** A node that lags is late by milliseconds, one that was away by more. */
const TIMEOUT_MS = 10_000;

export class Session {
  private seen = 0;

  constructor(private readonly client: RlogClient) {}

  /** Highest seq that was appended or read. Hand it to another session with `saw`. */
  get seq(): number {
    return this.seen;
  }

  saw(seq: number): void {
    this.seen = Math.max(this.seen, seq);
  }

  async append(message: string, options?: AppendOptions): Promise<Receipt> {
    const receipt = await this.client.append(message, options);
    this.saw(receipt.seq);
    return receipt;
  }

  /**
   * A `minSeq` above what the session has seen is waited for as well. @throws TimeoutError when the
   * node does not show that much in time
   */
  async *read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    const minSeq = Math.max(this.seen, options.minSeq ?? 0);
    try {
      for await (const entry of this.client.read({ timeoutMs: TIMEOUT_MS, ...options, minSeq })) {
        this.saw(entry.seq);
        yield entry;
      }
    } catch (error) {
      const first = options.from === undefined ? firstKept(error) : null;
      if (first === null) throw error;
      yield* this.read({ ...options, from: first });
    }
  }

  /** The entry with this seq; null when there is none. */
  async get(seq: number): Promise<Entry | null> {
    for await (const entry of this.read({ from: seq, limit: 1 })) return entry;
    return null;
  }
}

/** The first entry that is kept, if the one that the session has seen last was trimmed. */
function firstKept(error: unknown): number | null {
  if (!(error instanceof RefusedError) || error.kind !== 'trimmed') return null;
  return typeof error.problem.first === 'number' ? error.problem.first : null;
}
