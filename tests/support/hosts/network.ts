/**
 * Builds the test network inside a sandbox: three hosts, each a network namespace, on one bridge.
 * The sandbox's own namespace holds the bridge and is the client's machine. There is no default route.
 */
import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { signalProcess } from '#tools/signal-process';
import { awaitGone } from '../real/processes';

export const HOSTS = ['host1', 'host2', 'host3'] as const;
export type Host = (typeof HOSTS)[number];

/** Reserved for benchmarks by RFC 2544. */
const SUBNET = '198.18.0';
const CLIENT_ADDRESS = `${SUBNET}.100`;
const KILL_MS_MAX = 30_000;

export function otherHosts(host: Host): Host[] {
  return HOSTS.filter((other) => other !== host);
}

export function addressOf(host: Host): string {
  return `${SUBNET}.${numberOf(host)}`;
}

/** The command line that runs a program on a host. The program keeps the pid. */
export function onHost(host: Host, ...command: readonly string[]): [string, ...string[]] {
  return ['nsenter', `--net=/run/netns/${host}`, ...command];
}

/** Resolves with the standard output. */
export async function run(...[program = '', ...args]: readonly string[]): Promise<string> {
  return (await promisify(execFile)(program, args)).stdout;
}

/** @throws Error outside a sandbox, where it would change the machine's network and mounts */
export async function createNetwork(scratch: string): Promise<void> {
  if (process.pid !== 1) throw new Error('the test network can only be created in a sandbox');
  const names = [`127.0.0.1 localhost ${hostname()}`, ...HOSTS.map((host) => `${addressOf(host)} ${host}`)];
  writeFileSync(join(scratch, 'hosts'), `${names.join('\n')}\n`);
  await run('mount', '--bind', join(scratch, 'hosts'), '/etc/hosts');
  // `ip netns` keeps its names there.
  await run('mount', '-t', 'tmpfs', 'tmpfs', '/run');
  await ip('link set lo up');
  // Without an address of its own, a bridge takes that of a port, which a reboot removes.
  await ip('link add bridge0 address 02:00:00:00:01:00 up type bridge');
  await ip(`address add ${CLIENT_ADDRESS}/24 dev bridge0`);
  for (const host of HOSTS) await addHost(host);
}

/** Drops the packets between a host and the other two where they arrive, so that no sender sees an error. */
export async function partition(host: Host): Promise<void> {
  const others = otherHosts(host);
  await Promise.all([drop(host, others.map(addressOf)), ...others.map((other) => drop(other, [addressOf(host)]))]);
}

/** As `partition`, and also between the host and the client. */
export async function isolate(host: Host): Promise<void> {
  await Promise.all([partition(host), drop(host, [CLIENT_ADDRESS]), drop('client', [addressOf(host)])]);
}

export async function healNetwork(): Promise<void> {
  await Promise.all(([...HOSTS, 'client'] as const).map((machine) => nft(machine, 'flush ruleset')));
}

/** Replaces the network stack of a host without processes: after a reboot it knows no old connection. */
export async function resetHost(host: Host): Promise<void> {
  await ip(`link delete ${host}`);
  await ip(`netns delete ${host}`);
  await addHost(host);
}

/** Signals every process of a host, and resolves with their pids. */
export async function signalHost(host: Host, signal: NodeJS.Signals): Promise<number[]> {
  const pids = (await ip(`netns pids ${host}`)).split('\n').filter(Boolean).map(Number);
  for (const pid of pids) signalProcess(pid, signal);
  return pids;
}

export async function killHost(host: Host): Promise<void> {
  const left = await awaitGone(await signalHost(host, 'SIGKILL'), KILL_MS_MAX);
  if (left.length > 0) throw new Error(`processes ${left.join(', ')} of ${host} survived SIGKILL`);
}

async function addHost(host: Host): Promise<void> {
  await ip(`netns add ${host}`);
  await ip(`link add ${host} type veth peer name eth0 address 02:00:00:00:00:0${numberOf(host)} netns ${host}`);
  await ip(`link set ${host} master bridge0 up`);
  await ip(`-netns ${host} address add ${addressOf(host)}/24 dev eth0`);
  for (const link of ['lo', 'eth0']) await ip(`-netns ${host} link set ${link} up`);
}

function drop(at: Host | 'client', senders: readonly string[]): Promise<string> {
  const commands = [
    'add table ip faults',
    'add chain ip faults input { type filter hook input priority 0; }',
    `add rule ip faults input ip saddr { ${senders.join(', ')} } drop`,
  ];
  return nft(at, commands.join('; '));
}

function nft(at: Host | 'client', commands: string): Promise<string> {
  return at === 'client' ? run('nft', commands) : run(...onHost(at, 'nft', commands));
}

function ip(command: string): Promise<string> {
  return run('ip', ...command.split(' '));
}

function numberOf(host: Host): number {
  return HOSTS.indexOf(host) + 1;
}
