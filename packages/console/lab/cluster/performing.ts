/**
 * Carries out an act (acts.ts) on a cluster.
 *
 * Some acts destroy more than the log is guaranteed to survive (packages/simulator/checks/ledger.ts decides
 * which). Such an act first records in the `GuaranteeLedger` that the guarantee has ended, as the fault
 * injection of `npm run sim` does. Otherwise the checkers would report the loss as a violation. The page
 * shows the recorded reason.
 */

import { capitalLabel } from '#protocol/node-label';
import type { GuaranteeLedger } from '#simulator/checks/guarantee-ledger';
import { mayBootstrapBeside, mayLose } from '#simulator/checks/ledger';
import { MasterProcess } from '#simulator/model/master-process';
import { SecondaryProcess } from '#simulator/model/secondary-process';
import type { World } from '#simulator/model/world';
import type { Journal } from '../traffic/journal';
import type { Traffic } from '../traffic/traffic';
import { describeRecords } from '../traffic/wording';
import type { Act } from './acts';
import type { Appends } from './appends';
import type { Forcing } from './forcing';
import type { LabChecker } from './lab-checker';
import { hasForgottenLock } from './leader';
import type { NodeFaults } from './node-faults';

interface ClusterParts {
  readonly world: World;
  readonly nodes: readonly string[];
  readonly ledger: GuaranteeLedger;
  readonly checker: LabChecker;
  readonly appends: Appends;
  readonly journal: Journal;
  readonly traffic: Traffic;
  readonly faults: NodeFaults;
  readonly forcing: Forcing;
  /** The nodes that are shutting down, each with the simulated time at which its process will end. */
  readonly shutdowns: Map<string, number>;
}

/**
 * The time between a graceful shutdown and the end of the process, in simulated milliseconds. The node's
 * shutdown notice needs a few milliseconds to reach the broker.
 */
const LEAVE_MS = 20;

/** Performs the act now. An act on a node that the cluster does not have is ignored. */
export function perform(act: Act, cluster: ClusterParts): void {
  const { world, appends, faults } = cluster;
  if ('node' in act && !cluster.nodes.includes(act.node)) return undefined;
  switch (act.do) {
    case 'append':
      return appends.append(act);
    case 'leave':
      return appends.leave(act.id);
    case 'load':
      return appends.setLoad(act);
    case 'start':
      return world.start(act.node);
    case 'stop':
      return stop(act.node, cluster);
    case 'kill':
      noteUnsynced(act.node, 'survives in the page cache, and the system writes it to the disk', cluster);
      return kill(act.node, cluster);
    case 'lose power':
      return losePower(act.node, cluster);
    case 'freeze':
      return world.processes.get(act.node)?.freeze();
    case 'thaw':
      return world.processes.get(act.node)?.thaw();
    case 'transfer':
      return transfer(act.to, world);
    case 'force':
      return cluster.forcing.begin();
    case 'cut':
      return world.bar(act.node);
    case 'join':
      return world.allow(act.node);
    case 'blink':
      // The node's connection breaks once. Unlike after `cut`, the node may reconnect at once.
      return world.broker.severNode(act.node);
    case 'faults':
      return faults.change(act.node, act.change);
    case 'tamper':
      return cluster.traffic.tamper(act);
    case 'heal':
      return heal(cluster);
    case 'slow disk':
    case 'fill disk':
    case 'lose disk':
    case 'damage disk':
    case 'stop broker':
    case 'start broker':
    case 'block publishers':
    case 'forget lock':
    case 'purge queue':
      return performOnDiskOrBroker(act, cluster);
  }
}

type DiskOrBrokerAct = Extract<
  Act,
  { do: `${string} disk` | `${string} broker` | `${string} queue` | `${string} publishers` | 'forget lock' }
>;

function performOnDiskOrBroker(act: DiskOrBrokerAct, cluster: ClusterParts): void {
  const { world } = cluster;
  switch (act.do) {
    case 'slow disk':
      world.diskOf(act.node).extraMs = act.ms;
      return undefined;
    case 'fill disk':
      world.diskOf(act.node).full = act.isFull;
      return undefined;
    case 'lose disk':
    case 'damage disk':
      return loseDisk(act.node, act.do, cluster);
    case 'stop broker':
      if (!world.broker.isUp) return undefined;
      if (act.losesData && mayBootstrapBeside(world, { brokerData: true }))
        cluster.ledger.giveUp('The broker has lost its data, so blank nodes could bootstrap a second log');
      return world.stopBroker(act.losesData);
    case 'start broker':
      return world.startBroker();
    case 'block publishers':
      return world.setBlocked(act.isBlocked);
    case 'forget lock':
      world.broker.forgetLock();
      return undefined;
    case 'purge queue':
      return world.broker.purge(act.node);
  }
}

function stop(node: string, cluster: ClusterParts): void {
  const process = cluster.world.processes.get(node);
  process?.enter(() => {
    if (process instanceof MasterProcess || process instanceof SecondaryProcess) process.dispatch({ type: 'shutdown' });
  });
  cluster.shutdowns.set(node, cluster.world.now + LEAVE_MS);
  cluster.world.timeline.after(LEAVE_MS, () => {
    if (cluster.shutdowns.get(node) === cluster.world.now) cluster.shutdowns.delete(node);
    const isSameProcess = process === cluster.world.processes.get(node);
    if (isSameProcess) kill(node, cluster);
  });
}

function kill(node: string, { world, appends }: ClusterParts): void {
  world.kill(node);
  // The clients that were waiting at the killed process lose their connections.
  appends.dropLost();
}

function losePower(node: string, cluster: ClusterParts): void {
  // The simulation drops a dead node's messages in flight. A fast disk syncs before a batch reaches the
  // broker, so the user could then never leave the secondaries with an entry that the master lacks.
  if (cluster.traffic.deliverFrom(node) > 0)
    cluster.journal.note('What the node has sent reaches the broker just in time. A crash can also lose it.');
  noteUnsynced(node, 'is lost with the page cache', cluster);
  cluster.world.diskOf(node).losePower();
  kill(node, cluster);
}

/** Says what becomes of the records that the node has written and not synced, if there are any. */
function noteUnsynced(node: string, fate: string, { world, journal }: ClusterParts): void {
  const { unsynced } = world.diskOf(node);
  if (unsynced.length > 0) journal.note(`The unsynced write of ${describeRecords(unsynced)} ${fate}.`);
}

function transfer(to: string, world: World): void {
  const masters = world.options.masters.flatMap((node) => world.masterOf(node) ?? []);
  const master = masters.find(({ machine }) => machine.view.phaseName === 'leader');
  master?.enter(() => master.dispatch({ type: 'transfer', request: world.nextRequest(), to }));
}

function loseDisk(node: string, how: 'lose disk' | 'damage disk', cluster: ClusterParts): void {
  const { world, ledger, checker } = cluster;
  if (!mayLose(world, node) || mayBootstrapBeside(world, { disks: [node] }))
    ledger.giveUp(`${capitalLabel(node)} has ${how === 'lose disk' ? 'lost its' : 'had a damaged'} disk`);
  kill(node, cluster);
  const disk = world.diskOf(node);
  if (how === 'lose disk') disk.wipe();
  else disk.damage();
  checker.lost(disk);
}

function heal(cluster: ClusterParts): void {
  const { world, nodes, faults } = cluster;
  world.setBlocked(false);
  world.startBroker();
  for (const node of nodes) {
    const disk = world.diskOf(node);
    disk.full = false;
    disk.extraMs = 0;
    world.allow(node);
    if (hasForgottenLock(node, world)) world.broker.severNode(node);
    world.processes.get(node)?.thaw();
    faults.end(node);
    world.start(node);
  }
}
