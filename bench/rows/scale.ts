/**
 * What each operation costs in a log and in one ten times as long: CPU time, and bytes read and written, of
 * all three nodes. The scrub is off, so that only the operation counts. Needs Linux.
 */
import { closeSync, openSync, readdirSync, readFileSync, writeSync } from 'node:fs';
import { basename, join } from 'node:path';
import { FRAME_MAGIC } from '#storage/disk/format/frame';
import { TEMPORARY_RUN } from '#storage/disk/indexes/runs/run-writer';
import { type BenchCluster, eventually } from '../cluster';
import { digits } from '../digits';
import { appendLines } from '../load/fill';
import { median } from '../load/histogram';
import type { BenchContext, Row, RowResult } from '../row';
import { ALL_PROMOTABLE, appendAnywhere, untilWell } from './failover';

const ENTRIES = [2_000_000, 20_000_000] as const;
const QUICK_ENTRIES = [100_000, 1_000_000] as const;
const EVENTS_PER_STREAM = 20;
const APPENDS = 10_000;
const ROUNDS = 3;
const SETTLE_MS_MAX = 600_000;

type BenchNode = BenchCluster['master'];
type Cost = readonly [cpuMs: number, readKb: number, writtenKb: number];
const QUANTITIES = [
  ['cpu', 'ms'],
  ['read', 'kB'],
  ['written', 'kB'],
] as const;

/** The operations on one log, each of which resolves with its cost. */
class Operations {
  private lines = 0;
  private round = 0;

  constructor(
    private readonly cluster: BenchCluster,
    private readonly entries: number,
  ) {}

  /** A thousand streams are written at a time. Those that are read are spread over the whole log. */
  fill(): Promise<void> {
    return this.append(this.entries, (line) => {
      const turn = line % (this.entries / EVENTS_PER_STREAM);
      const order = 1_000 * Math.floor(line / (1_000 * EVENTS_PER_STREAM)) + (line % 1_000);
      return turn % 1_000 === 0 && turn / 1_000 <= ROUNDS ? `spread-${turn / 1_000}` : `order-${order}`;
    });
  }

  /** Every stream is active: each entry goes to another one. */
  private appendToAll(): Promise<void> {
    return this.append(APPENDS, (line) => `order-${(7_919 * line) % (this.entries / EVENTS_PER_STREAM)}`);
  }

  private async append(count: number, streamOf: (line: number) => string): Promise<void> {
    const members = (): string => `"stream":"${streamOf(this.lines++)}",`;
    await appendLines({ master: await untilWell(this.cluster) }, count, { members });
  }

  async once(): Promise<Record<string, Cost>> {
    this.round += 1;
    const start = await this.start();
    const leader = await untilWell(this.cluster);
    return {
      start,
      'first stream read': await this.costOf(() => this.readStream(leader)),
      'first byte of a backup': await this.costOf(() => firstByte(`${leader.url}/backup`)),
      'repair of one record': await this.repair(leader),
      'first 10,000 appends': await this.costOf(() => this.appendToAll()),
      'next 10,000 appends': await this.costOf(() => this.appendToAll()),
      failover: await this.failover(leader),
    };
  }

  /** The member then catches up, which takes as long as the log is. */
  async wipedMember(): Promise<Cost> {
    const leader = await untilWell(this.cluster);
    const node = this.followerOf(leader);
    await node.stop();
    node.wipe();
    const cost = await this.costOf(async () => {
      await this.startNode(node);
      await eventually('it has an entry', async () => (await node.position()) > 0);
    });
    await node.stop();
    return cost;
  }

  /** Its size comes first, so the snapshot is measured before the first byte. */
  async trimmedBackup(): Promise<Cost> {
    const leader = (await leaderOf(this.cluster.nodes.filter(({ pid }) => pid !== 0))) as BenchNode;
    const body = JSON.stringify({ before: 0.9 * this.entries, purge: true });
    await fetch(`${leader.url}/log/trim`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body });
    const firstSegment = (): number => Number.parseInt(segmentsOf(leader)[0] ?? '', 10);
    await eventually('the records are dropped', async () => firstSegment() >= 0.9 * this.entries, SETTLE_MS_MAX);
    return this.costOf(() => firstByte(`${leader.url}/backup`));
  }

  private async start(): Promise<Cost> {
    await Promise.all(this.cluster.nodes.map((node) => node.stop()));
    return this.costOf(async () => {
      await Promise.all(this.cluster.nodes.map((node) => this.startNode(node)));
      await untilWell(this.cluster);
    });
  }

  private async readStream({ url }: BenchNode): Promise<void> {
    const events = (await (
      await fetch(`${url}/messages?stream=spread-${this.round}&committed=false`)
    ).json()) as unknown[];
    if (events.length < EVENTS_PER_STREAM) throw new Error(`a stream has only ${events.length} events`);
  }

  private async repair(leader: BenchNode): Promise<Cost> {
    const node = this.followerOf(leader);
    const path = join(node.dataDir, segmentsOf(node)[0] as string);
    const content = readFileSync(path);
    const at = content.indexOf('{"seq":', content.indexOf(FRAME_MAGIC, this.round * 2 ** 20));
    const seq = Number.parseInt(content.toString('latin1', at + '{"seq":'.length, at + 30), 10);
    const file = openSync(path, 'r+');
    writeSync(file, '[', at);
    closeSync(file);
    const isServed = async (): Promise<boolean> => (await node.get(`/messages/${seq}`)).startsWith(`{"seq":${seq},`);
    // A read waits for the repair, so only the file shows that there was one.
    const cost = await this.costOf(() => eventually('the record is repaired', isServed));
    if (readFileSync(path)[at] !== content[at]) throw new Error(`entry ${seq} was served without a repair`);
    return cost;
  }

  private async failover(leader: BenchNode): Promise<Cost> {
    await untilWell(this.cluster);
    await eventually('the indexes are merged', async () => !this.cluster.nodes.some(isWritingRun), SETTLE_MS_MAX);
    await leader.stop('SIGKILL');
    const others = this.cluster.nodes.filter((node) => node !== leader);
    const cost = await this.costOf(() => appendAnywhere(others, performance.now()));
    await this.startNode(leader);
    await untilWell(this.cluster);
    return cost;
  }

  private followerOf(leader: BenchNode): BenchNode {
    return this.cluster.secondaries.find((node) => node !== leader) as BenchNode;
  }

  private startNode(node: BenchNode): Promise<void> {
    return node === this.cluster.master ? this.cluster.startMaster() : node.start();
  }

  private async costOf(operation: () => Promise<unknown>): Promise<Cost> {
    const before = this.cluster.nodes.map(({ pid }) => totalsOf(pid));
    await operation();
    const after = this.cluster.nodes.map(({ pid }) => totalsOf(pid));
    const sumOf = (at: 0 | 1 | 2): number =>
      after.reduce((sum, cost, node) => sum + cost[at] - (before[node]?.[at] ?? 0), 0);
    return [sumOf(0), sumOf(1), sumOf(2)];
  }
}

/** Of a process and all its threads, sockets included. Nothing for a node that is stopped. */
function totalsOf(pid: number): Cost {
  if (pid === 0) return [0, 0, 0];
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  const kbOf = (name: string): number => Number(new RegExp(`${name}: (\\d+)`).exec(io)?.[1]) / 1_000;
  const nanos = readdirSync(`/proc/${pid}/task`).map((id) =>
    Number.parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'utf8'), 10),
  );
  return [nanos.reduce((sum, each) => sum + each, 0) / 1e6, kbOf('rchar'), kbOf('wchar')];
}

function isWritingRun({ dataDir }: BenchNode): boolean {
  return readdirSync(dataDir, { recursive: true, encoding: 'utf8' }).some((path) => TEMPORARY_RUN.test(basename(path)));
}

function segmentsOf({ dataDir }: BenchNode): string[] {
  return readdirSync(dataDir)
    .filter((name) => name.endsWith('.log'))
    .sort();
}

async function leaderOf(nodes: readonly BenchNode[]): Promise<BenchNode | undefined> {
  const healths = await Promise.all(nodes.map((node) => node.health()));
  return nodes[healths.findIndex(({ role }) => role === 'master')];
}

async function firstByte(url: string): Promise<void> {
  const { ok, status, body } = await fetch(url);
  if (!ok || body === null) throw new Error(`${url} was answered ${status}`);
  const reader = body.getReader();
  // Up to the first records, so that each measurement has the same read-ahead.
  for (let bytes = 0; bytes < 16_384;) bytes += (await reader.read()).value?.length ?? Number.POSITIVE_INFINITY;
  await reader.cancel();
}

async function costsOf(context: BenchContext, entries: number): Promise<Record<string, Cost>> {
  const cluster = await context.newCluster(2, { ...ALL_PROMOTABLE, SCRUB_BYTES: '0' }, { isCold: true });
  const operations = new Operations(cluster, entries);
  context.say(`fills a log with ${entries} entries`);
  await operations.fill();
  await cluster.agreed();
  const rounds: Record<string, Cost>[] = [];
  for (let round = 0; round < ROUNDS; round += 1) rounds.push(await operations.once());
  const medianOf = (name: string, at: 0 | 1 | 2): number => median(rounds.map((round) => round[name]?.[at] ?? 0));
  const medians = Object.keys(rounds[0] ?? {}).map((name) => [
    name,
    [medianOf(name, 0), medianOf(name, 1), medianOf(name, 2)],
  ]);
  const costs = {
    ...Object.fromEntries(medians),
    "a wiped member's first entry": await operations.wipedMember(),
    'first byte of a backup, 90% trimmed': await operations.trimmedBackup(),
  };
  await cluster.stop();
  return costs;
}

export const scale: Row = {
  id: 'scale',
  title: 'costs in a log that is ten times as long',
  async measure(context) {
    const [few, many] = context.isQuick ? QUICK_ENTRIES : ENTRIES;
    const [short, long] = [await costsOf(context, few), await costsOf(context, many)];
    const rows = Object.entries(long).flatMap(([name, cost]) =>
      QUANTITIES.map(([quantity, unit], at): RowResult => {
        const [value, before] = [cost[at] ?? 0, short[name]?.[at] ?? 0].map((each) => Number(each.toPrecision(2))) as [
          number,
          number,
        ];
        const limit = { what: `${few.toLocaleString('en')} entries`, value: before };
        const target = { floor: 2, goal: 1.2, judged: 'ratio', lessIsBetter: true } as const;
        return {
          id: `scale:${name}:${quantity}`,
          title: `${name}: ${quantity}`,
          value,
          unit,
          limit,
          ratio: digits(value / before),
          ...target,
        };
      }),
    );
    return { rows };
  },
};
