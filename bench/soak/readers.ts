/** Defines the soak's readers over plain HTTP. Each one throws unless it got as far as its name says. */
import { once } from 'node:events';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import type { BackupEnd } from '#storage/backup/format';
import { EVENTS, LINES, NEVER, open, Refusal, send } from './requests';

/** The appends go to this many streams in turn, `order-0` and so on. */
export const STREAMS = 500;
const PAGE = 200;
/** How long a client stays before it leaves a request that waits. */
const PATIENCE_MS = 50;

/** The node that a reader visits. */
export interface Visited {
  readonly url: string;
  /** Returns the highest seq that an append has been answered with. */
  readonly head: () => number;
  /** The position at which this node's last complete backup ended, or `commit` before the first. */
  since: string;
}

type Reader = (node: Visited) => Promise<unknown>;

const below = (bound: number): number => Math.floor(Math.random() * bound);
const anySeq = ({ head }: Visited): number => 1 + below(head() / 2);
const anyStream = (): string => `order-${below(STREAMS)}`;

/** A round runs these in order. The names appear in the results. */
export const READERS: Readonly<Record<string, Reader>> = {
  'reads of a range': (node) => read(node, `from=${anySeq(node)}&limit=${PAGE}`),
  'reads of a stream': (node) => read(node, `stream=${anyStream()}&order=desc&limit=${PAGE}&committed=false`),
  'filtered reads': (node) => read(node, `prefix=order-&type=paid&from=${anySeq(node)}&limit=${PAGE}&committed=false`),
  'linearizable reads': (node) => read(node, `linearizable=true&order=desc&limit=${PAGE}&committed=false`),
  'reads that wait': (node) => read(node, `minSeq=${node.head() + 1}&order=desc&limit=1`),
  'reads left while waiting': ({ url }) => leaveWaiting(`${url}/messages?minSeq=${NEVER}`, LINES),
  'reads left halfway': ({ url }) => leaveAfterData(`${url}/messages`, LINES),
  // The node searches its log for the time, so the client is gone when the tail begins.
  'tails left before the headers': ({ url }) => leaveAtOnce(`${url}/messages?fromTime=${aSecondAgo()}`, EVENTS),
  'tails left while waiting': ({ url }) => leaveWaiting(`${url}/messages?minSeq=${NEVER}`, EVENTS),
  'tails left in a backlog': ({ url }) => leaveAfterData(`${url}/messages?from=1`, EVENTS),
  'tails left while live': ({ url, head }) => leaveAfterData(`${url}/messages?from=${head() + 1}`, EVENTS),
  'state streams': ({ url }) => leaveAfterData(`${url}/state`, EVENTS),
  'backups left before the headers': ({ url }) => leaveAtOnce(`${url}/backup`, '*/*'),
  'incremental backups': backUp,
  'full backups left halfway': ({ url }) => leaveAfterData(`${url}/backup`, '*/*'),
};

/**
 * Asks for a tail and leaves at once. A node holds requests back while it changes its role, and then starts
 * tails whose clients have left long ago. The change takes milliseconds, so only frequent calls meet it.
 */
export function knock({ url, head }: Visited): Promise<void> {
  return leaveAtOnce(`${url}/messages?from=${head()}`, EVENTS);
}

function aSecondAgo(): string {
  return new Date(Date.now() - 1000).toISOString();
}

async function read({ url }: Visited, query: string): Promise<void> {
  const response = await open(`${url}/messages?${query}`);
  const lines = (await text(response)).split('\n').length - 1;
  const announced = Number(response.headers['rlog-count']);
  if (lines === 0 || lines !== announced) throw new Error(`${query} gave ${lines} of ${announced} entries`);
}

async function leaveAtOnce(url: string, accept: string): Promise<void> {
  const request = send(url, accept);
  await once(request, 'finish');
  request.destroy();
}

async function leaveWaiting(url: string, accept: string): Promise<void> {
  const request = send(url, accept);
  await once(request, 'finish');
  const answered = once(request, 'response').then(async ([response]) => {
    throw new Refusal(response.statusCode, await text(response));
  });
  await Promise.race([answered, pause(PATIENCE_MS)]).finally(() => request.destroy());
}

async function leaveAfterData(url: string, accept: string): Promise<void> {
  // Leaving the loop closes the connection.
  for await (const _ of await open(url, accept)) return;
  throw new Refusal(503, 'the response ended before its first byte');
}

async function backUp(node: Visited): Promise<void> {
  const since = (position: string) => open(`${node.url}/backup?since=${position}`, '*/*');
  const response = await since(node.since).catch((error: unknown) => {
    // No increment crosses an erasure, so a new chain begins.
    if (error instanceof Refusal && error.message.includes('entries were erased')) return since('commit');
    throw error;
  });
  const bytes = await buffer(response);
  const position = /"end":(\{[^}]*\})/.exec(bytes.subarray(bytes.lastIndexOf('\n{"records":')).toString())?.[1];
  if (position === undefined) throw new Error('the backup has no trailer');
  const { index, epoch, reign } = JSON.parse(position) as BackupEnd['end'];
  node.since = `${index}.${epoch}.${reign}`;
}
