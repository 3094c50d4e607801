/**
 * Models RabbitMQ, with the faults that the nodes must tolerate:
 *
 * - A connection keeps its messages in order in each direction, and promises nothing more (connection.ts).
 * - A message of any type reaches its queue late, or a second time (stragglers.ts).
 * - A published batch reaches some queues before others, or reaches only some of them.
 * - Confirms are late, grouped, lost or negative.
 * - Unsettled deliveries are redelivered (entries-queue.ts).
 * - Exclusive queues are freed some time after their connection has broken (exclusive-queues.ts).
 * - Queues are purged, are deleted, or overflow.
 * - An alarm blocks the publishers.
 * - The broker restarts, with or without its data.
 *
 * One instance stands for a single broker, or for a cluster with one broker on each host (hosts.ts).
 */

import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import { type Carrier, Connection } from './connection';
import { type Deliver, EntriesQueue } from './entries-queue';
import type { Envelope } from './envelope';
import { ExclusiveQueues } from './exclusive-queues';
import type { Faults } from './faults';
import type { Hosts } from './hosts';
import { Stragglers } from './stragglers';

/**
 * The result of a publish. `lost` means that the confirm was lost, and `returned` that no queue was bound.
 */
type PublishEnd = 'confirmed' | 'nacked' | 'lost' | 'returned';

interface Publishing {
  readonly connection: Connection;
  readonly envelope: Envelope;
  readonly mandatory: boolean;
  readonly done: (end: PublishEnd) => void;
}

export class BrokerModel {
  isUp = true;
  /** True while an alarm blocks the publishers. */
  isBlocked = false;
  /** True if the control exchange exists. A master or a promotable node declares it. */
  hasControl = false;
  /** True if the entries exchange exists, which means that a log has been bootstrapped. */
  knowsLog = false;
  readonly queues = new Map<string, EntriesQueue>();
  /**
   * True once `forgetLock` has been called. Two connections may then both believe that they hold the lock.
   */
  hasForgotten = false;
  /**
   * Lets the console's lab intercept the messages of connections that are opened from now on (connection.ts).
   * If it is null, messages are scheduled directly on the timeline.
   */
  carrier: Carrier | null = null;
  readonly exclusive: ExclusiveQueues;
  readonly stragglers: Stragglers;
  /** The host whose broker does not respond (`silenceHost`), or null if there is none. */
  private silentHost: number | null = null;
  private readonly connections = new Set<Connection>();
  /** The publishes that wait for an alarm to end, or for their broker to rejoin the cluster. */
  private held: Publishing[] = [];
  /** The number of stops. A message or confirm inside the broker is lost if this number changes meanwhile. */
  private stops = 0;
  private tags = 0;

  constructor(
    private readonly timeline: Timeline,
    private readonly random: SeededRandom,
    private readonly faults: Faults,
    readonly hosts: Hosts,
  ) {
    const stragglers = new Stragglers(timeline, random.split('stragglers'), faults);
    const hasAlarm = (): boolean => this.isBlocked;
    this.stragglers = stragglers;
    this.exclusive = new ExclusiveQueues({ timeline, random, faults, hosts, stragglers, hasAlarm });
  }

  /** Opens a connection, or returns null if the node's broker is down or silent. */
  connect(node: string, closed: () => void): Connection | null {
    const host = this.hosts.hostOf(node);
    if (!this.isUp || host === this.silentHost) return null;
    const { timeline, random, faults, carrier } = this;
    const connection = new Connection(node, host, { timeline, random, faults, carrier }, closed);
    this.connections.add(connection);
    return connection;
  }

  /** Breaks the connection. The broker and the node each notice after a delay of their own. */
  sever(connection: Connection): void {
    if (connection.isSevered) return;
    connection.isSevered = true;
    this.timeline.after(this.randomDelay(this.faults.brokerNoticesMs), () => this.release(connection));
    this.timeline.after(this.randomDelay(this.faults.nodeNoticesMs), () => this.noticedByNode(connection));
  }

  /**
   * Closes the connection at the node's end, without calling its `closed`. The broker notices after a delay.
   */
  abandon(connection: Connection): void {
    connection.nodeOpen = false;
    connection.isSevered = true;
    this.timeline.after(this.randomDelay(this.faults.brokerNoticesMs), () => this.release(connection));
  }

  severNode(node: string): void {
    for (const connection of [...this.connections]) if (connection.node === node) this.sever(connection);
  }

  /**
   * Frees the lock without telling its holder, as a broker can after a partition. Another master can then
   * take the lock while the former holder still believes that it has it. Returns the former holder, or null.
   */
  forgetLock(): string | null {
    const { holder } = this;
    this.hasForgotten = true;
    const { lock } = this.exclusive;
    const connection = this.exclusive.connectionOf(lock);
    if (lock !== null && connection !== null) this.exclusive.release(connection, lock);
    return holder;
  }

  /** The node that holds the lock as the majority of the brokers see it, or null if there is none. */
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

  /**
   * Makes a host's broker silent. Until `restoreHost`, it accepts no new connection, and does not free the
   * exclusive queues of a connection that has ended.
   */
  silenceHost(host: number): void {
    this.silentHost = host;
  }

  /** Ends the fault of a host. A silent broker loses its connections, as after a restart or a timeout. */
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
    // This routes the held publishes, unless an alarm still blocks them.
    this.setBlocked(this.isBlocked);
    for (const queue of this.queues.values()) queue.pump(this.faults.prefetch);
  }

  /**
   * Publishes a batch to every bound queue. `done` is called when the broker's answer arrives, and is not
   * called if the connection ends first.
   */
  publish(publishing: Publishing): void {
    if (this.isBlocked || this.hosts.isIsolated(publishing.connection.host)) this.held.push(publishing);
    else this.route(publishing);
  }

  /**
   * Starts consuming the queue of the connection's node, and returns false if that queue does not exist. A
   * queue has one consumer, so a new consumer replaces the previous one.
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

  /** Requeues an unsettled delivery. */
  giveBack(node: string, tag: number): void {
    const queue = this.queues.get(node);
    queue?.giveBack(tag, this.random.chance(this.faults.requeueToBackRate));
    queue?.pump(this.faults.prefetch);
  }

  /** Returns the number of ready and unsettled messages in the node's queue. */
  depth(node: string): number {
    const queue = this.queues.get(node);
    return queue === undefined ? 0 : queue.ready.length + queue.unsettled.size;
  }

  purge(node: string): void {
    this.queues.get(node)?.purge();
  }

  /**
   * Deletes a member's queue, and returns whether it had a consumer. The caller must notify that consumer.
   */
  deleteQueue(node: string): boolean {
    const hadConsumer = this.queues.get(node)?.consumer !== null;
    return this.queues.delete(node) && hadConsumer;
  }

  setBlocked(blocked: boolean): void {
    this.isBlocked = blocked;
    if (blocked) return;
    for (const publishing of this.held.splice(0)) this.publish(publishing);
  }

  /**
   * Stops the broker, which ends every connection. The durable queues survive unless `withoutData` is set.
   */
  stop(withoutData: boolean): void {
    this.isUp = false;
    this.stops += 1;
    this.held = [];
    this.isBlocked = false;
    for (const connection of [...this.connections]) {
      connection.isSevered = true;
      this.release(connection);
      this.timeline.after(this.randomDelay(this.faults.nodeNoticesMs), () => this.noticedByNode(connection));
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

  /** Frees the queues and the consumer of a connection, once the broker has noticed its end. */
  private release(connection: Connection): void {
    if (!connection.brokerOpen || connection.host === this.silentHost) return;
    connection.brokerOpen = false;
    this.connections.delete(connection);
    this.exclusive.release(connection);
    this.stopConsuming(connection);
    this.held = this.held.filter((each) => each.connection !== connection);
  }

  private route({ connection, envelope, mandatory, done }: Publishing): void {
    const { faults, random, timeline, stops } = this;
    const bound = [...this.queues].filter(([, queue]) => queue.isBound);
    if (bound.length === 0 && mandatory) return connection.down(() => done('returned'));
    const isRefused = random.chance(faults.nackRate);
    let lastArrivalAt = timeline.now;
    for (const [node, { host }] of bound) {
      if (isRefused && random.chance(0.5)) continue;
      const earliestAt = Math.max(timeline.now + this.randomDelay(faults.skewMs), this.hosts.servesAt(host));
      // A batch must not overtake the connection's previous batch, which reaches this queue at `queueAt`.
      const arrivalAt = Math.max(connection.queueAt.get(node) ?? 0, earliestAt);
      connection.queueAt.set(node, arrivalAt);
      lastArrivalAt = Math.max(lastArrivalAt, arrivalAt);
      timeline.at(arrivalAt, () => {
        if (stops === this.stops) this.stragglers.carry(envelope, () => this.enqueue(node, envelope));
      });
    }
    const confirmAt = lastArrivalAt + this.randomDelay(faults.confirmMs);
    const groupMs = faults.confirmGroupMs;
    let end: PublishEnd = 'confirmed';
    if (isRefused) end = 'nacked';
    else if (random.chance(faults.lostConfirmRate)) end = 'lost';
    timeline.at(groupMs > 0 ? Math.ceil(confirmAt / groupMs) * groupMs : confirmAt, () => {
      if (stops === this.stops) connection.down(() => done(end));
    });
  }

  private enqueue(node: string, envelope: Envelope): void {
    const queue = this.queues.get(node);
    if (queue === undefined) return;
    const times = this.random.chance(this.faults.duplicateRate) ? 2 : 1;
    for (let time = 0; time < times; time += 1) queue.put(envelope, this.faults.queueBytesMax);
    queue.pump(this.faults.prefetch);
  }

  private randomDelay(ms: number): number {
    return ms > 0 ? this.random.below(ms + 1) : 0;
  }
}
