/**
 * Measures the peak memory and the longest turn of a sole master at which a crowd of readers asks at once.
 */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { BenchNode } from '../cluster';
import { appendAll, MEGABYTE_ENTRY } from '../load/fill';
import { targetOf } from '../load/http-connection';
import { recorderEnv, recordOf } from '../recorders/preload';
import type { BenchContext, Row, RowResult } from '../row';
import { longest, turnsSince } from './turns';

/** Half of the memory that Compose gives a node. */
const RSS_MIB_MAX = 512;
const STALLED_RSS_MIB_MAX = 400;
const TURN_MS_MAX = 300;
/** The time for which a crowd that takes nothing stays. */
const STALL_MS = 15_000;

interface Crowd {
  readonly title: string;
  readonly fill: (node: BenchNode) => Promise<void>;
  readonly count: number;
  /** Returns the request line and the headers of a reader, without `Host`. */
  readonly requestOf: (at: number) => string;
  readonly isStalled?: boolean;
}

const read = (path: string): string => `GET ${path} HTTP/1.1\r\n`;
const pages = (...streams: readonly string[]): string =>
  read(`/stream-pages?committed=true&stream=${streams.join('&stream=')}`);

async function oneCachedStream(node: BenchNode): Promise<void> {
  await appendAll(node, 30_000, (at) => ({ stream: 'a', message: `event ${at}` }));
  await (await fetch(`${node.url}/messages?stream=a&committed=false`)).arrayBuffer();
}

function manyStreams(node: BenchNode): Promise<void> {
  return appendAll(node, 600 * 60, (at) => ({ stream: `s${at % 600}`, message: 'x'.repeat(20_000) }));
}

function largeEntries(count: number): Crowd['fill'] {
  return (node) => appendAll(node, count, () => ({ stream: 'a', message: MEGABYTE_ENTRY, headers: { h: '1' } }));
}

const CROWDS: readonly Crowd[] = [
  {
    title: '100 reads of one stream of 30,000 entries',
    fill: oneCachedStream,
    count: 100,
    requestOf: () => read('/messages?stream=a&committed=false'),
  },
  { title: 'the same through /stream-pages', fill: oneCachedStream, count: 100, requestOf: () => pages('a') },
  {
    title: '300 requests for two streams of 1.2 MB',
    fill: manyStreams,
    count: 300,
    requestOf: (at) => pages(`s${2 * at}`, `s${2 * at + 1}`),
  },
  {
    title: '600 reads of a stream of 1.2 MB',
    fill: manyStreams,
    count: 600,
    requestOf: (at) => read(`/messages?stream=s${at}&committed=false`),
  },
  {
    title: '300 filtered reads of six entries of 1 MB',
    fill: largeEntries(6),
    count: 300,
    requestOf: () => read('/messages?header=h:1&committed=false'),
  },
  {
    title: '1,000 reads and 1,000 tails that take nothing',
    fill: largeEntries(20),
    count: 2_000,
    requestOf: (at) =>
      at % 2 === 0 ? read('/messages') : `${read('/messages?prefix=a')}Accept: text/event-stream\r\n`,
    isStalled: true,
  },
];

export const crowds: Row = {
  id: 'crowds',
  title: 'crowds of readers',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const [at, crowd] of CROWDS.entries()) {
      context.say(crowd.title);
      rows.push(...(await measureCrowd(context, `${this.id}-${at + 1}`, crowd)));
    }
    return { rows };
  },
};

async function measureCrowd(context: BenchContext, id: string, crowd: Crowd): Promise<RowResult[]> {
  const directory = context.directory(id);
  const cluster = await context.newCluster(0, recorderEnv('turns', directory), { isCold: true });
  const { master } = cluster;
  await crowd.fill(master);
  const sockets: Socket[] = [];
  while (sockets.length < crowd.count) sockets.push(await connected(master));
  const since = Number(process.hrtime.bigint()) / 1e6;
  for (const [at, socket] of sockets.entries())
    socket.write(`${crowd.requestOf(at)}Host: localhost\r\nConnection: close\r\n\r\n`);
  const outcomes = crowd.isStalled ? await pause(STALL_MS, []) : await Promise.all(sockets.map(isServedWhole));
  const seconds = (Number(process.hrtime.bigint()) / 1e6 - since) / 1_000;
  // A node that answers has recorded its previous turn.
  await master.health();
  const turnMs = longest(turnsSince(recordOf(directory, master.id), since), 'cpuMs');
  const rssMiB = Math.round(master.peakRssBytes() / 2 ** 20);
  for (const socket of sockets) socket.destroy();
  await cluster.stop();
  const notes = crowd.isStalled
    ? []
    : [`${outcomes.filter(Boolean).length} whole responses in ${seconds.toFixed(1)} s`];
  const bounded = (max: number): Partial<RowResult> => ({ lessIsBetter: true, floor: max, goal: max });
  return [
    {
      id: `${id}-rss`,
      title: `${crowd.title}: peak RSS`,
      value: rssMiB,
      unit: 'MiB',
      ...bounded(crowd.isStalled ? STALLED_RSS_MIB_MAX : RSS_MIB_MAX),
      notes,
    },
    {
      id: `${id}-turn`,
      title: `${crowd.title}: longest turn`,
      value: turnMs,
      unit: 'ms of CPU',
      ...bounded(TURN_MS_MAX),
    },
  ];
}

async function connected({ url }: BenchNode): Promise<Socket> {
  // The node may reset the connection of a reader that takes nothing.
  const socket = connect(targetOf(url)).on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

/** Reads a response to its end. Resolves with whether it has the status 200, and its JSON array is closed. */
function isServedWhole(socket: Socket): Promise<boolean> {
  let start = '';
  let end = '';
  socket.on('data', (piece: Buffer) => {
    start ||= piece.toString('latin1', 0, 12);
    end = (end + piece.subarray(-8).toString('latin1')).slice(-8);
  });
  return new Promise((resolve) =>
    socket.once('close', () => resolve(start.endsWith('200') && /\](\r\n0\r\n\r\n)?$/.test(end))),
  );
}
