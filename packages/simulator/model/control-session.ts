/**
 * Models a node's control connection (services/node/control). The connection holds the node's inbox, which is
 * an exclusive queue that also serves as the lock on the node id. A promotable node has a reply queue on it
 * too. That node's session outlives each change of role: the old role detaches, and the new role attaches.
 *
 * `connection.up(run)` calls `run` at the broker after one trip, and `connection.down(run)` calls it at the
 * node.
 */
import { findHolder, takeName } from '#protocol/exclusive-names';
import { type RetryPolicy, retryDelayMs } from '#protocol/retry-policy';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Timeline } from '#simulator/timeline';
import type { BrokerModel } from './broker';
import type { Connection } from './connection';
import type { Envelope } from './envelope';
import { REPLIES } from './exclusive-queues';
import type { Faults } from './faults';

/** The backoff before a node reconnects after `withdraw`. */
const WITHDRAWN: RetryPolicy = { delayMsMin: 1_000, delayMsMax: 15_000 };

/** The part of the world (world.ts) that a session uses. */
export interface ControlHost {
  readonly timeline: Timeline;
  readonly random: SeededRandom;
  readonly faults: Faults;
  readonly broker: BrokerModel;
  readonly options: { readonly isPromotable?: boolean };
  /** Returns whether a simulated fault keeps the node from connecting to its broker. */
  isBarred(node: string): boolean;
}

/** The role that uses the session. */
export interface ControlUser {
  readonly isFrozen: boolean;
  /** True for the master's role, which also receives the messages of the reply queue. */
  readonly leads: boolean;
  /** Calls `run` as a turn of the process's event loop, which waits while the process is frozen. */
  enter(run: () => void): void;
  controlChanged(state: 'up' | 'down' | 'locked'): void;
  controlBlocked(isBlocked: boolean): void;
  receiveControl(envelope: Envelope): void;
}

export class ControlSession {
  /** The connection while the session is up; otherwise null. */
  up: Connection | null = null;
  private connection: Connection | null = null;
  private user: ControlUser | null = null;
  private inbox = '';
  private replyQueue = '';
  /** True if another process was found to hold the node id, and this session has not come up since. */
  private isLockedOut = false;
  private isBlocked = false;
  private isStarted = false;
  private isEnded = false;
  private withdrawals = 0;
  /** The callbacks that wait while the process is frozen. */
  private readonly backlog: (() => void)[] = [];

  constructor(
    private readonly world: ControlHost,
    private readonly node: string,
  ) {}

  /** The queue to which other nodes should send their answers. */
  get replyTo(): string {
    return this.user?.leads === true ? this.replyQueue : this.inbox;
  }

  attach(user: ControlUser): void {
    this.user = user;
    if (this.isLockedOut) user.controlChanged('locked');
    if (this.up !== null) user.controlChanged('up');
    if (this.isBlocked) user.controlBlocked(true);
    if (!this.isStarted) this.connect();
    this.isStarted = true;
  }

  /** Detaches the current role. Messages are dropped until the next role attaches. */
  detach(): void {
    this.user = null;
    this.flush();
  }

  /** Ends the session for good, because the process has ended. */
  end(): void {
    this.isEnded = true;
    if (this.connection !== null) this.world.broker.abandon(this.connection);
  }

  tellBlocked(isBlocked: boolean): void {
    this.up?.down(() => this.enter(() => this.setBlocked(isBlocked)));
  }

  /**
   * Asks the broker whether the lock is free. A lock whose holder's broker is down counts as free. `done` is
   * not called if the session is down or ends first.
   */
  lookAtLock(done: (isFree: boolean) => void): void {
    if (this.up === null) return;
    this.world.broker.exclusive.run(this.up, findHolder(REPLIES), {
      enter: (run) => this.enter(run),
      done: (state) => done(state === 'none'),
    });
  }

  /**
   * Asks the broker whether a queue is gone. `done` is not called if the broker cannot tell, or if the
   * session is down or ends first.
   */
  probe(queue: string, done: (isGone: boolean) => void): void {
    const { up: connection, world } = this;
    connection?.up(() =>
      world.broker.exclusive.probe(connection, queue, (state) => {
        if (state !== 'unknown') connection.down(() => this.enter(() => done(state !== 'alive')));
      }),
    );
  }

  /**
   * Disconnects for a while, so that another process can take the node id. A secondary does this when it
   * meets a master of another log. The connection is closed after a short delay, which gives the messages
   * that were just sent a chance to arrive.
   */
  withdraw(): void {
    const { connection, world } = this;
    this.withdrawals += 1;
    const backoffMs = retryDelayMs(WITHDRAWN, this.withdrawals, world.random.next());
    this.later(1 + world.random.below(3), () => {
      if (connection === null || this.connection !== connection) return;
      world.broker.abandon(connection);
      this.closed(connection, backoffMs);
    });
  }

  private connect(): void {
    const { world, node } = this;
    const closed = (): void => this.enter(() => this.closed(opened, this.retryMs()));
    const opened: Connection | null = world.isBarred(node) ? null : world.broker.connect(node, closed);
    this.connection = opened;
    if (opened === null) this.later(this.retryMs(), () => this.connect());
    else this.takeInbox(opened);
  }

  /**
   * Declares and binds the inbox, and retries until both succeed. The outcome `held` means that another
   * process has the node id. The outcome `undecided` means that the broker could not tell.
   */
  private takeInbox(connection: Connection): void {
    const enter = (run: () => void): void => this.enter(() => (this.connection === connection ? run() : undefined));
    const retry = (): void => this.later(this.retryMs(), () => enter(() => this.takeInbox(connection)));
    this.world.broker.exclusive.run(connection, takeName(this.node), {
      enter,
      done: ({ outcome, queue }) => {
        if (outcome === 'held' && !this.isLockedOut) this.user?.controlChanged('locked');
        this.isLockedOut ||= outcome === 'held';
        if (outcome !== 'taken') return retry();
        connection.up(() => {
          const isBound = this.bind(connection, queue);
          connection.down(() => enter(() => (isBound ? this.becomeUp(connection) : retry())));
        });
      },
    });
  }

  /** Binds and consumes the node's queues. Returns false if the control exchange does not exist yet. */
  private bind(connection: Connection, inbox: string): boolean {
    const { broker, options } = this.world;
    const { exclusive } = broker;
    const isPromotable = options.isPromotable === true;
    // A promotable node declares the control exchange itself. Any other node waits until a master has done
    // so.
    broker.hasControl ||= isPromotable;
    if (!broker.hasControl) return false;
    const receive = (envelope: Envelope, isReply: boolean): void =>
      this.enter(() => {
        if (this.up === connection && (!isReply || this.user?.leads === true)) this.user?.receiveControl(envelope);
      });
    this.inbox = inbox;
    // The last argument binds the inbox to the control exchange, so that it receives broadcasts.
    exclusive.consume(connection, inbox, (envelope) => receive(envelope, false), true);
    if (!isPromotable) return true;
    this.replyQueue = exclusive.newQueue(REPLIES);
    exclusive.declare(connection, this.replyQueue);
    exclusive.consume(connection, this.replyQueue, (envelope) => receive(envelope, true));
    return true;
  }

  private becomeUp(connection: Connection): void {
    this.up = connection;
    this.isLockedOut = false;
    this.user?.controlChanged('up');
    if (this.world.broker.isBlocked) this.tellBlocked(true);
  }

  private closed(connection: Connection | null, backoffMs: number): void {
    if (connection === null || this.connection !== connection) return;
    const wasUp = this.up !== null;
    this.connection = null;
    this.up = null;
    this.setBlocked(false);
    if (wasUp) this.user?.controlChanged('down');
    this.later(backoffMs, () => this.connect());
  }

  private setBlocked(isBlocked: boolean): void {
    if (isBlocked === this.isBlocked) return;
    this.isBlocked = isBlocked;
    this.user?.controlBlocked(isBlocked);
  }

  private retryMs(): number {
    return 1 + this.world.random.below(this.world.faults.reconnectMs);
  }

  private later(ms: number, run: () => void): void {
    this.world.timeline.after(ms, () => this.enter(run));
  }

  /**
   * Calls `run` now, or queues it while the process is frozen. The session has its own backlog, because a
   * role discards its backlog when it ends.
   */
  private enter(run: () => void): void {
    if (this.isEnded) return;
    if (this.user?.isFrozen !== true) return run();
    this.backlog.push(run);
    this.user.enter(() => this.backlog.shift()?.());
  }

  private flush(): void {
    for (const run of this.backlog.splice(0)) this.enter(run);
  }
}
