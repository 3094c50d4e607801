/**
 * Moves snapshots between nodes, in pieces. The node that needs one asks for each piece when it has
 * kept the last one, so it sets the pace; a question that is not answered is repeated. Its core has
 * decided that it needs the snapshot, and decides whether it is installed.
 */
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { isForeign } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import type { MessageOf, Sender, WireMessage } from '#protocol/wire/messages';
import { type LogStore, StorageError } from '#storage/log-store';

/** Time after which a piece is asked for again. */
const RETRY_MS = 1_000;
/** Without a piece for this long, a repair may ask another node. */
const STALLED_MS = 5_000;

interface SnapshotExchangeParts {
  readonly store: Pick<LogStore, 'readSnapshot' | 'takeSnapshot'>;
  readonly logger: Logger;
  /** The epoch that this node follows, and its log. */
  readonly sender: () => Sender;
  /** Sends to a queue; null: to the master. */
  readonly send: (to: string | null, message: WireMessage) => void;
  /** A snapshot is here and intact. */
  readonly taken: (outline: OutlineView) => void;
}

/** The snapshots that a node sends and takes. Times are milliseconds of a monotonic clock. */
export class SnapshotExchange {
  /** The one that is taken, and the piece that is asked for; null: none. */
  private taking: {
    readonly to: string | null;
    readonly baseIndex: number;
    offset: number;
    askAt: number;
    heardAt: number;
  } | null = null;
  /**
   * A piece is being kept, which for the last one means that the whole file is checked. Another
   * snapshot, which may have been named meanwhile, would be written over it.
   */
  private isKeeping = false;
  /** The queues whose question is being answered. A repeated one would get the same piece twice. */
  private readonly answering = new Set<string>();

  constructor(private readonly parts: SnapshotExchangeParts) {}

  /** Takes the snapshot of this base, unless it is under way. */
  take(now: number, { to, baseIndex }: { readonly to: string | null; readonly baseIndex: number }): void {
    if (this.taking?.baseIndex === baseIndex && this.taking.to === to) return;
    this.taking = { to, baseIndex, offset: 0, askAt: now, heardAt: now };
    this.tick(now);
  }

  /** Whether a snapshot is arriving. */
  isBusy(now: number): boolean {
    return this.isKeeping || (this.taking !== null && now - this.taking.heardAt < STALLED_MS);
  }

  tick(now: number): void {
    const { taking } = this;
    if (taking === null || this.isKeeping || now < taking.askAt) return;
    taking.askAt = now + RETRY_MS;
    const { sender, send } = this.parts;
    const { to, baseIndex, offset } = taking;
    send(to, { type: 'copy', ...sender(), baseIndex, offset });
  }

  /** Takes a message, if it is one of a snapshot. Rejects with any error but a `StorageError`. */
  async receive(now: () => number, message: WireMessage, replyTo: string | null): Promise<void> {
    try {
      if (message.type === 'copy' && replyTo !== null) await this.answer(message, replyTo);
      if (message.type === 'copied') await this.keep(now, message);
    } catch (err) {
      if (!(err instanceof StorageError)) throw err;
      if (err.code !== 'closed') logEvent(this.parts.logger, 'warn', 'snapshot.failed', { err });
    }
  }

  private async answer({ log, baseIndex, offset }: MessageOf<'copy'>, to: string): Promise<void> {
    const { store, sender, send } = this.parts;
    if (isForeign(log, sender().log) || this.answering.has(to)) return;
    this.answering.add(to);
    const piece = await store.readSnapshot(baseIndex, offset).finally(() => this.answering.delete(to));
    if (piece === null) return;
    const { size, crc, bytes } = piece;
    send(to, { type: 'copied', ...sender(), baseIndex, offset, size, crc, bytes: base64Of(bytes) });
  }

  private async keep(now: () => number, { bytes: text, ...piece }: MessageOf<'copied'>): Promise<void> {
    const { taking } = this;
    if (taking === null || this.isKeeping || piece.baseIndex !== taking.baseIndex) return;
    if (isForeign(piece.log, this.parts.sender().log)) return;
    this.isKeeping = true;
    try {
      const { next, outline } = await this.parts.store.takeSnapshot({ ...piece, bytes: Buffer.from(text, 'base64') });
      taking.offset = next;
      taking.askAt = now();
      taking.heardAt = now();
      if (outline === null) return;
      // If the core refuses it, it asks for another one.
      this.taking = null;
      this.parts.taken(outline);
    } finally {
      this.isKeeping = false;
      this.tick(now());
    }
  }
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}
