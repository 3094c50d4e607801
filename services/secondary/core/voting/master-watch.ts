/**
 * Keeps what the leader announced last, and whether this node has reached it. A node has reached the master
 * when it has applied, since it connected, everything that the first announcement named. It stays so when it
 * falls behind later.
 */
import type { Voter } from '#protocol/record';
import { includesVoter } from '#protocol/voters';
import type { MessageOf } from '#protocol/wire/messages';

interface Announcement {
  readonly at: number;
  readonly node: string;
  readonly head: number;
  readonly headIndex: number;
  readonly commit: number;
  readonly httpUrl: string;
  readonly useReserve: boolean;
}

/** Announcements missed before the master counts as having been away. */
const SILENT_INTERVALS = 3;

/** Times are milliseconds of the monotonic clock. The public fields change by the methods only. */
export class MasterWatch {
  /** Whether this node has reached the head first announced after connecting. */
  isReached = false;
  /** The queue for messages to the master or candidate; null: the one under the lock's name. */
  queue: string | null = null;
  /** The last announcement in the epoch followed; null: none. */
  private last: Announcement | null = null;
  /** The seq to be reached; null until the first announcement after connecting. */
  private target: number | null = null;
  /** The index to be reached as well, since configurations have no seq. */
  private targetIndex = 0;
  private removed: readonly string[] = [];
  /** As last announced; null: the master does not tie readiness to a vote. */
  private learners: readonly Voter[] | null = [];
  private leader = '';
  private addressedAt = 0;

  constructor(private readonly heartbeatIntervalMs: number) {}

  /** Whether a master has announced itself in the epoch followed (Raft: the leader is known). */
  get isKnown(): boolean {
    return this.last !== null;
  }

  /** The master's head, a seq; 0 while no master is known. */
  get head(): number {
    return this.last?.head ?? 0;
  }

  /** Index of the master's last record; 0 while no master is known. */
  get headIndex(): number {
    return this.last?.headIndex ?? 0;
  }

  /** The master's commit index; 0 while no master is known. */
  get commitIndex(): number {
    return this.last?.commit ?? 0;
  }

  /** The master's HTTP address; null while no master is known. */
  get httpUrl(): string | null {
    return this.last?.httpUrl ?? null;
  }

  /** Whether the master needs this node to store entries although its disk is full. */
  get needsReserve(): boolean {
    return this.last?.useReserve === true;
  }

  /** The last master that announced itself; '' for none. It is kept when its epoch is over. */
  get lastLeader(): string {
    return this.leader;
  }

  /** A vote request or an announcement of the epoch followed, or of a later one, wants answers in `queue`. */
  recordAddress(at: number, queue: string | null): void {
    this.queue = queue;
    this.addressedAt = at;
  }

  /** Falls back to the lock's name once the sender is silent: a new holder of the lock listens there. */
  expireAddress(now: number): void {
    if (now - this.addressedAt > SILENT_INTERVALS * this.heartbeatIntervalMs) this.queue = null;
  }

  /** Whether an operator has removed the node from the log, as last announced. */
  hasRemoved(node: string): boolean {
    return this.removed.includes(node);
  }

  /** Whether the store may report ready without a vote, as last announced. */
  isLearner(self: Voter): boolean {
    return this.learners === null || includesVoter(this.learners, self);
  }

  /** Whether some intervals have passed without an announcement, or no master is known. */
  isSilent(now: number): boolean {
    return this.last === null || now - this.last.at > SILENT_INTERVALS * this.heartbeatIntervalMs;
  }

  /** An announcement in the epoch followed. */
  record(at: number, message: MessageOf<'announce'>): void {
    const { node, head, headIndex, commit, httpUrl, removed, learners, useReserve } = message;
    this.last = { at, node, head, headIndex, commit, httpUrl, useReserve: useReserve === true };
    this.leader = node;
    this.removed = removed;
    this.learners = learners ?? null;
    this.target ??= head;
  }

  /** After a re-admission, the log may still name this node a voter, so it must catch up to be ready. */
  reachAgain(): void {
    this.isReached = false;
    this.targetIndex = this.last?.headIndex ?? 0;
  }

  /** @returns true when the node reaches the master by the seq that it has applied now */
  reaches(applied: number, index = 0): boolean {
    if (this.isReached || this.target === null || applied < this.target || index < this.targetIndex) return false;
    this.isReached = true;
    return true;
  }

  /** Another epoch is followed: the head that was announced may have been truncated with its epoch. */
  forget(): void {
    this.last = null;
    this.target = null;
    this.targetIndex = 0;
  }

  /** The connection is lost. */
  disconnect(): void {
    this.forget();
    this.isReached = false;
  }
}
