/**
 * Measures queries by filter at a sole master: beside PostgreSQL, beside appends, and in a longer log. It also
 * measures what the filter index costs. One caller asks through the client, and parses every entry.
 */
import { createReadStream, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { nullIfMissing } from '#process/system-error';
import { UNIT_STREAMS_MAX } from '#protocol/stream';
import { type BenchCluster, eventually } from '../cluster';
import { digits } from '../digits';
import { compared, distsOf, inOrderOf, median } from '../load/builds';
import { appendAll, appendLines } from '../load/fill';
import { libraryClient } from '../load/library';
import { warmUp } from '../load/load';
import { type Query, type QueryKind, type TenantLog, tenantLogs } from '../load/tenant-logs';
import { PeerSandbox } from '../peers/peer-sandbox';
import { postgresWith } from '../peers/postgres-filters';
import type { BenchContext, Row, RowResult } from '../row';
import { rateOf } from './appends';
import { countOf } from './filter';

const ROUNDS = 5;
/** The number is even, so that each build goes first equally often. */
const APPEND_ROUNDS = 6;
const APPENDS_PER_SECOND = 500;
/** Each side answers this many queries of a rare kind before it is timed. */
const WARM_UP_QUERIES = 3_000;

/** Resolves with the size of a query's result. */
type Ask = (query: Query) => Promise<number>;
/** Runs a measurement under some load. */
type Beside = <Result>(measure: () => Promise<Result>) => Promise<Result>;

interface Side {
  readonly ask: Ask;
  readonly beside?: Beside;
}

const entriesOf = ({ isQuick }: BenchContext): number => (isQuick ? 100_000 : 1_000_000);

export const filterQueries: Row = {
  id: 'filter-queries',
  title: 'queries by filter',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const log of tenantLogs(entriesOf(context))) {
      const sandbox = new PeerSandbox();
      rows.push(...(await besidePostgres(context, log, sandbox).finally(() => sandbox.stop())));
    }
    return { rows };
  },
};

async function besidePostgres(context: BenchContext, log: TenantLog, sandbox: PeerSandbox): Promise<RowResult[]> {
  context.say(`${log.title}: fills both stores`);
  const theirs = await postgresWith(sandbox, log, entriesOf(context));
  const cluster = await filled(context, log, entriesOf(context));
  const ours = askOf(cluster);
  const rows = [await diskRow(cluster, log)];
  for (const kind of log.kinds) {
    for (const folder of [cluster.master.dataDir, sandbox.directory]) await warm(folder);
    const [found, expected] = [await ours(kind.queryOf(1)), await theirs(kind.queryOf(1))];
    if (found !== expected || found === 0) throw new Error(`${kind.title}: we found ${found}, PostgreSQL ${expected}`);
    const sides = [{ ask: ours }, { ask: theirs }, { ask: ours, beside: steadyAppends(cluster) }];
    const [ms = 0, theirMs = 0, loadedMs = 0] = await timesOf(context, kind, sides);
    const row = { id: `filter-queries-${log.id}-${kind.id}`, title: `${log.title}: ${kind.title}`, unit: 'ms' };
    const target = kind.isRare ? { floor: 0.25, goal: 1 } : { floor: 0.7, goal: 2 };
    const limit = { what: 'PostgreSQL', value: theirMs };
    rows.push({
      ...row,
      value: ms,
      limit,
      ratio: digits(theirMs / ms),
      judged: 'ratio',
      ...target,
      notes: [`${found} found`],
    });
    const title = `${row.title}, beside ${APPENDS_PER_SECOND} appends a second`;
    rows.push(slowdownRow({ id: `${row.id}-loaded`, title }, loadedMs, { what: 'alone', value: ms }));
  }
  await cluster.stop();
  return rows;
}

export const filterLength: Row = {
  id: 'filter-length',
  title: 'rare queries in a log that is ten times as long',
  async measure(context) {
    const entries = entriesOf(context);
    const [[short], [long]] = [tenantLogs(entries), tenantLogs(10 * entries)];
    context.say('fills both logs');
    const [small, large] = [await filled(context, short, entries), await filled(context, long, 10 * entries)];
    const rows: RowResult[] = [];
    for (const [at, kind] of long.kinds.entries()) {
      if (kind.id === 'common-type') continue;
      await warm(small.master.dataDir);
      const [shortMs = 0] = await timesOf(context, short.kinds[at] as QueryKind, [{ ask: askOf(small) }]);
      await warm(large.master.dataDir);
      const [longMs = 0] = await timesOf(context, kind, [{ ask: askOf(large) }]);
      const row = { id: `${this.id}-${kind.id}`, title: `${kind.title}, in ${10 * entries} entries` };
      rows.push(slowdownRow(row, longMs, { what: `in ${entries}`, value: shortMs }));
    }
    for (const cluster of [small, large]) await cluster.stop();
    return { rows };
  },
};

export const filterAppends: Row = {
  id: 'filter-appends',
  title: 'the cost of the filter index',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const log of tenantLogs(entriesOf(context))) rows.push(...(await appendRows(context, log)));
    return { rows };
  },
};

/** Each build has three nodes. With `--other-dist`, the builds take turns. */
async function appendRows(context: BenchContext, log: TenantLog): Promise<RowResult[]> {
  const entries = entriesOf(context) / 8;
  const sides = [];
  for (const dist of distsOf(context)) {
    let count = 0;
    const members = (): string => {
      const { stream, type, headers } = log.entryOf(count++);
      return `${JSON.stringify({ stream, type, headers }).slice(1, -1)},`;
    };
    const cluster = await context.newCluster(2, {}, { dist });
    sides.push({ cluster, members, single: [] as number[], bulk: [] as number[] });
  }
  for (let round = 0; round < APPEND_ROUNDS; round += 1)
    for (const { cluster, members, bulk } of inOrderOf(round, sides)) {
      const startMs = performance.now();
      await appendLines(cluster, entries, { members });
      await indexed(cluster);
      bulk.push(Math.round((1_000 * entries) / (performance.now() - startMs)));
    }
  // The merges that follow the bulk appends end during the first of these rounds, which does not count.
  for (let round = 0; round <= APPEND_ROUNDS; round += 1)
    for (const { cluster, members, single } of inOrderOf(round, sides))
      single.push(await rateOf(cluster, { members })(context.seconds));
  const memory = sides.map(({ cluster }) => Math.max(...cluster.nodes.map((node) => node.peakRssBytes())) >> 20);
  for (const { cluster } of sides) await cluster.stop();
  const rowOf = (id: string, title: string, unit: string, values: readonly number[]): RowResult => ({
    ...{ id: `filter-appends-${log.id}-${id}`, title: `${log.title}: ${title}`, unit },
    ...compared(context, values),
  });
  return [
    rowOf(
      'single',
      'single appends',
      'entries/s',
      sides.map(({ single }) => median(single.slice(1))),
    ),
    rowOf(
      'bulk',
      'bulk appends, until they are indexed',
      'entries/s',
      sides.map(({ bulk }) => median(bulk)),
    ),
    rowOf('memory', 'peak RSS of a node', 'MiB', memory),
  ];
}

async function filled(context: BenchContext, { entryOf }: TenantLog, entries: number): Promise<BenchCluster> {
  const cluster = await context.newCluster(0, {}, { isCold: true });
  await appendAll(cluster.master, entries, entryOf, UNIT_STREAMS_MAX);
  await indexed(cluster);
  return cluster;
}

/** Resolves when every node holds and has indexed the whole log. A build without the index reports no figure. */
export async function indexed(cluster: BenchCluster): Promise<void> {
  await cluster.agreed();
  for (const node of cluster.nodes)
    await eventually(`${node.id} has indexed its log`, async () => !(await node.health()).filterIndex?.pendingEntries);
}

/** Reads a folder's files into the page cache. Some virtual machines empty that cache within minutes. */
async function warm(folder: string): Promise<void> {
  for (const file of readdirSync(folder, { recursive: true, withFileTypes: true }).filter((each) => each.isFile()))
    await finished(createReadStream(join(file.parentPath, file.name), { highWaterMark: 2 ** 20 }).resume()).catch(
      nullIfMissing,
    );
}

function askOf({ dist, master }: BenchCluster): Ask {
  const client = libraryClient(dist, master.url);
  return ({ isList, prefix, ...filter }) => {
    const selection = prefix === undefined ? {} : { prefix };
    return countOf(isList ? client.streams(selection) : client.read({ ...selection, ...filter }));
  };
}

/** The appended entries match no query, and come from the process of the caller. */
function steadyAppends({ dist, master }: BenchCluster): Beside {
  const client = libraryClient(dist, master.url);
  return async (measure) => {
    const [startMs, appends, stop] = [performance.now(), [] as Promise<unknown>[], new AbortController()];
    const appending = (async () => {
      for (; !stop.signal.aborted; await pause(1))
        while (appends.length < ((performance.now() - startMs) * APPENDS_PER_SECOND) / 1_000)
          appends.push(client.append('m', { stream: `load-${appends.length % 1_000}`, type: 'Load' }));
      await Promise.all(appends);
    })();
    return (await Promise.all([measure().finally(() => stop.abort()), appending]))[0];
  };
}

/** Resolves with the milliseconds of a query on each side: the median of the rounds' means, after a warm-up. */
async function timesOf(context: BenchContext, kind: QueryKind, given: readonly Side[]): Promise<number[]> {
  const sides = given.map((side) => ({ ...side, means: [] as number[] }));
  let calls = 0;
  const meanOf = async (ask: Ask): Promise<number> => {
    const [startMs, before] = [performance.now(), calls];
    do await ask(kind.queryOf(calls++));
    while (performance.now() - startMs < context.seconds * 1_000);
    return (performance.now() - startMs) / (calls - before);
  };
  for (const ask of new Set(given.map((side) => side.ask)))
    if (kind.isRare) await warmUp([() => ask(kind.queryOf(calls++))], WARM_UP_QUERIES / (context.isQuick ? 10 : 1));
  for (let round = 0; round <= ROUNDS; round += 1)
    for (const { ask, beside, means } of inOrderOf(round, sides))
      means.push(await (beside?.(() => meanOf(ask)) ?? meanOf(ask)));
  return sides.map(({ means }) => digits(median(means.slice(1))));
}

function slowdownRow(
  row: Pick<RowResult, 'id' | 'title'>,
  ms: number,
  limit: NonNullable<RowResult['limit']>,
): RowResult {
  const target = { judged: 'ratio', lessIsBetter: true, floor: 3, goal: 1.5 } as const;
  return { ...row, value: ms, unit: 'ms', limit, ratio: digits(ms / limit.value), ...target };
}

async function diskRow({ master }: BenchCluster, { id, title }: TenantLog): Promise<RowResult> {
  const metrics = await master.get('/metrics');
  const mebibytesOf = (name: string): number =>
    digits(Number(new RegExp(`^${name}{.*} (.+)`, 'm').exec(metrics)?.[1]) / 2 ** 20);
  const [value, log] = [mebibytesOf('rlog_filter_index_bytes'), mebibytesOf('rlog_store_bytes')];
  const target = { judged: 'ratio', lessIsBetter: true, floor: 0.2, goal: 0.2 } as const;
  const limit = { what: 'the log', value: log };
  return {
    id: `filter-queries-${id}-disk`,
    title: `${title}: size of the index`,
    value,
    unit: 'MiB',
    limit,
    ratio: digits(value / log),
    ...target,
  };
}
