/**
 * Our own cluster, as one more system: a master and two secondaries over a broker of its own, w=2.
 */
import { randomUUID } from 'node:crypto';
import { basename } from 'node:path';
import { CommandHandler } from '@event-driven-io/emmett';
import type { RlogClient } from '#client/index';
import { provideBroker } from '#launcher/broker/provide';
import { BenchCluster } from '../cluster';
import { EVENT } from '../load/events';
import { libraryClient, libraryEventStore } from '../load/library';
import type { Options } from '../options';
import { commandsOf } from './official/emmett';
import { extendOverHttp, openOfficialHttp, UNDICI_VERSION } from './official/undici';
import {
  type AppendClient,
  type FollowClient,
  HTTP,
  LIBRARY,
  type RunningSystem,
  type StreamClient,
  type System,
} from './peer';
import { profilerEnvironment } from './profiles';

export function ownSystem(
  { dist, way, profile }: Pick<Options, 'dist' | 'way' | 'profile'>,
  title: string = 'replicated-log',
): System {
  return {
    title,
    async start(sandbox): Promise<RunningSystem> {
      const { signal } = sandbox;
      const ways = way === null ? undefined : [way];
      const name = basename(sandbox.directory).toLowerCase();
      const broker = await provideBroker({ name, env: process.env, log: () => undefined, ways, signal });
      sandbox.onStop(() => broker.stop());
      const { amqpUrl } = broker;
      const directory = sandbox.folder('cluster');
      const { LD_PRELOAD } = process.env;
      const env = { ...(LD_PRELOAD && { LD_PRELOAD }), ...(profile !== null && profilerEnvironment(profile)) };
      const cluster = new BenchCluster({ amqpUrl, dist, directory, logName: name, secondaries: 2, env });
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
