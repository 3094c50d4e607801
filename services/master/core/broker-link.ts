/**
 * Keeps the state of the connection to the broker and of the lock, as the driver last reported it.
 *
 *     down ──the lock is free──▶ up ──the connection is lost, the lock is released──▶ down
 *       └────another process has it────▶ locked out ──the lock is free──▶ up
 *
 * The lock avoids contested elections. Safety comes from epochs and votes. A promotable node also has
 * a control connection, which needs no lock.
 */
import type { Identity } from '#protocol/identity';

/** A master that leads while this one does not. */
export interface LockOwner {
  readonly node: string;
  /** URL of its HTTP adapter. */
  readonly httpUrl: string;
  /** The log in which that master leads; null: its messages do not name one. */
  readonly log: Identity | null;
  /** True if any node of that log may lead. Otherwise only its masters may. */
  readonly isAllPromotable?: true | undefined;
}

/** The link of one master to the broker. */
export class BrokerLink {
  /** Times that this process has taken the lock, each on another connection. */
  locksTaken = 0;
  /** Numbers the batches. A confirm can outlive the leader that published its batch. */
  readonly batchIds = { next: 1 };
  private isUp = false;
  private isControlUp = false;
  private isLockedOut = false;
  private isBlocked = false;
  private heard: LockOwner | null = null;
  private rivalHeard = false;
  private released = false;
  private why: string | null = null;

  get connected(): boolean {
    return this.isUp || this.isControlUp;
  }

  /** Wire messages can be exchanged without the lock. */
  get hasControl(): boolean {
    return this.isControlUp && !this.released;
  }

  get lockedOut(): boolean {
    return this.isLockedOut;
  }

  /** The broker blocks publishers: its memory or disk alarm is on. */
  get blocked(): boolean {
    return this.isBlocked;
  }

  /** Why there is no session, in the broker's words; null: there is one, or nothing was said. */
  get trouble(): string | null {
    return this.why;
  }

  get hasLock(): boolean {
    return this.isUp && !this.isLockedOut;
  }

  /** The master that has the lock instead, as last heard; null: none was heard. */
  get owner(): LockOwner | null {
    return this.heard;
  }

  /** Another process has the lock and stands for election, or leads. */
  get hasRival(): boolean {
    return this.isLockedOut && this.rivalHeard;
  }

  /** This node has released the lock, and has not taken it again. */
  get hasReleased(): boolean {
    return this.released;
  }

  becomeUp(): void {
    this.locksTaken += 1;
    this.isUp = true;
    this.isLockedOut = false;
    this.heard = null;
    this.rivalHeard = false;
    this.released = false;
  }

  becomeLockedOut(): void {
    this.isUp = true;
    this.isLockedOut = true;
  }

  becomeDown(): void {
    this.isUp = false;
    if (!this.isControlUp) this.isBlocked = false;
  }

  setControl(isUp: boolean): void {
    this.isControlUp = isUp;
  }

  /** Releases the lock. The driver later reports `up` or `locked`. */
  giveUpLock(): void {
    this.isUp = false;
    this.released = true;
  }

  setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
  }

  setTrouble(reason: string | null): void {
    this.why = reason;
  }

  recordOwner(holder: LockOwner): void {
    this.heard = holder;
    this.rivalHeard = true;
  }

  /** A node requests votes, or announces an epoch, while another process has the lock. */
  recordRival(): void {
    this.rivalHeard = true;
  }
}
