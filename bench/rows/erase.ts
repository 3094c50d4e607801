/**
 * Measures the erasure of one tenant from a long log. A sole idle node is compared with a restore that erases
 * the same entries, because both are one process. Three nodes show what the appends lose meanwhile.
 */
import { randomUUID } from 'node:crypto';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { UNIT_STREAMS_MAX } from '#protocol/stream';
import type { BenchCluster, BenchNode } from '../cluster';
import { digits } from '../digits';
import { appendRequests, EVENT } from '../load/events';
import { appendAll } from '../load/fill';
import { median } from '../load/histogram';
import { targetOf } from '../load/http-connection';
import { libraryClient } from '../load/library';
import { openAll } from '../load/load';
import type { BenchContext, Row, RowResult } from '../row';
import { BackupFiles } from './backup';
import { ALL_PROMOTABLE, untilWell } from './failover';
import { indexed } from './filter-index';

const TENANTS = 200;
const STREAM_EVENTS = 20;
const ROUNDS = 3;
const CLIENTS = 64;
const SAMPLE_MS = 25;
const MIB = 2 ** 20;

const entriesOf = ({ isQuick }: BenchContext): number => (isQuick ? 100_000 : 2_000_000);
const prefixOf = (tenant: number): string => `t${tenant}.`;
const listOf = (values: readonly number[]): string => values.map(digits).join(', ');

export const erase: Row = {
  id: 'erase',
  title: `erasing one tenant of ${TENANTS}`,
  async measure(context) {
    return { rows: [...(await idleRows(context)), ...(await loadedRows(context))] };
  },
};

/** Each tenant has entries in every segment, so each round rewrites the whole log. */
async function filled(context: BenchContext, cluster: BenchCluster, leader: BenchNode): Promise<void> {
  const entries = entriesOf(context);
  context.say(`fills the log to ${entries} entries`);
  const entryOf = (at: number): object => {
    const stream = at % (entries / STREAM_EVENTS);
    return { id: randomUUID(), stream: `${prefixOf(stream % TENANTS)}pet-${stream}`, type: 'Visited', message: EVENT };
  };
  await appendAll(leader, entries, entryOf, UNIT_STREAMS_MAX);
  await indexed(cluster);
}

/** Resolves with the seconds from the request until every member has finished. */
async function timeErasure({ dist, nodes }: BenchCluster, prefix: string, expected: number): Promise<number> {
  const client = libraryClient(dist, ...nodes.map(({ url }) => url));
  const startMs = performance.now();
  const { entries } = await client.erase({ prefix, notice: false });
  if (entries !== expected) throw new Error(`${prefix} had ${entries} entries to erase, and not ${expected}`);
  return (performance.now() - startMs) / 1_000;
}

async function idleRows(context: BenchContext): Promise<RowResult[]> {
  const cluster = await context.newCluster(0, {}, { isCold: true });
  const { master } = cluster;
  await filled(context, cluster, master);
  const files = new BackupFiles(context, cluster);
  const rounds: { restore: number; online: number; peaks: Peaks }[] = [];
  for (let tenant = 0; tenant < ROUNDS; tenant += 1) {
    context.say(`idle round ${tenant + 1} of ${ROUNDS}`);
    await files.backUp();
    await files.writeList({ prefix: prefixOf(tenant) }, 1);
    const restore = await files.restore('--erase', files.list);
    const erasing = timeErasure(cluster, prefixOf(tenant), entriesOf(context) / TENANTS);
    const [peaks, online] = await Promise.all([peaksDuring(master, erasing), erasing]);
    rounds.push({ restore, online, peaks });
    await indexed(cluster);
  }
  const recent = await recentRows(cluster);
  const largestBytes = Math.max(...filesOf(master).map(({ size }) => size));
  await cluster.stop();
  const [restores, onlines] = [rounds.map(({ restore }) => restore), rounds.map(({ online }) => online)];
  const speed = digits(median(rounds.map(({ restore, online }) => restore / online)));
  const highest = (name: keyof Peaks): number => Math.max(...rounds.map(({ peaks }) => peaks[name]));
  const spare = digits(highest('spareBytes') / largestBytes);
  return [
    {
      id: 'erase',
      title: `${erase.title}, at an idle node`,
      value: digits(median(onlines)),
      unit: 's',
      lessIsBetter: true,
    },
    {
      ...{ id: 'erase-speed', title: 'its speed, relative to rlog restore --erase', unit: '×' },
      ...{ value: speed, ratio: speed, floor: 1, goal: 3 },
      notes: [`${entriesOf(context)} entries; erasures: ${listOf(onlines)} s; restores: ${listOf(restores)} s`],
    },
    {
      ...{ id: 'erase-memory', title: "growth of the node's memory (RssAnon)", unit: 'MiB', lessIsBetter: true },
      value: Math.round(highest('grownBytes') / MIB),
      notes: [`at most ${Math.round(highest('memoryBytes') / MIB)} MiB`],
    },
    {
      ...{ id: 'erase-disk', title: 'spare disk, relative to the largest file', unit: '×', lessIsBetter: true },
      ...{ value: spare, floor: 1.05, goal: 1.05 },
      notes: [`the largest file has ${digits(largestBytes / MIB)} MiB`],
    },
    ...recent,
  ];
}

/** A replaced file has another inode. */
async function recentRows(cluster: BenchCluster): Promise<RowResult[]> {
  const { dist, master } = cluster;
  const segments = (): FileFacts[] => filesOf(master).filter(({ path }) => path.endsWith('.log'));
  await libraryClient(dist, master.url).append(EVENT, { stream: 'recent.pet' });
  const older = segments().slice(0, -1);
  const value = digits(await timeErasure(cluster, 'recent.', 1));
  const inodes = new Map(segments().map(({ path, ino }) => [path, ino]));
  const rewritten = older.filter(({ path, ino }) => inodes.get(path) !== ino).length;
  return [
    { id: 'erase-recent', title: 'erasing the newest entry', value, unit: 's', lessIsBetter: true },
    {
      ...{ id: 'erase-recent-older', title: 'older segments that this rewrites', unit: 'segments' },
      ...{ value: rewritten, lessIsBetter: true, floor: 0, goal: 0, notes: [`of ${older.length}`] },
    },
  ];
}

/** Each erasure lies between two measurements of the appends alone, whose mean is its baseline. */
async function loadedRows(context: BenchContext): Promise<RowResult[]> {
  const cluster = await context.newCluster(2, ALL_PROMOTABLE);
  const leader = await untilWell(cluster);
  await filled(context, cluster, leader);
  const { elections } = cluster;
  const alone = (): Promise<Appends> => appendDuring(leader, pause(context.seconds * 1_000));
  const rounds: { ratio: number; seconds: number; longestMs: number }[] = [];
  const baselines = [await alone()];
  for (let tenant = 0; tenant < ROUNDS; tenant += 1) {
    context.say(`loaded round ${tenant + 1} of ${ROUNDS}`);
    const erasing = timeErasure(cluster, prefixOf(tenant), entriesOf(context) / TENANTS);
    const [{ perSecond, longestMs }, seconds] = await Promise.all([appendDuring(leader, erasing), erasing]);
    // The nodes index the rewritten entries again, which would slow the baseline.
    await indexed(cluster);
    baselines.push(await alone());
    const baseline = median(baselines.slice(-2).map((each) => each.perSecond));
    rounds.push({ ratio: perSecond / baseline, seconds, longestMs });
  }
  const newElections = cluster.elections - elections;
  await cluster.stop();
  const ratios = rounds.map(({ ratio }) => ratio);
  const kept = digits(median(ratios));
  const longestOf = (all: readonly Pick<Appends, 'longestMs'>[]): number =>
    Math.round(Math.max(...all.map(({ longestMs }) => longestMs)));
  return [
    {
      ...{ id: 'erase-loaded', title: `${erase.title}, at three nodes beside ${CLIENTS} writers`, unit: 's' },
      ...{ value: digits(median(rounds.map(({ seconds }) => seconds))), lessIsBetter: true },
    },
    {
      ...{ id: 'erase-appends', title: 'append rate kept meanwhile', unit: '×' },
      ...{ value: kept, ratio: kept, floor: 0.7, goal: 0.8 },
      notes: [`rounds: ${listOf(ratios)}; alone: ${listOf(baselines.map(({ perSecond }) => perSecond))} entries/s`],
    },
    {
      ...{ id: 'erase-longest', title: 'longest append meanwhile', unit: 'ms', lessIsBetter: true },
      ...{ value: longestOf(rounds), floor: 1_000, goal: 1_000, notes: [`alone: ${longestOf(baselines)} ms`] },
    },
    {
      ...{ id: 'erase-elections', title: 'elections meanwhile', unit: 'elections', lessIsBetter: true },
      ...{ value: newElections, floor: 0, goal: 0 },
    },
  ];
}

interface Appends {
  readonly perSecond: number;
  readonly longestMs: number;
}

/** Returns a signal that aborts when the promise settles. */
function endOf(work: Promise<unknown>): AbortSignal {
  const ending = new AbortController();
  const end = (): void => ending.abort();
  work.then(end, end);
  return ending.signal;
}

/** Appends in a closed loop until `work` has settled. */
async function appendDuring({ url }: BenchNode, work: Promise<unknown>): Promise<Appends> {
  const end = endOf(work);
  const request = appendRequests();
  const connections = await openAll(targetOf(url), CLIENTS);
  const startMs = performance.now();
  let count = 0;
  let longestMs = 0;
  await Promise.all(
    connections.map(async (connection, client) => {
      for (; !end.aborted; count += 1) {
        const sentMs = performance.now();
        const { status, text } = await connection.ask(request(client));
        if (status !== 201) throw new Error(`an append was answered ${status}: ${text}`);
        longestMs = Math.max(longestMs, performance.now() - sentMs);
      }
      connection.close();
    }),
  );
  return { perSecond: (1_000 * count) / (performance.now() - startMs), longestMs };
}

interface Peaks {
  readonly memoryBytes: number;
  readonly grownBytes: number;
  /** How far the folder has exceeded its size both before and after the work. */
  readonly spareBytes: number;
}

/** Samples the node's memory and the size of its folder until `work` has settled. */
async function peaksDuring(node: BenchNode, work: Promise<unknown>): Promise<Peaks> {
  const sample = () => ({ memory: node.memoryBytes(), disk: filesOf(node).reduce((sum, { size }) => sum + size, 0) });
  const first = sample();
  const samples = [first];
  for (const end = endOf(work); !end.aborted; await pause(SAMPLE_MS)) samples.push(sample());
  const memoryBytes = Math.max(...samples.map(({ memory }) => memory));
  const spareBytes = Math.max(...samples.map(({ disk }) => disk)) - Math.max(first.disk, sample().disk);
  return { memoryBytes, grownBytes: memoryBytes - first.memory, spareBytes: Math.max(spareBytes, 0) };
}

interface FileFacts {
  readonly path: string;
  readonly size: number;
  readonly ino: number;
}

/** Lists the files of the node's folder by name, and skips one that vanishes meanwhile. */
function filesOf({ dataDir }: BenchNode): FileFacts[] {
  const paths = readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).sort();
  return paths.flatMap((path) => {
    const stats = statSync(join(dataDir, path), { throwIfNoEntry: false });
    return stats?.isFile() ? { path, size: stats.size, ino: stats.ino } : [];
  });
}
