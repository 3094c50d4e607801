/** The measurements that run inside the sandbox, each on a new log. */
import { deploy, logNameOf } from '#tests/support/hosts/deployment';
import { HOST_FAULTS } from '#tests/support/hosts/faults';
import { type Deployment, Nodes, type Settings } from '#tests/support/hosts/nodes';
import { type Outage, playOutage } from '#tests/support/hosts/outage';
import type { Folders } from '#tests/support/hosts/sandbox/sandbox';
import { compareHangs } from './hung-leader';
import { mountDisk, NODE_FAULTS, STALLING_SYNC } from './node-faults';
import { countElections, RETENTION } from './overload';
import type { HangSample, OutageSample, OverloadSample } from './samples';

const FAULTS = { ...HOST_FAULTS, ...NODE_FAULTS };

export type FaultName = keyof typeof FAULTS;

export interface OutageCase extends Omit<Outage, 'fault'> {
  readonly fault: FaultName;
}

let deployment: Deployment;
let logs = 0;
let timers: Settings = {};

/** Resolves with the brokers' version. */
export async function start(folders: Folders, dist: string): Promise<string> {
  deployment = await deploy(folders, dist);
  return deployment.brokers.version();
}

/** Of the logs that follow, and their clients. */
export async function setBuild(dist: string): Promise<void> {
  deployment = { ...deployment, dist };
}

/** Of the logs that follow; null: the default. */
export async function setElectionTimeout(ms: number | null): Promise<void> {
  timers = ms === null ? {} : { ELECTION_TIMEOUT_MS: String(ms), HEARTBEAT_INTERVAL_MS: String(ms / 2) };
}

export function outage({ fault, ...rest }: OutageCase): Promise<OutageSample> {
  const { host, master } = rest;
  return onNewLog(`${fault} ${host} master ${master}`, fault === 'fdatasync' ? STALLING_SYNC : {}, async (nodes) => {
    if (fault === 'fsfreeze') await mountDisk(nodes.dataDirOf(host));
    const { gapMs, reads, elections } = await playOutage(nodes, deployment.brokers, { ...rest, fault: FAULTS[fault] });
    if (reads.errors.length > 0) throw new Error(`${reads.errors.length} reads failed: ${reads.errors[0]}`);
    if (host === master && elections.every(({ node }) => node === host)) throw new Error('the fault had no effect');
    return { downMs: gapMs.down, backMs: gapMs.back };
  });
}

export function hangs(count: number, etcdTimeoutMs: number | null): Promise<HangSample[]> {
  return onNewLog('hung', {}, (nodes) => compareHangs(nodes, deployment.folders, count, etcdTimeoutMs));
}

export function overload(minutes: number): Promise<OverloadSample> {
  return onNewLog('overload', RETENTION, (nodes) => countElections(nodes, minutes));
}

/** After a failure the caller ends the whole sandbox. */
async function onNewLog<T>(title: string, settings: Settings, measure: (nodes: Nodes) => Promise<T>): Promise<T> {
  logs += 1;
  const nodes = new Nodes(deployment, logNameOf(logs, title), { ...timers, ...settings });
  const measured = await measure(nodes);
  await nodes.remove();
  return measured;
}
