/**
 * Transfers snapshots of a store between nodes, in pieces.
 *
 * The receiver sets the pace. It requests a piece with `copy` once it has stored the previous one, and
 * repeats a request that gets no answer. The sender answers with `copied`.
 *
 * A node needs a snapshot when it lags behind a trim, or to repair a damaged store. The caller decides that,
 * and later decides whether to install the snapshot.
 */
import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { isForeign } from '#protocol/identity';
import type { OutlineView } from '#protocol/log/outline';
import type { MessageOf, Sender, WireMessage } from '#protocol/wire/messages';
import { type LogStore, StorageError } from '#storage/log-store';

/** The time after which a piece is requested again. */
const RETRY_MS = 1_000;
/** A transfer counts as stalled after this time without a piece. A repair may then ask another node. */
const STALLED_MS = 5_000;

interface SnapshotExchangeParts {
  readonly store: Pick<LogStore, 'readSnapshot' | 'takeSnapshot'>;
  readonly logger: Logger;
  /** The epoch that this node follows, and its log. */
  readonly sender: () => Sender;
  /** Sends the message to the queue `to`, or to the master if `to` is null. */
  readonly send: (to: string | null, message: WireMessage) => void;
  /** Called when a whole snapshot has arrived and is intact. */
  readonly taken: (outline: OutlineView) => void;
}

/** Sends and receives the snapshots of one node. Times are milliseconds of the monotonic clock. */
export class SnapshotExchange {
  /**
   * The snapshot that is being received, or null. `offset` names the next piece, `askAt` is the time of the
   * next request, and `heardAt` is the time of the last progress.
   */
  private taking: {
    readonly to: string | null;
    readonly baseIndex: number;
    offset: number;
    askAt: number;
    heardAt: number;
  } | null = null;
  /**
   * Whether a piece is being stored, which for the last piece includes a check of the whole file. No other
   * piece is requested or accepted meanwhile. Otherwise `take` could switch to another snapshot, whose first
   * piece would overwrite the file.
   */
  private isStoring = false;
  /**
   * The reply queues whose request is being answered. A repeated request is ignored meanwhile, or the same
   * piece would be sent twice.
   */
  private readonly answering = new Set<string>();

  constructor(private readonly parts: SnapshotExchangeParts) {}

  /**
   * Begins to receive the snapshot that ends at `baseIndex`, unless that transfer is already under way.
   * Requests go to the queue `to`, or to the master if `to` is null.
   */
  take(now: number, { to, baseIndex }: { readonly to: string | null; readonly baseIndex: number }): void {
    if (this.taking?.baseIndex === baseIndex && this.taking.to === to) return;
    this.taking = { to, baseIndex, offset: 0, askAt: now, heardAt: now };
    this.tick(now);
  }

  /** Whether a snapshot is arriving. */
  isBusy(now: number): boolean {
    return this.isStoring || (this.taking !== null && now - this.taking.heardAt < STALLED_MS);
  }

  tick(now: number): void {
    const { taking } = this;
    if (taking === null || this.isStoring || now < taking.askAt) return;
    taking.askAt = now + RETRY_MS;
    const { sender, send } = this.parts;
    const { to, baseIndex, offset } = taking;
    send(to, { type: 'copy', ...sender(), baseIndex, offset });
  }

  /**
   * Handles `copy` and `copied`, and ignores other messages. A `StorageError` is handled here, and any other
   * error rejects.
   */
  async receive(now: () => number, message: WireMessage, replyTo: string | null): Promise<void> {
    try {
      if (message.type === 'copy' && replyTo !== null) await this.answer(message, replyTo);
      if (message.type === 'copied') await this.storePiece(now, message);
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

  private async storePiece(now: () => number, { bytes: text, ...piece }: MessageOf<'copied'>): Promise<void> {
    const { taking } = this;
    if (taking === null || this.isStoring || piece.baseIndex !== taking.baseIndex) return;
    if (isForeign(piece.log, this.parts.sender().log)) return;
    this.isStoring = true;
    try {
      const { next, outline } = await this.parts.store.takeSnapshot({ ...piece, bytes: Buffer.from(text, 'base64') });
      taking.offset = next;
      taking.askAt = now();
      taking.heardAt = now();
      const isComplete = outline !== null;
      if (!isComplete) return;
      // The transfer is over in any case. A core that refuses the snapshot asks for another one.
      this.taking = null;
      this.parts.taken(outline);
    } finally {
      this.isStoring = false;
      this.tick(now());
    }
  }
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64');
}
