/** Builds the console's `ClusterView` from a simulated world, in the same form as for a live cluster. */

import { type AnsweredAppends, type Closed, type ClusterView, WAITING_SHOWN_MAX } from '#console/model/view';
import { appendsAmong } from '#console/model/waiting';
import { exposure } from '#master/core/members/exposure';
import { logIdOf } from '#protocol/identity';
import type { LogRecord } from '#protocol/record';
import { topologyOf } from '#protocol/topology';
import type { MasterProcess } from '#simulator/model/master-process';
import type { World } from '#simulator/model/world';
import { withoutCommands } from './advice';
import { takenAt } from './entries';
import { foremostMaster } from './leader';
import { deafnessOf, type NodeContext, nodeView } from './node-view';

/** The input of `clusterView`: a simulated world, and the facts that the world itself does not hold. */
export interface Shown extends Pick<NodeContext, 'faultsOf' | 'shutdowns' | 'canAct' | 'isUnguarded'> {
  readonly world: World;
  readonly nodes: readonly string[];
  readonly answered: readonly AnsweredAppends[];
}

export function clusterView(shown: Shown): ClusterView {
  const { world, answered } = shown;
  const master = foremostMaster(world);
  const masterCore = master?.machine.view ?? null;
  const [anyProcess] = world.processes.values();
  const outline = masterCore?.outline ?? anyProcess?.shown.outline;
  const voters = outline?.newestConfiguration().members?.voters;
  const context: NodeContext = {
    world,
    master,
    voters,
    shutdowns: shown.shutdowns,
    canAct: shown.canAct,
    isUnguarded: shown.isUnguarded,
    faultsOf: (node) => shown.faultsOf(node),
  };
  const nodes = shown.nodes.map((id) => nodeView(id, context));
  const identity = outline?.identity ?? null;
  const isLeading = masterCore?.phaseName === 'leader';
  return {
    atMs: world.now,
    log: identity === null ? null : logIdOf(identity),
    master: isLeading ? (master?.node ?? null) : null,
    epoch: masterCore?.epoch.epoch ?? Math.max(0, ...nodes.map(({ epoch }) => epoch)),
    head: masterCore?.head ?? Math.max(0, ...nodes.map(({ applied }) => applied)),
    commit: masterCore?.commit ?? Math.max(0, ...nodes.map(({ commit }) => commit)),
    nodes,
    quorum: masterCore?.commitQuorum ?? null,
    closed: closedBy(master, world),
    exposure: master === null || !isLeading ? null : exposureOf(master, world.now),
    waiting: master === null ? [] : appendsAmong(waitingAt(master)),
    waitingCount: masterCore?.leadership?.clients.entryCount ?? 0,
    answered,
    // These are the defaults that `npm start` sets with and without `--equal`.
    defaultW: world.options.isPromotable === true ? 'majority' : 'all',
    broker: brokerOf(shown.nodes),
    brokerFault: brokerFaultOf(world),
  };
}

function brokerFaultOf({ broker }: World): ClusterView['brokerFault'] {
  if (!broker.isUp) return 'down';
  return broker.isBlocked ? 'blocked' : undefined;
}

function brokerOf(nodes: readonly string[]): ClusterView['broker'] {
  const logName = 'rlog';
  const topology = topologyOf(logName);
  return {
    logName,
    url: null,
    exchange: { name: topology.entriesExchange, url: null },
    replies: { name: topology.repliesQueue, url: null },
    queues: Object.fromEntries(nodes.map((id) => [id, { name: topology.entriesQueue(id), url: null }])),
  };
}

/** Returns the reason why an append would be refused now, or null if it would be accepted. */
function closedBy(master: MasterProcess | null, world: World): Closed | null {
  if (master === null) return { reason: 'no-master', detail: 'No master is up.', missing: [] };
  const refusal = master.machine.view.refusal(world.now);
  if (refusal === null) return null;
  const { problem, detail, missing } = refusal;
  // A master that hears nobody misses all nodes, although they may be up. They are not to blame.
  const deafness = deafnessOf(master.node, world).join(' ');
  if (deafness !== '') return { reason: problem, detail: `The master hears no node. ${deafness}`, missing: [] };
  return { reason: problem, detail: withoutCommands(detail), missing: missing.map(({ id }) => id) };
}

function exposureOf({ machine: { view }, disk }: MasterProcess, now: number): ClusterView['exposure'] {
  const { firstVisible: first, head, commit, members, voters } = view;
  const acked = members.map((node) => view.ackedBy(node));
  const oldest = commit < head ? recordAt(disk.durableRecords, view.outline.indexOf(commit + 1)) : undefined;
  const oldestMs = oldest === undefined ? 0 : now - takenAt(oldest);
  return exposure({ first, head, commit, acked, voters: voters.length, oldestMs });
}

function waitingAt({ machine: { view }, disk }: MasterProcess): ClusterView['waiting'] {
  return (view.leadership?.clients.longestWaiting(WAITING_SHOWN_MAX) ?? []).map(({ seq, id, w, acks }) => {
    const record = recordAt(disk.view, view.outline.indexOf(seq));
    return { seq, id, w, acks, sinceMs: record === undefined ? 0 : takenAt(record) };
  });
}

/** Returns the record with this log index, which counts from 1. */
function recordAt(records: readonly LogRecord[], index: number | null): LogRecord | undefined {
  return index === null ? undefined : records[index - 1];
}
