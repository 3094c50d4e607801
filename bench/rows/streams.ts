/** What streams cost: conditions on appends, and memory. */
import { randomUUID } from 'node:crypto';
import type { BenchCluster } from '../cluster';
import type { AppendShape } from '../load/events';
import { appendLines } from '../load/fill';
import { inPairs } from '../load/pairs';
import type { BenchContext, Row, RowResult } from '../row';
import { LINES, rateOf } from './appends';
import { memoryMibMax } from './length';

/** Each client has 100 streams of its own, and writes `run` consecutive lines to each in turn. */
const STREAMS_PER_CLIENT = 100;
const CONDITIONAL = [
  { title: 'single appends', lines: 1, run: 1 },
  { title: 'bulk appends to one stream', lines: LINES, run: LINES },
  { title: `bulk appends to ${LINES} streams`, lines: LINES, run: 1 },
];

export const conditionalAppends: Row = {
  id: 'conditional',
  title: 'appends with `expectedVersion`',
  async measure(context) {
    const cluster = await context.cluster();
    const rows: RowResult[] = [];
    for (const { title, lines, run } of CONDITIONAL) {
      const conditional = rateOf(cluster, { lines, members: conditions(run) });
      const compared = await inPairs(context, conditional, 'ids alone', rateOf(cluster, { lines }));
      const row = { id: `${this.id}-${lines}-${run}`, title: `${title}, each line with \`expectedVersion\`` };
      rows.push({ ...row, unit: 'entries/s', ...compared, floor: 0.8, goal: 0.9 });
    }
    return { rows };
  },
};

function conditions(run: number): NonNullable<AppendShape['members']> {
  const prefix = randomUUID().slice(0, 4);
  const written: number[] = [];
  return (client) => {
    const count = written[client] ?? 0;
    written[client] = count + 1;
    const turn = Math.floor(count / run);
    const version = Math.floor(turn / STREAMS_PER_CLIENT) * run + (count % run);
    return `"stream":"${prefix}-${client}-${turn % STREAMS_PER_CLIENT}","expectedVersion":${version},`;
  };
}

export const manyStreams: Row = {
  id: 'streams',
  title: 'a log of many streams',
  async measure(context) {
    const entries = context.isQuick ? 200_000 : 5_000_000;
    const many = entries.toLocaleString('en');
    const plain = await context.newCluster(2);
    context.say(`appending ${many} entries without streams`);
    await appendLines(plain, entries, { hasIds: false });
    await plain.agreed();
    const without = memoryMibMax(plain);
    await plain.stop();
    const long = await logOfStreams(context, entries);
    const added = memoryMibMax(long) - without;
    await long.stop();
    const memory = { id: 'stream-memory', title: `memory that ${many} streams add to a node`, unit: 'MiB' };
    const notes = [`without streams: ${without} MiB`];
    return { rows: [{ ...memory, value: added, lessIsBetter: true, floor: 50, goal: 25, notes }] };
  },
};

/** Every entry has a stream of its own. */
async function logOfStreams(context: BenchContext, entries: number): Promise<BenchCluster> {
  context.say(`appending ${entries.toLocaleString('en')} entries with streams`);
  const cluster = await context.newCluster(2);
  let count = 0;
  const members = (): string => {
    count += 1;
    return `"stream":"order-${count}",`;
  };
  await appendLines(cluster, entries, { hasIds: false, members });
  await cluster.agreed();
  return cluster;
}
