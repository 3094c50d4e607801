/** The actors that append and read through the client library. Tails are in tail-readers.ts. */
import { setTimeout as pause } from 'node:timers/promises';
import type { WriteConcern } from '#client/answers';
import type { RlogClient } from '#client/client';
import type { ReadOptions } from '#client/read/read';
import type { Entry } from '#protocol/entry';
import type { SeededRandom } from '#simulator/seeded-random';
import type { Call, Request } from '../answers/call';
import { BODY_BYTES_MAX } from '../link';
import type { Actor, ActorParts } from './actor';

interface Write extends Pick<Request, 'repeats' | 'timeoutMs'> {
  readonly messages: readonly string[];
  readonly w: Extract<WriteConcern, string> | 1;
  /** Left out: the client generates them. */
  readonly ids?: readonly string[];
}

const BURST_CALLS = 8;
const READ_ENTRIES_MAX = 600;

/** Overlapping appends and bulk appends with different write concerns and deadlines. */
export const WRITER: Actor = {
  operations: ['append', 'appendMany'],
  restMsMax: 400,
  async round(parts) {
    const { actor, journal, random } = parts;
    if (random.chance(0.06)) return oversizedBurst(parts);
    const open: Promise<void>[] = [];
    for (let left = random.between(1, BURST_CALLS); left > 0; left -= 1) {
      const messages = journal.newMessages(actor, random.chance(0.3) ? random.between(2, 20) : 1);
      const w = random.pick([1, 1, 'majority', 'majority', 'majority', 'all'] as const);
      // Without a deadline, w=all would idle the actor for as long as a node is down.
      const timeoutMs = w === 'all' || random.chance(0.3) ? drawTimeoutMs(random) : undefined;
      open.push(writeAndRepeat(parts, { messages, w, timeoutMs }));
      if (random.chance(0.5)) await pause(random.below(150));
    }
    await Promise.all(open);
  },
};

/** Appends with w=1 and then waits for a majority, so a failover can come between the two. */
export const WAITER: Actor = {
  operations: ['append', 'waitFor'],
  restMsMax: 150,
  async round(parts) {
    const { actor, journal, random, client } = parts;
    const [placement] = (await append(parts, { messages: journal.newMessages(actor, 1), w: 1 })).placements ?? [];
    if (placement === undefined) return;
    const timeoutMs = random.chance(0.3) ? drawTimeoutMs(random) : undefined;
    await journal.record({ actor, operation: 'waitFor', awaited: placement, timeoutMs }, async (told) => {
      const { seq } = await client.waitFor(placement.seq, { w: 'majority', timeoutMs });
      told.placements = [{ message: placement.message, seq, isCommitted: true }];
    });
  },
};

/** Reads its own write back, once it is committed or as soon as a node holds it. */
export const SESSION: Actor = {
  operations: ['append', 'session.get'],
  restMsMax: 200,
  async round(parts) {
    const { actor, journal, random, client } = parts;
    const session = client.session();
    const write = { messages: journal.newMessages(actor, 1), w: random.pick([1, 'majority'] as const) };
    const [placement] = (await append(parts, write, session)).placements ?? [];
    if (placement === undefined) return;
    await journal.record({ actor, operation: 'session.get', awaited: placement }, async (told) => {
      const entry = await session.get(placement.seq, random.pick([{}, { committed: true }]));
      told.readBack = { written: placement.message, read: entry?.message ?? null };
    });
  },
};

/**
 * Reads the end of the log with explicit options, at times slowly. A read that is neither linearizable nor
 * has `minSeq` may end anywhere.
 */
export const READER: Actor = {
  operations: ['read'],
  restMsMax: 800,
  async round({ actor, journal, random, client, trimmer, cluster }) {
    const { committed: minSeq } = journal;
    // A node with the folder of the other log may serve that log until it hears from the master.
    if (minSeq <= cluster.foreign.entries.length) return;
    const from = Math.max(trimmer.firstMax, minSeq - random.below(READ_ENTRIES_MAX));
    const limit = random.chance(0.3) ? random.between(1, READ_ENTRIES_MAX) : undefined;
    const bounded: ReadOptions[] = [{ linearizable: true }, { minSeq }, { committed: false, minSeq }];
    const unbounded = from > cluster.foreign.entries.length ? [{ linearizable: false }, { committed: false }] : [];
    const mode = random.pick<ReadOptions>([...bounded, ...unbounded]);
    const due = bounded.includes(mode) ? minSeq : 0;
    const max = from + (limit ?? Number.POSITIVE_INFINITY) - 1;
    const isSlow = random.chance(0.2);
    await journal.record({ actor, operation: 'read' }, async (told) => {
      const entries: Entry[] = [];
      const bounds = { first: { min: from, max: from }, last: { min: Math.min(due, max), max } };
      told.copy = { entries, isCommitted: mode.committed !== false, ...bounds };
      for await (const entry of client.read({ from, limit, ...mode })) {
        entries.push(entry);
        if (isSlow) await pause(5);
      }
    });
  },
};

/** Each message passes the link; gathered into one request they do not. */
async function oversizedBurst(parts: ActorParts): Promise<void> {
  const messages = parts.journal.newMessages(parts.actor, BURST_CALLS, BODY_BYTES_MAX / BURST_CALLS);
  await Promise.all(messages.map((message) => append(parts, { messages: [message], w: 'majority' })));
}

/** Repeats an uncertain write with the ids in its error, and now and then a committed one. */
async function writeAndRepeat(parts: ActorParts, write: Write): Promise<void> {
  const { messages } = write;
  const send = messages.length === 1 ? append : appendMany;
  const { failure, placements: [placement] = [] } = await send(parts, write);
  if (failure?.stored && failure.ids.length === messages.length && parts.random.chance(0.7))
    await send(parts, { messages, w: 'majority', ids: failure.ids, repeats: 'failed' });
  else if (placement?.isCommitted && placement.id !== undefined && parts.random.chance(0.1))
    await send(parts, { messages, w: 'majority', ids: [placement.id], repeats: 'committed' });
}

function append(
  { actor, journal, client }: ActorParts,
  { w, ids, ...request }: Write,
  target: Pick<RlogClient, 'append'> = client,
): Promise<Call> {
  const [message = ''] = request.messages;
  return journal.record({ actor, operation: 'append', ...request }, async (told) => {
    const receipt = await target.append(message, { w, id: ids?.[0], timeoutMs: request.timeoutMs });
    const { seq, id, epoch, repeated } = receipt;
    told.placements = [{ message, seq, id, epoch, isCommitted: w !== 1 }];
    told.repeated = repeated;
  });
}

function appendMany({ actor, journal, client, random }: ActorParts, { w, ids, ...request }: Write): Promise<Call> {
  const { messages, timeoutMs } = request;
  const isPlain = ids === undefined && random.chance(0.5);
  const lines = isPlain ? messages : messages.map((message, at) => ({ message, id: ids?.[at] }));
  return journal.record({ actor, operation: 'appendMany', ...request }, async (told) => {
    const { first, last, count } = await client.appendMany(lines, { w, timeoutMs });
    const seqOf = (at: number): number => (at === messages.length - 1 ? last : first + at);
    told.placements = messages.map((message, at) => ({ message, seq: seqOf(at), isCommitted: w !== 1 }));
    told.count = count;
  });
}

function drawTimeoutMs(random: SeededRandom): number {
  return random.between(100, 2_500);
}
