/**
 * The actor that reads without any option for consistency, directly after an append. It records no bound of
 * its own: the checker derives what each answer must include (answers/default-rules.ts).
 */
import type { RlogClient } from '#client/client';
import type { Entry } from '#protocol/entry';
import { DEFAULT_READS, type Operation, type Told } from '../answers/call';
import type { Actor, ActorParts } from './actor';

/** The quiet consumer's name begins with it too, so a read by this prefix has positions to omit. */
const PREFIX = 'a';
const READ_SEQS_MAX = 100;
const FILTERED_ENTRIES_MAX = 20;
const STALE = { linearizable: false } as const;

/** The append that a round reads back. */
interface Written {
  readonly stream: string;
  readonly seq: number;
}

/** Makes a call, and records its answer in `told`. */
type Read = (told: Told) => Promise<void>;

/**
 * Appends to a new stream, and then makes every kind of read at once. With w=1, the entry may be one that a
 * failover is about to discard.
 */
export const DEFAULT_READER: Actor = {
  operations: ['append', ...DEFAULT_READS, 'stale get'],
  restMsMax: 800,
  async round(parts) {
    const { actor, journal, random, cluster } = parts;
    const written = await append(parts);
    if (written === null) return;
    // A new client knows nothing of the append, and may begin at a lagging node.
    // One that lists a single node makes that node serve the reads, whatever its role.
    const client = random.pick([parts.client, parts.newClient(), parts.newClient(parts.urls().slice(0, 1))]);
    const reads = Object.entries(defaultReads(parts, client, written)) as [Operation, Read][];
    // A node with the folder of the other log may serve that log until it hears from the master.
    if (written.seq > cluster.foreign.entries.length) reads.push(['stale get', lookUp(client, written.seq, STALE)]);
    await Promise.all(reads.map(([operation, read]) => journal.record({ actor, operation }, read)));
  },
};

async function append({ actor, journal, random, client }: ActorParts): Promise<Written | null> {
  const [message = ''] = journal.newMessages(actor, 1);
  const stream = `${PREFIX}d-hoc-${random.hex(12)}`;
  const w = random.pick([1, 1, 'majority', 'all'] as const);
  // Without a deadline, w=all would idle the actor for as long as a node is down.
  const timeoutMs = w === 'all' ? 1_000 : undefined;
  const request = { actor, operation: 'append', messages: [message], timeoutMs } as const;
  const { placements: [placement] = [] } = await journal.record(request, async (told) => {
    const { seq, id, epoch } = await client.append(message, { stream, w, timeoutMs });
    told.placements = [{ message, seq, id, epoch, isCommitted: w !== 1 }];
  });
  return placement === undefined ? null : { stream, seq: placement.seq };
}

function defaultReads(
  { random, trimmer }: ActorParts,
  client: RlogClient,
  { stream, seq }: Written,
): Record<(typeof DEFAULT_READS)[number], Read> {
  return {
    'default read': (told) => {
      const from = Math.max(trimmer.firstMax, seq - random.below(READ_SEQS_MAX));
      const entries: Entry[] = [];
      told.copy = { entries, isCommitted: true, first: { min: from, max: from }, last: { min: 0 } };
      return collect(client.read({ from }), entries);
    },
    'default stream read': (told) => {
      const entries: Entry[] = [];
      told.streamCopy = { stream, from: 1, minSeq: 0, entries };
      return collect(client.read({ stream }), entries);
    },
    'default filtered read': (told) => {
      const entries: Entry[] = [];
      const asked = { order: 'desc', limit: random.between(1, FILTERED_ENTRIES_MAX) } as const;
      told.filteredCopy = { selection: { prefix: PREFIX, positions: false }, ...asked, minSeq: 0, entries };
      return collect(client.read({ prefix: PREFIX, ...asked }), entries);
    },
    // A later seq belongs to another client's append, or to none yet.
    'default get': lookUp(client, seq + random.pick([0, 0, 1, 5])),
    'default streamInfo': async (told) => {
      const { version, seq: last } = await client.streamInfo(stream);
      told.streamHead = { stream, version, seq: last, minSeq: 0 };
    },
    'default streams': async (told) => {
      const streams: { stream: string; version: number; seq: number }[] = [];
      await collect(client.streams({ prefix: PREFIX }), streams);
      told.streamList = { prefix: PREFIX, streams, minSeq: 0 };
    },
    'default consumers': async (told) => {
      told.consumerList = { consumers: await client.consumers(), minSeq: 0 };
    },
  };
}

function lookUp(client: RlogClient, seq: number, options?: typeof STALE): Read {
  return async (told) => {
    told.lookup = { seq, entry: await client.get(seq, options), minSeq: 0 };
  };
}

/** Keeps the items that came before a failure too. */
async function collect<Item>(items: AsyncIterable<Item>, into: Item[]): Promise<void> {
  for await (const item of items) into.push(item);
}
