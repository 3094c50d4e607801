/**
 * The nemesis injects the faults of a simulated run, as in Jepsen. An *act* is one fault or one command of an
 * operator. The nemesis performs random acts, and offers single acts to the schedules (schedules.ts), which
 * line up sequences that chance would hardly produce.
 *
 * `heal` ends the faults, but lost stores stay lost and removed nodes stay removed. Before `act`, `kill` or
 * `lose` destroys a store, the nemesis asks checks/ledger.ts whether the log is guaranteed to survive that.
 * If not, the store is spared, unless the run is meant to go beyond the guarantees.
 */
import type { SeededRandom } from '#simulator/seeded-random';
import type { GuaranteeLedger } from '../checks/guarantee-ledger';
import { type Losses, logAt, mayBootstrapBeside, mayLose } from '../checks/ledger';
import { CALM } from '../model/faults';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import { breakHost, HOST_FAULTS, type HostFault } from './host-faults';
import { type Action, type Profile, WILD_ACTIONS, type WildAction } from './profile';
import { StrangeDisks } from './strange-disks';

interface NemesisEvents {
  /** Called before the node's process is ended. */
  killing(node: string): void;
  /** Called after the store of a stopped node was wiped, damaged or replaced. */
  lost(node: string): void;
  /** Called before an operator admits the node. */
  admitting(node: string): void;
}

/** The share of the kills during a sync that are power losses. */
const POWER_LOSS_SHARE = 0.7;

export class Nemesis {
  /** The number of acts so far, by name. */
  readonly counts: Record<string, number> = {};
  private readonly strange: StrangeDisks;
  private isOver = false;
  /** Ends the current fault of a host. It is null if no host has a fault. */
  private healHost: (() => void) | null = null;

  constructor(
    readonly world: World,
    readonly profile: Profile,
    readonly ledger: GuaranteeLedger,
    readonly random: SeededRandom,
    readonly events: NemesisEvents,
  ) {
    this.strange = new StrangeDisks(this, random.split('strange'));
  }

  /**
   * All nodes of the run. A *guest* is a node that the masters' settings do not name, and that has to join.
   */
  get nodes(): readonly string[] {
    const { masters, secondaries, wild } = this.profile;
    return [...new Set([...masters, ...secondaries, ...(wild?.guests ?? [])])];
  }

  /** Starts to perform random acts of the profile, on average one every `calmMs`, until `heal` is called. */
  startRandom(calmMs = this.profile.calmMs): void {
    const actions = [...this.profile.actions, ...(this.profile.wild?.actions ?? [])];
    if (actions.length === 0) return;
    this.plan(1 + this.random.below(2 * calmMs), () => {
      this.act(this.random.pick(actions), this.random.pick(this.nodes));
      this.startRandom(calmMs);
    });
  }

  /** Calls `run` after `ms`, unless `heal` was called by then. */
  plan(ms: number, run: () => void): void {
    this.world.timeline.after(ms, () => {
      if (!this.isOver) run();
    });
  }

  act(action: Action | WildAction, node: string): void {
    if (isWild(action)) this.strange.act(action, node);
    else this.actTame(action, node);
  }

  /**
   * Performs an act that any run may use. strange-disks.ts performs the further acts of *wild* runs, such as
   * swapping disks and forcing the log. Some names need an explanation:
   *
   * - `cut` keeps the node off the broker for a while, and `blink` only severs its current connections.
   * - `purge` empties the node's queue at the broker. It is unrelated to the purge of a log.
   * - `block` raises a broker alarm that blocks publishers.
   * - `wipe` empties the store, and `damage` leaves a prefix of its log. In both cases the store gets a new
   *   id.
   */
  private actTame(action: Action, node: string): void {
    const { world, random } = this;
    const ms = this.drawFaultMs();
    switch (action) {
      case 'kill':
        this.kill(node);
        return this.plan(ms, () => this.start(node));
      case 'freeze':
        this.note('freeze', node);
        world.processes.get(node)?.freeze();
        if (random.chance(0.5)) this.plan(random.below(ms), () => world.broker.severNode(node));
        return this.plan(ms, () => world.processes.get(node)?.thaw());
      case 'cut':
        this.cut(node);
        return this.plan(ms, () => world.allow(node));
      case 'blink':
        this.note('blink', node);
        return world.broker.severNode(node);
      case 'restart broker':
        return this.restartBroker(false, ms);
      case 'lose broker data':
        return this.mayDo({ brokerData: true }) ? this.restartBroker(true, ms) : undefined;
      case 'purge':
        this.note('purge', node);
        return world.broker.purge(node);
      case 'delete queue':
        this.note('delete queue', node);
        return world.deleteQueue(node);
      case 'block':
        this.note('block', '');
        world.setBlocked(true);
        return this.plan(ms, () => world.setBlocked(false));
      case 'fill disk':
        this.note('fill disk', node);
        world.diskOf(node).full = true;
        return this.plan(ms, () => this.freeDiskSpace(node));
      case 'slow disk':
        this.slowDisk(node, random.below(600));
        return this.plan(ms, () => this.slowDisk(node, 0));
      case 'delay':
        this.note('delay', node);
        return this.delay(node, ms);
      case 'pause':
        this.note('pause', node);
        this.pause(node, true);
        return this.plan(ms, () => this.pause(node, false));
      case 'wipe':
      case 'damage':
        this.lose(node, action);
        return this.plan(ms, () => this.start(node));
      case 'transfer':
        return this.transfer(random.chance(0.5) ? node : null);
      case 'break host':
        return this.breakHostOf(node, random.chance(0.2) ? random.between(9_000, 18_000) : ms);
      case 'remove':
        return this.remove(node);
      case 'admit': {
        const master = this.leadingMaster();
        return master === null ? undefined : this.admit(master, node);
      }
    }
  }

  /** Admits a node as an operator would, even if it was removed. Members and masters are skipped. */
  admit(master: MasterProcess, node: string): void {
    const { masters, isPromotable } = this.profile;
    const isMaster = isPromotable ? node === master.node : masters.includes(node);
    if (master.machine.view.members.includes(node) || isMaster) return;
    this.note('admit', node);
    this.events.admitting(node);
    master.enter(() => master.dispatch({ type: 'admit', request: this.world.nextRequest(), node }));
  }

  /** Gives the node's host one of the `faults` for `ms`, unless some host already has a fault. */
  breakHostOf(node: string, ms: number, faults: readonly HostFault[] = HOST_FAULTS): void {
    const { world } = this;
    if (this.healHost !== null) return;
    this.note('break host', node);
    const heal = breakHost(world, world.broker.hosts.hostOf(node), this.random.pick(faults), (on) => this.kill(on));
    this.healHost = () => {
      this.healHost = null;
      heal();
    };
    this.plan(ms, this.healHost);
  }

  /** Asks the leader to transfer its leadership. If `to` is null, the leader chooses its successor. */
  private transfer(to: string | null): void {
    const master = this.leadingMaster();
    if (master === null) return;
    this.note('transfer', to ?? '');
    master.enter(() => master.dispatch({ type: 'transfer', request: this.world.nextRequest(), to }));
  }

  /**
   * Kills the node. If that would lose an in-memory store that must be kept, only its connections are
   * severed. A kill during a sync may be a power loss, which takes the written group too.
   */
  kill(node: string): void {
    if (!this.world.processes.has(node)) return;
    if (this.profile.inMemory && !this.mayLose(node)) return this.world.broker.severNode(node);
    const disk = this.world.diskOf(node);
    const losesPower = disk.unsynced.length > 0 && this.random.chance(POWER_LOSS_SHARE);
    this.note(losesPower ? 'power loss in a sync' : 'kill', node);
    if (losesPower) disk.losePower();
    this.end(node);
  }

  /** Starts the node, unless `heal` was called or a wild run has given the node a later start time. */
  start(node: string): void {
    const isLate = this.world.now < (this.profile.wild?.late.get(node) ?? 0);
    if (!this.isOver && !isLate) this.world.start(node);
  }

  /** Cuts the node off from the broker, until `world.allow` is called. */
  cut(node: string): void {
    this.note('cut', node);
    this.world.bar(node);
  }

  /**
   * Kills the node, and wipes or damages its store. Returns false and does nothing if the store must be kept.
   */
  lose(node: string, how: 'wipe' | 'damage'): boolean {
    if (!this.mayLose(node)) return false;
    this.note(how, node);
    this.end(node);
    if (!this.profile.inMemory) this.takeStore(node, how);
    return true;
  }

  slowDisk(node: string, ms: number): void {
    if (ms > 0) this.note('slow disk', node);
    this.world.diskOf(node).extraMs = ms;
  }

  /** Kills all nodes at once. In a run with in-memory stores, that loses the whole log. */
  forgetAll(): void {
    this.note('amnesia', '');
    for (const node of this.nodes) this.end(node);
  }

  /**
   * Wipes and restarts the nodes that hold an unrelated log from the act `another log`, as an operator would.
   */
  emptyStrange(): void {
    for (const node of this.nodes) {
      if (!this.strange.logs.has(logAt(this.world, node) ?? '')) continue;
      this.note('empty a strange disk', node);
      this.end(node);
      this.takeStore(node, 'wipe');
      this.world.start(node);
    }
  }

  /** Ends all faults, cancels the planned acts and starts every node. */
  heal(): void {
    const { world } = this;
    this.isOver = true;
    this.healHost?.();
    // The broker may have freed the lock without telling its holder, so that two masters believe that they
    // hold it. Every master but the real holder is then disconnected. That includes a master that is not up
    // yet, because the reply that grants it the lock may be in flight.
    for (const { node } of world.processes.values())
      if (world.broker.hasForgotten && this.profile.masters.includes(node) && world.broker.holder !== node)
        world.broker.severNode(node);
    world.trace.note(world.now, 'heal');
    Object.assign(world.faults, CALM);
    world.setBlocked(false);
    world.startBroker();
    for (const node of this.nodes) {
      const disk = world.diskOf(node);
      disk.full = false;
      disk.extraMs = 0;
      disk.hardStateMs = 0;
      world.allow(node);
      world.processes.get(node)?.thaw();
      if (this.profile.actions.includes('pause')) this.pause(node, false);
      const secondary = world.secondaryOf(node);
      if (secondary !== null) secondary.delayMs = 0;
      world.start(node);
    }
  }

  /** Draws the duration of a fault, in milliseconds. */
  drawFaultMs(): number {
    return this.random.chance(0.2) ? this.random.between(2_000, 6_000) : this.random.between(5, 1_500);
  }

  /**
   * Ends the node's process, and wipes its store if that is in memory. Unlike `kill`, it does not ask whether
   * the store may be lost, and counts no act.
   */
  end(node: string): void {
    if (this.world.processes.has(node)) {
      this.events.killing(node);
      this.world.kill(node);
    }
    if (this.profile.inMemory) this.takeStore(node, 'wipe');
  }

  /** Wipes or damages the store of a stopped node. A wild run keeps a copy, which may return later. */
  takeStore(node: string, how: 'wipe' | 'damage'): void {
    const disk = this.world.diskOf(node);
    if (this.profile.wild !== null) this.strange.keep(disk.snapshot());
    if (how === 'wipe') disk.wipe();
    else disk.damage();
    this.events.lost(node);
  }

  private mayLose(node: string): boolean {
    return this.mayDo({ disks: [node] }, mayLose(this.world, node));
  }

  /**
   * Returns whether an act with these losses may be performed. If the log is not guaranteed to survive them,
   * only a run that goes beyond the guarantees performs the act, and gives up its guarantee here.
   *
   * @param isMinority whether the lost voters would remain a minority
   */
  private mayDo(losses: Losses, isMinority = true): boolean {
    if (!this.ledger.isGuaranteed) return true;
    // Even the loss of a minority can be too much, if it lets blank nodes form a second log that takes
    // appends while the nodes of the first log are away.
    const isSurvivable = isMinority && !mayBootstrapBeside(this.world, losses);
    if (isSurvivable) return true;
    if (this.profile.wild?.isBeyond !== true) return false;
    this.ledger.giveUp(JSON.stringify(losses));
    return true;
  }

  /** Returns a master that considers itself the leader, or null if there is none. */
  private leadingMaster(): MasterProcess | null {
    const processes = this.profile.masters.map((master) => this.world.masterOf(master));
    return processes.find((process) => process?.machine.view.phaseName === 'leader') ?? null;
  }

  private remove(node: string): void {
    const { world, profile } = this;
    for (const master of profile.masters) {
      const process = world.masterOf(master);
      if (process?.machine.view.phaseName !== 'leader' || !process.machine.view.members.includes(node)) continue;
      this.note('remove', node);
      process.enter(() => process.dispatch({ type: 'remove', request: world.nextRequest(), node }));
    }
  }

  private restartBroker(withoutData: boolean, ms: number): void {
    if (!this.world.broker.isUp) return;
    this.note(withoutData ? 'lose broker data' : 'restart broker', '');
    this.world.stopBroker(withoutData);
    this.plan(ms, () => this.world.startBroker());
  }

  private freeDiskSpace(node: string): void {
    this.world.diskOf(node).full = false;
  }

  private delay(node: string, ms: number): void {
    const process = this.world.secondaryOf(node);
    if (process === null) return;
    process.delayMs = this.random.below(300);
    this.plan(ms, () => {
      process.delayMs = 0;
    });
  }

  /**
   * Pauses or resumes a secondary. A paused secondary still votes and sends heartbeats, but takes no entries.
   * A restart ends the pause.
   */
  private pause(node: string, paused: boolean): void {
    const process = this.world.secondaryOf(node);
    process?.enter(() => process.dispatch({ type: 'pause', paused }));
  }

  /** Counts an act, and writes it to the trace. */
  note(what: string, node: string): void {
    this.counts[what] = (this.counts[what] ?? 0) + 1;
    this.world.trace.note(this.world.now, `${what} ${node}`);
  }
}

function isWild(action: Action | WildAction): action is WildAction {
  return (WILD_ACTIONS as readonly string[]).includes(action);
}
