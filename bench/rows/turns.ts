/** Measures the longest turn of each node's event loop while it handles the worst append bodies. */
import { readFileSync } from 'node:fs';
import type { BenchCluster } from '../cluster';
import { WORST_BODIES, type WorstBody } from '../load/worst-bodies';
import { recorderEnv, recordOf } from '../recorders/preload';
import type { Turn } from '../recorders/turns';
import type { Row, RowResult } from '../row';

/** A fifth of the default election timeout. */
const GOAL_MS = 200;
const FLOOR_MS = 500;
/** The timers of a fast failover, under which no body may cause an election. */
const FAST = { PROMOTABLE: 'true', ELECTION_TIMEOUT_MS: '350', HEARTBEAT_INTERVAL_MS: '175' };

export const longestTurn: Row = {
  id: 'turns',
  title: 'longest turn of the event loop',
  async measure(context) {
    const directory = context.directory('turns');
    const cluster = await context.newCluster(2, { ...FAST, ...recorderEnv('turns', directory) });
    const { epoch } = await cluster.master.health();
    const rows: RowResult[] = [];
    let bytes: Buffer = Buffer.alloc(0);
    for (const [at, body] of WORST_BODIES.entries()) {
      context.say(body.title);
      bytes = body.build?.(String.fromCharCode(0x61 + at)) ?? bytes;
      const since = Number(process.hrtime.bigint()) / 1e6;
      await appendAndRead(cluster, body, bytes);
      if ((await cluster.master.health()).epoch !== epoch) throw new Error(`${body.title}: it caused an election`);
      const [master = [], ...others] = cluster.nodes.map(({ id }) => turnsSince(recordOf(directory, id), since));
      rows.push(rowOf(body, master, others.flat()));
    }
    await cluster.stop();
    return { rows };
  },
};

/** Sends the body, and reads the new entries back from every node. */
export async function appendAndRead(cluster: BenchCluster, body: WorstBody, bytes: Buffer): Promise<void> {
  await cluster.ready();
  const before = await cluster.master.position();
  const headers = { 'Content-Type': 'application/x-ndjson', ...body.headers };
  const url = `${cluster.master.url}/messages?w=2${body.query ?? ''}`;
  const response = await fetch(url, { method: 'POST', headers, body: bytes });
  const text = await response.text();
  if (response.status !== body.status) throw new Error(`${body.id}: ${response.status} ${text.slice(0, 300)}`);
  await cluster.agreed();
  for (const node of cluster.nodes) {
    const read = await fetch(`${node.url}/messages?from=${before + 1}`, {
      headers: { Accept: 'application/x-ndjson' },
    });
    await read.arrayBuffer();
    // A node that answers has recorded its previous turn.
    await node.health();
  }
}

export function turnsSince(path: string, since: number): readonly Turn[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Turn).filter(({ at }) => at > since);
}

function rowOf({ id, title }: WorstBody, master: readonly Turn[], secondaries: readonly Turn[]): RowResult {
  const said = (turns: readonly Turn[]): string => `${longest(turns, 'wallMs')} ms (CPU ${longest(turns, 'cpuMs')})`;
  return {
    id: `turns-${id}`,
    title: `longest turn: ${title}`,
    value: longest([...master, ...secondaries], 'wallMs'),
    unit: 'ms',
    floor: FLOOR_MS,
    goal: GOAL_MS,
    lessIsBetter: true,
    notes: [`master ${said(master)}, secondaries ${said(secondaries)}`],
  };
}

export function longest(turns: readonly Turn[], clock: 'wallMs' | 'cpuMs'): number {
  return Math.round(turns.reduce((most, turn) => Math.max(most, turn[clock]), 0));
}
