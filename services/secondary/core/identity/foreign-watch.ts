/**
 * Remembers the master or candidate of another log that this secondary has met. While it has met one, the
 * node exchanges no records and keeps all that it holds. It also disconnects, which releases its node id for
 * the rightful owner, and connects again after a pause (`refuseForeign` in secondary.ts).
 *
 *     own log ──`record`: a vote request or an announcement of another log──▶ foreign
 *     foreign ──`clear`: a vote request or an announcement that this node can follow──▶ own log
 */
import type { Identity } from '#protocol/identity';

/** The sender of a vote request or an announcement of another log. */
export interface ForeignMaster {
  readonly node: string;
  /** The sender's log, or null if it names none. */
  readonly log: Identity | null;
}

/** Keeps only the latest foreign master. Other code reads the fields, but only the methods change them. */
export class ForeignWatch {
  /** The latest foreign master, or null if none was heard since `clear`. */
  master: ForeignMaster | null = null;
  /**
   * The time at which `master` was last heard, in milliseconds of the monotonic clock, or null without one.
   */
  heardAt: number | null = null;

  /**
   * Records a message of a foreign master. Returns true if its node or log differs from the previous one's.
   */
  record(now: number, master: ForeignMaster): boolean {
    this.heardAt = now;
    const isNew = this.master?.log !== master.log || this.master?.node !== master.node;
    this.master = master;
    return isNew;
  }

  /** Forgets the foreign master, because a master or candidate that this node can follow was heard. */
  clear(): void {
    this.master = null;
    this.heardAt = null;
  }
}
