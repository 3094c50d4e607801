/**
 * Sends a secondary's messages to the master: that it is up, up to which index it holds the log,
 * and which records it lacks. None of them has to arrive: acks are cumulative, a heartbeat is also
 * an ack, and a question that is not answered is repeated.
 */
import type { ReplicaLog } from '#protocol/log/replica-log';
import type { Voter } from '#protocol/record';
import { type MessageOf, type Sender, saidEnd, type WireMessage } from '#protocol/wire/messages';
import type { SecondaryEffect } from './events';

/** What a reporter reads. */
interface ReporterParts {
  readonly self: Voter;
  /** The store ends with the process. */
  readonly inMemory: boolean;
  readonly log: ReplicaLog;
  /** The epoch followed, which every message names. */
  readonly following: { readonly id: Sender };
  /** The queue that messages go to; null: the one under the lock's name. */
  readonly master: { readonly queue: string | null; readonly needsReserve?: boolean };
  /** This node may become the master. */
  readonly promotable: boolean;
}

/** Every message goes to `out`. Times are milliseconds of the monotonic clock. */
export class Reporter {
  /** This node's HTTP address; '' until it listens. */
  httpUrl = '';
  /** Whether the store takes entries: a node with a full disk is no better master than another. */
  hasSpace = true;
  /** The queue that the last join went to. */
  private joinedQueue: string | null = null;
  private nextHeartbeatAt = 0;
  private nextFenceAt = 0;
  private nextMissingAt = 0;

  constructor(
    private readonly parts: ReporterParts,
    private readonly intervalMs: number,
  ) {}

  /** The capabilities that votes report, like joins and heartbeats. */
  get ability(): Pick<MessageOf<'vote'>, 'canLead' | 'knowsStreams'> {
    return this.parts.promotable && this.hasSpace ? { canLead: true, knowsStreams: true } : { knowsStreams: true };
  }

  private get abilities(): Pick<MessageOf<'heartbeat'>, 'canLead' | 'knowsStreams' | 'knowsTrims' | 'storeKind'> {
    return { ...(this.parts.inMemory ? { storeKind: 'memory' } : { knowsTrims: true }), ...this.ability };
  }

  /** The master has to learn something at the next tick. */
  hurry(): void {
    this.nextHeartbeatAt = 0;
  }

  /** @returns true once an interval */
  isHeartbeatDue(now: number): boolean {
    if (now < this.nextHeartbeatAt) return false;
    this.nextHeartbeatAt = now + this.intervalMs;
    return true;
  }

  /** @returns true at most once an interval: a sender of a stale epoch may be answered */
  isFenceDue(now: number): boolean {
    if (now < this.nextFenceAt) return false;
    this.nextFenceAt = now + this.intervalMs;
    return true;
  }

  /**
   * @returns true at most once an interval: the answer to a join makes this node look for its queue
   * again, which the broker may not let the master make
   */
  isMissingDue(now: number): boolean {
    if (now < this.nextMissingAt) return false;
    this.nextMissingAt = now + this.intervalMs;
    return true;
  }

  /** After a start or a reconnection, and while no master is known. It replaces a heartbeat. */
  join(now: number, out: SecondaryEffect[], to: string | null = this.parts.master.queue): void {
    this.joinedQueue = to;
    this.nextHeartbeatAt = now + this.intervalMs;
    const { following, self, log, inMemory } = this.parts;
    const { outline } = log;
    const storeKind = inMemory ? 'memory' : 'disk';
    const end = saidEnd(outline.last, outline.lastSeq);
    const { httpUrl } = this;
    out.push({
      do: 'send',
      to,
      message: { type: 'join', ...following.id, ...self, ...end, httpUrl, ...this.abilities, storeKind },
    });
  }

  /** A master judges only the joins in its own reply queue for lost records, so each new one gets a join. */
  joinIfMoved(now: number, out: SecondaryEffect[]): void {
    if (this.joinedQueue !== this.parts.master.queue) this.join(now, out);
  }

  /**
   * @param index up to which the log of the epoch followed is durable here; 0: not checked yet
   * @param differsAt as `Integrity.differsAt`
   */
  heartbeat(
    index: number,
    differsAt: number | null,
    out: SecondaryEffect[],
    to: string | null = this.parts.master.queue,
  ): void {
    const { log } = this.parts;
    const checksum = log.checksumAt(index);
    const said = differsAt !== null ? { differsAt } : checksum !== null ? { checksum } : {};
    const { purgedSeq: purged } = log.drops;
    const isFull = !this.hasSpace;
    const commit = isFull || this.parts.master.needsReserve ? { commit: log.advertisedCommit } : {};
    const disk = { ...(isFull && { full: true as const }), ...commit, ...(purged > 1 && { purged }) };
    const facts = { buffered: 0, httpUrl: this.httpUrl, ...said, ...disk, ...this.abilities };
    out.push({ do: 'send', to, message: { type: 'heartbeat', ...this.position(index), ...facts } });
  }

  /** @param index as for a heartbeat */
  ack(index: number, out: SecondaryEffect[]): void {
    this.send({ type: 'ack', ...this.position(index) }, out);
  }

  /** Answers an announcement: this node still follows the announced epoch. `index`: as for a heartbeat. */
  confirm(round: number, index: number, out: SecondaryEffect[]): void {
    this.send({ type: 'ack', ...this.position(index), round }, out);
  }

  /** Asks for the records from `from` on; `lastEpoch`, `lastReign`: of the record before it. */
  fetch(
    range: Pick<MessageOf<'fetch'>, 'from' | 'lastEpoch' | 'lastReign' | 'limit' | 'probe'>,
    out: SecondaryEffect[],
  ): void {
    const { following, self } = this.parts;
    this.send({ type: 'fetch', ...following.id, node: self.node, ...range }, out);
  }

  /** The process stops in order. */
  leave(out: SecondaryEffect[]): void {
    const { following, self } = this.parts;
    this.send({ type: 'leave', ...following.id, node: self.node }, out);
  }

  private send(message: WireMessage, out: SecondaryEffect[]): void {
    out.push({ do: 'send', to: this.parts.master.queue, message });
  }

  private position(index: number): Omit<MessageOf<'ack'>, 'type'> {
    const { following, self } = this.parts;
    const { epoch, reign, log } = following.id;
    // Field by field: acks are the most frequent of all messages, and spreads are slow.
    return { epoch, reign, log, node: self.node, store: self.store, index, applied: this.parts.log.durableSeq };
  }
}
