/**
 * Tracks a master's connection to the broker (its *session*) and its lock, as the driver last reported them.
 *
 *     down ──the lock is free──▶ up ──the connection is lost, or the lock is released──▶ down
 *       └────another process has it────▶ locked out ──the lock is free──▶ up
 *
 * The lock is an exclusive queue. It only avoids contested elections, while safety comes from epochs and
 * votes. A promotable node also has a *control connection*, which needs no lock and carries all wire messages
 * except batches.
 */
import type { Identity } from '#protocol/identity';

/** The master that was heard to lead while this node is locked out. */
export interface LockOwner {
  readonly node: string;
  /** The URL of that master's HTTP API. */
  readonly httpUrl: string;
  /** The log that this other master leads, or null if its messages name none. */
  readonly log: Identity | null;
  /** True if every node of that log is promotable. Otherwise the nodes have fixed roles. */
  readonly isAllPromotable?: true | undefined;
  /** True unless that master is of 0.10.0, under which a query is not linearizable by default. */
  readonly answersReads?: true | undefined;
}

export class BrokerLink {
  /** The number of times that this process has taken the lock, each time on a new connection. */
  locksTaken = 0;
  /**
   * The counter for batch ids. All leaderships share it, because the confirm of a batch can arrive after the
   * leadership that published the batch has ended.
   */
  readonly batchIds = { next: 1 };
  /** The session is open, either with the lock or locked out. */
  private isUp = false;
  private isControlUp = false;
  private isLockedOut = false;
  private isBlocked = false;
  private lastOwner: LockOwner | null = null;
  private rivalHeard = false;
  private released = false;
  private troubleReason: string | null = null;

  get connected(): boolean {
    return this.isUp || this.isControlUp;
  }

  /**
   * Whether the control connection is available for campaigning or leading without the lock. A node releases
   * the lock so that another node can lead. So the value is false from a release until this node takes the
   * lock again, even if the connection stays up.
   */
  get hasControl(): boolean {
    return this.isControlUp && !this.released;
  }

  get lockedOut(): boolean {
    return this.isLockedOut;
  }

  /** Whether the broker blocks publishers, because its memory or disk alarm is on. */
  get blocked(): boolean {
    return this.isBlocked;
  }

  /**
   * The broker's reason for giving this node no session, or null if there is a session or no known reason.
   */
  get trouble(): string | null {
    return this.troubleReason;
  }

  get hasLock(): boolean {
    return this.isUp && !this.isLockedOut;
  }

  /** The master that was last heard while this node was locked out, or null if none was heard. */
  get owner(): LockOwner | null {
    return this.lastOwner;
  }

  /** Whether this node is locked out, and has heard another node campaign or lead. */
  get hasRival(): boolean {
    return this.isLockedOut && this.rivalHeard;
  }

  /** Whether this node has released the lock, and has not taken it again. */
  get hasReleased(): boolean {
    return this.released;
  }

  /** Records that this node has taken the lock. */
  becomeUp(): void {
    this.locksTaken += 1;
    this.isUp = true;
    this.isLockedOut = false;
    this.lastOwner = null;
    this.rivalHeard = false;
    this.released = false;
  }

  becomeLockedOut(): void {
    this.isUp = true;
    this.isLockedOut = true;
  }

  becomeDown(): void {
    this.isUp = false;
    // On a promotable node, the control connection reports the broker's alarm. The flag therefore stays valid
    // while that connection is up.
    if (!this.isControlUp) this.isBlocked = false;
  }

  setControl(isUp: boolean): void {
    this.isControlUp = isUp;
  }

  /** Records that this node releases the lock. The driver later reports `up` or `locked`. */
  giveUpLock(): void {
    this.isUp = false;
    this.released = true;
  }

  setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
  }

  setTrouble(reason: string | null): void {
    this.troubleReason = reason;
  }

  recordOwner(holder: LockOwner): void {
    this.lastOwner = holder;
    this.rivalHeard = true;
  }

  /** Records that another node has requested votes while this node is locked out. */
  recordRival(): void {
    this.rivalHeard = true;
  }
}
