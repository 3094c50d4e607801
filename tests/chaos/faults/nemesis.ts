/**
 * Who makes trouble in a chaos run: one fault after the other, drawn from the seed, each with a
 * while of rest behind it. A fault counts only when its effect was seen. Stores are wiped one at a
 * time, and only while every member is a voter, so never more than a minority is gone.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { connect } from 'amqplib';
import type { OwnBroker } from '#launcher/broker/own-broker';
import { retry } from '#launcher/broker/retry';
import { Violation } from '#simulator/checks/violation';
import { signalServer } from '../brokers';
import type { ChaosParts, ChaosView } from '../view';
import { DiskFaults } from './disk-faults';
import {
  BROKER_HANG,
  type Fault,
  KINDS,
  type Kind,
  LAST_ACT,
  NEEDS_ALL,
  type Struck,
  TRANSFER,
  WEIGHTS,
  WEIGHTS_OF_SEVERAL,
} from './fault';
import { MemberFaults } from './member-faults';
import { SlowFaults } from './slow-faults';

const SESSION_ENDED = 'broker.session-ended';
const FIRST_MS = 60_000;
const BROKER_AWAY = { boundMs: 60_000, everyMs: 200 };
/** The late node comes with one of the first faults. */
const LATE_WITHIN = 5;
const COPIED_RATE = 0.5;
/** More of these where any node may lead. */
const OF_THE_MASTER: readonly Kind[] = ['kill -9 of the master', 'kill -9 of the master', TRANSFER];

export class ChaosNemesis {
  readonly faults: Fault[] = [];

  private readonly disks: DiskFaults;
  private readonly memberFaults: MemberFaults;
  private readonly slowFaults: SlowFaults;
  private isWhole: boolean;

  constructor(
    private readonly parts: ChaosParts,
    private readonly view: ChaosView,
  ) {
    this.isWhole = parts.cluster.cast.late === null;
    this.disks = new DiskFaults(parts, view);
    this.memberFaults = new MemberFaults(parts, view);
    this.slowFaults = new SlowFaults(parts, view);
  }

  /** Until that time, by the run's clock, or until something is broken. */
  async run(untilMs: number, isBroken: () => boolean): Promise<void> {
    const { clock, random, cluster } = this.parts;
    const weights = { ...WEIGHTS, ...(cluster.brokers.length > 1 && WEIGHTS_OF_SEVERAL) };
    const fits = (kind: Kind): boolean => kind in weights && (kind !== TRANSFER || cluster.cast.isAllPromotable);
    const drawn = KINDS.filter(fits);
    // Each kind once in a drawn order, so that a short run has some of all; then all of a bag
    // before the next one, so that a long run has many.
    const bag: Kind[] = random.shuffle(cluster.cast.isAllPromotable ? [...drawn, ...OF_THE_MASTER] : drawn);
    if (!this.isWhole) bag.splice(bag.length - random.below(LATE_WITHIN), 0, 'late node');
    while (clock() < untilMs && !isBroken()) {
      if (bag.length === 0)
        bag.push(...random.shuffle(drawn.flatMap((kind) => Array<Kind>(weights[kind] ?? 0).fill(kind))));
      await this.act(this.draw(bag), (kind) => this.strike(kind));
      await pause(500 + random.below(2_500));
    }
  }

  /** Waits until the log is bootstrapped and two followers are voters, so that there is something to hurt. */
  async untilBegun(): Promise<void> {
    const { late } = this.parts.cluster.cast;
    const haveVotes = async () => {
      const members = await this.view.members();
      const names = this.view.followers().filter((node) => node !== late);
      return names.filter((node) => members?.find(({ id }) => id === node)?.voter).length >= 2;
    };
    if (await this.view.seen(haveVotes, FIRST_MS)) return;
    const looks = this.parts.cluster.cast.nodes.map((node) => this.parts.observer.latest(node));
    throw new Violation('L1', `the cluster does not come up: ${JSON.stringify(looks)}`);
  }

  /** One fault, written down. */
  async act(kind: Kind, strike: (kind: Kind) => Promise<Struck>): Promise<void> {
    const { clock, say } = this.parts;
    const from = clock();
    const { node, isSeen } = await strike(kind);
    this.faults.push({ kind, node, from, until: clock(), isSeen });
    say(`${(from / 1000).toFixed(1)} s  ${kind} ${node}${isSeen ? '' : ' (no effect seen)'}`);
  }

  /** Nothing is wrong any more, and everything is up. */
  async heal(): Promise<void> {
    const { cluster } = this.parts;
    const { nodes } = cluster.cast;
    for (const node of nodes) {
      cluster.signal(node, 'SIGCONT');
      this.healNetwork(node);
      cluster.linkOf(node).heal();
    }
    await Promise.all(nodes.map((node) => cluster.start(node)));
  }

  /**
   * The next one of the bag; while a node has yet to come, the next one that needs no other voters
   * than there are.
   */
  private draw(bag: Kind[]): Kind {
    const at = this.isWhole ? bag.length - 1 : bag.findLastIndex((kind) => !NEEDS_ALL.has(kind));
    return bag.splice(at, 1)[0] as Kind;
  }

  private async strike(kind: Kind): Promise<Struck> {
    const { random, cluster } = this.parts;
    const { late, isAllPromotable: isEqual } = cluster.cast;
    const followers = this.view.followers();
    const secondary = random.pick(this.isWhole ? followers : followers.filter((node) => node !== late));
    const either = random.chance(isEqual ? 0.6 : 0.2) ? this.view.holder() : secondary;
    switch (kind) {
      case 'kill -9 of a secondary':
        return this.kill(secondary);
      case 'kill -9 of the master':
        return this.kill(this.view.holder());
      case 'SIGSTOP and SIGCONT':
        return this.freeze(either);
      case 'broker restart':
      case 'broker kill':
        return this.restartBroker(cluster.brokerOf(either), kind === 'broker restart');
      case BROKER_HANG:
        return this.freezeBroker(cluster.brokerOf(either));
      case 'queue purge':
        return this.purge(secondary);
      case 'queue deletion':
        return this.deleteQueue(secondary);
      case 'connections closed':
        return this.closeConnections(either);
      case 'network cut':
        return this.cut(either);
      case 'network delay':
        return this.delay(either);
      case 'narrow links':
        return this.slowFaults.narrowLinks(either);
      case 'slow disks':
        return this.slowFaults.slowDisks(either);
      case 'data folder deleted':
        return this.disks.wipe(either);
      case 'older folder restored':
        return this.disks.restoreOlder(secondary);
      case 'folder of another log':
        return this.disks.bringForeign(secondary);
      case 'removal and re-admission':
        return this.memberFaults.removeAndAdmit(secondary);
      case 'late node':
        this.isWhole = true;
        return this.memberFaults.start(late ?? secondary);
      case TRANSFER:
        return this.memberFaults.changeMaster();
      case LAST_ACT:
        throw new Error('the last act is not drawn');
    }
  }

  private async kill(node: string): Promise<Struck> {
    const { cluster, random, observer, clock } = this.parts;
    const since = clock();
    const isFollower = this.view.followers().includes(node);
    await cluster.kill(node);
    if (isFollower && random.chance(COPIED_RATE)) this.disks.keepCopy(node);
    await pause(200 + random.below(4_000));
    const isSeen = observer.sawTrouble(node, since);
    await cluster.start(node);
    return { node, isSeen };
  }

  private async freeze(node: string) {
    const { cluster, random, observer, clock } = this.parts;
    const since = clock();
    cluster.signal(node, 'SIGSTOP');
    await pause(2_000 + random.below(5_000));
    cluster.signal(node, 'SIGCONT');
    return { node, isSeen: await this.view.seen(() => observer.sawTrouble(node, since)) };
  }

  private async restartBroker(broker: OwnBroker, graceful: boolean) {
    const ends = this.sessionEnds();
    await (graceful ? broker.halt() : broker.kill());
    await pause(this.parts.random.below(2_000));
    await broker.start();
    return { node: broker.name, isSeen: await this.view.seen(() => this.sessionEnds() > ends) };
  }

  private async freezeBroker(broker: OwnBroker) {
    const ends = this.sessionEnds();
    signalServer(broker, 'SIGSTOP');
    // The other brokers give it up after some 8 s (net_ticktime), or have not noticed.
    await pause(4_000 + this.parts.random.below(16_000));
    signalServer(broker, 'SIGCONT');
    return { node: broker.name, isSeen: await this.view.seen(() => this.sessionEnds() > ends) };
  }

  /** While the node is down, so that there is something to lose. */
  private async purge(node: string) {
    const { cluster, random } = this.parts;
    await cluster.kill(node);
    await pause(1_000 + random.below(1_500));
    const purged = await this.onBroker(async (channel) => {
      const { messageCount } = await channel.purgeQueue(cluster.topology.entriesQueue(node));
      return messageCount;
    });
    await cluster.start(node);
    return { node, isSeen: (purged ?? 0) > 0 };
  }

  private async deleteQueue(node: string) {
    const { cluster } = this.parts;
    const event = 'entries.consumer-restarted';
    const before = cluster.lineCount(node, event);
    await this.onBroker((channel) => channel.deleteQueue(cluster.topology.entriesQueue(node)));
    return { node, isSeen: await this.view.seen(() => cluster.lineCount(node, event) > before) };
  }

  private async closeConnections(node: string) {
    const { cluster, random } = this.parts;
    const ends = cluster.lineCount(node, SESSION_ENDED);
    this.cutConnections(node, random.chance(0.5) ? 'RST' : 'FIN');
    return { node, isSeen: await this.view.seen(() => cluster.lineCount(node, SESSION_ENDED) > ends) };
  }

  private async cut(node: string) {
    const { cluster, random, observer, clock } = this.parts;
    const since = clock();
    for (const proxy of cluster.proxiesOf(node)) proxy.partition();
    await pause(3_000 + random.below(9_000));
    const isSeen = observer.sawTrouble(this.view.holder(), since) || observer.sawTrouble(node, since);
    this.cutConnections(node, 'RST');
    this.healNetwork(node);
    return { node, isSeen };
  }

  private async delay(node: string) {
    const { cluster, random, observer, clock } = this.parts;
    const since = clock();
    const delayMs = 800 + random.below(2_500);
    for (const proxy of cluster.proxiesOf(node)) proxy.slow({ delayMs });
    await pause(2_000 + random.below(4_000));
    this.healNetwork(node);
    // A late heartbeat shows as a suspected member, at the master.
    return { node, isSeen: observer.sawTrouble(node, since) || observer.sawTrouble(this.view.holder(), since) };
  }

  private cutConnections(node: string, how: 'RST' | 'FIN'): void {
    for (const proxy of this.parts.cluster.proxiesOf(node)) proxy.cut(how);
  }

  private healNetwork(node: string): void {
    for (const proxy of this.parts.cluster.proxiesOf(node)) proxy.heal();
  }

  private sessionEnds(): number {
    const { cluster } = this.parts;
    return cluster.cast.nodes.reduce((sum, node) => sum + cluster.lineCount(node, SESSION_ENDED), 0);
  }

  /** To any broker that takes it: one that has hung is away until the others have it back. */
  private connect() {
    const { brokers } = this.parts.cluster;
    let attempts = 0;
    const attempt = () => {
      const broker = brokers[attempts % brokers.length] ?? this.parts.cluster.broker;
      attempts += 1;
      return connect(broker.amqpUrl, { timeout: 10_000 });
    };
    return retry(attempt, BROKER_AWAY);
  }

  /** What a person does with the broker's tools; null when the broker would not. */
  private async onBroker<T>(act: (channel: import('amqplib').Channel) => Promise<T>): Promise<T | null> {
    const connection = await this.connect();
    connection.on('error', () => undefined);
    try {
      const channel = await connection.createChannel();
      channel.on('error', () => undefined);
      return await act(channel);
    } catch (error) {
      // The queue may not be there at this moment; then the fault has no effect, and does not
      // count.
      this.parts.say(`the broker refused: ${error instanceof Error ? error.message : String(error)}`);
      return null;
    } finally {
      await connection.close().catch(() => undefined);
    }
  }
}
