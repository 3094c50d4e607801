/**
 * The broker, no kinder than RabbitMQ: one ordered way in and one out per connection; a fanout that
 * reaches some queues before others, or only some of them; confirms late, grouped, lost, refused;
 * redelivery of what was not settled; exclusive queues that are freed late; queues that are purged,
 * deleted, overflow; blocked publishers; restarts with and without data. It is one broker, or a cluster
 * with one on each host (hosts.ts).
 */

import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import { type Carrier, Connection } from './connection';
import { type Deliver, EntriesQueue } from './entries-queue';
import type { Envelope } from './envelope';
import { ExclusiveQueues } from './exclusive-queues';
import type { Faults } from './faults';
import type { Hosts } from './hosts';

type PublishEnd = 'confirmed' | 'nacked' | 'lost' | 'returned';

interface Publishing {
  readonly connection: Connection;
  readonly envelope: Envelope;
  readonly mandatory: boolean;
  readonly done: (end: PublishEnd) => void;
}

export class BrokerModel {
  isUp = true;
  isBlocked = false;
  /** The control exchange is there: a master was here. */
  hasControl = false;
  /** The entries exchange is there, so a log has been bootstrapped. */
  knowsLog = false;
  readonly queues = new Map<string, EntriesQueue>();
  /** Two connections may have believed to have the lock. */
  hasForgotten = false;
  /** Carries the wire messages of connections opened from now on; null: the timeline does. */
  carrier: Carrier | null = null;
  readonly exclusive: ExclusiveQueues;
  private silentHost: number | null = null;
  private readonly connections = new Set<Connection>();
  private held: Publishing[] = [];
  /** Rises with each stop: what was on the way inside is lost. */
  private boot = 0;
  private tags = 0;

  constructor(
    private readonly timeline: Timeline,
    private readonly random: SeededRandom,
    private readonly faults: Faults,
    readonly hosts: Hosts,
  ) {
    this.exclusive = new ExclusiveQueues({ timeline, random, faults, hosts, hasAlarm: () => this.isBlocked });
  }

  connect(node: string, closed: () => void): Connection | null {
    const host = this.hosts.hostOf(node);
    if (!this.isUp || host === this.silentHost) return null;
    const { timeline, random, faults, carrier } = this;
    const connection = new Connection(node, host, { timeline, random, faults, carrier }, closed);
    this.connections.add(connection);
    return connection;
  }

  /** Cuts the connection; each end notices in its own time. */
  sever(connection: Connection): void {
    if (connection.isSevered) return;
    connection.isSevered = true;
    this.timeline.after(this.late(this.faults.brokerNoticesMs), () => this.release(connection));
    this.timeline.after(this.late(this.faults.nodeNoticesMs), () => this.noticedByNode(connection));
  }

  /** The process is gone. */
  abandon(connection: Connection): void {
    connection.nodeOpen = false;
    connection.isSevered = true;
    this.timeline.after(this.late(this.faults.brokerNoticesMs), () => this.release(connection));
  }

  severNode(node: string): void {
    for (const connection of [...this.connections]) if (connection.node === node) this.sever(connection);
  }

  /**
   * Forgets who has the lock, as a broker does that was parted: the next one gets it while the
   * former one believes to have it. Returns the former one.
   */
  forgetLock(): string | null {
    const { holder } = this;
    this.hasForgotten = true;
    const { lock } = this.exclusive;
    const connection = this.exclusive.connectionOf(lock);
    if (lock !== null && connection !== null) this.exclusive.release(connection, lock);
    return holder;
  }

  /** The node that has the lock, on the side of the brokers' majority. */
  get holder(): string | null {
    return this.exclusive.connectionOf(this.exclusive.lock)?.node ?? null;
  }

  /** Declares and binds a member's queue, at the broker of this connection. */
  declare(node: string, { host }: Connection): void {
    const nextTag = (): number => {
      this.tags += 1;
      return this.tags;
    };
    const isServed = (connection: Connection): boolean => !this.hosts.isIsolated(connection.host);
    const queue = this.queues.get(node) ?? new EntriesQueue(host, nextTag, isServed);
    queue.isBound = true;
    this.queues.set(node, queue);
  }

  /** A host is silent: its broker closes no connection before `restoreHost`. */
  silenceHost(host: number): void {
    this.silentHost = host;
  }

  /** The links are back. The broker of a silent host has restarted, or has timed its connections out. */
  restoreHost(): void {
    const { silentHost } = this;
    this.silentHost = null;
    this.hosts.setFault(null);
    for (const connection of [...this.connections]) {
      if (connection.host !== silentHost) continue;
      this.sever(connection);
      this.release(connection);
    }
    this.exclusive.resume();
    this.setBlocked(this.isBlocked);
    for (const queue of this.queues.values()) queue.pump(this.faults.prefetch);
  }

  /**
   * To every bound queue. `done` is called when the broker answers, never when the connection ends
   * before.
   */
  publish(publishing: Publishing): void {
    if (this.isBlocked || this.hosts.isIsolated(publishing.connection.host)) this.held.push(publishing);
    else this.route(publishing);
  }

  /**
   * False when there is no such queue. One consumer at a time is active; a new one of the node
   * takes the place of the former.
   */
  consume(connection: Connection, deliver: Deliver): boolean {
    const queue = this.queues.get(connection.node);
    if (queue === undefined) return false;
    if (queue.consumer !== null) queue.release();
    queue.consumer = { connection, deliver };
    queue.pump(this.faults.prefetch);
    return true;
  }

  stopConsuming(connection: Connection): void {
    const queue = this.queues.get(connection.node);
    if (queue?.consumer?.connection === connection) queue.release();
  }

  settle(node: string, tag: number): void {
    const queue = this.queues.get(node);
    queue?.settle(tag);
    queue?.pump(this.faults.prefetch);
  }

  giveBack(node: string, tag: number): void {
    const queue = this.queues.get(node);
    queue?.giveBack(tag, this.random.chance(this.faults.requeueToBackRate));
    queue?.pump(this.faults.prefetch);
  }

  /** Messages that wait for the node or are in its hands. */
  depth(node: string): number {
    const queue = this.queues.get(node);
    return queue === undefined ? 0 : queue.ready.length + queue.unsettled.size;
  }

  purge(node: string): void {
    this.queues.get(node)?.purge();
  }

  /** Deletes a member's queue. Returns whether it had a consumer, who is told by the caller. */
  deleteQueue(node: string): boolean {
    const hadConsumer = this.queues.get(node)?.consumer !== null;
    return this.queues.delete(node) && hadConsumer;
  }

  setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
    if (blocked) return;
    for (const publishing of this.held.splice(0)) this.publish(publishing);
  }

  /** Every connection ends. Durable queues stay, unless the data is lost. */
  stop(withoutData: boolean): void {
    this.isUp = false;
    this.boot += 1;
    this.held = [];
    this.isBlocked = false;
    for (const connection of [...this.connections]) {
      connection.isSevered = true;
      this.release(connection);
      this.timeline.after(this.late(this.faults.nodeNoticesMs), () => this.noticedByNode(connection));
    }
    if (!withoutData) return;
    this.queues.clear();
    this.hasControl = false;
    this.knowsLog = false;
  }

  start(): void {
    this.isUp = true;
  }

  private noticedByNode(connection: Connection): void {
    if (!connection.nodeOpen) return;
    connection.nodeOpen = false;
    connection.closed();
  }

  /** The broker has noticed that it is gone. */
  private release(connection: Connection): void {
    if (!connection.brokerOpen || connection.host === this.silentHost) return;
    connection.brokerOpen = false;
    this.connections.delete(connection);
    this.exclusive.release(connection);
    this.stopConsuming(connection);
    this.held = this.held.filter((each) => each.connection !== connection);
  }

  private route({ connection, envelope, mandatory, done }: Publishing): void {
    const { faults, random, timeline, boot } = this;
    const bound = [...this.queues].filter(([, queue]) => queue.isBound);
    if (bound.length === 0 && mandatory) return connection.down(() => done('returned'));
    const isRefused = random.chance(faults.nackRate);
    let last = timeline.now;
    for (const [node, { host }] of bound) {
      if (isRefused && random.chance(0.5)) continue;
      const takenAt = Math.max(timeline.now + this.late(faults.skewMs), this.hosts.servesAt(host));
      const at = Math.max(connection.queueAt.get(node) ?? 0, takenAt);
      connection.queueAt.set(node, at);
      last = Math.max(last, at);
      timeline.at(at, () => {
        if (boot === this.boot) this.enqueue(node, envelope);
      });
    }
    const confirmAt = last + this.late(faults.confirmMs);
    const group = faults.confirmGroupMs;
    const end = isRefused ? 'nacked' : random.chance(faults.lostConfirmRate) ? 'lost' : 'confirmed';
    timeline.at(group > 0 ? Math.ceil(confirmAt / group) * group : confirmAt, () => {
      if (boot === this.boot) connection.down(() => done(end));
    });
  }

  private enqueue(node: string, envelope: Envelope): void {
    const queue = this.queues.get(node);
    if (queue === undefined) return;
    const times = this.random.chance(this.faults.duplicateRate) ? 2 : 1;
    for (let time = 0; time < times; time += 1) queue.put(envelope, this.faults.queueBytesMax);
    queue.pump(this.faults.prefetch);
  }

  private late(ms: number): number {
    return ms > 0 ? this.random.below(ms + 1) : 0;
  }
}
