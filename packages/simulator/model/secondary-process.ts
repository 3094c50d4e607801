/**
 * Runs the real state machine of a secondary in the simulated world. This class stands in for
 * services/secondary/driver.ts, the secondary's broker adapter and its fault injection. It feeds events to
 * the machine, and performs the machine's effects on the simulated disk and broker.
 *
 * `connection.up(run)` sends to the broker, and `connection.down(run)` sends to the node. Both call `run` on
 * arrival. Callbacks on the node's side go through `enter`, which queues them while the process is frozen,
 * and discards them once it has ended.
 */

import { type Sender, type WireMessage, withAnswerQueue } from '#protocol/wire/messages';
import type { ReadOutcome, SecondaryEffect, SecondaryEvent } from '#secondary/core/events';
import type { SecondaryMachine } from '#secondary/core/secondary';
import type { SecondaryView } from '#secondary/core/view';
import { type FaultInjector, hasEntries } from '#secondary/faults/injector';
import type { Connection } from './connection';
import type { ControlSession } from './control-session';
import type { DiskModel } from './disk';
import { type Envelope, unpack } from './envelope';
import { REPLIES } from './exclusive-queues';
import type { ProcessHost } from './sim-process';
import { SimProcess } from './sim-process';

/** The part of a secondary's machine that the process uses. A planted bug may supply its own. */
export type SecondaryCore = Pick<SecondaryMachine, 'step' | 'view' | 'hasSpace'> &
  Partial<Pick<SecondaryMachine, 'erasure'>>;

export class SecondaryProcess extends SimProcess {
  readonly leads = false;
  readonly machine: SecondaryView;
  /** The time for which each batch is held before the machine sees it, in milliseconds. */
  delayMs = 0;
  /**
   * The product's own fault injector, which the lab sets. If it is null, `delayMs` and the world's `Faults`
   * apply instead.
   */
  injector: FaultInjector | null = null;
  /** True if the machine has asked to consume the entries queue. It stays true across a reconnect. */
  private shouldConsume = false;
  /** The number of the current consumer's channel. Deliveries from an earlier channel are dropped. */
  private channel = 0;
  private isConsuming = false;
  /** The number of batches that are being held for `delayMs`. */
  private heldBatches = 0;
  /**
   * The exclusive queue in which this node receives the records that it has fetched. It is declared on
   * `connection`, not on the control connection. While it is null, the records arrive in the inbox.
   */
  private answerQueue: string | null = null;
  /** The callbacks of the linearizable reads that wait, by their ids. */
  private readonly reads = new Map<string, (outcome: ReadOutcome) => void>();

  constructor(
    world: ProcessHost,
    node: string,
    disk: DiskModel,
    protected override readonly control: ControlSession,
    private readonly core: SecondaryCore,
  ) {
    super(world, node, disk, control);
    this.machine = core.view;
  }

  get shown() {
    return this.machine;
  }

  get head(): number {
    return this.machine.applied;
  }

  dispatch(event: SecondaryEvent): void {
    if (!this.isAlive) return;
    const effects = this.world.step(this, event, (now) => this.core.step(now, event));
    for (const effect of effects) if (this.isAlive) this.perform(effect);
  }

  /** Begins a linearizable read. No other read of the run may have this `id`. */
  read(id: string, timeoutMs: number, onOutcome: (outcome: ReadOutcome) => void): void {
    this.reads.set(id, onOutcome);
    this.dispatch({ type: 'read', id, timeoutMs });
  }

  /** Handles the broker's cancellation of the consumer, after the queue was deleted. */
  cancelled(): void {
    this.closeChannel();
    if (this.shouldConsume) this.retry(() => this.consume());
  }

  protected override tell(event: Parameters<SimProcess['tell']>[0]): void {
    this.dispatch(event);
  }

  protected tick(): void {
    this.core.hasSpace = this.disk.hasSpace;
    this.core.erasure = this.disk.erasure.report;
    this.dispatch({
      type: 'tick',
      random: this.world.random.next(),
      heldBackBatches: this.heldBatches + (this.injector?.heldBackBatches ?? 0),
    });
  }

  override controlChanged(state: 'up' | 'down' | 'locked'): void {
    this.isUp = state === 'up';
    this.dispatch({ type: state });
    super.controlChanged(state);
  }

  protected get replyTo(): string {
    return this.control.replyTo;
  }

  protected get sender(): Sender {
    return this.machine.sender;
  }

  /**
   * Returns the route for a repair's fetch from `node`. The master gets the fetch in its reply queue, which
   * by default is the lock (`REPLIES`). For any other node, the fetch is broadcast.
   */
  protected routeTo(node: string): string {
    const { machine, world } = this;
    return machine.leaderAt(world.now)?.node === node ? (machine.masterQueue ?? REPLIES) : 'control exchange';
  }

  /** Resumes consuming on a new connection, and declares the `answerQueue` there. */
  protected setUp(connection: Connection): void {
    if (this.shouldConsume) this.consume();
    const { exclusive } = this.world.broker;
    const queue = exclusive.newQueue(this.node);
    const enter = (run: () => void): void => this.enter(() => (this.connection === connection ? run() : undefined));
    connection.up(() =>
      exclusive.whenDeclaring(connection, () => {
        exclusive.declare(connection, queue);
        exclusive.consume(connection, queue, (envelope) => enter(() => this.receiveControl(envelope)));
        connection.down(() =>
          enter(() => {
            this.answerQueue = queue;
          }),
        );
      }),
    );
  }

  protected becomeDown(): void {
    this.answerQueue = null;
    this.closeChannel();
  }

  protected override setBlocked(blocked: boolean): void {
    super.setBlocked(blocked);
    this.dispatch({ type: 'blocked', blocked });
  }

  receiveControl(envelope: Envelope): void {
    const message = unpack(envelope);
    const { replyTo } = envelope;
    if (message === null || this.takeRepairMessage(message, replyTo)) return;
    this.injectFaults(message, {
      hand: (fail) => this.dispatch({ type: 'wire', message, replyTo, fail }),
      lose: () => undefined,
    });
  }

  private receiveDelivery(envelope: Envelope, tag: number): void {
    const message = unpack(envelope);
    if (message === null) return this.settleTag(tag);
    this.injectFaults(message, {
      hand: (fail) => this.dispatch({ type: 'delivery', message, tag, fail }),
      lose: () => this.settleTag(tag),
    });
  }

  /**
   * Passes a message to the machine, and injects faults if it is a batch: a drop, a repeat, a delay or a
   * failure. `hand` dispatches the message, and `lose` disposes of a dropped one.
   */
  private injectFaults(
    message: WireMessage,
    { hand, lose }: { hand: (fail: boolean) => void; lose: () => void },
  ): void {
    const { random, faults } = this.world;
    if (message.type !== 'entries') return hand(false);
    if (this.injector !== null) return this.injector.take({ hasEntries: hasEntries(message), hand, lose });
    if (random.chance(faults.dropRate)) return lose();
    const times = random.chance(faults.repeatRate) ? 2 : 1;
    for (let time = 0; time < times; time += 1) {
      const fail = random.chance(faults.failRate);
      if (this.delayMs === 0) hand(fail);
      else this.hold(() => hand(fail));
    }
  }

  private hold(hand: () => void): void {
    const { channel } = this;
    this.heldBatches += 1;
    this.later(this.delayMs, () => {
      if (channel !== this.channel) return;
      this.heldBatches -= 1;
      hand();
    });
  }

  private consume(): void {
    const { connection, world } = this;
    if (connection === null || !this.isUp || !this.shouldConsume || this.isConsuming) return;
    this.closeChannel();
    this.isConsuming = true;
    const { channel } = this;
    connection.up(() => {
      const queueExists = world.broker.consume(connection, (envelope, tag) =>
        this.enter(() => {
          if (channel === this.channel) this.receiveDelivery(envelope, tag);
        }),
      );
      if (!queueExists) connection.down(() => this.enter(() => this.reportMissingQueue(channel)));
    });
  }

  /** Tells the machine that the entries queue does not exist. */
  private reportMissingQueue(channel: number): void {
    if (channel !== this.channel || !this.shouldConsume) return;
    this.shouldConsume = false;
    this.closeChannel();
    this.dispatch({ type: 'entriesMissing' });
  }

  private stopConsuming(): void {
    const { connection, world } = this;
    this.shouldConsume = false;
    this.closeChannel();
    connection?.up(() => world.broker.stopConsuming(connection));
  }

  private closeChannel(): void {
    this.channel += 1;
    this.isConsuming = false;
    this.heldBatches = 0;
    this.injector?.clear();
  }

  private settleTag(tag: number): void {
    this.connection?.up(() => this.world.broker.settle(this.node, tag));
  }

  private perform(effect: SecondaryEffect): void {
    const { world, disk, node } = this;
    switch (effect.do) {
      case 'store':
        return this.store(effect);
      case 'saveHardState': {
        const { hardState } = effect;
        return disk.saveHardState(hardState, () =>
          this.enter(() => this.dispatch({ type: 'hardStateSaved', hardState })),
        );
      }
      case 'probeDisk':
        return disk.probe(effect.bytes, () => this.enter(() => this.dispatch({ type: 'diskProbed' })));
      case 'answerReads':
        for (const id of effect.ids) {
          this.reads.get(id)?.(effect.outcome);
          this.reads.delete(id);
        }
        return undefined;
      case 'withdraw':
        return this.control.withdraw();
      case 'renewStore':
        return world.renewStore(node);
      case 'truncate':
        return disk.truncateAfter(effect.index);
      case 'drop':
        return this.drop(effect);
      case 'takeSnapshot':
        return this.takeSnapshot(effect);
      case 'installSnapshot':
        return world.installSnapshot(this);
      case 'settle':
        return this.settleTag(effect.tag);
      case 'requeue':
        return this.later(effect.afterMs, () => this.connection?.up(() => world.broker.giveBack(node, effect.tag)));
      case 'send':
        return this.send(effect.to ?? REPLIES, withAnswerQueue(effect.message, this.answerQueue));
      case 'broadcast':
        return this.send('control exchange', effect.message);
      case 'serve':
        return this.serve(effect, false);
      case 'lookUpChecksum':
        return this.soon(() => {
          const { index } = effect;
          if (index < disk.base) return;
          this.dispatch({ type: 'checksum', index, checksum: disk.checksumAt(index) });
        });
      case 'consume':
        this.shouldConsume = true;
        return this.consume();
      case 'stopConsuming':
        return this.stopConsuming();
      case 'halt':
        return world.halted(node, effect.why);
      case 'trace':
      case 'visible':
        return undefined;
    }
  }

  private store({ records, generation }: Extract<SecondaryEffect, { do: 'store' }>): void {
    const done: Parameters<typeof this.disk.write>[1] = (end) =>
      this.enter(() => {
        const random = this.world.random.next();
        this.dispatch(
          'checksum' in end
            ? { type: 'stored', generation, ...end, random }
            : { type: 'storeFailed', generation, ...end, random },
        );
      });
    // With `mayUseReserve`, the write may use the reserve of a full disk, because the master needs these
    // records to commit.
    this.disk.write(records, done, this.machine.mayUseReserve);
  }
}
