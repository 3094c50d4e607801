/**
 * Runs the real state machine of a master in the simulated world. This class stands in for
 * services/master/driver.ts, the master's broker adapter and its table of append requests. It feeds events to
 * the machine, and performs the machine's effects on the simulated disk and broker.
 *
 * The *role's connection* holds the lock and publishes the batches. A promotable master also has a control
 * connection (control-session.ts). For a master with a fixed role, `control` is null.
 *
 * The code uses these parts of the simulation:
 *
 * - `connection.up(run)` sends to the broker, and calls `run` on arrival there. `connection.down(run)` sends
 *   from the broker to this node. A *severed* connection delivers nothing, even if neither end has noticed
 *   yet.
 * - `isUp` is not a direction: it means that this process has taken the lock, and has not noticed any loss of
 *   it. `control.up` is the control connection, or null while its session is down.
 * - `enter(run)` calls `run` in this process. The call waits while the process is frozen, and is dropped if
 *   the process has ended.
 * - `broker.knowsLog` means that the entries exchange exists, and `broker.hasControl` that the control
 *   exchange does.
 */

import type { ForcePlan } from '#master/core/election/force';
import type {
  AppendAnswer,
  Erase,
  MasterEffect,
  MasterEvent,
  ReadIndex,
  Reply,
  Trim,
  TrimOptions,
} from '#master/core/events';
import type { MasterMachine } from '#master/core/master';
import { VoterClocks } from '#master/retention/voter-clocks';
import type { NewEntry } from '#protocol/entry';
import { takeLock } from '#protocol/exclusive-names';
import type { EraseControl } from '#protocol/record';
import type { Sender } from '#protocol/wire/messages';
import type { WriteConcern } from '#protocol/write-concern';
import { BrokenInvariant } from '../checks/broken-invariant';
import type { Connection } from './connection';
import type { ControlSession } from './control-session';
import type { DiskModel } from './disk';
import { type Envelope, pack, unpack } from './envelope';
import { REPLIES } from './exclusive-queues';
import type { ProcessHost } from './sim-process';
import { SimProcess } from './sim-process';

interface MasterHost extends ProcessHost {
  readonly timestamp: string;
  clockOf(node: string): number;
  nextRequest(): number;
  deleteQueue(node: string): void;
  forced(request: number, plan: ForcePlan): void;
  memberChanged(request: number, outcome: string): void;
  transferred(process: SimProcess, effect: Reply<'transfer'>): void;
}

interface AppendRequest {
  readonly entries: readonly NewEntry[];
  readonly writeConcern: WriteConcern;
  /** If true, each entry is an append of its own, and the core may take only the leading entries. */
  readonly separate?: boolean;
  readonly expectedSeq?: number | null;
}

/** The time for which a master leaves the lock free after a `yield` effect. */
const YIELD_MS = 1_500;
/**
 * The time for which a master leaves the lock free if it is outnumbered by members that hold another log. It
 * is longer, so that one of those nodes can take the lock.
 */
const YIELD_TO_OTHERS_MS = 10_000;

export class MasterProcess extends SimProcess<MasterHost> {
  /** Marks the role, so it is true for a standby too. The control session then uses its reply queue. */
  readonly leads = true;
  /** The number of times that this process has taken the lock. */
  locksTaken = 0;
  /**
   * The queue name under which the lock was last taken. It differs from `REPLIES` if that name was stuck on a
   * broker that was down (shared/protocol/exclusive-names.ts).
   */
  private lock = REPLIES;
  private lockedOut = false;
  /** The callbacks of the appends that wait for an answer, by request number. */
  private readonly listeners = new Map<number, (answer: AppendAnswer, request: number) => void>();
  /** The `took` argument of the latest call of `append`. */
  private took: ((count: number) => void) | undefined;
  private readonly replies = new Map<number, (reply: never) => void>();
  /** The requests whose clients have disconnected. The machine may still answer them. */
  private readonly gone = new Set<number>();
  private readonly clocks = new VoterClocks();
  private isFlushDue = false;
  /** The ids of the published batches that the broker has not answered yet. */
  private readonly pending = new Set<number>();

  constructor(
    world: MasterHost,
    node: string,
    disk: DiskModel,
    control: ControlSession | null,
    readonly machine: MasterMachine,
  ) {
    super(world, node, disk, control);
  }

  get shown() {
    return this.machine.view;
  }

  get head(): number {
    return this.machine.view.head;
  }

  dispatch(event: MasterEvent): void {
    if (!this.isAlive) return;
    const effects = this.world.step(this, event, (now) => this.machine.step(now, event));
    for (const effect of effects) if (this.isAlive) this.perform(effect);
  }

  /**
   * Submits a client's append, and returns the request number for `giveUp`.
   * @param took is called with the number of entries taken, if the core takes only a part of a `separate`
   * append
   */
  append(
    appendRequest: AppendRequest,
    onOutcome: (answer: AppendAnswer, request: number) => void,
    took?: (count: number) => void,
  ): number {
    const request = this.world.nextRequest();
    this.listeners.set(request, onOutcome);
    this.took = took;
    this.dispatch({ type: 'append', request, ...appendRequest, ts: this.world.timestamp, deferFlush: true });
    this.flushSoon();
    return request;
  }

  /** Begins a linearizable read. */
  read(onOutcome: (answer: ReadIndex) => void): void {
    const request = this.world.nextRequest();
    this.replies.set(request, onOutcome);
    this.dispatch({ type: 'readIndex', request });
  }

  /**
   * Checks with the broker that this process still holds the lock. The result is:
   *
   * - False if the process has lost the lock without noticing. Its connection is then severed.
   * - False if the control connection is severed, because broadcasts may have been missed.
   * - True otherwise. That includes a process that is not up, because it does not claim to hold the lock.
   */
  confirmLock(): boolean {
    const { isUp, connection } = this;
    if (!isUp || connection === null) return true;
    const isHeld = this.world.broker.exclusive.connectionOf(this.lock) === connection && !connection.isSevered;
    if (isHeld) return this.control?.up?.isSevered !== true;
    this.world.broker.sever(connection);
    return false;
  }

  /**
   * Requests a trim of the entries below the seq `before`, as an operator would.
   * @param published the last seq that was published to the committed stream, if there is such a stream
   */
  trim(before: number, onOutcome: (trim: Trim) => void, published?: number, options: TrimOptions = {}): void {
    const request = this.world.nextRequest();
    this.replies.set(request, onOutcome);
    this.enter(() => this.dispatch({ type: 'trim', request, before, published, ...options }));
  }

  /** Requests an erasure, as an operator would. */
  erase(control: EraseControl, onOutcome: (erase: Erase) => void): void {
    const request = this.world.nextRequest();
    this.replies.set(request, onOutcome);
    this.enter(() => this.dispatch({ type: 'erase', request, control }));
  }

  /**
   * The wall-clock time that a majority of the voters has reached, against which retention measures the age
   * of entries. It is null if that time has jumped, or if a majority has not been heard yet.
   */
  get time(): number | null {
    const { world, node, machine } = this;
    this.clocks.record(node, world.clockOf(node), world.now);
    return this.clocks.time(machine.view.outline.newestConfiguration().members?.voters ?? [], world.now);
  }

  /**
   * Appends one message with w=1, and returns the request number. If `deferFlush` is true, the record is held
   * back from the store, and the caller must dispatch the `flush`.
   */
  appendHeld(message: string, deferFlush: boolean, onOutcome: (answer: AppendAnswer, request: number) => void): number {
    const request = this.world.nextRequest();
    this.listeners.set(request, onOutcome);
    const entries = [{ message, id: null }];
    this.dispatch({ type: 'append', request, entries, ts: this.world.timestamp, writeConcern: 1, deferFlush });
    return request;
  }

  /** The numbers of the append requests whose clients wait for an answer. */
  get waiting(): readonly number[] {
    return [...this.listeners.keys()];
  }

  giveUp(request: number, why: 'timeout' | 'gone'): void {
    if (why === 'gone' && this.listeners.delete(request)) this.gone.add(request);
    this.dispatch({ type: 'giveUp', request, why });
  }

  /**
   * Flushes at the end of this turn of the event loop, so that appends that arrive together share one sync.
   */
  private flushSoon(): void {
    if (this.isFlushDue) return;
    this.isFlushDue = true;
    this.later(0, () => {
      this.isFlushDue = false;
      this.dispatch({ type: 'flush' });
    });
  }

  protected override tell(event: Parameters<SimProcess['tell']>[0]): void {
    this.dispatch(event);
  }

  protected tick(): void {
    this.machine.hasSpace = this.disk.hasSpace;
    this.machine.erasure = this.disk.erasure.report;
    const { random } = this.world;
    this.dispatch({ type: 'tick', reign: random.hex(16), random: random.next(), syncs: this.disk.syncs });
  }

  override controlChanged(state: 'up' | 'down' | 'locked'): void {
    super.controlChanged(state);
    if (state === 'up') this.dispatch({ type: 'controlUp', reign: this.world.random.hex(16) });
    else this.dispatch({ type: state === 'down' ? 'controlDown' : 'locked' });
  }

  receiveControl(envelope: Envelope): void {
    this.receive(envelope, false);
  }

  protected get replyTo(): string {
    return this.control?.replyTo ?? this.lock;
  }

  protected get sender(): Sender {
    const { epoch, identity } = this.machine.view;
    return { ...epoch, log: identity };
  }

  protected routeTo(): string {
    return 'control exchange';
  }

  /**
   * A promotable master sends fetched records over the role's connection. On the control connection they
   * would delay its announcements.
   */
  override get recordsOutbox(): Connection | null {
    return this.control === null || this.isBlocked ? super.recordsOutbox : (this.connection ?? super.recordsOutbox);
  }

  protected setUp(connection: Connection): void {
    const { exclusive } = this.world.broker;
    const enter = (run: () => void): void => this.enter(() => (this.connection === connection ? run() : undefined));
    exclusive.run(connection, takeLock(REPLIES), {
      enter,
      done: ({ outcome, queue }) => {
        if (outcome !== 'taken') return this.becomeLocked(connection);
        this.lock = queue;
        connection.up(() => exclusive.whenDeclaring(connection, () => this.declareAll(connection, enter)));
      },
    });
  }

  /** Declares the topology and consumes the lock's queue. It runs at the broker, once the lock is taken. */
  private declareAll(connection: Connection, enter: (run: () => void) => void): void {
    const { broker } = this.world;
    // Delete the inbox that this master may have had as a standby.
    broker.exclusive.release(connection, this.node);
    const freshBroker = !broker.knowsLog;
    broker.hasControl = true;
    if (this.machine.view.holdsLog) this.declareLog(connection);
    // A promotable master has a reply queue too, whose messages may overtake those of the lock's queue.
    broker.exclusive.consume(connection, this.lock, (envelope) =>
      enter(() => this.receive(envelope, this.control !== null)),
    );
    connection.down(() => enter(() => this.becomeUp(freshBroker)));
    if (broker.isBlocked) this.tellBlocked(true);
  }

  protected becomeDown(): void {
    if (!this.isUp) return;
    this.isUp = false;
    this.dispatch({ type: 'down' });
    for (const publish of this.pending) this.reportUnconfirmed(publish);
  }

  protected override setBlocked(blocked: boolean): void {
    super.setBlocked(blocked);
    this.dispatch({ type: 'blocked', blocked });
  }

  private becomeUp(freshBroker: boolean): void {
    this.isUp = true;
    this.locksTaken += 1;
    this.lockedOut = false;
    const { messageBytesMax: bytesMax } = this.world.options;
    if (bytesMax !== undefined) this.dispatch({ type: 'messageLimit', bytesMax });
    this.dispatch({ type: 'up', freshBroker, reign: this.world.random.hex(16) });
  }

  /** Reports that the lock could not be taken, and tries again after a pause. */
  private becomeLocked(connection: Connection): void {
    if (!this.lockedOut) this.dispatch({ type: 'locked' });
    this.lockedOut = true;
    if (this.control === null) connection.up(() => this.listenAsStandby(connection));
    this.retry(() => {
      if (this.connection === connection) this.setUp(connection);
    });
  }

  /**
   * Declares and consumes an inbox, through which a master with a fixed role hears broadcasts while it waits
   * for the lock. The last argument of `consume` binds the inbox to the control exchange.
   */
  private listenAsStandby(connection: Connection): void {
    const { exclusive, hasControl } = this.world.broker;
    if (!hasControl || !exclusive.declare(connection, this.node)) return;
    exclusive.consume(connection, this.node, (envelope) => this.enter(() => this.receive(envelope, false)), true);
  }

  /**
   * Handles a wire message.
   * @param mayBeOvertaken whether messages that were sent later may have arrived earlier, over the control
   * connection
   */
  private receive(envelope: Envelope, mayBeOvertaken: boolean): void {
    const message = unpack(envelope);
    const { world } = this;
    if (message?.type === 'heartbeat') this.clocks.record(message.node, world.clockOf(message.node), world.now);
    if (message !== null && !this.takeRepairMessage(message, envelope.replyTo))
      this.dispatch({ type: 'wire', message, replyTo: envelope.replyTo, mayBeOvertaken });
  }

  private perform(effect: MasterEffect): void {
    const { world, disk, node } = this;
    switch (effect.do) {
      case 'store': {
        const { generation } = effect;
        const done: Parameters<typeof disk.write>[1] = (end) =>
          this.enter(() =>
            this.dispatch(
              'checksum' in end ? { type: 'stored', generation, ...end } : { type: 'storeFailed', generation, ...end },
            ),
          );
        const onWritten = (): void => this.enter(() => this.dispatch({ type: 'written', generation }));
        return disk.write(effect.records, done, this.machine.view.mayUseReserve, onWritten);
      }
      case 'saveHardState': {
        const { hardState } = effect;
        return disk.saveHardState(hardState, () =>
          this.enter(() => this.dispatch({ type: 'hardStateSaved', hardState })),
        );
      }
      case 'declare':
        return this.declareLogSoon();
      case 'publish':
        return this.publish(effect);
      case 'broadcast':
        return this.send('control exchange', effect.message);
      case 'send':
        return this.send(effect.to, effect.message);
      case 'serve':
        return this.serve(effect, effect.withChecksum);
      case 'yield':
        return this.disconnect(effect.isOutnumbered ? YIELD_TO_OTHERS_MS : YIELD_MS);
      case 'confirmLock':
        return this.later(0, () => {
          if (this.confirmLock()) this.dispatch({ type: 'lockConfirmed', round: effect.round });
        });
      case 'answer':
        return this.answer(effect.request, effect.answer);
      case 'wake':
        return this.later(effect.afterMs, () => this.dispatch({ type: 'flush' }));
      case 'took':
        return this.took?.(effect.count);
      case 'load':
        return this.load(effect);
      case 'reply':
        return this.reply(effect);
      case 'ensureMember':
        return this.declaring((connection) => world.broker.knowsLog && world.broker.declare(effect.node, connection));
      case 'removeMember':
        return this.declaring(() => world.deleteQueue(effect.node));
      case 'truncate':
        return disk.truncateAfter(effect.index);
      case 'drop':
        return this.drop(effect);
      case 'takeSnapshot':
        return this.takeSnapshot(effect);
      case 'installSnapshot':
        return world.installSnapshot(this);
      case 'renewStore':
        return world.renewStore(node);
      case 'halt':
        return world.halted(node, effect.why);
      case 'trace':
      case 'visible':
        return undefined;
    }
  }

  private reply(effect: Reply): void {
    const { world, replies } = this;
    if (effect.to === 'memberChange') return world.memberChanged(effect.request, effect.reply.outcome);
    if (effect.to === 'force') return world.forced(effect.request, effect.reply);
    if (effect.to === 'transfer') return world.transferred(this, effect);
    replies.get(effect.request)?.(effect.reply as never);
    replies.delete(effect.request);
  }

  /**
   * Declares the log at the broker, after a short delay. In that time the real driver writes to the disk that
   * a permission to bootstrap (`rlog begin`) has been used.
   */
  private declareLogSoon(): void {
    this.soon(() =>
      this.declaring((connection) => {
        this.declareLog(connection);
        connection.down(() => this.enter(() => this.dispatch({ type: 'declared' })));
      }),
    );
  }

  /**
   * Sends a declaration to the broker, where `run` performs it. `whenDeclaring` delays `run` while a fault
   * between the brokers stalls declarations. Does nothing if the session is down.
   */
  private declaring(run: (connection: Connection) => unknown): void {
    const { connection, isUp } = this;
    if (isUp) connection?.up(() => this.world.broker.exclusive.whenDeclaring(connection, () => run(connection)));
  }

  private declareLog(connection: Connection): void {
    const { broker } = this.world;
    for (const member of this.machine.view.members) broker.declare(member, connection);
    broker.knowsLog = true;
  }

  private publish({ publish, header }: Extract<MasterEffect, { do: 'publish' }>): void {
    const { connection, world } = this;
    const { id, records } = publish;
    if (connection === null || !this.isUp) return this.soon(() => this.reportUnconfirmed(id));
    this.pending.add(id);
    const envelope = pack({ ...header, records }, this.lock, world.options.asBytes);
    const mandatory = this.machine.view.members.length > 0;
    const route = () => {
      // A publish to a missing exchange ends the session.
      if (!world.broker.knowsLog) return connection.down(() => this.enter(() => this.disconnect(0)));
      return world.broker.publish({
        connection,
        envelope,
        mandatory,
        done: (end) =>
          this.enter(() => {
            if (end === 'returned' || end === 'lost') return this.publishFailed(id, end === 'returned');
            this.pending.delete(id);
            this.dispatch({ type: end, publish: id });
          }),
      });
    };
    const onDropped = () => connection.down(() => this.enter(() => this.publishFailed(id, false)));
    connection.up(route, { envelope, via: 'entries', onDropped });
  }

  /**
   * Handles a publish that was returned, or whose confirm was lost. If no queue was bound, it first sends
   * declarations of the members' queues, so that they reach the broker before the machine's retry.
   */
  private publishFailed(publish: number, isUnbound: boolean): void {
    const members = isUnbound ? this.machine.view.members : [];
    this.declaring((connection) => {
      for (const member of members) this.world.broker.declare(member, connection);
    });
    this.reportUnconfirmed(publish);
  }

  private reportUnconfirmed(publish: number): void {
    // A publish that could not be sent was never pending. It is still reported, unless the process is up by
    // now.
    if (!this.pending.delete(publish) && this.isUp) return;
    this.dispatch({ type: 'unconfirmed', publish, random: this.world.random.next() });
  }

  /**
   * Reads records for the machine. The result arrives after a delay, and shows the log as it was either at
   * the start or at the end of that delay.
   */
  private load({ request, indexes }: Extract<MasterEffect, { do: 'load' }>): void {
    const { disk, world } = this;
    const read = () => indexes.flatMap((index) => (index > disk.base ? (disk.view[index - 1] ?? []) : []));
    const early = world.random.chance(0.5) ? read() : null;
    this.soon(() => this.dispatch({ type: 'loaded', request, records: early ?? read() }));
  }

  private answer(request: number, answer: AppendAnswer): void {
    const onOutcome = this.listeners.get(request);
    this.listeners.delete(request);
    if (onOutcome !== undefined) onOutcome(answer, request);
    else if (!this.gone.has(request)) throw new BrokenInvariant(`${this.node} answers request ${request} again`);
  }
}
