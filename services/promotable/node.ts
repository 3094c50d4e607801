/**
 * Runs a promotable node, which is a secondary until it is elected as the master. The process, the HTTP
 * server, the data folder and the control connection last across role changes. On top of them, the node runs
 * the parts of one role at a time.
 *
 *     secondary ──it wins a pre-vote, is named as successor, or finds the lock free──▶ closing ──▶ master
 *     master ──another node leads, it is not elected, or it hands over──▶ closing ──▶ secondary
 *
 * On every tick, core/succession.ts decides whether to change the role. The `NodeHost` carries the change
 * out.
 */
import { setTimeout as delay } from 'node:timers/promises';
import type { Logger } from 'pino';
import type { MasterNode } from '#master/compose';
import type { MasterChange } from '#master/ports';
import { MASTER } from '#master/role';
import { adapterOptionsOf, traceTo } from '#node/broker-adapter';
import { controlOptionsOf } from '#node/control/control-link';
import { PromotableLink } from '#node/control/promotable-link';
import { type RoleInstance as HostedInstance, NodeHost, type RoleInstancePlan } from '#node/host/host';
import { steadyHeapGrowth } from '#process/heap';
import type { ProcessHandle } from '#process/lifecycle';
import { logEvent } from '#process/logger';
import { missedHeartbeatsMs } from '#process/node-settings';
import { disconnectTimeoutMs } from '#protocol/election-timeout';
import type { SecondaryNode } from '#secondary/compose';
import { SECONDARY } from '#secondary/role';
import type { LogStore } from '#storage/log-store';
import type { FirstRole, PromotableSettings } from './config';
import { Succession } from './core/succession';

/** The interval at which the succession is asked what to do. */
const TICK_MS = 25;
/** The time that a successor gets to lead, after which a transfer is reported as not completed. */
const SUCCESSION_MS = 10_000;
/**
 * The longest time that a graceful shutdown spends on a leadership transfer. Draining and closing need the
 * rest of its time.
 */
const HANDOVER_MS = 2_000;

interface Parts {
  readonly settings: PromotableSettings;
  readonly first: FirstRole;
  readonly handle: ProcessHandle;
  readonly logger: Logger;
}

interface InstanceWithStore extends HostedInstance {
  readonly store: LogStore;
}

/** The node in one role. */
type RoleInstance = InstanceWithStore &
  ({ role: 'master'; node: MasterNode } | { role: 'secondary'; node: SecondaryNode });

export class PromotableNode {
  private readonly succession: Succession;
  private readonly host: NodeHost<RoleInstance>;
  private readonly control: PromotableLink;
  private ticker: NodeJS.Timeout | null = null;
  /** A check of the lock is under way. */
  private isLooking = false;
  /**
   * The reply queues with a pending probe. They are tracked by name, because a probe can hang for long if the
   * queue's host is silent. The next master's queue must still be probed meanwhile.
   */
  private readonly probing = new Set<string>();

  constructor(private readonly parts: Parts) {
    const { first, settings, handle, logger } = parts;
    const { nodeId: node } = settings[first];
    this.host = new NodeHost(settings[first], handle, logger);
    const adapter = adapterOptionsOf(settings[first], this.host.brokers);
    const options = {
      ...controlOptionsOf(adapter, missedHeartbeatsMs(settings[first])),
      disconnectTimeoutMs: disconnectTimeoutMs(settings[first]),
    };
    this.control = new PromotableLink(options, {
      trace: traceTo(logger),
      callbackThrew: (error) => handle.fail(error),
    });
    // This is always true here, because the settings reject QUORUM_APPEND=false on a promotable node.
    const hasPreVotes = settings.master.quorumAppend;
    this.succession = new Succession({ ...settings[first], node, isBootstrapNode: first === 'master', hasPreVotes });
  }

  /** Starts in the first role. Rejects if the store or the port fails. */
  async start(): Promise<void> {
    const { first } = this.parts;
    if (first === 'master') this.succession.becomeMaster();
    await this.host.start(this.planOf(first));
    this.ticker = setInterval(() => this.tick(), TICK_MS);
  }

  /**
   * Stops the node. A master first hands over to a successor, so that the others need not wait for a timeout.
   */
  async stop(): Promise<void> {
    if (this.ticker !== null) clearInterval(this.ticker);
    const { instance } = this.host;
    if (instance?.role === 'master' && instance.node.hasSuccessor())
      await Promise.race([instance.node.handOver(null), delay(HANDOVER_MS, null, { ref: false })]);
    await this.host.stop();
    await this.control.close();
  }

  private tick(): void {
    const { instance } = this.host;
    if (instance?.role === 'master') this.tickAsMaster(instance);
    if (instance?.role === 'secondary') this.tickAsSecondary(instance.node);
  }

  private tickAsMaster({ node, store: { shortage } }: Extract<RoleInstance, { role: 'master' }>): void {
    const now = performance.now();
    const status = node.leaderStatus();
    // `shortage` is set while the disk is too full to take entries. A node with free space should then lead.
    const canLeaveFullDisk = shortage !== null && node.hasSuccessor();
    const decision = this.succession.lead(now, status, canLeaveFullDisk);
    if (decision === 'follow') this.become('secondary');
    if (decision !== 'transfer') return;
    logEvent(this.parts.logger, 'warn', 'leader.resigning', { ...shortage });
    void this.transfer(node, null);
  }

  /**
   * Carries out the succession's moves. `ask` requests pre-votes, and each reply causes an extra tick, so
   * that a won pre-vote need not wait for the timer.
   */
  private tickAsSecondary(node: SecondaryNode): void {
    for (const move of this.succession.follow(performance.now(), node.eligibility())) {
      if (move === 'lead') this.become('master');
      else if (move === 'ask') node.askForPreVotes(() => setImmediate(() => this.tick()));
      else if (move === 'probe') void this.probeMaster(node);
      else void this.lookAtLock(node);
    }
  }

  /**
   * Asks the broker whether the reply queue of a silent master still exists, and tells the election timer. If
   * the queue is gone, the master has lost its connection, and the election can start sooner.
   */
  private async probeMaster(node: SecondaryNode): Promise<void> {
    const probe = node.eligibility()?.probe ?? null;
    if (probe === null || this.probing.has(probe.queue)) return;
    this.probing.add(probe.queue);
    const state = await this.control.probe(probe.queue);
    this.probing.delete(probe.queue);
    if (state !== 'unknown' && this.host.instance?.node === node) node.recordProbe(probe, state !== 'alive');
  }

  /**
   * Asks the broker whether the lock is free, and tells the succession unless the role instance was replaced
   * meanwhile.
   */
  private async lookAtLock(node: SecondaryNode): Promise<void> {
    if (this.isLooking) return;
    this.isLooking = true;
    const isFree = await this.control.isLockFree();
    this.isLooking = false;
    if (this.host.instance?.node === node) this.succession.recordLook(performance.now(), isFree);
  }

  /** Changes the role in the background. A failure ends the process. */
  private become(role: 'master' | 'secondary'): void {
    const { host, succession } = this;
    const { logger } = this.parts;
    if (host.instance === null) return;
    // The host normally holds incoming requests during the change. With a stalled disk the change may take
    // long, so the host refuses them at once.
    const isDiskStalled = host.instance.role === 'master' && host.instance.node.leaderStatus().isDiskStalled;
    const startedAt = performance.now();
    if (role === 'master') succession.becomeMaster();
    else succession.becomeSecondary(startedAt, Math.random());
    logEvent(logger, 'info', 'role.changing', { to: role });
    void host.reopen(this.planOf(role), 'change', isDiskStalled).then((hasStarted) => {
      const elapsedMs = Math.round(performance.now() - startedAt);
      if (hasStarted) logEvent(logger, 'info', 'role.changed', { to: role, elapsedMs });
    });
  }

  private planOf(role: 'master' | 'secondary'): RoleInstancePlan<RoleInstance> {
    const { settings, logger } = this.parts;
    const { control, succession } = this;
    steadyHeapGrowth(role);
    return {
      logger: logger.child({ role }),
      create: (shared, ending) => {
        const { store } = shared;
        if (role === 'secondary') {
          const context = { ...shared, control, settings: settings.secondary };
          const node = SECONDARY.createNode(context);
          return { role, node, store, app: SECONDARY.createApp(node, context, ending) };
        }
        const context = { ...shared, control, settings: { ...settings.master, isNominated: succession.isNominated } };
        const node = MASTER.createNode(context);
        const port = { ...node, transfer: (to: string | null) => this.transfer(node, to) };
        return { role, node, store, app: MASTER.createApp(port, context, ending) };
      },
    };
  }

  /**
   * Transfers the leadership to `to`, or to the most up-to-date node if `to` is null. Resolves when another
   * node leads, or with the reason why none does.
   */
  private async transfer(node: MasterNode, to: string | null): Promise<MasterChange> {
    const transfer = await node.handOver(to);
    // `ready` means that the successor can take over, and that this node must end its leadership at once.
    if (transfer.outcome !== 'ready') return transfer;
    this.become('secondary');
    const deadline = performance.now() + SUCCESSION_MS;
    while (performance.now() < deadline && !this.host.isStopping) {
      const { instance } = this.host;
      const leader = instance?.role === 'secondary' ? instance.node.leader() : null;
      if (leader !== null && leader.node !== this.parts.settings.master.nodeId) return { outcome: 'done', ...leader };
      await new Promise((resolve) => setTimeout(resolve, TICK_MS));
    }
    const detail = `The leadership transfer to ${transfer.to} has not completed; /health of each node shows its role.`;
    return { outcome: 'impossible', detail };
  }
}
