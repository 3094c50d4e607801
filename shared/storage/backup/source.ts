/**
 * Makes backups of a node's log while it runs: the records up to the commit index of the moment in
 * which a backup is asked for. Committed records never change, so appends and other backups go on
 * beside it. In memory is one chunk at a time.
 *
 * A log that has lost its beginning is copied from its base on, behind a snapshot of the records before.
 * The node keeps trimmed records for a while as long as a backup reads the store. When they are dropped
 * before they are copied, the backup ends, and says so in its end.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { trimmedRange } from '#protocol/bookkeeping';
import type { OutlineView } from '#protocol/log/outline';
import { type FrameBytes, type LogStore, type SnapshotPiece, StorageError, TrimmedError } from '../log-store';
import { repairingFault } from '../storage-fault';
import { type BackupPosition, encodeEnd, encodeHeader } from './format';

/** Bytes of records in a chunk, and the number at which it is closed. */
export const CHUNK_BYTES = 256 * 1024;
const CHUNK_RECORDS = 16_384;
/**
 * While the log grows, a backup takes a twentieth of the time that it could: after each chunk it waits, so
 * that appends go first. The bound is for a client that is slow by itself.
 */
const PAUSE_SHARE = 19;
const PAUSE_MS_MAX = 50;

interface SourceParts {
  readonly store: LogStore;
  /** Read when a backup begins. */
  readonly view: {
    readonly outline: OutlineView;
    /** Index up to which records are known to be committed, and are durable here. */
    readonly commitIndex: number;
    /** Seq of the first entry that readers see. Left out: the records say it. */
    readonly firstVisible?: number;
    readonly lastInput?: number;
  };
  readonly settings: { readonly nodeId: string; readonly logName: string };
  /** Called when a record is found to be damaged. */
  readonly restart: (error: StorageError) => void;
  /** Replaces the timer; for tests. */
  readonly pause?: (ms: number) => Promise<unknown>;
}

/** Where an increment begins, as who asks for it knows it. */
type Since = Pick<BackupPosition, 'index' | 'epoch' | 'reign'>;

/**
 * `nothing`: no record is known to be committed here yet. `behind`: this log ends before the position at
 * which an increment starts. `parted`: it has another record there, so the backup before is of another
 * history. `trimmed`: the records after that position were dropped.
 */
export type Refusal = { readonly refused: 'nothing' | 'behind' | 'parted' | 'trimmed' };

/** A backup that has begun. */
interface Begun {
  readonly chunks: AsyncGenerator<Buffer>;
  /** About how many bytes will come. */
  readonly bytes: number;
}

interface ChunkParts {
  readonly header: Buffer;
  /** The first piece; null: the backup has no snapshot. */
  readonly snapshot: SnapshotPiece | null;
  readonly after: BackupPosition;
  /** Index of the last record. */
  readonly last: number;
}

/** The log of one node, for backups. */
export class BackupSource {
  /** Backups whose bytes are being taken. */
  private reading = 0;

  private readonly pause: (ms: number) => Promise<unknown>;

  constructor(private readonly parts: SourceParts) {
    this.pause = parts.pause ?? pause;
  }

  /** Does any backup still have to read the store? */
  get isReading(): boolean {
    return this.reading > 0;
  }

  /**
   * Begins a backup. If `asked` is null, the backup has all records. If it is `commit`, the backup has none
   * and serves only for its header. Resolves with the backup's bytes, which reject with a `StorageError`, or
   * with an `Error` when the log was truncated meanwhile.
   */
  async begin(asked: Since | 'commit' | null, now: Date): Promise<Refusal | Begun> {
    const { store } = this.parts;
    const { nodeId: node, logName } = this.parts.settings;
    const { outline, commitIndex: committed, firstVisible = 1, lastInput } = this.parts.view;
    const { identity: log } = outline;
    const { baseIndex } = store;
    if (log === null || committed === 0) return { refused: 'nothing' };
    const since = asked === 'commit' ? this.positionAt(committed, 0) : asked;
    if (since !== null && since.index > store.durableIndex) return { refused: 'behind' };
    if (since !== null && !outline.has(since)) return { refused: 'parted' };
    if (since !== null && since.index < baseIndex) return { refused: 'trimmed' };
    const from = since?.index ?? baseIndex;
    const last = Math.max(committed, from);
    if (store.damage.holes.some((hole) => hole.last > from && hole.next <= last))
      throw repairingFault(store.losses.join('; '));
    const { index, seq, epoch } = this.positionAt(last, 0);
    const first = Math.min(firstVisible, seq + 1);
    const unrecorded = first > outline.firstSeqAt(last) && trimmedRange({ first, lastInput });
    const about = { log, logName, node, madeAt: now.toISOString(), ...unrecorded };
    try {
      const after = this.positionAt(from, await store.checksumAt(from));
      const snapshot = since === null && baseIndex > 0 ? await this.snapshotPiece(baseIndex, 0) : null;
      const snapshotBytes = snapshot?.size ?? 0;
      const positions = { after, ...(snapshot !== null && { snapshotBytes }), last: { index, seq, epoch } };
      const bytes = snapshotBytes + Math.round((store.bytes * (last - from)) / Math.max(last - baseIndex, 1));
      const header = encodeHeader({ ...about, ...positions }, outline.formatAt(last));
      return { chunks: this.chunks({ header, snapshot, after, last }), bytes };
    } catch (error) {
      // The log has another base now.
      if (error instanceof TrimmedError) return this.begin(asked, now);
      throw error;
    }
  }

  private async *chunks(parts: ChunkParts): AsyncGenerator<Buffer> {
    this.reading += 1;
    try {
      yield* this.wholeChunks(parts);
    } catch (error) {
      if (!(error instanceof TrimmedError)) throw error;
      yield encodeEnd({ stopped: 'trimmed' });
    } finally {
      this.reading -= 1;
    }
  }

  private async *wholeChunks({ header, snapshot, after, last }: ChunkParts): AsyncGenerator<Buffer> {
    yield header;
    for (let piece = snapshot; piece !== null; ) {
      const { baseIndex, offset, size, bytes } = piece;
      yield Buffer.from(bytes);
      const next = offset + bytes.length;
      piece = next < size ? await this.snapshotPiece(baseIndex, next) : null;
    }
    let [{ index }, { checksum }] = [after, after];
    while (index < last) {
      const [startedAt, { durableIndex }] = [performance.now(), this.parts.store];
      const frames = await this.frames(index + 1, last);
      if (frames.runningBefore !== checksum) throw new Error(`the log changed below record ${index + 1}`);
      index = frames.lastIndex;
      checksum = frames.running;
      yield Buffer.from(frames.bytes.buffer, frames.bytes.byteOffset, frames.bytes.length);
      if (durableIndex === this.parts.store.durableIndex) continue;
      await this.pause(Math.min(PAUSE_SHARE * (performance.now() - startedAt), PAUSE_MS_MAX));
    }
    // The records that were read may have been replaced since.
    if (checksum !== (await this.parts.store.checksumAt(last))) throw new Error(`the log changed below record ${last}`);
    const end = this.positionAt(last, checksum);
    yield encodeEnd({ records: last - after.index, entries: end.seq - after.seq, end });
  }

  /** Rejects with a `TrimmedError` when the log has another base by now. */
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

  private positionAt(index: number, checksum: number): BackupPosition {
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
