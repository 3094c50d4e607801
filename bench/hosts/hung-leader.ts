/** Stops our master and etcd's leader in turn, and times the next write with the same polling client. */
import { randomInt, randomUUID } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { eventually } from '#tests/support/eventually';
import { HostProcess } from '#tests/support/hosts/host-process';
import { addressOf, HOSTS, type Host, otherHosts, run } from '#tests/support/hosts/network';
import { type Nodes, urlOf } from '#tests/support/hosts/nodes';
import type { Folders } from '#tests/support/hosts/sandbox/sandbox';
import { findBinary, versionIn } from '../peers/peer-sandbox';
import type { HangSample } from './samples';

const POLL_MS = 20;
const FAILOVER_MS_MAX = 30_000;
/** Each hang starts at a random point between two heartbeats, and after the last election has settled. */
const SETTLE_MS = { min: 1_000, max: 1_500 };

interface System {
  /** Waits until all three members follow one leader. */
  leader(): Promise<Host>;
  processOn(host: Host): HostProcess | undefined;
  write(host: Host, key: string): { readonly url: string; readonly body: unknown };
}

export async function compareHangs(
  nodes: Nodes,
  folders: Folders,
  count: number,
  etcdTimeoutMs: number | null,
): Promise<HangSample[]> {
  const binary = findBinary('etcd', 'etcd-server');
  const etcdVersion = versionIn(await run(binary, '--version'));
  const etcd = startEtcd(binary, folders, etcdTimeoutMs);
  await nodes.startAll('host1');
  const own: System = {
    leader: () => nodes.untilHealthy(),
    processOn: (host) => nodes.on(host),
    write: (host, id) => ({ url: `${urlOf(host)}/messages`, body: { id, message: 'after the hang' } }),
  };
  const samples: HangSample[] = [];
  while (samples.length < count)
    samples.push({ ownMs: await timeHang(own), etcdMs: await timeHang(etcd), etcdVersion });
  for (const host of HOSTS) await etcd.processOn(host)?.end('SIGKILL');
  return samples;
}

async function timeHang(system: System): Promise<number> {
  await untilWritten(system, [await system.leader()]);
  await pause(randomInt(SETTLE_MS.min, SETTLE_MS.max));
  const leader = await system.leader();
  system.processOn(leader)?.signal('SIGSTOP');
  const elapsedMs = await untilWritten(system, otherHosts(leader));
  system.processOn(leader)?.signal('SIGCONT');
  return Math.round(elapsedMs);
}

/**
 * Resolves with the milliseconds until the first success. Polls do not wait for each other: etcd
 * holds a write that it forwarded to the hung leader, and a client timeout would be measured instead.
 */
async function untilWritten(system: System, hosts: readonly Host[]): Promise<number> {
  const startedAt = performance.now();
  const key = randomUUID();
  const polls: AbortController[] = [];
  const successesMs: number[] = [];
  const poll = async (host: Host) => {
    const { url, body } = system.write(host, key);
    const controller = new AbortController();
    polls.push(controller);
    const isWritten = await post(url, body, controller.signal).then(
      () => true,
      () => false,
    );
    if (isWritten) successesMs.push(performance.now() - startedAt);
  };
  while (successesMs.length === 0 && performance.now() - startedAt < FAILOVER_MS_MAX) {
    for (const host of hosts) void poll(host);
    await pause(POLL_MS);
  }
  for (const controller of polls) controller.abort();
  if (successesMs[0] === undefined) throw new Error(`no write succeeded within ${FAILOVER_MS_MAX / 1000} s`);
  return successesMs[0];
}

/** @param timeoutMs null: its default. Heartbeats keep their default share of it. */
function startEtcd(binary: string, folders: Folders, timeoutMs: number | null): System {
  const data = mkdtempSync(join(folders.scratch, 'etcd-'));
  const clientUrl = (host: Host) => `http://${addressOf(host)}:2379`;
  const peerUrl = (host: Host) => `http://${addressOf(host)}:2380`;
  const start = (host: Host) => {
    const flags = {
      name: host,
      'data-dir': join(data, host),
      'listen-client-urls': clientUrl(host),
      'advertise-client-urls': clientUrl(host),
      'listen-peer-urls': peerUrl(host),
      'initial-advertise-peer-urls': peerUrl(host),
      'initial-cluster': HOSTS.map((member) => `${member}=${peerUrl(member)}`).join(','),
      ...(timeoutMs !== null && { 'election-timeout': timeoutMs, 'heartbeat-interval': timeoutMs / 10 }),
    };
    const command = [binary, ...Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`)];
    return new HostProcess(host, {
      command,
      env: { PATH: process.env.PATH },
      logFile: join(folders.logs, `etcd-${host}.log`),
    });
  };
  const members = new Map(HOSTS.map((host) => [host, start(host)]));
  return {
    leader: () => eventually('etcd has one leader', () => etcdLeader(clientUrl)),
    processOn: (host) => members.get(host),
    write: (host, key) => ({
      url: `${clientUrl(host)}/v3/kv/put`,
      body: { key: btoa(key), value: btoa('after the hang') },
    }),
  };
}

interface EtcdStatus {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

async function etcdLeader(clientUrl: (host: Host) => string): Promise<Host> {
  const statusOf = (host: Host) => post(`${clientUrl(host)}/v3/maintenance/status`, {}, AbortSignal.timeout(2_000));
  const statuses = (await Promise.all(HOSTS.map(statusOf))) as EtcdStatus[];
  const leader = HOSTS.find((_, at) => statuses.every((status) => status.leader === statuses[at]?.header.member_id));
  if (leader === undefined) throw new Error(JSON.stringify(statuses));
  return leader;
}

/** A redirect counts as a failure: it may lead to the hung master. */
async function post(url: string, body: unknown, signal: AbortSignal): Promise<unknown> {
  const headers = { 'Content-Type': 'application/json' };
  const answer = await fetch(url, { method: 'POST', redirect: 'manual', headers, body: JSON.stringify(body), signal });
  const text = await answer.text();
  if (!answer.ok) throw new Error(`${url}: ${answer.status} ${text}`);
  return JSON.parse(text);
}
