/** Builds the console's `NodeView` for one node of a simulated world. */

import type { Faults, NodeState, NodeView } from '#console/model/view';
import { duration } from '#console/page/format';
import { NO_HARD_STATE } from '#protocol/hard-state';
import { logIdOf } from '#protocol/identity';
import type { LogRecord, Voter } from '#protocol/record';
import type { DiskModel } from '#simulator/model/disk';
import { MasterProcess } from '#simulator/model/master-process';
import { isSame } from '#simulator/model/records';
import { SecondaryProcess } from '#simulator/model/secondary-process';
import type { SimProcess } from '#simulator/model/sim-process';
import type { World } from '#simulator/model/world';
import { hasForgottenLock } from './leader';

/** The facts about the whole cluster that the view of each node needs. */
export interface NodeContext {
  readonly world: World;
  /** The master whose opinion of the other nodes is shown, or null if no master is up. */
  readonly master: MasterProcess | null;
  /** The voters of the newest configuration, or undefined if no running node knows one. */
  readonly voters: readonly Voter[] | undefined;
  /** Returns the node's injected faults, or null if it is not a running secondary with a fault injector. */
  faultsOf(node: string): Faults | null;
  /** The nodes that the user has stopped, and whose processes have not ended yet. */
  readonly shutdowns: Pick<ReadonlySet<string>, 'has'>;
  /** Whether the user may act on the nodes. */
  readonly canAct: boolean;
  /**
   * Whether the lab has removed a rule of the protocol (rules.ts). The nodes may then fail to notice that
   * their logs differ, so the view compares the logs itself.
   */
  readonly isUnguarded: boolean;
}

/** The fields that are computed differently for a master, a secondary and a stopped node. */
type RoleFields = Pick<
  NodeView,
  | 'role'
  | 'state'
  | 'isElected'
  | 'epoch'
  | 'first'
  | 'applied'
  | 'commit'
  | 'buffered'
  | 'truncated'
  | 'isCatchingUp'
  | 'foreignLog'
  | 'differsAt'
>;

export function nodeView(id: string, context: NodeContext): NodeView {
  const { world, master, voters } = context;
  const { store, durableRecords } = diskAt(id, world);
  const isMember = master !== null && master.node !== id && master.machine.view.members.includes(id);
  const byRole = roleView(id, context);
  const faults = context.faultsOf(id);
  return {
    id,
    ...byRole,
    // A paused lab would otherwise show the node as running, and offer no way to start it.
    state: context.shutdowns.has(id) ? 'stopped' : byRole.state,
    differsAt: context.isUnguarded ? firstDifference(durableRecords, master) : byRole.differsAt,
    injected: injectedFault(id, world, faults),
    emptyEpoch: emptyEpochOf(durableRecords),
    holdsLock: world.broker.holder === id,
    isMember: master === null ? undefined : isMember || master.node === id,
    isVoter: voters?.some((voter) => voter.node === id && voter.store === store),
    queue: queueOf(id, world),
    lastSeenMs: isMember ? master.machine.view.member(world.now, id).lastSeenMs : null,
    duplicates: world.secondaryOf(id)?.machine.duplicateEntries,
    faults,
    canStop: context.canAct,
    isPaused: world.processes.get(id)?.isFrozen === true,
    isDisconnected: world.isBarred(id) || !world.broker.isUp,
    trouble: troubleOf(id, world),
  };
}

/**
 * Returns the seq of the first entry on a disk that the master does not have at that position. Null means
 * that there is no such entry, or that no node leads.
 */
function firstDifference(durableRecords: Disk['durableRecords'], master: MasterProcess | null): number | null {
  if (master?.machine.view.phaseName !== 'leader') return null;
  const masterRecords = master.disk.view;
  const differs = (record: LogRecord, onMaster: LogRecord | undefined): boolean =>
    record.control === null && (onMaster === undefined || !isSame(record, onMaster));
  return durableRecords.find((record, at) => differs(record, masterRecords[at]))?.seq ?? null;
}

/** Returns the newest epoch in the log if that epoch has no entry yet, and otherwise null. */
function emptyEpochOf(durableRecords: Disk['durableRecords']): number | null {
  for (let at = durableRecords.length - 1; at >= 0; at -= 1) {
    const record = durableRecords[at];
    if (record === undefined || record.control === null) break;
    if (record.control.control === 'epoch') return record.epoch;
  }
  return null;
}

function roleView(id: string, context: NodeContext): RoleFields {
  const process = context.world.processes.get(id);
  if (process instanceof MasterProcess) return masterView(process, context.world.now);
  if (process instanceof SecondaryProcess) return secondaryView(process, context);
  return stoppedView(id, context.world);
}

function masterView({ machine }: MasterProcess, now: number): RoleFields {
  const { view } = machine;
  const { firstVisible: first, head, commit, epoch, lastTruncation } = view;
  return {
    ...DEFAULT_FIELDS,
    role: 'master',
    state: masterState(view, now),
    isElected: view.leadership !== null,
    epoch: epoch.epoch,
    first,
    applied: head,
    commit,
    truncated: lastTruncation,
  };
}

/**
 * Returns a simplified form of the state that a real master reports at `/health`
 * (services/master/status/health.ts). It ignores warnings and free space, for example.
 */
function masterState(view: MasterProcess['machine']['view'], now: number): NodeState {
  const { phaseName, members, voters, quorum } = view;
  // A bootstrap that only lacks a quorum is reported as read-only, and not as recovering.
  const countsAsLeader = phaseName === 'leader' || (view.isBootstrapping(now) && !quorum.ok);
  if (!countsAsLeader) return phaseName;
  if (view.refusal(now) !== null) return 'read-only';
  // `voters` includes the master, and `members` does not.
  const allMembersVote = voters.length > members.length;
  const isWell = members.every((id) => view.member(now, id).status === 'Healthy') && allMembersVote;
  return isWell ? 'ok' : 'degraded';
}

function secondaryView({ machine, node }: SecondaryProcess, { master, world }: NodeContext): RoleFields {
  const {
    status,
    epoch,
    firstVisible: first,
    applied,
    commit,
    bufferedRanges,
    lastTruncation,
    identity,
    differsAt,
  } = machine;
  const ownVerdict = status === 'foreign' || status === 'differs' || status === 'removed' ? status : null;
  const isMember = master?.machine.view.members.includes(node) === true;
  return {
    role: 'secondary',
    state: ownVerdict ?? (isMember ? master.machine.view.member(world.now, node).status : 'Unknown'),
    epoch,
    first,
    applied,
    commit,
    buffered: bufferedRanges,
    truncated: lastTruncation,
    isCatchingUp: status === 'catching-up',
    foreignLog: status === 'foreign' && identity !== null ? logIdOf(identity) : null,
    differsAt,
  };
}

/** Describes a node that has no process, from the contents of its disk. */
function stoppedView(id: string, world: World): RoleFields {
  const { durableRecords, hardState } = diskAt(id, world);
  return {
    ...DEFAULT_FIELDS,
    role: world.options.isPromotable !== true && world.options.masters.includes(id) ? 'master' : 'secondary',
    state: 'stopped',
    epoch: hardState.epoch,
    applied: durableRecords.at(-1)?.seq ?? 0,
    // The hard state holds the commit as a record's index, counted from 1. The view shows that record's seq.
    commit: durableRecords[hardState.commit - 1]?.seq ?? 0,
  };
}

type Disk = Pick<DiskModel, 'store' | 'durableRecords' | 'hardState' | 'full' | 'extraMs'>;

const NO_DISK: Disk = { store: '', durableRecords: [], hardState: NO_HARD_STATE, full: false, extraMs: 0 };

/**
 * Returns the node's disk, or an empty stand-in if the node has never started. `world.diskOf` would create
 * the disk, and a view must not change the world.
 */
function diskAt(id: string, world: World): Disk {
  return world.disks.get(id) ?? NO_DISK;
}

const DEFAULT_FIELDS = {
  first: 1,
  buffered: [],
  truncated: null,
  isCatchingUp: false,
  foreignLog: null,
  differsAt: null,
} as const;

function queueOf(id: string, world: World): NodeView['queue'] {
  const queue = world.broker.queues.get(id);
  if (queue === undefined) return null;
  const messages = [...queue.unsettled.values(), ...queue.ready];
  return { messages: messages.length, bytes: messages.reduce((sum, { bytes }) => sum + bytes, 0) };
}

/** Returns the sentences that say why the node hears no other node. The list is empty if it can hear them. */
export function deafnessOf(id: string, world: World): readonly string[] {
  const process: SimProcess | undefined = world.processes.get(id);
  return [
    ...(process?.isFrozen === true ? ['Its process is frozen.'] : []),
    ...(world.isBarred(id) || (process !== undefined && !world.broker.isUp) ? ['It cannot reach the broker.'] : []),
    ...(hasForgottenLock(id, world) ? [FORGOTTEN] : []),
  ];
}

const FORGOTTEN = 'The broker has forgotten its lock and reply queue. “Heal all” or a restart makes it reconnect.';

function troubleOf(id: string, world: World): string | null {
  const { full, extraMs } = diskAt(id, world);
  const troubles = [
    ...deafnessOf(id, world),
    ...(full ? ['Its disk is full.'] : []),
    ...(extraMs > 0 ? [`Its disk takes ${extraMs / 1000} s longer.`] : []),
  ];
  return troubles.length === 0 ? null : troubles.join(' ');
}

type Injected = NonNullable<NodeView['injected']>;

const outage = (word: string): Injected => ({ word, isOutage: true });
const impairment = (word: string): Injected => ({ word, isOutage: false });

/**
 * Names the most serious fault that the lab has injected into a running node, for the node's label. Returns
 * null if the node is not running or has none of these faults.
 * @param faults the settings of the node's fault injector, or null if it has none
 */
function injectedFault(id: string, world: World, faults: Faults | null): Injected | null {
  const process = world.processes.get(id);
  if (process === undefined) return null;
  if (process.isFrozen) return outage('Frozen');
  if (world.isBarred(id)) return outage('Cut off');
  if (hasForgottenLock(id, world)) return outage('Lock forgotten');
  if (process.disk.full) return outage('Disk full');
  if (process.disk.extraMs > 0) return impairment('Slow disk');
  if (faults === null) return null;
  if (faults.paused) return impairment('Takes no entries');
  if (faults.dropRate > 0) return impairment('Loses entries');
  if (faults.failRate > 0) return impairment('Fails before its ack');
  return faults.delayMs > 0 ? impairment(`Delayed by ${duration(faults.delayMs)}`) : null;
}
