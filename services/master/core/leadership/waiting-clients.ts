/**
 * Answers the clients of one leadership: when their write concern is met, their time is up, or the leadership
 * ends.
 */
import type { ReplicaLog } from '#protocol/log/replica-log';
import { requiredAcks } from '#protocol/write-concern';
import type { AppendAnswer, MasterEffect } from '../events';
import { BatchLinger } from './batch-linger';
import { type Waiter, Waiters } from './waiters';

export interface Holders {
  /** Members that hold the record at `index`. */
  holdersOf(index: number): readonly string[];
  /** Indexes held by the members, highest first: the k-th is held by k members. */
  descendingIndexes(): readonly number[];
}

/** The members of `Leadership` that the waiting clients need. */
interface Leader {
  readonly nodes: number;
  needsCommit(required: number): boolean;
  awaitOthers(index: number): void;
}

type EntryWait = Omit<Waiter, 'index' | 'repeated' | 'needed'>;

/** A client that waits for its write concern, as people are shown it. */
export interface WaitingClient {
  /** Number of its request, unique in this process. */
  readonly request: number;
  /** Seq and id of the entry that it waits for; the last one of a bulk append. */
  readonly seq: number;
  readonly id: string;
  /** Number of nodes that have to hold the entry. */
  readonly w: number;
  /** Names of the nodes that are known to hold it. */
  readonly acks: readonly string[];
}

export class WaitingClients {
  readonly linger = new BatchLinger();
  private readonly waiters = new Waiters();
  /**
   * Requests whose timeout passed before their record was durable. They are answered once it is, so
   * that the answer does not report an entry that a failed write removes.
   */
  private readonly expired = new Set<number>();

  /** @param node the name of the leader */
  constructor(
    private readonly leader: Leader,
    private readonly node: string,
    private readonly parts: { readonly log: ReplicaLog; readonly positions: Holders },
  ) {}

  get size(): number {
    return this.waiters.size;
  }

  /** As `Waiters.entryCount`. */
  get entryCount(): number {
    return this.waiters.entryCount;
  }

  /** The client waits for the record at `index`. */
  add({ request, first, seq, id, writeConcern, versions, client }: EntryWait, index: number, repeated: boolean): void {
    const needed = requiredAcks(writeConcern, this.leader.nodes);
    this.waiters.add({ request, index, seq, id, first, repeated, writeConcern, needed, versions, client });
    if (!repeated) this.linger.recordAppend(client, index);
    if (needed > 1) this.leader.awaitOthers(index);
  }

  /**
   * A write failed: records after `index` are not in the log.
   * @returns the clients that waited for such a record; they wait no longer
   */
  dropAfter(index: number): Waiter[] {
    const dropped = this.waiters.drain(index);
    for (const { request } of dropped) this.expired.delete(request);
    return dropped;
  }

  /**
   * Makes a client wait for an entry that is in the log, and for all entries before it.
   * @returns false when there is no such entry
   */
  await(wait: EntryWait, out: MasterEffect[]): boolean {
    const index = this.parts.log.outline.indexOf(wait.seq);
    if (index === null) return false;
    this.add(wait, index, true);
    this.release(out);
    return true;
  }

  /** The client's timeout has passed. */
  timeOut(request: number, out: MasterEffect[]): void {
    const waiter = this.waiters.get(request);
    if (waiter === null) return;
    if (waiter.index > this.parts.log.durableIndex) this.expired.add(request);
    else this.giveUp(waiter, out);
  }

  /** Entries below `first` are kept no longer: nobody waits for them. */
  giveUpBelow(first: number, out: MasterEffect[]): void {
    for (const waiter of this.waiters.below(first)) {
      this.waiters.remove(waiter.request);
      this.expired.delete(waiter.request);
      this.leaveUnresolved(waiter, { problem: 'trimmed', stored: true }, out);
    }
  }

  /** The client has disconnected: it gets no answer. */
  forget(request: number): void {
    this.waiters.remove(request);
    this.expired.delete(request);
  }

  /** Answers the expired requests whose records have become durable. */
  answerExpired(out: MasterEffect[]): void {
    for (const request of [...this.expired]) {
      const waiter = this.waiters.get(request);
      if (waiter !== null && waiter.index > this.parts.log.durableIndex) continue;
      this.expired.delete(request);
      if (waiter !== null) this.giveUp(waiter, out);
    }
  }

  /**
   * The number of nodes may have changed: resolves the write concern of every waiting client again,
   * to at most all nodes.
   */
  recount(): void {
    this.waiters.recount((writeConcern) => Math.min(requiredAcks(writeConcern, this.leader.nodes), this.leader.nodes));
  }

  /** Nodes known to hold the record at `index`. */
  holdersOf(index: number): string[] {
    const own = index <= this.parts.log.durableIndex ? [this.node] : [];
    return [...own, ...this.parts.positions.holdersOf(index)];
  }

  /** The `max` clients that have waited longest for their write concern. */
  longestWaiting(max: number): readonly WaitingClient[] {
    return this.waiters.first(max).map(({ request, index, seq, id, needed }) => {
      return { request, seq, id, w: needed, acks: this.holdersOf(index) };
    });
  }

  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    for (const waiter of this.waiters.drain(0)) this.leaveUnresolved(waiter, { problem, stored: 'unknown' }, out);
    this.expired.clear();
  }

  /** Answers every client whose write concern is met. */
  release(out: MasterEffect[]): void {
    if (this.waiters.size === 0) return;
    const durable = this.parts.log.durableIndex;
    const indexes = this.parts.positions.descendingIndexes();
    const met = this.waiters.release((needed) => {
      const held = needed <= 1 ? durable : Math.min(durable, indexes[needed - 2] ?? 0);
      return this.leader.needsCommit(needed) ? Math.min(held, this.parts.log.commitIndex) : held;
    });
    this.linger.recordAnswered(met);
    for (const { request, repeated, first, seq, needed, index, versions } of met) {
      this.expired.delete(request);
      const acks = this.holdersOf(index);
      const answer = { outcome: 'acknowledged', repeated, first, seq, w: needed, acks } as const;
      out.push({
        do: 'answer',
        request,
        answer: versions === undefined ? answer : Object.assign(answer, { versions }),
      });
    }
  }

  private giveUp(waiter: Waiter, out: MasterEffect[]): void {
    this.waiters.remove(waiter.request);
    this.leaveUnresolved(waiter, { problem: 'write-concern-timeout', stored: true }, out);
  }

  private leaveUnresolved(
    { request, repeated, first, seq, id, needed: w, index }: Waiter,
    why: Pick<Extract<AppendAnswer, { outcome: 'unresolved' }>, 'problem' | 'stored'>,
    out: MasterEffect[],
  ): void {
    const acks = this.holdersOf(index);
    out.push({
      do: 'answer',
      request,
      answer: { outcome: 'unresolved', ...why, repeated, first, seq, id, w, acks },
    });
  }
}
