/**
 * A session reads its own writes at any node: it remembers the entries that it has appended and
 * read last, and each read waits until the node shows those very entries.
 *
 * An entry that is not committed can be lost with its master. Reads then fail with `other-history`:
 * once if the session had only read the entry, and until its next append if it had written it.
 */
import type { Entry, Receipt } from '../answers';
import type { AppendOptions } from '../append/pending-append';
import { isRefusal } from '../errors';
import { type EntryRef, furthest, hasIdentity, type Position } from '../position';
import type { CallOptions } from '../transport/call';
import { onAbandon } from './abandon';
import type { ReadOptions } from './read';

/** A node that lags is late by milliseconds, one that was away by more. */
const TIMEOUT_MS = 10_000;
/** A node checks 32 positions in a request, and a read adds up to three. */
const WRITES_MAX = 29;

/** What a session uses of its client. */
interface SessionClient {
  append(message: string, options?: AppendOptions): Promise<Receipt>;
  read(options: ReadOptions, required: readonly Position[]): AsyncGenerator<Entry, void>;
  positionOf(ref: EntryRef): Position;
}

export class Session {
  /** The last write of each epoch: one of a later epoch does not imply that the others survived. */
  private writes: readonly Position[] = [];
  /** The writes whose loss a read has reported. */
  private lost: readonly Position[] = [];
  private lastRead: Position = { seq: 0 };
  /** Highest seq that `saw` was given without an identity. */
  private floor = 0;

  constructor(private readonly client: SessionClient) {}

  /** The furthest entry that was appended or read. Hand it to another session with `saw`. */
  get position(): Position {
    return furthest(this.required);
  }

  /** The seq of `position`. */
  get seq(): number {
    return this.position.seq;
  }

  /** Makes later reads show this entry, as if the session had appended it. */
  saw(entry: EntryRef): void {
    const position = this.client.positionOf(entry);
    if (!hasIdentity(position)) this.floor = Math.max(this.floor, position.seq);
    else if (!this.writes.some((write) => implies(write, position)))
      this.writes = [...this.writes.filter((write) => !implies(position, write)), position].slice(-WRITES_MAX);
  }

  async append(message: string, options?: AppendOptions): Promise<Receipt> {
    const receipt = await this.client.append(message, options);
    this.forget(this.lost);
    this.saw(receipt);
    return receipt;
  }

  /**
   * A `minSeq` above what the session has seen is waited for as well.
   * @throws TimeoutError when no node shows that much in time
   */
  read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    let source: AsyncGenerator<Entry, void> | undefined;
    const entries = this.entriesOf(options, (...asked) => {
      source = this.client.read(...asked);
      return source;
    });
    return onAbandon(entries, () => source?.return());
  }

  private async *entriesOf(options: ReadOptions, read: SessionClient['read']): AsyncGenerator<Entry, void> {
    const { writes, required } = this;
    const { timeoutMs = TIMEOUT_MS } = options;
    let hasBegun = false;
    try {
      for await (const entry of read({ ...options, timeoutMs }, required)) {
        // One log holds all these writes, so from now on the furthest implies the others.
        if (!hasBegun) this.forget(writes.filter((write) => write !== furthest(writes)));
        hasBegun = true;
        if (entry.seq > this.lastRead.seq) this.lastRead = this.client.positionOf(entry);
        yield entry;
      }
    } catch (error) {
      if (isRefusal(error, 'other-history')) this.recordLoss(Number(error.problem.seq), writes);
      // The entry that the session has seen last was trimmed: start at the first one that is kept.
      const isFromFirst =
        (options.from ?? options.fromTime ?? options.stream) === undefined && options.order !== 'desc';
      if (hasBegun || !isFromFirst || !isRefusal(error, 'trimmed')) throw error;
      yield* this.entriesOf({ ...options, from: Number(error.problem.first) }, read);
    }
  }

  /** The entry with this seq, or that of a receipt; null when there is none. */
  async get(entry: EntryRef, options: CallOptions = {}): Promise<Entry | null> {
    const from = this.client.positionOf(entry).seq;
    // The receipt of an empty bulk append.
    if (from === 0 && typeof entry === 'object') return null;
    const minSeq = typeof entry === 'object' ? entry : undefined;
    for await (const found of this.read({ ...options, from, limit: 1, minSeq })) return found;
    return null;
  }

  private get required(): readonly Position[] {
    return [...this.writes, this.lastRead, { seq: this.floor }];
  }

  private forget(writes: readonly Position[]): void {
    this.writes = this.writes.filter((write) => !writes.includes(write));
  }

  private recordLoss(seq: number, writes: readonly Position[]): void {
    // Of two writes with one seq, the earlier one is lost.
    const write = writes.find((each) => each.seq === seq);
    if (write !== undefined) this.lost = [write];
    if (this.lastRead.seq >= seq) this.lastRead = { seq: 0 };
  }
}

/** Whether every log that holds `later` holds `earlier`: one master wrote both, in this order. */
function implies(later: Position, earlier: Position): boolean {
  if (later.seq === earlier.seq && later.id !== earlier.id) return false;
  return later.epoch !== undefined && later.epoch === earlier.epoch && later.seq >= earlier.seq;
}
