/**
 * Answers the clients that wait for the write concern of their append. A client is acknowledged once enough
 * nodes hold its entries (`release`). It gets the outcome `unresolved` if its timeout passes first, its
 * entries are trimmed, or the leadership ends. Each leadership has its own instance.
 */
import type { ReplicaLog } from '#protocol/log/replica-log';
import { requiredAcks } from '#protocol/write-concern';
import type { AppendAnswer, MasterEffect } from '../events';
import { BatchLinger } from './batch-linger';
import { type Waiter, Waiters } from './waiters';

export interface Holders {
  /** Returns the members that hold the record at `index`. */
  holdersOf(index: number): readonly string[];
  /** Returns the index that each member holds, highest first. At least k members thus hold the k-th index. */
  descendingIndexes(): readonly number[];
}

/** The part of `Leadership` that this file needs. */
interface Leader {
  /** The number of nodes, which includes the master. */
  readonly nodes: number;
  /** Returns whether a write concern of `required` nodes must also wait for the commit. */
  needsCommit(required: number): boolean;
  /**
   * Notes that a client waits for the record's replication, so that its batch is not held back for the next
   * tick.
   */
  awaitOthers(index: number): void;
}

type EntryWait = Omit<Waiter, 'index' | 'repeated' | 'needed'>;

/** A client that waits for its write concern, as it is shown to operators. */
export interface WaitingClient {
  /** The number of the request, which is unique in this process. */
  readonly request: number;
  /**
   * The seq of the awaited entry, which for a bulk append is the last one. `id` belongs to the same entry.
   */
  readonly seq: number;
  readonly id: string;
  /** The number of nodes that must hold the entry. */
  readonly w: number;
  /** The names of the nodes that are known to hold the entry. */
  readonly acks: readonly string[];
}

export class WaitingClients {
  /**
   * Delays the next batch briefly, so that the clients that were just answered can join it. It is told of
   * each new append and each acknowledgement for that purpose.
   */
  readonly linger = new BatchLinger();
  private readonly waiters = new Waiters();
  /**
   * The requests whose timeout passed before their record was durable. They are answered only once it is
   * durable. An earlier answer would report the entry as stored, although a failed write could still remove
   * it.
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

  /** The number of distinct entries that clients wait for. Computing it visits every waiter. */
  get entryCount(): number {
    return this.waiters.entryCount;
  }

  /** Makes a client wait for the record at `index`. `repeated` means that this request did not append it. */
  add({ request, first, seq, id, writeConcern, versions, client }: EntryWait, index: number, repeated: boolean): void {
    const needed = requiredAcks(writeConcern, this.leader.nodes);
    this.waiters.add({ request, index, seq, id, first, repeated, writeConcern, needed, versions, client });
    if (!repeated) this.linger.recordAppend(client, index);
    if (needed > 1) this.leader.awaitOthers(index);
  }

  /**
   * Removes and returns the clients that wait for a record after `index`, because a failed write has removed
   * those records from the log. The caller must answer them.
   */
  dropAfter(index: number): Waiter[] {
    const dropped = this.waiters.drain(index);
    for (const { request } of dropped) this.expired.delete(request);
    return dropped;
  }

  /**
   * Makes a client wait for an entry that is already in the log, and answers at once if the write concern is
   * met. Returns false if there is no such entry.
   */
  await(wait: EntryWait, out: MasterEffect[]): boolean {
    const index = this.parts.log.outline.indexOf(wait.seq);
    if (index === null) return false;
    this.add(wait, index, true);
    this.release(out);
    return true;
  }

  /** Answers a client whose timeout has passed, as soon as its record is durable. */
  timeOut(request: number, out: MasterEffect[]): void {
    const waiter = this.waiters.get(request);
    if (waiter === null) return;
    if (waiter.index > this.parts.log.durableIndex) this.expired.add(request);
    else this.answerTimedOut(waiter, out);
  }

  /** Answers the clients whose entries were trimmed, which are the entries below the seq `first`. */
  giveUpBelow(first: number, out: MasterEffect[]): void {
    for (const waiter of this.waiters.below(first)) {
      this.waiters.remove(waiter.request);
      this.expired.delete(waiter.request);
      this.leaveUnresolved(waiter, { problem: 'trimmed', stored: true }, out);
    }
  }

  /** Forgets a client that has disconnected, without answering it. */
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
      if (waiter !== null) this.answerTimedOut(waiter, out);
    }
  }

  /**
   * Recomputes every client's write concern after the number of nodes may have changed. A write concern that
   * now exceeds the number of nodes is lowered to all nodes.
   */
  recount(): void {
    this.waiters.recount((writeConcern) => Math.min(requiredAcks(writeConcern, this.leader.nodes), this.leader.nodes));
  }

  /** Returns the nodes that are known to hold the record at `index`. */
  holdersOf(index: number): string[] {
    const own = index <= this.parts.log.durableIndex ? [this.node] : [];
    return [...own, ...this.parts.positions.holdersOf(index)];
  }

  /** Returns the `max` clients that have waited longest for their write concern. */
  longestWaiting(max: number): readonly WaitingClient[] {
    return this.waiters.first(max).map(({ request, index, seq, id, needed }) => {
      return { request, seq, id, w: needed, acks: this.holdersOf(index) };
    });
  }

  /**
   * Answers all clients, because the leadership ends. Whether their entries stay stored is unknown: a write
   * may still fail, or the next leader may truncate them.
   */
  end(problem: 'shutting-down' | 'deposed', out: MasterEffect[]): void {
    for (const waiter of this.waiters.drain(0)) this.leaveUnresolved(waiter, { problem, stored: 'unknown' }, out);
    this.expired.clear();
  }

  /**
   * Answers every client whose write concern is met.
   *
   * The master's own durable copy counts as one node, so `w=2` needs the fastest member (`indexes[0]`), `w=3`
   * the two fastest (`indexes[1]`), and so on. A write concern of a majority or more also waits for the
   * commit.
   */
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

  private answerTimedOut(waiter: Waiter, out: MasterEffect[]): void {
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
