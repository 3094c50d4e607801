/** The actors that append to streams with conditions, read streams and run a consumer. */
import { setTimeout as pause } from 'node:timers/promises';
import type { Entry } from '#protocol/entry';
import type { Call } from '../answers/call';
import { CONSUMER } from '../answers/stream-rules';
import type { Actor, ActorParts } from './actor';

type StreamHead = NonNullable<Call['streamHead']>;

const ACCOUNTS = ['account-1', 'account-2', 'account-3', 'account-4', CONSUMER.input];
/** Longest time for which an instance of the consumer runs before the next one starts. */
const INSTANCE_MS_MAX = 2_500;

/** Appends to several streams at once, at the versions that it has read. Two of them conflict. */
export const STREAM_WRITER: Actor = {
  operations: ['streamInfo', 'conditional append'],
  restMsMax: 300,
  async round(parts) {
    const { actor, journal, random, client } = parts;
    const streams = random.shuffle(ACCOUNTS).slice(0, random.between(1, 3));
    const versions = await Promise.all(streams.map(async (stream) => (await headOf(parts, stream))?.version));
    if (versions.includes(undefined)) return;
    const conditions = streams.flatMap((stream, at) =>
      Array.from({ length: random.between(1, 3) }, (_, line) => ({
        stream,
        expectedVersion: (versions[at] ?? 0) + line,
      })),
    );
    const messages = journal.newMessages(actor, conditions.length);
    const lines = messages.map((message, at) => ({ message, ...conditions[at] }));
    const w = random.pick([1, 'majority', 'majority'] as const);
    await journal.record({ actor, operation: 'conditional append', messages, conditions }, async (told) => {
      const { first, count } = await client.appendMany(lines, { w });
      told.placements = messages.map((message, at) => ({ message, seq: first + at, isCommitted: w !== 1 }));
      told.count = count;
    });
  },
};

/** Reads a stream at any node. Some reads begin below the trim point, and must fail or be whole. */
export const STREAM_READER: Actor = {
  operations: ['stream read'],
  restMsMax: 500,
  async round({ actor, journal, random, client, trimmer, cluster }) {
    const { committed: minSeq } = journal;
    // A node with the folder of the other log may serve that log until it hears from the master.
    if (minSeq <= cluster.foreign.entries.length) return;
    const stream = random.pick([...ACCOUNTS, CONSUMER.output]);
    const from = random.chance(0.3) ? random.between(1, trimmer.firstMax) : trimmer.firstMax;
    const mode = random.pick([{ linearizable: true }, { minSeq }]);
    await journal.record({ actor, operation: 'stream read' }, async (told) => {
      const entries: Entry[] = [];
      told.streamCopy = { stream, from, minSeq, entries };
      for await (const entry of client.read({ stream, from, ...mode })) entries.push(entry);
    });
  },
};

/**
 * Appends, and at once reads the ends of all accounts with the default options, so that a stale answer misses
 * an entry. Reads of one wave share a request, and those of a later wave find an earlier request in flight.
 * It bypasses the links, whose faults would leave it only a few reads in a run.
 */
export const SHARING_READER: Actor = {
  operations: [...STREAM_WRITER.operations, 'default stream read'],
  restMsMax: 600,
  isDirect: true,
  async round(parts) {
    const { actor, journal, random } = parts;
    // The actor's own client may hold on to a deposed master, and a new one may begin at a lagging node.
    const client = random.chance(0.5) ? parts.client : parts.newClient();
    const heads = await Promise.all(ACCOUNTS.map((stream) => headOf(parts, stream)));
    await STREAM_WRITER.round(parts);
    const read = ({ stream, version, seq }: StreamHead) =>
      journal.record({ actor, operation: 'default stream read' }, async (told) => {
        const entries: Entry[] = [];
        told.streamCopy = { stream, from: seq + 1, minSeq: 0, entries };
        for await (const entry of client.read({ stream, fromVersion: version + 1 })) entries.push(entry);
      });
    const wave = () => Promise.all(heads.flatMap((head) => (head === undefined ? [] : read(head))));
    await Promise.all([0, 1, 2].map(() => pause(random.below(30)).then(wave)));
  },
};

/** Runs one instance of the consumer. Two such actors keep replacing each other's instances. */
export const CONSUMER_HOST: Actor = {
  operations: ['consume'],
  restMsMax: INSTANCE_MS_MAX,
  hold: CONSUMER.name,
  async round({ actor, journal, random, client, trimmer }) {
    const instance = random.hex(8);
    const handle = async (entries: readonly Entry[]) => {
      // A slow handler is replaced while it runs, and then tries to commit.
      if (random.chance(0.3)) await pause(random.below(1_000));
      return journal.newMessages(actor, entries.length).map((message, at) => {
        return { message, stream: CONSUMER.output, headers: { input: String(entries[at]?.seq), instance } };
      });
    };
    await journal.record({ actor, operation: 'consume' }, async (told) => {
      const consumer = client.consume(
        CONSUMER.name,
        { stream: CONSUMER.input, batchSize: random.between(1, 20) },
        handle,
      );
      try {
        await Promise.race([consumer.done, consumer.caughtUp().then(() => pause(random.below(INSTANCE_MS_MAX)))]);
        await consumer.stop();
        await consumer.done;
      } finally {
        told.position = consumer.position ?? 0;
        trimmer.release(CONSUMER.name, told.position);
      }
    });
  },
};

async function headOf({ actor, journal, client }: ActorParts, stream: string): Promise<StreamHead | undefined> {
  const { committed: minSeq } = journal;
  const { streamHead } = await journal.record({ actor, operation: 'streamInfo' }, async (told) => {
    const { version, seq } = await client.streamInfo(stream, { linearizable: true });
    told.streamHead = { stream, version, seq, minSeq };
  });
  return streamHead;
}
