/** Finds out what an idle node holds. No probe relies on a figure that the product reports about itself. */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, readlinkSync, realpathSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { type BenchNode, eventually } from '../cluster';
import type { Heap } from '../recorders/heap';
import { EVENTS, LINES, NEVER, open, Refusal } from './requests';
import { type NodeState, type Slots, unexplainedDescriptors } from './rules';

/** The nodes' `MAX_READERS`. It is low because each held read fills the buffers of a socket. */
export const READERS_MAX = 16;
/** A node frees a slot only when it notices that the client has left, so a wrong count is repeated. */
const COUNTS_MAX = 4;
const RECOUNT_MS = 500;
const WAIT_MS = 500;
const TCP_ESTABLISHED = '01';

interface Limit extends Omit<Slots, 'free'> {
  /** Returns the number of free slots, but at most `max` + 1. */
  readonly count: (url: string, max: number) => Promise<number>;
}

const LIMITS: readonly Limit[] = [
  { of: 'tails', max: READERS_MAX, count: (url, max) => countHeld(`${url}/messages?stream=silent`, EVENTS, max) },
  { of: 'reads', max: READERS_MAX, count: (url, max) => countHeld(`${url}/messages`, LINES, max) },
  { of: 'waiting requests', max: READERS_MAX, count: countWaits },
  { of: 'backups', max: 2, count: (url, max) => countHeld(`${url}/backup`, '*/*', max) },
  { of: 'state streams', max: 100, count: (url, max) => countHeld(`${url}/state?others=false`, EVENTS, max) },
];

/** @param directory where the node's heap recorder writes */
export async function probe(node: BenchNode, directory: string): Promise<NodeState> {
  const slots: Slots[] = [];
  for (const limit of LIMITS) slots.push(await slotsOf(node, limit));
  // The collection comes late, so that it does not count among the pauses of the interval.
  await pause(RECOUNT_MS);
  const heap = await heapOf(node, directory);
  return { node: node.id, ...heap, descriptors: descriptorsOf(node), slots };
}

/** Throws unless all nodes send the same bytes for the whole log. */
export async function expectSameLogs(nodes: readonly BenchNode[]): Promise<void> {
  const digests = new Map<string, string>();
  for (const { id, url } of nodes) {
    const hash = createHash('sha256');
    for await (const chunk of await open(`${url}/messages`)) hash.update(chunk as Buffer);
    digests.set(id, hash.digest('hex'));
  }
  if (new Set(digests.values()).size > 1) throw new Error(`the logs differ: ${[...digests].join('; ')}`);
}

async function slotsOf({ url }: BenchNode, { of, max, count }: Limit): Promise<Slots> {
  let free = await count(url, max);
  for (let counts = 1; free !== max && counts < COUNTS_MAX; counts += 1) {
    await pause(RECOUNT_MS);
    free = await count(url, max);
  }
  return { of, free, max };
}

/** Opens responses and leaves them unread, until the node refuses one. */
async function countHeld(url: string, accept: string, max: number): Promise<number> {
  const held: IncomingMessage[] = [];
  try {
    while (held.length <= max) held.push(await open(url, accept));
  } catch (error) {
    if (!isOverloaded(error)) throw error;
  } finally {
    for (const response of held) response.destroy();
  }
  return held.length;
}

/** A request that waits gets no headers, so all are sent at once. Those that time out had a slot. */
async function countWaits(url: string, max: number): Promise<number> {
  const hadSlot = (error: unknown): boolean => {
    if (error instanceof Refusal && error.status === 504) return true;
    if (isOverloaded(error)) return false;
    throw error;
  };
  const wait = `${url}/messages?minSeq=${NEVER}&timeoutMs=${WAIT_MS}`;
  const outcomes = await Promise.all(Array.from({ length: max + 1 }, () => open(wait).then(hadSlot, hadSlot)));
  return outcomes.filter(Boolean).length;
}

function isOverloaded(error: unknown): boolean {
  return error instanceof Refusal && error.isOverloaded;
}

async function heapOf(node: BenchNode, directory: string): Promise<Heap> {
  const path = join(directory, `${node.id}.heap`);
  rmSync(path, { force: true });
  node.signal('SIGUSR2');
  await eventually(`${node.id} has collected its garbage`, async () => existsSync(path));
  return JSON.parse(readFileSync(path, 'utf8')) as Heap;
}

/** Leaves out the idle connections that the client library of this process still keeps open to the node. */
function descriptorsOf({ pid, dataDir, url }: BenchNode): number {
  const own = new Set(targetsOf(process.pid));
  const port = Number(new URL(url).port);
  // Column 2 is the remote address with a hexadecimal port, 3 the state, and 9 the inode (proc(5)).
  const kept = readFileSync('/proc/net/tcp', 'utf8')
    .split('\n')
    .map((line) => line.trim().split(/\s+/))
    .filter((row) => row[3] === TCP_ESTABLISHED)
    .filter((row) => Number.parseInt(row[2]?.split(':')[1] ?? '', 16) === port && own.has(`socket:[${row[9]}]`));
  return unexplainedDescriptors(targetsOf(pid), realpathSync(dataDir)) - kept.length;
}

function targetsOf(pid: number): string[] {
  return readdirSync(`/proc/${pid}/fd`).flatMap((descriptor) => {
    try {
      return [readlinkSync(`/proc/${pid}/fd/${descriptor}`)];
    } catch (error) {
      // The descriptor was closed after the listing.
      if (error instanceof Error && 'code' in error && error.code === 'ENOENT') return [];
      throw error;
    }
  });
}
