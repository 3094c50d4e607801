/**
 * Our own cluster, as one more system: a master and two secondaries over a broker of its own, w=2.
 */
import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { CommandHandler } from '@event-driven-io/emmett';
import type { RlogClient } from '#client/index';
import { type ProvidedBroker, provideBroker } from '#launcher/broker/provide';
import { BenchCluster } from '../cluster';
import { EVENT } from '../load/events';
import { libraryClient, libraryEventStore } from '../load/library';
import type { Options } from '../options';
import { ALL_PROMOTABLE } from '../rows/failover';
import { startBrokerCluster } from './broker-cluster';
import { commandsOf } from './official/emmett';
import { extendOverHttp, openOfficialHttp, UNDICI_VERSION } from './official/undici';
import {
  type AppendClient,
  type FollowClient,
  HTTP,
  LIBRARY,
  ON_THREE_BROKERS,
  type RunningSystem,
  type StreamClient,
  type System,
} from './peer';
import type { PeerSandbox } from './peer-sandbox';
import { profilerEnvironment } from './profiles';

/** The brokers of a cluster, which the nodes use in turn, and the nodes' settings. */
interface SetUp {
  readonly brokers: readonly [Broker, ...Broker[]];
  readonly env?: Readonly<Record<string, string>>;
}

type Broker = Pick<ProvidedBroker, 'amqpUrl' | 'describe'>;
type OwnOptions = Pick<Options, 'dist' | 'way' | 'profile'>;

export function ownSystem(options: OwnOptions, title: string = 'replicated-log'): System {
  return systemOf(options, title, async (sandbox) => {
    const ways = options.way === null ? undefined : [options.way];
    const { signal } = sandbox;
    const broker = await provideBroker({ name: nameOf(sandbox), env: process.env, log: () => undefined, ways, signal });
    sandbox.onStop(() => broker.stop());
    return { brokers: [broker] };
  });
}

/**
 * Returns the set-up that survives a lost host, once for each type of queue: promotable nodes, each at a
 * broker of its own. The two clusters share the brokers, which the first of them starts and stops.
 */
export function systemsOnThreeBrokers(options: OwnOptions): System[] {
  let brokers: Promise<SetUp['brokers']> | undefined;
  return Object.entries(ON_THREE_BROKERS).map(([QUEUE_TYPE, title]) =>
    systemOf(options, title, async (sandbox) => {
      brokers ??= startBrokerCluster(sandbox);
      return { brokers: await brokers, env: { ...ALL_PROMOTABLE, QUEUE_TYPE } };
    }),
  );
}

function nameOf({ directory }: PeerSandbox): string {
  return basename(directory).toLowerCase();
}

function systemOf(
  { dist, profile }: OwnOptions,
  title: string,
  setUp: (sandbox: PeerSandbox) => Promise<SetUp>,
): System {
  return {
    title,
    async start(sandbox): Promise<RunningSystem> {
      const { brokers, env: settings } = await setUp(sandbox);
      const [broker] = brokers;
      const urls = { amqpUrl: broker.amqpUrl, amqpUrls: brokers.map(({ amqpUrl }) => amqpUrl) };
      const directory = sandbox.folder('cluster');
      const { LD_PRELOAD } = process.env;
      const env = {
        ...settings,
        ...(LD_PRELOAD && { LD_PRELOAD }),
        ...(profile !== null && profilerEnvironment(profile)),
      };
      const cluster = new BenchCluster({ ...urls, dist, directory, logName: nameOf(sandbox), secondaries: 2, env });
      sandbox.onStop(() => cluster.stop());
      await cluster.start();
      const { url } = cluster.master;
      const library = sharedClient(dist, url);
      const durable = 'fsync on 2 of 3';
      return {
        version: `over ${broker.describe().split(',')[0]}`,
        configuration: `Defaults and \`w=2\`. Each HTTP client is a connection of undici ${UNDICI_VERSION}. All callers of the library share one \`RlogClient\`, which reads from the master.`,
        accesses: [
          { name: LIBRARY, durable, operations: ['read', 'update', 'command'], connect: async () => library },
          { name: HTTP, durable, connect: async () => openOfficialHttp(url) },
        ],
        afterFill: async () => void (await cluster.agreed()),
        nodes: cluster.nodes,
      };
    },
  };
}

function sharedClient(dist: string, url: string): AppendClient {
  const log = libraryClient(dist, url);
  return {
    streams: streamsOf(log, url),
    commands: commandsOf(CommandHandler, libraryEventStore(dist, log)),
    follow: followerOf(log),
    append: async ({ lines }) => {
      const entries = Array.from({ length: lines }, () => ({ id: randomUUID(), message: EVENT }));
      const receipt = await (lines === 1
        ? log.append(EVENT, { id: entries[0]?.id, w: 2 })
        : log.appendMany(entries, { w: 2 }));
      if (receipt.repeated || receipt.acks.length < 2 || ('count' in receipt && receipt.count !== lines))
        throw new Error(`an append of ${lines} got the receipt ${JSON.stringify(receipt)}`);
    },
    close: () => undefined,
  };
}

function followerOf(log: RlogClient): FollowClient {
  const seqsIn = async (options: Parameters<RlogClient['read']>[0]): Promise<number[]> => {
    const seqs: number[] = [];
    for await (const { seq } of log.read(options)) seqs.push(seq);
    return seqs;
  };
  return {
    lastSeq: async () => (await seqsIn({ order: 'desc', limit: 1 }))[0] ?? 0,
    seqsAfter: (seq) => seqsIn({ from: seq + 1 }),
  };
}

function streamsOf(log: RlogClient, url: string): StreamClient {
  return {
    read: async (stream, evolve, { isUnconfirmed }) => {
      let state = 0;
      for await (const entry of log.read(isUnconfirmed ? { stream, linearizable: false } : { stream }))
        state = evolve(state, entry);
      return state;
    },
    update: async (stream, evolve, decide) => {
      const result = await log.update({
        streams: [stream],
        initial: () => 0,
        evolve,
        decide: ([state]) => [{ message: decide(state) }],
      });
      if (result.receipt?.count !== 1) throw new Error(`an update of ${stream} gave ${JSON.stringify(result)}`);
    },
    extend: (streams, version) => extendOverHttp(url, streams, version),
  };
}
