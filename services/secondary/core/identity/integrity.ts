/**
 * Tracks whether a secondary's log has turned out to differ from the master's, and finds out where. Raft's
 * log matching compares only epochs and indexes, which a faulty disk or a bug can leave intact. So
 * replication.ts also compares running checksums, and calls `becomeDiffering` on a mismatch. It does the same
 * if the master lacks a record that is committed here.
 *
 *     agreeing ──`becomeDiffering`──▶ searching (divergence-search.ts) ──▶ found
 *
 * From then on the node appends nothing. It finds the first record that differs by a binary search, and
 * reports its seq. Each step compares this node's running checksum at one index (*ours*) with the master's
 * (*theirs*). The machine never returns to `agreeing`: the remedy is a restart with a repaired or empty
 * store.
 */
import type { OutlineView } from '#protocol/log/outline';
import type { ReplicaLog } from '#protocol/log/replica-log';
import { trace } from '#protocol/trace';
import type { MessageOf, Sender } from '#protocol/wire/messages';
import type { SecondaryEffect } from '../events';
import { DivergenceSearch } from './divergence-search';

/** The state that the search reads. */
interface IntegrityParts {
  /** This node's id. */
  readonly node: string;
  readonly outline: OutlineView;
  readonly log: Pick<ReplicaLog, 'baseIndex'>;
  /** `sender` holds the epoch, reign and log that this node follows, which every fetch must name. */
  readonly following: { readonly sender: Sender };
}

/** Times are in milliseconds of the monotonic clock. */
export class Integrity {
  /** The search for the first record that differs, or null while no difference is known. */
  private search: DivergenceSearch | null = null;
  private isReported = false;
  private nextRetryAt = 0;

  /** @param retryMs the time after which an unanswered request for a checksum is repeated */
  constructor(
    private readonly parts: IntegrityParts,
    private readonly retryMs: number,
  ) {}

  /** Whether no difference from the master's log has been found. */
  get agrees(): boolean {
    return this.search === null;
  }

  /**
   * The seq of the first entry that differs from the master's. It is 0 during the search, and null while the
   * logs agree. If only control records at the end differ, it is above the last entry.
   */
  get differsAt(): number | null {
    if (this.search === null) return null;
    return this.search.found === null ? 0 : this.parts.outline.seqAt(this.search.found - 1) + 1;
  }

  /** Starts the search, given that the logs differ at or before `headIndex`. */
  becomeDiffering(now: number, headIndex: number, out: SecondaryEffect[]): void {
    this.search = new DivergenceSearch(headIndex);
    out.push(trace('error', 'log.differs', { headIndex }));
    this.proceed(now, out);
  }

  /** Records this node's checksum at an index, which the store has looked up. */
  recordOurs(
    now: number,
    { index, checksum }: { readonly index: number; readonly checksum: number },
    out: SecondaryEffect[],
  ): void {
    this.search?.recordOurs(index, checksum);
    this.proceed(now, out);
  }

  /** Records the master's checksum from its answer to a fetch. An answer without a checksum is ignored. */
  recordTheirs(now: number, { prevIndex, prevChecksum }: MessageOf<'entries'>, out: SecondaryEffect[]): void {
    if (prevChecksum === undefined) return;
    this.search?.recordTheirs(prevIndex, prevChecksum);
    this.proceed(now, out);
  }

  /**
   * Handles the answer that the master lacks a record that was asked for. The answer may be late, and does
   * not say which fetch it belongs to. So only its own content is used: the logs share no record after the
   * point at which they diverge.
   */
  recordDiverged(now: number, ends: MessageOf<'diverged'>, out: SecondaryEffect[]): void {
    this.search?.recordMissing(this.parts.outline.truncationIndexFor(ends) + 1);
    this.proceed(now, out);
  }

  /** Records that the master has no checksums up to `index`, because of a trim or an erasure. */
  recordTrimmed(index: number): void {
    this.search?.recordUnknown(index);
  }

  /** Repeats a request for checksums that was not answered in time. */
  tick(now: number, out: SecondaryEffect[]): void {
    if (now >= this.nextRetryAt) this.proceed(now, out);
  }

  /** Asks for the checksums that the search needs next, or reports what it has found. */
  private proceed(now: number, out: SecondaryEffect[]): void {
    if (this.search === null) return;
    const { outline, log, following, node } = this.parts;
    // This node has dropped the records up to its base, so the search must skip them. It also skips the
    // private checksums before the newest erase record.
    this.search.recordUnknown(Math.max(log.baseIndex, outline.erasureAt() - 1));
    const { asking: index, found } = this.search;
    if (found !== null && !this.isReported) {
      this.isReported = true;
      const facts = { seq: this.differsAt, index: found, epoch: following.sender.epoch };
      out.push(trace('error', 'log.difference-found', facts));
    }
    if (index === null) return;
    this.nextRetryAt = now + this.retryMs;
    if (this.search.needsOurs) out.push({ do: 'lookUpChecksum', index });
    // The master's answer to a fetch carries the checksum before the first requested record. So the fetch
    // begins at `index + 1`. It is sent with `to: null`, which addresses the master.
    const range = {
      from: index + 1,
      lastEpoch: outline.epochAt(index) ?? 0,
      lastReign: outline.reignAt(index),
      limit: 1,
      withChecksum: true,
    } as const;
    out.push({ do: 'send', to: null, message: { type: 'fetch', ...following.sender, node, ...range } });
  }
}
