/**
 * Builds a secondary's messages to the master: that it is up (`join`, `heartbeat`), up to which index it
 * holds the log (`ack`), and which records it lacks (`fetch`). Any of them may be lost. Acks are cumulative,
 * a heartbeat also counts as an ack, and an unanswered fetch is repeated.
 */
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import { type ErasureReport, endFields, type MessageOf, type Sender, type WireMessage } from '#protocol/wire/messages';
import type { SecondaryEffect } from './events';

/** The state that a reporter reads. */
interface ReporterParts {
  readonly self: Voter;
  /** The store is in memory, and ends with the process. */
  readonly inMemory: boolean;
  readonly log: ReplicaLog;
  /** The current epoch, reign and log, which every message names. */
  readonly following: { readonly sender: Sender };
  /**
   * `queue` is the master's queue, or null for the queue that serves as the lock. `needsReserve` is true if
   * the master needs this node to store entries although its disk is full.
   */
  readonly master: { readonly queue: string | null; readonly needsReserve?: boolean };
  /** This node may become the master. */
  readonly promotable: boolean;
}

/** The methods add their messages to `out`. Times are in milliseconds of the monotonic clock. */
export class Reporter {
  /** This node's HTTP address, or '' until it listens. */
  httpUrl = '';
  /** Whether the store has space for entries. A node with a full disk does not offer to lead. */
  hasSpace = true;
  erasure: ErasureReport = { finishedIndex: 0 };
  /** The name of the current or last session with the broker. It is undefined before the first one. */
  private session: string | undefined;
  /** The queue that the last join went to. */
  private joinedQueue: string | null = null;
  private nextHeartbeatAt = 0;
  private nextFenceAt = 0;
  private nextMissingAt = 0;

  constructor(
    private readonly parts: ReporterParts,
    private readonly intervalMs: number,
  ) {}

  /** The capabilities that a vote reports. Joins and heartbeats report these and more (`allAbilities`). */
  get voteAbilities(): Pick<MessageOf<'vote'>, 'canLead'> {
    return this.parts.promotable && this.hasSpace ? { canLead: true } : {};
  }

  private get allAbilities(): Pick<MessageOf<'heartbeat'>, 'canLead' | 'knowsTrims' | 'storeKind' | 'erasure'> {
    // `knowsTrims` says that this node can follow a trimmed log. That may take a snapshot, which a memory
    // store cannot install.
    const ofStore = this.parts.inMemory ? ({ storeKind: 'memory' } as const) : ({ knowsTrims: true } as const);
    return { ...ofStore, ...this.voteAbilities, erasure: this.erasure };
  }

  /**
   * Names the session that begins now by the reading of the monotonic clock, which has fractions of a
   * microsecond. A virtual machine that resumes from a snapshot would repeat the values of a counter or of a
   * random generator, but it does not reconnect at the very same reading.
   */
  beginSession(now: number): void {
    this.session = String(now);
  }

  isInSession(session: string): boolean {
    return session === this.session;
  }

  /** Makes a heartbeat due at the next tick, because the master should learn of a change soon. */
  hurry(): void {
    this.nextHeartbeatAt = 0;
  }

  /** Returns true once per heartbeat interval. A call that returns true starts the next interval. */
  isHeartbeatDue(now: number): boolean {
    if (now < this.nextHeartbeatAt) return false;
    this.nextHeartbeatAt = now + this.intervalMs;
    return true;
  }

  /**
   * Returns true, at most once per interval, if this node may fence the sender of a stale message by replying
   * with the current epoch.
   */
  isFenceDue(now: number): boolean {
    if (now < this.nextFenceAt) return false;
    this.nextFenceAt = now + this.intervalMs;
    return true;
  }

  /**
   * Returns true, at most once per interval, if a missing entries queue may be reported with a join. The
   * master's answer makes this node look for the queue again. Without the limit, the two would spin while the
   * broker refuses to declare the queue.
   */
  claimMissingQueueReport(now: number): boolean {
    if (now < this.nextMissingAt) return false;
    this.nextMissingAt = now + this.intervalMs;
    return true;
  }

  /**
   * Sends a join, which describes this node's store and the end of its log, and replaces the next heartbeat.
   * A node joins after it connects, and keeps joining while it knows no master.
   * @param ended an earlier session that the master has taken for the current one
   */
  join(now: number, out: SecondaryEffect[], to: string | null = this.parts.master.queue, ended?: string): void {
    this.joinedQueue = to;
    this.nextHeartbeatAt = now + this.intervalMs;
    const { following, self, log, inMemory } = this.parts;
    const { outline } = log;
    const storeKind = inMemory ? 'memory' : 'disk';
    const end = endFields(outline.last, outline.lastSeq);
    const { httpUrl, session } = this;
    const facts = { httpUrl, ...this.allAbilities, storeKind, ...(ended !== undefined && { ended }) } as const;
    out.push({ do: 'send', to, message: { type: 'join', ...following.sender, ...self, session, ...end, ...facts } });
  }

  /**
   * Joins again if the master's queue has changed since the last join. The master detects a rolled-back store
   * by a join that reports less than the store has acked, and the last join may not have reached it. A master
   * of 0.10.0 also checks only the joins that arrive in the same queue as the acks.
   */
  joinIfMoved(now: number, out: SecondaryEffect[]): void {
    if (this.joinedQueue !== this.parts.master.queue) this.join(now, out);
  }

  /**
   * @param index the index up to which the log is durable and matches the master's, or 0 if that is unknown
   * @param differsAt the first seq that differs from the master's, 0 during the search for it, or null if
   * none does
   */
  heartbeat(
    index: number,
    differsAt: number | null,
    out: SecondaryEffect[],
    to: string | null = this.parts.master.queue,
  ): void {
    const { log } = this.parts;
    const checksum = log.checksumAt(index);
    const knownChecksum = checksum !== null ? { checksum } : {};
    const comparison = differsAt !== null ? { differsAt } : knownChecksum;
    const { purgedSeq: purged } = log.drops;
    const isFull = !this.hasSpace;
    // The master can free full disks with a trim, for which it needs the commit index. A new master may not
    // know that index yet, so this node reports its own.
    const commit = isFull || this.parts.master.needsReserve ? { commit: log.advertisedCommit } : {};
    // No entry below the seq `purged` is left on this disk. The value 1 means that nothing is purged.
    const disk = { ...(isFull && { full: true as const }), ...commit, ...(purged > 1 && { purged }) };
    const facts = { httpUrl: this.httpUrl, ...comparison, ...disk, ...this.allAbilities };
    out.push({ do: 'send', to, message: { type: 'heartbeat', ...this.position(index), ...facts } });
  }

  /** Reports that the log is durable, and matches the master's, up to `index`. */
  ack(index: number, out: SecondaryEffect[]): void {
    this.send({ type: 'ack', ...this.position(index) }, out);
  }

  /** Confirms a read round with an ack: this node still follows the announced epoch. */
  confirm(round: number, index: number, out: SecondaryEffect[]): void {
    this.send({ type: 'ack', ...this.position(index), round }, out);
  }

  /**
   * Asks for the records from index `from` on. `lastEpoch` and `lastReign` identify the record before them.
   * With `probe`, it asks for an answer without records. That answer takes the same route as records, so it
   * normally arrives after any that are under way.
   */
  fetch(
    range: Pick<MessageOf<'fetch'>, 'from' | 'lastEpoch' | 'lastReign' | 'limit' | 'probe'>,
    out: SecondaryEffect[],
  ): void {
    const { following, self } = this.parts;
    this.send({ type: 'fetch', ...following.sender, node: self.node, ...range }, out);
  }

  /** Tells the master that this node is shutting down. */
  leave(out: SecondaryEffect[]): void {
    const { following, self } = this.parts;
    this.send({ type: 'leave', ...following.sender, node: self.node, session: this.session }, out);
  }

  private send(message: WireMessage, out: SecondaryEffect[]): void {
    out.push({ do: 'send', to: this.parts.master.queue, message });
  }

  private position(index: number): Omit<MessageOf<'ack'>, 'type'> {
    const { session } = this;
    const { following, self } = this.parts;
    const { epoch, reign, log } = following.sender;
    // The fields are copied one by one, because acks are the most frequent messages and spreads are slow.
    return {
      epoch,
      reign,
      log,
      node: self.node,
      store: self.store,
      session,
      index,
      applied: this.parts.log.durableSeq,
    };
  }
}
