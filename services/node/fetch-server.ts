/**
 * Answers the fetches of other nodes from the store, one at a time for each node. A second fetch from the
 * same node is dropped meanwhile, and the protocol repeats it.
 *
 * An answer ends before a hole (damaged records that wait for a copy), so it may be empty. Other damage
 * restarts the role, which repairs the store. After any other error of the store, the fetch gets no answer.
 */

import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { BATCH_BYTES_MAX } from '#protocol/limits';
import type { FetchEffect } from '#protocol/log/replica-log';
import type { MessageOf } from '#protocol/wire/messages';
import { type LogStore, StorageError, TrimmedError } from '#storage/log-store';
import { isRepairing } from '#storage/storage-fault';

type Fetch = Extract<FetchEffect, { readonly do: 'serve' }>;

export class FetchServer {
  /** The nodes whose fetch is being answered. */
  private readonly serving = new Set<string>();

  constructor(
    private readonly parts: {
      readonly store: LogStore;
      readonly logger: Logger;
      readonly restart: (error: unknown) => void;
    },
  ) {}

  /**
   * Runs `answer`, which reads the store and sends the result. A `StorageError` is handled here, and any
   * other error rejects.
   */
  async serve(asker: string, answer: () => Promise<void>): Promise<void> {
    if (this.serving.has(asker)) return;
    this.serving.add(asker);
    try {
      await answer();
    } catch (err) {
      // The asker learns of the trim when it repeats its fetch.
      if (err instanceof TrimmedError) return;
      if (!(err instanceof StorageError)) throw err;
      // This role is ending.
      if (err.code === 'closed') return;
      logEvent(this.parts.logger, 'error', 'fetch.failed', { err, peer: asker });
      if (err.code === 'damaged') this.parts.restart(err);
    } finally {
      this.serving.delete(asker);
    }
  }

  /**
   * Reads the answer to a fetch. It does not wait for the repair of a hole, because the asker may be the very
   * node from which this node expects the copy.
   */
  async read({ header, lastIndex, limit, withChecksum }: Fetch): Promise<MessageOf<'entries'>> {
    const { store } = this.parts;
    const limits = { to: lastIndex, maxBytes: BATCH_BYTES_MAX, maxRecords: limit, isImmediate: true };
    try {
      const checksum = withChecksum && { prevChecksum: await store.checksumAt(header.prevIndex) };
      const records =
        lastIndex > header.prevIndex ? await store.read(header.prevIndex + 1, limits).catch(noneInHole) : [];
      return { ...header, ...checksum, records };
    } catch (error) {
      return { ...header, records: noneInHole(error) };
    }
  }
}

function noneInHole(error: unknown): [] {
  if (isRepairing(error)) return [];
  throw error;
}
