/**
 * What is compared: systems that keep a log, or can be used as one, on three nodes. Each is filled
 * with the same events and driven by the same loads. Each is configured to sync two copies
 * before it answers, if it can be; the configuration is part of its result.
 */
import type { PeerSandbox } from './peer-sandbox';

export const PEER_NAMES = ['nats', 'etcd', 'redis', 'postgres', 'rabbitmq'] as const;

export type PeerName = (typeof PEER_NAMES)[number];

/** The names of our two accesses. */
export const LIBRARY = 'client library';
export const HTTP = 'HTTP';

/** The name of PostgreSQL's second access, whose appends commit in the order of their seqs. */
export const ORDERED = 'pg, ordered commits';

/** The title of a second cluster of ours, which only takes the load `read`. */
export const LARGE_LOG = 'replicated-log, ten times the streams';

/** The title of a cluster of the build in `--other-dist`. */
export const OTHER_BUILD = 'the other build';

/** The titles of our clusters on three brokers (`--three-brokers`), by the type of their queues. */
export const ON_THREE_BROKERS = {
  quorum: 'three brokers, quorum queues',
  classic: 'three brokers, classic queues',
} as const;

/** The titles of our further clusters, which are compared with our usual one and not with the peers. */
export const VARIANTS: readonly string[] = [LARGE_LOG, OTHER_BUILD, ...Object.values(ON_THREE_BROKERS)];

export interface Load {
  readonly title: string;
  readonly operation: 'read' | 'update' | 'command' | 'append';
  /** The streams that it works on. Left out: `orders`. */
  readonly data?: 'long' | 'manyLong' | 'carts';
  /** With one client or `perSecond` the result is the median latency in ms; otherwise it is a rate per second. */
  readonly clients: number;
  /** What an operation counts for in the rate: the events of an append, otherwise 1. */
  readonly lines: number;
  /** Requests arrive independently, at this mean rate. Left out: each client sends as fast as it is answered. */
  readonly perSecond?: number;
  /** Our client reads with `linearizable: false`. The other systems read as always. */
  readonly isUnconfirmed?: true;
}

export const CLIENTS = 64;

/** In the order in which they run: reads come first, because updates lengthen the streams. */
export const LOADS = {
  read: { title: '64 readers', operation: 'read', clients: CLIENTS, lines: 1 },
  readUnconfirmed: {
    title: '64 readers, unconfirmed',
    operation: 'read',
    clients: CLIENTS,
    lines: 1,
    isUnconfirmed: true,
  },
  readOne: { title: '1 reader, p50 ms', operation: 'read', clients: 1, lines: 1 },
  readOneUnconfirmed: {
    title: '1 reader, unconfirmed, p50 ms',
    operation: 'read',
    clients: 1,
    lines: 1,
    isUnconfirmed: true,
  },
  readLong: { title: '64 readers of long streams', operation: 'read', data: 'long', clients: CLIENTS, lines: 1 },
  readManyLong: {
    title: '64 readers of many long streams',
    operation: 'read',
    data: 'manyLong',
    clients: CLIENTS,
    lines: 1,
  },
  update: { title: '64 updaters', operation: 'update', clients: CLIENTS, lines: 1 },
  updateOne: { title: '1 updater, p50 ms', operation: 'update', clients: 1, lines: 1 },
  command: { title: '64 command handlers', operation: 'command', data: 'carts', clients: CLIENTS, lines: 1 },
  commandOne: { title: '1 command handler, p50 ms', operation: 'command', data: 'carts', clients: 1, lines: 1 },
  single: { title: '64 clients', operation: 'append', clients: CLIENTS, lines: 1 },
  one: { title: '1 client, p50 ms', operation: 'append', clients: 1, lines: 1 },
  at300: { title: '300/s, p50 ms', operation: 'append', clients: CLIENTS, lines: 1, perSecond: 300 },
  at1200: { title: '1,200/s, p50 ms', operation: 'append', clients: CLIENTS, lines: 1, perSecond: 1_200 },
  bulk: { title: '64 × 100', operation: 'append', clients: CLIENTS, lines: 100 },
} as const satisfies Record<string, Load>;

export type LoadName = keyof typeof LOADS;

/** The loads of the peers without streams. */
export const APPEND_LOADS = ['one', 'single', 'bulk'] as const satisfies readonly LoadName[];

export const LOAD_NAMES = Object.keys(LOADS) as readonly LoadName[];

/** The fields of an event that are checked. A client hands over all that `read()` returns. */
export interface StreamEvent {
  readonly stream?: string;
  readonly version?: number;
  readonly message: string;
}

/** Folds an event into the state of its stream, which starts at 0. */
export type Evolve = (state: number, event: StreamEvent) => number;

export interface StreamClient {
  /** Resolves with the state after all events of the stream. */
  read(stream: string, evolve: Evolve, load: Load): Promise<number>;
  /** Reads the stream, and appends the message that `decide` returns as its next version. */
  update(stream: string, evolve: Evolve, decide: (state: number) => string): Promise<void>;
  /** Appends the event with this version to each of the streams, in one request. */
  extend(streams: readonly string[], version: number): Promise<void>;
}

/** Emmett's command handler on a store. */
export interface CommandClient extends Pick<StreamClient, 'update'> {
  /** Appends the first events of a stream, in one request. */
  create(stream: string, events: number): Promise<void>;
}

/** What a reader needs that follows the whole log by its seqs. */
export interface FollowClient {
  lastSeq(): Promise<number>;
  /** The seqs above this one that are visible now, ascending. */
  seqsAfter(seq: number): Promise<readonly number[]>;
}

export interface AppendClient {
  /** Present if the access has streams. */
  readonly streams?: StreamClient;
  /** Present if the access has commands. */
  readonly commands?: CommandClient;
  readonly follow?: FollowClient;
  /** Sends one request of the load, and resolves when all of its events are acknowledged. */
  append(load: Load): Promise<unknown>;
  /** Errors of a connection that is gone already are of no interest. */
  close(): void | Promise<void>;
}

/** One way to append to a system: a row of the table. */
export interface Access {
  readonly name: string;
  /** What is on which disks before the answer, in a few words. */
  readonly durable: string;
  /** What it takes besides appends. If one access reads, the system's other accesses lead to the same log. */
  readonly operations?: readonly Exclude<Load['operation'], 'append'>[];
  /** One client, with a connection of its own unless its package shares them. */
  connect(): Promise<AppendClient>;
}

export interface RunningSystem {
  readonly version: string;
  /** How it is configured and appended to. */
  readonly configuration: string;
  readonly accesses: readonly Access[];
  /** Finishes the background work that the fill has caused. */
  afterFill?(): Promise<void>;
  /** Our nodes' processes. */
  readonly nodes?: readonly { readonly id: string; readonly pid: number; peakRssBytes(): number }[];
}

export interface System {
  readonly title: string;
  /** The package of its usual client, if that has to be installed. */
  readonly officialClient?: string;
  /** Resolves when all three nodes take appends. The sandbox stops what it started. */
  start(sandbox: PeerSandbox): Promise<RunningSystem>;
}

/** `cpu` is the whole machine's CPU time for each operation, in µs. */
export type RoundMeasured = Partial<Record<LoadName | `${LoadName} ${'p99' | 'cpu'}`, number>>;

/** What a reader saw that followed the log during concurrent appends. */
export interface Followed {
  readonly appended: number;
  readonly skipped: number;
}

export interface AccessResult extends Pick<Access, 'name' | 'durable'> {
  readonly rounds: readonly RoundMeasured[];
  readonly followed?: Followed;
}

export interface SystemResult extends Partial<Pick<RunningSystem, 'version' | 'configuration'>> {
  readonly title: string;
  readonly accesses: readonly AccessResult[];
  /** By node, since its start. */
  readonly peakRssMiB?: Readonly<Record<string, number>>;
  /** Why it was not measured, or not to the end. */
  readonly missing?: string;
}

export interface PeersRun {
  readonly at: string;
  /** The measured commit; absent outside a Git checkout. */
  readonly commit?: string;
  readonly isQuick: boolean;
  readonly machine: string;
  /** As Run.load. */
  readonly load: readonly [number, number];
  readonly secondsEach: number;
  /** Median of one appended write and fdatasync, in each round. */
  readonly syncMs: readonly number[];
  /** Streams in each system's log. */
  readonly streams?: number;
  /** Added to every sync of every system. Left out: nothing. */
  readonly syncDelayMs?: number;
  /** Ours first. */
  readonly systems: readonly SystemResult[];
  /** The runs with a sync delay that `--into` has added to this one, by ascending delay. */
  readonly slowerDisks?: readonly PeersRun[];
}

/** Returns the comparison with a run on a slower disk, which replaces an earlier run with the same delay. */
export function withSlowerDisk(comparison: PeersRun, slower: PeersRun): PeersRun {
  if (comparison.syncDelayMs !== undefined || slower.syncDelayMs === undefined)
    throw new Error('--into adds a run with a sync delay to a comparison without one');
  const others = (comparison.slowerDisks ?? []).filter(({ syncDelayMs }) => syncDelayMs !== slower.syncDelayMs);
  const slowerDisks = [...others, slower].toSorted((a, b) => (a.syncDelayMs ?? 0) - (b.syncDelayMs ?? 0));
  return { ...comparison, slowerDisks };
}
