/**
 * What a chaos run hurts: nodes (cast.ts) and brokers of its own, each node behind a network of its
 * own (tcp-proxy.ts towards the brokers, link.ts towards the callers). All of it is started by this
 * run, and ended by it, by process id.
 */
import { cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { OwnBroker } from '#launcher/broker/own-broker';
import type { LogEvent } from '#protocol/log-events';
import { type QueueType, topologyOf } from '#protocol/topology';
import { SeededRandom } from '#simulator/seeded-random';
import { type Asked, ask, type HttpResponse } from '../support/http/ask';
import { pacedBy } from '../support/real/disk-pace';
import { RealProcess } from '../support/real/process';
import { TcpProxy } from '../support/real/tcp-proxy';
import type { Cast } from './cast';
import { type ForeignFolder, makeForeignFolder } from './faults/foreign-log';
import { drawFate, Link } from './link';
import type { Product } from './product';

const LISTENS_MS = 60_000;
/** A supervisor's pause before it starts again what has ended by itself. */
const RESTART_MS = 500;
/** Settings of every node where any may lead. */
const ALL_PROMOTABLE = { PROMOTABLE: 'true', DEFAULT_W: 'majority', AMQP_HEARTBEAT_S: '2' };

interface Slot {
  /** One for each broker, in their order. */
  readonly proxies: readonly TcpProxy[];
  readonly link: Link;
  process: RealProcess | null;
  url: string | null;
  /** Nobody starts it but the one who stopped it. */
  isHeldDown: boolean;
}

/** A folder as it was at some moment. */
export interface FolderCopy {
  readonly folder: string;
  readonly store: string;
}

interface ChaosOptions {
  readonly dir: string;
  readonly seed: number;
  readonly queueType: QueueType;
  readonly cast: Cast;
  readonly product: Product;
}

export class ChaosCluster {
  readonly log: string;
  /** Ends that nobody has asked for, with what was said last. */
  readonly deaths: { readonly node: string; readonly at: number; readonly how: string; readonly said: string }[] = [];
  private readonly slots = new Map<string, Slot>();
  /** Every process that was started, for what it has logged. */
  private readonly lives: RealProcess[] = [];
  private copies = 0;
  private elsewhere: ForeignFolder | null = null;
  private isOver = false;

  private constructor(
    readonly brokers: readonly OwnBroker[],
    private readonly options: ChaosOptions,
  ) {
    this.log = `chaos-${options.seed}`;
  }

  static async open(brokers: readonly OwnBroker[], options: ChaosOptions): Promise<ChaosCluster> {
    const cluster = new ChaosCluster(brokers, options);
    const { nodes, late } = options.cast;
    for (const node of nodes) {
      const proxies = await Promise.all(brokers.map(({ amqpUrl }) => TcpProxy.open(amqpUrl)));
      const random = new SeededRandom(options.seed).split(`link to ${node}`);
      const link = await Link.open({ target: () => cluster.urlOf(node), nextFate: () => drawFate(random) });
      cluster.slots.set(node, { proxies, link, process: null, url: null, isHeldDown: true });
    }
    const { broker, log: logName } = cluster;
    const { dist } = options.product;
    cluster.elsewhere = await makeForeignFolder({ broker, logName, dist, dir: join(options.dir, 'elsewhere') });
    await Promise.all(nodes.filter((node) => node !== late).map((node) => cluster.start(node)));
    return cluster;
  }

  get cast(): Cast {
    return this.options.cast;
  }

  get product(): Product {
    return this.options.product;
  }

  get links(): readonly Link[] {
    return this.cast.nodes.map((node) => this.linkOf(node));
  }

  linkOf(node: string): Link {
    return this.slot(node).link;
  }

  /** A folder of another log with this one's name. */
  get foreign(): ForeignFolder {
    if (this.elsewhere === null) throw new Error('there is no other log');
    return this.elsewhere;
  }

  get topology(): ReturnType<typeof topologyOf> {
    return topologyOf(this.log);
  }

  /** Any of them; each one serves all queues. */
  get broker(): OwnBroker {
    const [first] = this.brokers;
    if (first === undefined) throw new Error('there is no broker');
    return first;
  }

  /** The one that the node is connected to. */
  brokerOf(node: string): OwnBroker {
    const at = this.proxiesOf(node).findIndex(({ connections }) => connections > 0);
    return this.brokers[at] ?? this.broker;
  }

  /** The node's network: its ways to the brokers. */
  proxiesOf(node: string): readonly TcpProxy[] {
    return this.slot(node).proxies;
  }

  /** The running process; null while there is none. */
  processOf(node: string): RealProcess | null {
    const { process } = this.slot(node);
    return process?.isRunning === true ? process : null;
  }

  /** Address of the node's HTTP adapter; null while it does not listen, since its port may be reused. */
  urlOf(node: string): string | null {
    return this.processOf(node) === null ? null : this.slot(node).url;
  }

  async ask(node: string, asked: Asked): Promise<HttpResponse> {
    const url = this.urlOf(node);
    if (url === null) throw new NotRunning(node);
    return ask(url, asked);
  }

  /** Starts it, if it does not run; resolves when it listens. */
  async start(node: string): Promise<void> {
    const slot = this.slot(node);
    slot.isHeldDown = false;
    if (this.isOver || slot.process?.isRunning === true) return;
    const { masters, isAllPromotable: isEqual } = this.cast;
    const isMaster = isEqual ? node === masters[0] : masters.includes(node);
    const script = isMaster ? 'services/master/main.js' : 'services/secondary/main.js';
    const process = RealProcess.start({ name: node, script, dist: this.product.dist, env: this.environmentOf(node) });
    slot.process = process;
    slot.url = null;
    this.lives.push(process);
    void process.exited.then(({ code, signal }) => this.noticeEnd(node, process, `${code ?? signal}`));
    const { url } = await process.line('that it listens', ({ msg }) => msg === 'listening', LISTENS_MS);
    slot.url = String(url);
  }

  /** SIGKILL; it stays down until `start`. */
  async kill(node: string): Promise<void> {
    const slot = this.slot(node);
    slot.isHeldDown = true;
    await slot.process?.end('SIGKILL');
  }

  /** The node's folder is gone; it must be down. */
  wipe(node: string): void {
    rmSync(this.dataDirOf(node), { recursive: true, force: true });
  }

  /** Of a node that is down. */
  copyFolder(node: string): FolderCopy {
    this.copies += 1;
    const folder = join(this.options.dir, `copy-${this.copies}`);
    cpSync(this.dataDirOf(node), folder, { recursive: true });
    return { folder, store: storeIn(folder) };
  }

  /** Puts another folder in the place of the node's own; it must be down. */
  putFolder(node: string, folder: string): void {
    this.wipe(node);
    cpSync(folder, this.dataDirOf(node), { recursive: true });
  }

  /** Id of the store in the node's folder. */
  storeOf(node: string): string {
    return storeIn(this.dataDirOf(node));
  }

  signal(node: string, signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.processOf(node)?.signal(signal);
  }

  /** Lines that the node's present process has logged. */
  lineCount(node: string, event: LogEvent): number {
    return this.slot(node).process?.lines.filter((line) => line.event === event).length ?? 0;
  }

  /** How often any process of the node has logged it. */
  everLogged(node: string, event: LogEvent): number {
    const lives = this.lives.filter(({ name }) => name === node);
    return lives.reduce((sum, process) => sum + process.lines.filter((line) => line.event === event).length, 0);
  }

  /** What all of them have logged, in the order of time. */
  logText(): string {
    const lines = this.lives.flatMap(({ lines }) => lines);
    lines.sort((a, b) => String(a.time).localeCompare(String(b.time)));
    return lines.map((line) => `${JSON.stringify(line)}\n`).join('');
  }

  async close(): Promise<void> {
    this.isOver = true;
    await Promise.all([...this.slots.values()].map(async ({ process }) => process?.end('SIGKILL')));
    await Promise.all([...this.slots.values()].flatMap(({ proxies }) => proxies.map((proxy) => proxy.close())));
    await Promise.all(this.links.map((link) => link.close()));
    rmSync(this.options.dir, { recursive: true, force: true });
  }

  private noticeEnd(node: string, process: RealProcess, how: string): void {
    const slot = this.slot(node);
    if (slot.isHeldDown || this.isOver) return;
    const said = [process.said.stderr, ...process.lines.slice(-5).map((line) => JSON.stringify(line))].join('\n');
    this.deaths.push({ node, at: performance.now(), how, said });
    setTimeout(() => {
      if (!slot.isHeldDown) this.start(node).catch((error: unknown) => this.cannotStart(node, error));
    }, RESTART_MS);
  }

  private cannotStart(node: string, error: unknown): void {
    this.deaths.push({ node, at: performance.now(), how: 'did not start', said: String(error) });
  }

  private environmentOf(node: string): Readonly<Record<string, string>> {
    const role = this.cast.isAllPromotable ? ALL_PROMOTABLE : node === 'standby' ? { STANDBY: 'true' } : {};
    return {
      NODE_ID: node,
      HTTP_PORT: '0',
      PUBLIC_URL: this.linkOf(node).url,
      LOG_NAME: this.log,
      LOG_LEVEL: 'info',
      AMQP_URL: this.urlsFor(node).join(','),
      DATA_DIR: this.dataDirOf(node),
      SECONDARIES: this.cast.secondaries.join(','),
      QUEUE_TYPE: this.options.queueType,
      ...pacedBy(this.paceFileOf(node)),
      ...role,
    };
  }

  /** Each node begins with another broker. */
  private urlsFor(node: string): readonly string[] {
    const urls = this.proxiesOf(node).map(({ url }) => url);
    const first = this.cast.nodes.indexOf(node) % urls.length;
    return [...urls.slice(first), ...urls.slice(0, first)];
  }

  dataDirOf(node: string): string {
    mkdirSync(this.options.dir, { recursive: true });
    return join(this.options.dir, node);
  }

  paceFileOf(node: string): string {
    return `${this.dataDirOf(node)}.pace`;
  }

  private slot(node: string): Slot {
    const slot = this.slots.get(node);
    if (slot === undefined) throw new Error(`there is no ${node}`);
    return slot;
  }
}

function storeIn(folder: string): string {
  // Behind the value is a line with its checksum.
  const [line = ''] = readFileSync(join(folder, 'store.json'), 'utf8').split('\n', 1);
  return (JSON.parse(line) as { storeId: string }).storeId;
}

/** Nobody was asked: nothing can have come of it. */
export class NotRunning extends Error {
  constructor(node: string) {
    super(`${node} does not run`);
    this.name = 'NotRunning';
  }
}
