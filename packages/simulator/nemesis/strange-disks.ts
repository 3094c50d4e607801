/**
 * Performs the additional faults (*acts*) that the nemesis injects in a *wild* run (profile.ts). Most of them
 * give a node a *strange* disk, one that it did not have when it stopped:
 *
 * - `former life`: The node gets a disk that some node lost earlier in the run.
 * - `another log`: The node gets a disk of an unrelated log.
 * - `swap`: Two nodes exchange their disks.
 * - `roll back`: The node gets an older copy of its own disk.
 * - `force`: An operator forces the best reachable log to continue, or a new log to begin.
 * - `lose broker and disk`: A master's disk and the broker's data are lost at once.
 * - `two holders`: The broker forgets the lock, so that a second master can take it.
 *
 * The log's guarantees (docs/guarantees.md) do not cover a force, a rollback or every loss of disks. Only a
 * run whose profile has `isBeyond` performs such an act. The act then tells the guarantee ledger
 * (checks/guarantee-ledger.ts), so that the checkers skip the rules that may now be broken.
 */
import { isPrefixOf } from '#protocol/identity';
import { isAtLeastAsUpToDate, type LogEnd } from '#protocol/log/outline';
import { withNodes } from '#protocol/nodes';
import { controlRecord, entryRecords, type LogRecord } from '#protocol/record';
import type { SeededRandom } from '#simulator/seeded-random';
import type { GuaranteeLedger } from '../checks/guarantee-ledger';
import { type Losses, logsOf, mayBootstrapBeside, mayLose } from '../checks/ledger';
import { Violation } from '../checks/violation';
import type { DiskSnapshot } from '../model/disk';
import type { MasterProcess } from '../model/master-process';
import type { World } from '../model/world';
import type { Profile, WildAction } from './profile';

/** The part of the nemesis (nemesis.ts) that these actions use. */
interface Nemesis {
  readonly world: World;
  readonly profile: Profile;
  readonly ledger: GuaranteeLedger;
  readonly nodes: readonly string[];
  /** `lost` tells the log checker that the node's former records are lost, and were not truncated. */
  readonly events: { lost(node: string): void };
  drawFaultMs(): number;
  /** Calls `run` after `ms`, unless the faults have been healed by then. */
  plan(ms: number, run: () => void): void;
  note(what: string, node: string): void;
  start(node: string): void;
  /** Kills the node's process if it is running, and wipes its store if that is in memory. */
  end(node: string): void;
  takeStore(node: string, how: 'wipe' | 'damage'): void;
}

/** The interval at which an operator repeats the request for a force that is not ready yet. */
const ASK_AGAIN_MS = 500;
/** The maximum number of such repetitions. */
const ASKS = 25;
/** Once a node has been connected for this long, the checker assumes that the master has heard from it. */
const HEARD_MS = 6_000;

export class StrangeDisks {
  /** The ids of the unrelated logs that were brought in. */
  readonly logs = new Set<string>();
  /** The contents of the disks that were lost, for `former life`. */
  private readonly former: DiskSnapshot[] = [];
  private readonly backups = new Map<string, DiskSnapshot>();

  constructor(
    private readonly nemesis: Nemesis,
    private readonly random: SeededRandom,
  ) {}

  act(action: WildAction, node: string): void {
    switch (action) {
      case 'former life': {
        const snapshot = this.former.length > 0 ? this.random.pick(this.former) : null;
        return snapshot === null ? undefined : this.replace(node, snapshot, action);
      }
      case 'another log': {
        const { nodes, profile } = this.nemesis;
        const snapshot = strangeLog(this.random, node, { nodes, isPromotable: profile.isPromotable });
        return this.replace(node, snapshot, action);
      }
      case 'swap':
        return this.swap(node, this.random.pick(this.nemesis.nodes));
      case 'roll back':
        return this.rollBack(node);
      case 'force':
        return this.force();
      case 'lose broker and disk':
        return this.loseBrokerAndDisk();
      case 'two holders':
        return this.twoHolders();
    }
  }

  /** Keeps the contents of a lost disk, so that `former life` can bring them back. */
  keep(snapshot: DiskSnapshot): void {
    if (snapshot.durableRecords.length > 0) this.former.push(snapshot);
  }

  private get world() {
    return this.nemesis.world;
  }

  /**
   * Returns whether an act that takes the disks of `nodes` may be performed. If the log is not guaranteed to
   * survive it, only a run that goes beyond the guarantees performs the act, and gives up its guarantee here.
   */
  private allows(nodes: readonly string[], losses: Losses, what: string): boolean {
    const { ledger, profile } = this.nemesis;
    if (!ledger.isGuaranteed) return true;
    // The log survives if the lost voters remain a minority, and no second log can start beside it.
    // `arriving` holds the records of the new disk, whose configurations count too.
    const isMinority = nodes.every((node) => mayLose(this.world, node, losses.arriving));
    if (isMinority && !mayBootstrapBeside(this.world, { ...losses, disks: nodes })) return true;
    if (profile.wild?.isBeyond !== true) return false;
    ledger.giveUp(what);
    return true;
  }

  private replace(node: string, snapshot: DiskSnapshot, what: string): void {
    const { nemesis, world } = this;
    const isAnotherLog = what === 'another log';
    // The act is skipped until the run has a log of its own on some disk.
    if (isAnotherLog && logsOf(world).size === 0) return;
    if (!this.allows([node], { strangeDisk: isAnotherLog, arriving: snapshot.durableRecords }, `${what} at ${node}`))
      return;
    nemesis.note(what, node);
    if (isAnotherLog) this.logs.add(snapshot.hardState.identity ?? '');
    nemesis.end(node);
    const lost = world.diskOf(node).snapshot();
    this.put(node, snapshot);
    this.keep(lost);
    nemesis.plan(nemesis.drawFaultMs(), () => nemesis.start(node));
  }

  private put(node: string, snapshot: DiskSnapshot): void {
    const at = this.former.indexOf(snapshot);
    if (at >= 0) this.former.splice(at, 1);
    this.world.diskOf(node).restore(snapshot);
    this.nemesis.events.lost(node);
  }

  /**
   * Exchanges the disks of two nodes, which counts as two losses. `allows` judges the disks as they are, so
   * the second loss is checked only after the first disk has been replaced.
   */
  private swap(node: string, other: string): void {
    const { nemesis, world } = this;
    if (node === other || !this.allows([node], {}, `${node} has the disk of ${other}`)) return;
    for (const each of [node, other]) nemesis.end(each);
    const own = world.diskOf(node).snapshot();
    const theirs = world.diskOf(other).snapshot();
    this.put(node, theirs);
    if (!this.allows([other], {}, `${other} has the disk of ${node}`)) {
      // The second loss is not allowed, so the first half of the swap is undone.
      this.put(node, own);
    } else {
      nemesis.note('swap', `${node} ${other}`);
      this.put(other, own);
    }
    for (const each of [node, other]) nemesis.plan(nemesis.drawFaultMs(), () => nemesis.start(each));
  }

  /** Makes a backup of the node's disk, or restores the backup if one exists and is of the same store. */
  private rollBack(node: string): void {
    const { nemesis, world } = this;
    const backup = this.backups.get(node);
    const disk = world.diskOf(node);
    if (backup === undefined) {
      this.backups.set(node, disk.snapshot());
      return;
    }
    this.backups.delete(node);
    if (disk.store !== backup.store) return;
    nemesis.note('roll back', node);
    nemesis.end(node);
    // The store keeps its id but forgets votes and acks. Most rules assume that this never happens, so the
    // ledger turns them off.
    nemesis.ledger.setBack(node);
    this.put(node, backup);
    nemesis.plan(nemesis.drawFaultMs(), () => nemesis.start(node));
  }

  private force(): void {
    const { nemesis, world, random } = this;
    const running = nemesis.profile.masters.flatMap((node) => world.masterOf(node) ?? []);
    if (running.length > 0) this.ask(random.pick(running), random.chance(0.8) ? 'best' : 'new', ASKS);
  }

  /**
   * Asks a master for a force, and repeats the request up to `asks` times until it is ready or refused. With
   * `best`, the force continues the best reachable log. With `new`, it begins a new log.
   */
  private ask(process: MasterProcess, begin: 'best' | 'new', asks: number): void {
    const { nemesis, world } = this;
    process.enter(() => {
      // A master gets no request if it has lost its lock or its control connection without noticing.
      if (!process.confirmLock()) return nemesis.note('force', `${process.node} ${begin} unconfirmed`);
      const { state } = process.machine.view.forcePlan(world.now, begin);
      // The guarantee ends as soon as the master accepts the request, even if the force is not ready yet.
      if (state !== 'refused') nemesis.ledger.force();
      nemesis.note('force', `${process.node} ${begin} ${state}`);
      const { last } = process.machine.view.outline;
      const request = world.nextRequest();
      process.dispatch({ type: 'force', request, begin, at: world.timestamp });
      if (world.forces.get(request)?.state === 'ready' && begin === 'best') this.checkBest(process, last);
      if (state === 'refused' || state === 'ready' || asks === 0) return;
      nemesis.plan(ASK_AGAIN_MS, () => this.ask(process, begin, asks - 1));
    });
  }

  /**
   * Checks that a force has kept the best reachable log. No secondary that was up long enough to be heard may
   * have a more up-to-date log than the forcing master, whose log ends at `last`. The check is skipped while
   * another master leads.
   */
  private checkBest({ node }: MasterProcess, last: LogEnd): void {
    const { world, nemesis } = this;
    const others = nemesis.profile.masters.filter((each) => each !== node).map((each) => world.masterOf(each)?.machine);
    // `votersUp` is null unless the master leads.
    if (others.some((other) => other != null && other.view.votersUp !== null)) return;
    // `shown` is a process's view of its own state. Only a secondary on the master's branch, or on a later
    // branch of it, is compared.
    for (const { node: other, steadyMs, shown: theirs } of world.processes.values()) {
      if (world.masterOf(other) !== null || steadyMs < HEARD_MS || !isPrefixOf(last.log, theirs.outline.last.log))
        continue;
      const isAhead = isAtLeastAsUpToDate(theirs.outline.last, last) && !isAtLeastAsUpToDate(last, theirs.outline.last);
      if (isAhead)
        throw new Violation('force', `${node} begins a branch at ${last.index}@${last.epoch}, and ${other} has more`);
    }
  }

  private loseBrokerAndDisk(): void {
    const { nemesis, world, random } = this;
    const node = world.broker.holder ?? random.pick(nemesis.profile.masters);
    if (!world.broker.isUp || !this.allows([node], { brokerData: true }, `${node} and the broker's data are lost`))
      return;
    nemesis.note('lose broker and disk', node);
    nemesis.end(node);
    nemesis.takeStore(node, 'wipe');
    world.stopBroker(true);
    nemesis.plan(nemesis.drawFaultMs(), () => world.startBroker());
    nemesis.plan(nemesis.drawFaultMs(), () => nemesis.start(node));
  }

  /**
   * Frees the lock without telling its holder, so that a second master can take it. The former holder's
   * connections are severed after a random time.
   */
  private twoHolders(): void {
    const { nemesis, world } = this;
    const former = world.broker.forgetLock();
    nemesis.note('two holders', former ?? '');
    if (former !== null) nemesis.plan(nemesis.drawFaultMs(), () => world.broker.severNode(former));
  }
}

/**
 * Builds the disk of an unrelated log. Its number of epochs, its voters and its commit index are random, so
 * it may look newer or older than the run's own log.
 */
function strangeLog(
  random: SeededRandom,
  node: string,
  { nodes, isPromotable }: { readonly nodes: readonly string[]; readonly isPromotable: boolean },
): DiskSnapshot {
  const store = random.hex(8);
  const self = { node, store };
  const others = nodes
    .filter((each) => each !== node && random.chance(0.5))
    .map((each) => ({ node: each, store: random.hex(8) }));
  const durableRecords: LogRecord[] = [];
  const identity = random.hex(8);
  let epoch = 1;
  let reign = identity;
  for (let leaderships = random.chance(0.5) ? 1 : random.between(2, 4); leaderships > 0; leaderships -= 1) {
    const seq = durableRecords.at(-1)?.seq ?? 0;
    durableRecords.push(
      controlRecord({ index: durableRecords.length + 1, epoch, seq }, { control: 'epoch', reign, ...self }),
    );
    if (durableRecords.length === 1) {
      const members = nodes.filter((each) => each !== node);
      const configuration = { control: 'members', voters: [self, ...others], members } as const;
      durableRecords.push(
        controlRecord({ index: 2, epoch, seq: 0 }, isPromotable ? withNodes(configuration, node) : configuration),
      );
    }
    const entries = Array.from({ length: random.below(6) }, (_, at) => {
      const message = `strange-${reign}-${at}`;
      return { seq: seq + at + 1, epoch, id: `${reign}-${at}`, ts: 't0', message };
    });
    durableRecords.push(...entryRecords(durableRecords.length + 1, entries));
    epoch += random.between(1, 3);
    reign = random.hex(8);
  }
  const commit = random.chance(0.5) ? 0 : random.below(durableRecords.length + 1);
  const last = { epoch: durableRecords.at(-1)?.epoch ?? 0, reign };
  const hardState = { ...last, votedFor: null, log: identity, identity, commit };
  return { base: 0, store, durableRecords, hardState };
}
