/**
 * Models the brokers' exclusive queues: locks, inboxes and reply queues. Each queue lives on the broker of
 * the connection that declared it. If that broker becomes unreachable, the queue stays declared and bound, as
 * it does in RabbitMQ with Khepri. Too many messages to such a queue block the sender's connection.
 *
 * Each host runs one broker. `connection.up` carries a message from a node to its broker, and
 * `connection.down` carries one back. Both run their callback when the message arrives.
 */
import type { NameAnswer, NameProcedure, NameRequest, QueueState } from '#protocol/exclusive-names';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import type { Connection } from './connection';
import type { Envelope } from './envelope';
import type { Faults } from './faults';
import type { Hosts } from './hosts';
import type { Stragglers } from './stragglers';

export type Receiver = (envelope: Envelope) => void;

/** The name of the lock's queue. The names of all reply queues begin with it. */
export const REPLIES = 'replies';

/** The number of messages to unreachable queues after which RabbitMQ's credit flow blocks a connection. */
const CREDIT = 800;

interface Exclusive {
  readonly connection: Connection;
  /** The queue's consumer, or null if it has none yet. */
  receiver: Receiver | null;
  /** True if the queue is bound to the control exchange, and so receives broadcasts. */
  isBound: boolean;
}

interface Parts {
  readonly timeline: Timeline;
  readonly random: SeededRandom;
  readonly faults: Faults;
  readonly hosts: Hosts;
  readonly stragglers: Stragglers;
  readonly hasAlarm: () => boolean;
}

export class ExclusiveQueues {
  private readonly queues = new Map<string, Exclusive>();
  /** The declarations that wait because their broker is isolated. */
  private waiting: (() => void)[] = [];
  private nameCount = 0;

  constructor(private readonly parts: Parts) {}

  /**
   * The name of the lock's queue, or null if the majority of the brokers can reach no such queue. A master
   * takes a fallback name such as `replies.2` while `replies` is stuck on a lost broker
   * (shared/protocol/exclusive-names.ts).
   */
  get lock(): string | null {
    for (const [name, { connection }] of this.queues)
      if (/^replies(\.\d)?$/.test(name) && !this.parts.hosts.isIsolated(connection.host)) return name;
    return null;
  }

  connectionOf(queue: string | null): Connection | null {
    return this.queues.get(queue ?? '')?.connection ?? null;
  }

  /**
   * Returns an unused queue name. The numbers begin above 100, so that no name looks like a fallback name of
   * the lock.
   */
  newQueue(prefix: string): string {
    this.nameCount += 1;
    return `${prefix}.${100 + this.nameCount}`;
  }

  /** Declares an exclusive queue. Returns false if another connection owns it. */
  declare(connection: Connection, queue: string): boolean {
    if (!this.queues.has(queue)) this.queues.set(queue, { connection, receiver: null, isBound: false });
    return this.connectionOf(queue) === connection;
  }

  consume(connection: Connection, queue: string, receiver: Receiver, isBound = false): void {
    if (this.connectionOf(queue) === connection) this.queues.set(queue, { connection, receiver, isBound });
  }

  /** Deletes all queues of a connection, or just the queue named `only`. */
  release(connection: Connection, only?: string): void {
    for (const [name, queue] of this.queues)
      if (queue.connection === connection && (only === undefined || only === name)) this.queues.delete(name);
  }

  broadcast(from: Connection, envelope: Envelope): void {
    for (const [name, { isBound }] of this.queues) if (isBound) this.send(from, name, envelope);
  }

  /**
   * Sends a message to a queue. The message is dropped if the queue is missing, unconsumed or unreachable.
   */
  send(from: Connection, name: string, envelope: Envelope): void {
    this.parts.stragglers.carry(envelope, () => this.deliver(from, name, envelope));
  }

  private deliver(from: Connection, name: string, envelope: Envelope): void {
    const { random, faults, hosts } = this.parts;
    const { connection: to, receiver = null } = this.queues.get(name) ?? {};
    if (to === undefined || receiver === null) return;
    if (!hosts.reaches(from.host, to.host)) return this.spendCredit(from);
    if (random.chance(faults.controlLossRate)) return;
    to.down(() => receiver(envelope), { envelope, via: name.startsWith(REPLIES) ? 'replies' : 'control' });
  }

  /**
   * Runs a declaration that has reached the broker, as soon as the cluster accepts declarations. After a link
   * fault, all declarations stall until the other brokers give up on the faulty host (`declaresAt`). An
   * isolated broker is a minority, and declares nothing until `resume`.
   */
  whenDeclaring(connection: Connection, run: () => void): void {
    const { hosts, timeline } = this.parts;
    const retry = (): void => this.whenDeclaring(connection, run);
    if (connection.isSevered) return;
    if (hosts.isIsolated(connection.host)) this.waiting.push(retry);
    else if (hosts.declaresAt > timeline.now) timeline.at(hosts.declaresAt, retry);
    else run();
  }

  /** Runs the waiting declarations, after the links between the brokers have been restored. */
  resume(): void {
    for (const run of this.waiting.splice(0)) run();
  }

  /**
   * Runs a procedure of shared/protocol/exclusive-names.ts, with one round trip for each request. If the
   * connection ends, the procedure stops and `done` is not called.
   * @param enter runs a callback as a turn of the node's event loop
   */
  run<Result>(
    connection: Connection,
    steps: NameProcedure<Result>,
    { enter, done }: { readonly enter: (run: () => void) => void; readonly done: (result: Result) => void },
  ): void {
    const proceed = (step: IteratorResult<NameRequest, Result>): void => {
      if (step.done === true) return done(step.value);
      const answered = (answer: NameAnswer): void => connection.down(() => enter(() => proceed(steps.next(answer))));
      connection.up(() => this.perform(connection, step.value, answered));
    };
    proceed(steps.next());
  }

  /**
   * Finds out the state of a queue, as a publish with a confirm does. During an alarm the publish is blocked,
   * so the state is `unknown`. A queue is `dead` if the link to its broker is broken in either direction.
   * That answer comes only when the sender's broker gives up and refuses the publish (`refusesAt`).
   */
  probe(from: Connection, queue: string, answered: (state: QueueState) => void): void {
    const { hosts, timeline } = this.parts;
    const to = this.connectionOf(queue);
    if (this.parts.hasAlarm()) answered('unknown');
    else if (to === null) answered('none');
    else if (hosts.areLinked(from.host, to.host)) answered('alive');
    else timeline.at(hosts.refusesAt(timeline.now), () => answered('dead'));
  }

  private probeAll(from: Connection, queues: readonly string[], answered: (answer: NameAnswer) => void): void {
    const states: QueueState[] = [];
    let pending = queues.length;
    for (const [at, queue] of queues.entries()) {
      this.probe(from, queue, (state) => {
        states[at] = state;
        pending -= 1;
        if (pending === 0) answered(states);
      });
    }
  }

  private perform(connection: Connection, request: NameRequest, answered: (answer: NameAnswer) => void): void {
    if (request.do === 'probe') return this.probeAll(connection, request.queues, answered);
    const { queue } = request;
    const owner = this.connectionOf(queue);
    if (request.do === 'declare' && owner !== null && owner !== connection) return answered('refused');
    this.whenDeclaring(connection, () => {
      if (request.do === 'delete') this.release(connection, queue);
      const hasSucceeded = request.do === 'delete' || this.declare(connection, queue);
      answered(hasSucceeded ? 'done' : 'refused');
    });
  }

  /**
   * Counts a message to an unreachable queue. The broker refuses all such messages together at `renewedAt`,
   * and the count then starts again. A sender that reaches `CREDIT` earlier is blocked until that time.
   */
  private spendCredit(from: Connection): void {
    const { hosts, timeline } = this.parts;
    if (timeline.now >= from.credit.renewedAt) from.credit = { spent: 0, renewedAt: hosts.refusesAt(timeline.now) };
    from.credit.spent += 1;
    if (from.credit.spent >= CREDIT) from.blockUntil(from.credit.renewedAt);
  }
}
