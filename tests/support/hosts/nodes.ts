/** One log with a promotable node on each test host, deployed as docs/operations/deploy.md says. */
import { existsSync, mkdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type { Entry, Health, Member, RlogClient } from '#client/index';
import { SEMI_SPACE_FLAG } from '#process/heap';
import { type Topology, topologyOf } from '#protocol/topology';
import { eventually } from '../eventually';
import { amqpUrlOf, type Brokers } from './brokers';
import { HostProcess } from './host-process';
import { HOSTS, type Host } from './network';
import type { Folders } from './sandbox/sandbox';

/** Started from the master's entry point. */
const BOOTSTRAP_NODE: Host = 'host1';
const PORT = 8000;
const ANSWER_MS_MAX = 5_000;
const SETTLE = { withinMs: 90_000 };

export type Settings = Readonly<Record<string, string>>;

export interface Deployment {
  readonly brokers: Brokers;
  readonly folders: Folders;
  /** The compiled product, for the nodes and the client. */
  readonly dist: string;
}

export interface LogLine {
  readonly time: string;
  readonly event: string;
  readonly [field: string]: unknown;
}

export function urlOf(host: Host): string {
  return `http://${host}:${PORT}`;
}

export class Nodes {
  readonly topology: Topology;
  private readonly processes = new Map<Host, HostProcess>();

  /** @param name of the log, unique on these brokers. A node's id is the name of its host. */
  constructor(
    private readonly deployment: Deployment,
    private readonly name: string,
    private readonly settings: Settings = {},
  ) {
    this.topology = topologyOf(name);
    mkdirSync(this.logsFolder, { recursive: true });
  }

  get logsFolder(): string {
    return join(this.deployment.folders.logs, this.name);
  }

  dataDirOf(host: Host): string {
    return join(this.deployment.folders.scratch, this.name, host);
  }

  /** Resolves when all three vote and this host has the master. */
  async startAll(master: Host): Promise<void> {
    for (const host of HOSTS) this.start(host);
    const look = async () => {
      if ((await this.untilHealthy()) === master) return;
      await this.client().transfer(master);
      throw new Error('a transfer has begun');
    };
    await eventually(`${master} has the master`, look, SETTLE);
  }

  start(host: Host, settings: Settings = {}, role = host === BOOTSTRAP_NODE ? 'master' : 'secondary'): void {
    const env = {
      PATH: process.env.PATH,
      NODE_ID: host,
      LOG_NAME: this.name,
      DATA_DIR: this.dataDirOf(host),
      SECONDARIES: HOSTS.filter((other) => other !== BOOTSTRAP_NODE).join(','),
      PROMOTABLE: 'true',
      DEFAULT_W: 'majority',
      QUEUE_TYPE: 'quorum',
      AMQP_HEARTBEAT_S: '2',
      AMQP_URL: HOSTS.map(amqpUrlOf).join(','),
      HTTP_HOST: '0.0.0.0',
      ALLOW_ANONYMOUS: 'true',
      HTTP_PORT: String(PORT),
      PUBLIC_URL: urlOf(host),
      ...this.settings,
      ...settings,
    };
    const script = join(this.deployment.dist, 'services', role, 'main.js');
    const command = [process.execPath, SEMI_SPACE_FLAG, script];
    this.processes.set(host, new HostProcess(host, { command, env, logFile: this.logFileOf(host) }));
  }

  /** The process that was started last on this host. */
  on(host: Host): HostProcess {
    const started = this.processes.get(host);
    if (started === undefined) throw new Error(`no node was started on ${host}`);
    return started;
  }

  /** The shipped client, given all three addresses. */
  client(): RlogClient {
    const path = join(this.deployment.dist, 'packages/client/index.js');
    const library = createRequire(__filename)(path) as { readonly RlogClient: typeof RlogClient };
    return new library.RlogClient({ urls: HOSTS.map(urlOf) });
  }

  /** Resolves with the master's host once all nodes are healthy voters of one epoch. */
  untilHealthy(): Promise<Host> {
    const look = async () => {
      const healths = await Promise.all(HOSTS.map((host) => get<Health>(host, '/health')));
      const [master, ...rivals] = HOSTS.filter((_, at) => healths[at]?.role === 'master');
      const isSettled = healths.every(({ status, epoch }) => status === 'ok' && epoch === healths[0]?.epoch);
      if (master === undefined || rivals.length > 0 || !isSettled) throw new Error(JSON.stringify(healths));
      const members = await get<Member[]>(master, '/members');
      const voters = members.filter(({ id, status, voter }) => id !== master && status === 'Healthy' && voter);
      if (voters.length < HOSTS.length - 1) throw new Error(JSON.stringify(members));
      return master;
    };
    return eventually('all nodes are healthy voters of one epoch', look, SETTLE);
  }

  /** What each node shows, once all have reached the same head. */
  entriesByHost(): Promise<Entry[][]> {
    const look = async () => {
      const logs = await Promise.all(HOSTS.map((host) => get<Entry[]>(host, '/messages')));
      const lengths = logs.map(({ length }) => length);
      if (new Set(lengths).size > 1) throw new Error(`they show ${lengths.join(', ')} entries`);
      return logs;
    };
    return eventually('all nodes show as many entries', look, SETTLE);
  }

  /** The lines with this event that any node has logged, in any of its processes. */
  logged(event: string): LogLine[] {
    return HOSTS.map((host) => this.logFileOf(host))
      .filter(existsSync)
      .flatMap((file) => readFileSync(file, 'utf8').split('\n'))
      .filter((line) => line.includes(`"event":"${event}"`))
      .map((line) => JSON.parse(line) as LogLine);
  }

  /** Kills the nodes and deletes their queues, so that the next log finds idle brokers. */
  async remove(): Promise<void> {
    await Promise.all([...this.processes.values()].map((node) => node.end('SIGKILL')));
    const { entriesQueue, appendsQueue, rejectedAppendsQueue, committedStream } = this.topology;
    await this.deployment.brokers.use(BOOTSTRAP_NODE, async (channel) => {
      for (const queue of [...HOSTS.map(entriesQueue), appendsQueue, rejectedAppendsQueue, committedStream])
        await channel.deleteQueue(queue);
    });
  }

  private logFileOf(host: Host): string {
    return join(this.logsFolder, `${host}.log`);
  }
}

export async function get<Body>(host: Host, path: string): Promise<Body> {
  const answer = await fetch(urlOf(host) + path, { redirect: 'manual', signal: AbortSignal.timeout(ANSWER_MS_MAX) });
  if (!answer.ok) throw new Error(`GET ${path} on ${host}: ${answer.status} ${await answer.text()}`);
  return (await answer.json()) as Body;
}
