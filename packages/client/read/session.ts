/**
 * Implements `session()`, which reads its own writes at any node. A session remembers the entries that it has
 * appended and the furthest entry that it has read. Each read waits until the node shows those very entries.
 */
import type { Entry, Receipt } from '../answers';
import type { AppendOptions } from '../append/pending-append';
import { isRefusal } from '../errors';
import { type EntryRef, furthest, hasIdentity, type Position } from '../position';
import { onAbandon } from './abandon';
import type { GetOptions } from './get';
import type { ReadOptions } from './read';

/**
 * The default `timeoutMs` of a read. A lagging node needs milliseconds to catch up, but one that was down
 * needs longer.
 */
const TIMEOUT_MS = 10_000;
/**
 * A node checks up to 32 positions in a request. A read needs three of them for `lastRead`, `floor` and
 * `minSeq`.
 */
const WRITES_MAX = 29;

/** The methods of the client that a session uses. */
interface SessionClient {
  append(message: string, options?: AppendOptions): Promise<Receipt>;
  read(options: ReadOptions, required: readonly Position[]): AsyncGenerator<Entry, void>;
  positionOf(ref: EntryRef): Position;
}

/**
 * Appends and reads that never go back in time. Each read shows at least what this session has appended or
 * read before, whichever node answers.
 *
 * A failover can discard an uncommitted entry. If the session had only read that entry, one read fails with
 * `other-history`. If the session had appended it, every read fails until the session's next append.
 */
export class Session {
  /**
   * The last write of each epoch. A write of a later epoch does not imply that the earlier writes have
   * survived.
   */
  private writes: readonly Position[] = [];
  /** The writes whose loss a read has reported. The next append removes them from `writes`. */
  private lost: readonly Position[] = [];
  private lastRead: Position = { seq: 0 };
  /** The highest seq that `saw` was given without an epoch or id. */
  private floor = 0;

  constructor(private readonly client: SessionClient) {}

  /**
   * The furthest entry that the session has seen, or seq 0. Pass it to another session's `saw()` to continue
   * there.
   */
  get position(): Position {
    return furthest(this.required);
  }

  /** The seq of `position`. */
  get seq(): number {
    return this.position.seq;
  }

  /** Makes later reads wait for this entry, as if the session had appended it. */
  saw(entry: EntryRef): void {
    const position = this.client.positionOf(entry);
    if (!hasIdentity(position)) this.floor = Math.max(this.floor, position.seq);
    else if (!this.writes.some((write) => implies(write, position)))
      this.writes = [...this.writes.filter((write) => !implies(position, write)), position].slice(-WRITES_MAX);
  }

  /** Appends a message as the client's `append()` does. Later reads of this session show the entry. */
  async append(message: string, options?: AppendOptions): Promise<Receipt> {
    const receipt = await this.client.append(message, options);
    this.forget(this.lost);
    this.saw(receipt);
    return receipt;
  }

  /**
   * Reads as the client's `read()` does, once a node shows everything that the session has seen, and `minSeq`
   * if it is given. The read needs no master. `timeoutMs` defaults to 10,000.
   * @throws TimeoutError if no node shows those entries in time
   * @throws RefusedError `other-history` if a failover has discarded one of them
   */
  read(options: ReadOptions = {}): AsyncGenerator<Entry, void> {
    let source: AsyncGenerator<Entry, void> | undefined;
    const entries = this.entriesOf(options, (...asked) => {
      source = this.client.read(...asked);
      return source;
    });
    // A generator queues `return()` behind a pending `next()`. If the caller stops iterating while the read
    // waits for a node, the client's read must therefore be ended directly.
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
      // The session sends its furthest entry as `minSeq`. If that entry was trimmed, a node refuses an
      // ascending read that names no start. The read is then repeated from the first retained entry.
      const isFromFirst =
        (options.from ?? options.fromTime ?? options.stream) === undefined && options.order !== 'desc';
      if (hasBegun || !isFromFirst || !isRefusal(error, 'trimmed')) throw error;
      yield* this.entriesOf({ ...options, from: Number(error.problem.first) }, read);
    }
  }

  /**
   * Returns the entry with this seq or of this receipt, or null if there is none. Like `read()`, it first
   * waits until a node shows everything that the session has seen.
   */
  async get(entry: EntryRef, options: GetOptions = {}): Promise<Entry | null> {
    const from = this.client.positionOf(entry).seq;
    // Seq 0 is the receipt of an empty bulk append, which has no entry.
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
    // If two writes have the same seq, the earlier write is the lost one.
    const write = writes.find((each) => each.seq === seq);
    if (write !== undefined) this.lost = [write];
    // A log that has lost the entry at `seq` has lost the later entries too, so reads stop requiring
    // `lastRead`.
    if (this.lastRead.seq >= seq) this.lastRead = { seq: 0 };
  }
}

/**
 * Returns whether every log that holds `later` also holds `earlier`, because one master wrote both in this
 * order.
 */
function implies(later: Position, earlier: Position): boolean {
  if (later.seq === earlier.seq && later.id !== earlier.id) return false;
  return later.epoch !== undefined && later.epoch === earlier.epoch && later.seq >= earlier.seq;
}
