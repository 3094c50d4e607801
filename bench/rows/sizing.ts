/** What a planner needs: the disk that an entry takes, kept and purged, and the memory of a node. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { BenchCluster } from '../cluster';
import { type AppendShape, EVENT } from '../load/events';
import { appendLines } from '../load/fill';
import type { BenchContext, Row, RowResult } from '../row';

const MIB = 2 ** 20;
const ENTRIES = 250_000;
const STREAMS = 1_000;

/** Bytes on one node: the largest of the three. */
interface Sizes {
  readonly disk: number;
  readonly memory: number;
}

type Stages = { readonly entries: number } & Readonly<Record<'empty' | 'loaded' | 'kept' | 'purged', Sizes>>;

function shapes(): readonly (readonly [id: string, what: string, shape: AppendShape])[] {
  let count = 0;
  const members = (): string => `"stream":"order-${100_000 + (count++ % STREAMS)}",`;
  return [
    ['plain', 'with a generated id', { hasIds: false }],
    ['id', 'with a UUID', {}],
    ['stream', 'with a UUID and a stream', { members }],
  ];
}

export const sizing: Row = {
  id: 'sizing',
  title: 'disk per entry and memory per node',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const [id, what, shape] of shapes()) rows.push(...(await rowsOf(context, { id, what }, shape)));
    return { rows };
  },
};

async function rowsOf(
  context: BenchContext,
  { id, what }: { readonly id: string; readonly what: string },
  shape: AppendShape,
): Promise<readonly RowResult[]> {
  // `newCluster` would warm it up with entries of another shape.
  const { amqpUrl, dist } = context;
  const logName = `sizing-${id}-${process.pid}`;
  const cluster = new BenchCluster({ amqpUrl, dist, directory: context.directory(logName), logName, secondaries: 2 });
  const { empty, entries, loaded, kept, purged } = await measured(cluster, shape).finally(() => cluster.stop());
  const notes = [
    `${entries} entries in units; the message has ${Buffer.byteLength(JSON.stringify(EVENT))} bytes as JSON`,
  ];
  const perEntry = ({ disk }: Sizes): number => Math.round((disk - empty.disk) / entries);
  const row = (name: string, title: string, value: number, unit: string): RowResult => ({
    id: `sizing-${id}-${name}`,
    title: `${title}, ${what}`,
    value,
    unit,
  });
  return [
    row('empty', 'disk of the empty log', Math.round(empty.disk / MIB), 'MiB'),
    { ...row('kept', 'disk per entry', perEntry(kept), 'bytes'), notes },
    row('purged', 'disk per purged entry', Math.max(0, perEntry(purged)), 'bytes'),
    row('loaded', 'resident memory after the load', Math.round(loaded.memory / MIB), 'MiB'),
    row('idle', 'resident memory after a restart', Math.round(kept.memory / MIB), 'MiB'),
  ];
}

async function measured(cluster: BenchCluster, shape: AppendShape): Promise<Stages> {
  const empty = sizesOf(await cluster.start());
  await appendLines(cluster, ENTRIES, shape);
  const entries = await cluster.agreed();
  const loaded = sizesOf(cluster);
  const kept = await restarted(cluster);
  await purge(cluster, entries + 1);
  return { entries, empty, loaded, kept, purged: await restarted(cluster) };
}

/** A graceful shutdown completes the indexes' files. */
async function restarted(cluster: BenchCluster): Promise<Sizes> {
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  return sizesOf(await cluster.start());
}

async function purge({ master }: BenchCluster, before: number): Promise<void> {
  const body = JSON.stringify({ before, purge: true });
  const answer = await fetch(`${master.url}/log/trim`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body,
  });
  if (!answer.ok) throw new Error(`the purge was answered ${answer.status}: ${await answer.text()}`);
}

function sizesOf({ nodes }: BenchCluster): Sizes {
  return {
    disk: Math.max(...nodes.map(({ dataDir }) => allocatedBytes(dataDir))),
    memory: Math.max(...nodes.map(({ pid }) => residentBytes(pid))),
  };
}

/** A running node may remove a file meanwhile. */
function allocatedBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  return names.reduce(
    (sum, name) => sum + 512 * (statSync(join(folder, name), { throwIfNoEntry: false })?.blocks ?? 0),
    0,
  );
}

/** With the mapped executable, unlike `memoryBytes`. Needs Linux. */
function residentBytes(pid: number): number {
  return 1024 * Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]);
}
