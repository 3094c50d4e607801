/**
 * Streams backups (format.ts) from a running node, for `GET /backup`. A backup has the records up to the
 * commit index at the time of the request. Appends and other backups continue meanwhile. Each backup holds
 * one chunk in memory at a time.
 *
 * If the store has dropped the beginning of its log, a full backup starts with a snapshot of the dropped
 * records. While a backup reads the store, the node postpones further drops for a limited time. If records
 * are dropped before they are copied, the backup stops and says so in its trailer.
 *
 * Only an erasure changes committed records. A backup shows the log either before an erase record or with
 * that record applied, and never a mixture. So none begins while the store is between these states. The node
 * postpones an erasure like a drop, and a running backup stops if the erasure begins all the same.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { trimmedRange } from '#protocol/bookkeeping';
import type { OutlineView } from '#protocol/log/outline';
import { type FrameBytes, type LogStore, type SnapshotPiece, StorageError, TrimmedError } from '../log-store';
import { repairingFault } from '../storage-fault';
import { type BackupPosition, encodeEnd, encodeHeader, FORMER_LOGS_MAX, type Stopped } from './format';
import type { Origin } from './new-log';

/** A chunk ends when its records exceed this many bytes, or when it has `CHUNK_RECORDS` records. */
export const CHUNK_BYTES = 256 * 1024;
const CHUNK_RECORDS = 16_384;
/**
 * While the log grows, a backup yields to appends: after each chunk, it pauses for this multiple of the time
 * that the chunk took.
 */
const PAUSE_FACTOR = 19;
/**
 * The longest pause. The time of a chunk includes the wait for the client, so a slow client would otherwise
 * be slowed much further.
 */
const PAUSE_MS_MAX = 50;

interface SourceParts {
  readonly store: LogStore;
  /** The node's current view of its log. */
  readonly view: {
    readonly outline: OutlineView;
    /** The index up to which the records are known to be committed, and are durable on this node. */
    readonly commitIndex: number;
    /** The seq of the first entry that readers see. If it is absent, the trim records alone decide that. */
    readonly firstVisible?: number;
    /**
     * The seq of the last trimmed entry other than the consumers' bookkeeping. A consumer at or after this
     * position has lost no input to the trim.
     */
    readonly lastInput?: number;
  };
  /** Returns whether this node may have fetched blanks, and not yet their erase record. A master omits it. */
  readonly mayLackErasure?: () => boolean;
  readonly settings: { readonly nodeId: string; readonly logName: string };
  /** Restarts the node's role after a damaged record was found, because reopening the store repairs it. */
  readonly restart: (error: StorageError) => void;
  /** Replaces the timer; for tests. */
  readonly pause?: (ms: number) => Promise<unknown>;
}

/** The position after which an increment begins, as the client names it. */
type Since = Pick<BackupPosition, 'index' | 'epoch' | 'reign'>;

/**
 * The reason why a backup cannot begin:
 *
 * - `nothing`: This node does not know of any committed record yet.
 * - `behind`: This log ends before the position after which the increment begins.
 * - `parted`: This log has another record at that position, so the previous backup is of another history.
 * - `trimmed`: Records after that position were dropped.
 * - `erased`: An erase record follows that position, so the previous backups may have erased entries.
 * - `erasing`: The store has not applied a committed erase record yet.
 * - `catching-up`: This log may have blanks without their erase record.
 */
export interface Refusal {
  readonly refused: 'nothing' | 'behind' | 'parted' | 'trimmed' | 'erased' | 'erasing' | 'catching-up';
}

/** A backup that has begun. */
interface Begun {
  readonly chunks: AsyncGenerator<Buffer>;
  /** The estimated size of the backup. */
  readonly bytes: number;
}

interface ChunkParts {
  readonly header: Buffer;
  /** The first piece of the snapshot, or null if the backup has no snapshot. */
  readonly snapshot: SnapshotPiece | null;
  readonly after: BackupPosition;
  /** The index of the backup's last record. */
  readonly last: number;
  /** Returns whether an erasure has changed the backup's part of the store since the backup began. */
  readonly isOutdated: () => boolean;
}

export class BackupSource {
  /** The number of backups whose chunks are being read. */
  private reading = 0;

  private readonly pause: (ms: number) => Promise<unknown>;

  constructor(private readonly parts: SourceParts) {
    this.pause = parts.pause ?? pause;
  }

  /** Whether any backup still has to read the store. */
  get isReading(): boolean {
    return this.reading > 0;
  }

  /**
   * Begins a backup. `asked` is a position for an increment, or null for a full backup. `'commit'` asks for
   * an empty increment at the commit index, whose header tells the client where the committed log ends.
   * Reading the chunks rejects with a `StorageError`, or with a plain `Error` if the log was truncated
   * meanwhile.
   */
  async begin(asked: Since | 'commit' | null, now: Date): Promise<Refusal | Begun> {
    const { store } = this.parts;
    const { nodeId: node, logName } = this.parts.settings;
    const { outline, commitIndex: committed, firstVisible = 1, lastInput } = this.parts.view;
    const { identity: log } = outline;
    const { baseIndex } = store;
    if (log === null || committed === 0) return { refused: 'nothing' };
    const since = asked === 'commit' ? this.positionAt(committed) : asked;
    if (since !== null && since.index > store.durableIndex) return { refused: 'behind' };
    if (since !== null && !outline.has(since)) return { refused: 'parted' };
    if (since !== null && since.index < baseIndex) return { refused: 'trimmed' };
    const from = since?.index ?? baseIndex;
    // An increment may begin beyond the commit index that this node knows. It then has no records.
    const last = Math.max(committed, from);
    const refusal = asked === 'commit' ? null : this.erasureRefusal(since, last);
    if (refusal !== null) return refusal;
    const isOutdated = this.watchErasures(from);
    // `next` is the first record of the hole that the repair has not fetched yet.
    const rangeHasHole = store.damage.holes.some((hole) => hole.last > from && hole.next <= last);
    if (rangeHasHole) throw repairingFault(store.losses.join('; '));
    const { index, seq, epoch } = this.positionAt(last);
    const first = Math.min(firstVisible, seq + 1);
    // Retention can hide entries without a trim record. The header then has to name the trim point.
    const trimPoint = first > outline.firstSeqAt(last) && trimmedRange({ first, lastInput });
    const erasureIndex = outline.erasureAt(last);
    const erasure = erasureIndex > 0 && { erasure: { index: erasureIndex, seq: outline.seqAt(erasureIndex) } };
    const purge = outline.purgeAt(last) > 1 && { purge: outline.purgeAt(last) };
    const facts = { ...trimPoint, ...purge, ...erasure, ...originOf(outline) };
    const about = { log, logName, node, madeAt: now.toISOString(), ...facts };
    try {
      const after = this.positionAt(from, await store.checksumAt(from));
      const snapshot = since === null && baseIndex > 0 ? await this.snapshotPiece(baseIndex, 0) : null;
      const snapshotBytes = snapshot?.size ?? 0;
      const positions = { after, ...(snapshot !== null && { snapshotBytes }), last: { index, seq, epoch } };
      const bytes = snapshotBytes + Math.round((store.bytes * (last - from)) / Math.max(last - baseIndex, 1));
      const header = encodeHeader({ ...about, ...positions });
      return { chunks: this.chunks({ header, snapshot, after, last, isOutdated }), bytes };
    } catch (error) {
      // A drop has moved the base meanwhile, or an erasure was committed. The next try sees the new state.
      if (error instanceof TrimmedError) return this.begin(asked, now);
      throw error;
    }
  }

  /** Returns why an erasure forbids a backup that ends with the record `last`, or null if none does. */
  private erasureRefusal(since: Since | null, last: number): Refusal | null {
    const { store, view, mayLackErasure } = this.parts;
    const index = view.outline.erasureAt(Math.max(last, store.hardState.commit));
    if (since !== null && since.index < index) return { refused: 'erased' };
    // An increment has only records after the erase record, which that record does not change.
    if (since === null && store.erasure.appliedIndex < index) return { refused: 'erasing' };
    return mayLackErasure?.() === true ? { refused: 'catching-up' } : null;
  }

  /** Returns the `isOutdated` of a backup that begins now, after the record `from`. */
  private watchErasures(from: number): () => boolean {
    const { store, view } = this.parts;
    const { rewriteCount } = store;
    const { appliedIndex } = store.erasure;
    return () =>
      view.outline.erasureAt() > from &&
      (store.rewriteCount !== rewriteCount || store.erasure.appliedIndex !== appliedIndex);
  }

  private async *chunks(parts: ChunkParts): AsyncGenerator<Buffer> {
    this.reading += 1;
    try {
      yield parts.header;
      for await (const chunk of this.copy(parts)) {
        if (parts.isOutdated()) throw new Error('an erasure has changed the log');
        yield chunk;
      }
    } catch (error) {
      const stopped = this.causeOf(error, parts);
      if (stopped === null) throw error;
      yield encodeEnd({ stopped });
    } finally {
      this.reading -= 1;
    }
  }

  /**
   * Returns the reason for the trailer of a backup that has met this error, or null if the error is a fault.
   */
  private causeOf(error: unknown, { after, isOutdated }: ChunkParts): Stopped['stopped'] | null {
    if (isOutdated()) return 'erased';
    if (!(error instanceof TrimmedError)) return null;
    // A store whose base has not moved withholds its snapshot because of a committed erasure.
    const { baseIndex, erasure } = this.parts.store;
    return baseIndex <= after.index && erasure.isPending ? 'erased' : 'trimmed';
  }

  /** Yields all that follows the header. */
  private async *copy({ snapshot, after, last }: ChunkParts): AsyncGenerator<Buffer> {
    for (let piece = snapshot; piece !== null;) {
      const { baseIndex, offset, size, bytes } = piece;
      yield Buffer.from(bytes);
      const next = offset + bytes.length;
      piece = next < size ? await this.snapshotPiece(baseIndex, next) : null;
    }
    let { index, checksum } = after;
    while (index < last) {
      const startedAt = performance.now();
      const { durableIndex } = this.parts.store;
      const frames = await this.frames(index + 1, last);
      // A checksum is the running CRC of the log up to a record. If a chunk does not continue the previous
      // chunk's checksum, records were replaced between the two reads.
      if (frames.runningBefore !== checksum) throw new Error(`the log changed below record ${index + 1}`);
      index = frames.lastIndex;
      checksum = frames.running;
      yield Buffer.from(frames.bytes.buffer, frames.bytes.byteOffset, frames.bytes.length);
      const isLogIdle = durableIndex === this.parts.store.durableIndex;
      if (isLogIdle) continue;
      await this.pause(Math.min(PAUSE_FACTOR * (performance.now() - startedAt), PAUSE_MS_MAX));
    }
    // No later chunk checks the last chunk, so the store's checksum must show that no truncation has replaced
    // its records.
    if (checksum !== (await this.parts.store.checksumAt(last))) throw new Error(`the log changed below record ${last}`);
    const end = this.positionAt(last, checksum);
    yield encodeEnd({ records: last - after.index, entries: end.seq - after.seq, end });
  }

  /**
   * Reads a piece of the snapshot. Rejects with a `TrimmedError` if a drop has moved the base meanwhile, or
   * if an erasure was committed.
   */
  private async snapshotPiece(baseIndex: number, offset: number): Promise<SnapshotPiece> {
    const { store } = this.parts;
    const piece = await store.readSnapshot(baseIndex, offset);
    if (piece === null) throw new TrimmedError(baseIndex, store.baseIndex);
    return piece;
  }

  private frames(from: number, to: number): Promise<FrameBytes> {
    const limits = { to, maxBytes: CHUNK_BYTES, maxRecords: CHUNK_RECORDS };
    return this.parts.store.readFrames(from, limits).catch((error: unknown) => {
      if (error instanceof StorageError && error.code === 'damaged') this.parts.restart(error);
      throw error;
    });
  }

  /** Returns the position of a record. A caller that does not use the checksum omits it. */
  private positionAt(index: number, checksum = 0): BackupPosition {
    const { outline } = this.parts.view;
    return {
      index,
      seq: outline.seqAt(index),
      epoch: outline.epochAt(index) ?? 0,
      reign: outline.reignAt(index),
      checksum,
    };
  }
}

/** Returns the fields of a header that describe the log's last restore. */
function originOf({ restoredAt, formerLogs, isErasedInRestore }: OutlineView): Origin {
  return {
    ...(restoredAt !== null && { restoredAt }),
    ...(formerLogs.length > 0 && { formerLogs: formerLogs.slice(-FORMER_LOGS_MAX) }),
    ...(isErasedInRestore && { erasedInRestore: true }),
  };
}
