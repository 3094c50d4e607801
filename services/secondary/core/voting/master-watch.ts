/**
 * Keeps what the master announced last, where to send messages to it, and whether this secondary has
 * *reached* it. A node has reached the master once it holds every entry up to the head of the first
 * announcement after it connected. Readiness depends on that. The node still counts as having reached the
 * master if it falls behind later.
 */
import type { Identity } from '#protocol/identity';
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
  readonly log: Identity | null;
  readonly useReserve: boolean;
}

/** The number of heartbeat intervals without a message after which the master counts as silent. */
const SILENT_INTERVALS = 3;

/**
 * Times are in milliseconds of the monotonic clock. Other code reads the fields, but only the methods change
 * them.
 */
export class MasterWatch {
  /** Whether this node has reached the head first announced after connecting. */
  isReached = false;
  /** The queue for messages to the master or candidate. Null stands for the lock's queue. */
  queue: string | null = null;
  /** The last announcement in the current epoch, or null if there was none. */
  private last: Announcement | null = null;
  /**
   * The first announcement of this connection and epoch, or null until then. Its `head` or its `headIndex` is
   * to be reached, because `head` may include a group that the master is still syncing and cannot serve.
   */
  private target: Pick<Announcement, 'head' | 'headIndex'> | null = null;
  /**
   * The index that must be reached too after `reachAgain`, and otherwise 0. A seq would not do, because
   * configurations have none.
   */
  private targetIndex = 0;
  private removed: readonly string[] = [];
  /**
   * The members that may report ready without being voters, as last announced. Null means that all may,
   * because the master runs with QUORUM_APPEND=false.
   */
  private learners: readonly Voter[] | null = [];
  private leader = '';
  private isReadAnswered: boolean | null = null;
  private addressedAt = 0;

  constructor(private readonly heartbeatIntervalMs: number) {}

  /** Whether a master has announced itself in the current epoch (Raft: the leader is known). */
  get isKnown(): boolean {
    return this.last !== null;
  }

  /** The master's head, as a seq, or 0 while no master is known. */
  get head(): number {
    return this.last?.head ?? 0;
  }

  /** The index of the master's last record, or 0 while no master is known. */
  get headIndex(): number {
    return this.last?.headIndex ?? 0;
  }

  /** The master's commit index, or 0 while no master is known. */
  get commitIndex(): number {
    return this.last?.commit ?? 0;
  }

  /** The master's HTTP address, or null while no master is known. */
  get httpUrl(): string | null {
    return this.last?.httpUrl ?? null;
  }

  /** The master's log, or null while no master is known. */
  get log(): Identity | null {
    return this.last?.log ?? null;
  }

  /** Whether the master needs this node to store entries although its disk is full. */
  get needsReserve(): boolean {
    return this.last?.useReserve === true;
  }

  /**
   * The name of the last master that announced itself, or '' if none has. It is kept after its epoch has
   * ended.
   */
  get lastLeader(): string {
    return this.leader;
  }

  /** Whether the last master that announced itself confirms the reads of members, or null if none has. */
  get answersReads(): boolean | null {
    return this.isReadAnswered;
  }

  /** Records the reply queue of a vote request or an announcement of the current epoch, or of a later one. */
  recordAddress(at: number, queue: string | null): void {
    this.queue = queue;
    this.addressedAt = at;
  }

  /**
   * Falls back to the lock's queue once the sender is silent, because a new holder of the lock listens there.
   */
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

  /** Returns whether `SILENT_INTERVALS` have passed without an announcement, or no master is known. */
  isSilent(now: number): boolean {
    return this.last === null || now - this.last.at > SILENT_INTERVALS * this.heartbeatIntervalMs;
  }

  /** Records an announcement of the current epoch. */
  record(at: number, message: MessageOf<'announce'>): void {
    const { node, head, headIndex, commit, httpUrl, log, removed, learners, useReserve } = message;
    this.last = { at, node, head, headIndex, commit, httpUrl, log, useReserve: useReserve === true };
    this.leader = node;
    this.isReadAnswered = message.answersReads === true;
    this.removed = removed;
    this.learners = learners ?? null;
    this.target ??= this.last;
  }

  /**
   * Makes the node catch up again when an operator has admitted it after a removal. Its log may still name it
   * as a voter, so it would otherwise be ready at once.
   */
  reachAgain(): void {
    this.isReached = false;
    this.targetIndex = this.last?.headIndex ?? 0;
  }

  /**
   * Sets `isReached` if the node's seq and index have reached their targets. Returns true if it has just been
   * set.
   */
  reaches(applied: number, index = 0): boolean {
    const { target } = this;
    if (this.isReached || target === null || index < this.targetIndex) return false;
    if (applied < target.head && index < target.headIndex) return false;
    this.isReached = true;
    return true;
  }

  /**
   * Forgets the master when a new epoch begins. The head that it announced may be truncated in that epoch.
   */
  forget(): void {
    this.last = null;
    this.target = null;
    this.targetIndex = 0;
  }

  /** Forgets the master when the connection is lost. The node has to reach it again afterwards. */
  disconnect(): void {
    this.forget();
    this.isReached = false;
  }
}
