/** What a backup set of 10,000 files costs: a run of `rlog backup DIR`, a check and a restore. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { runCommand } from '#launcher/broker/command';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { appendAll, fill } from '../load/fill';
import { median } from '../load/histogram';
import { splitBackup } from '../load/split-backup';
import type { BenchContext, Row, RowResult } from '../row';

const FILES = 10_000;
/** In the short log each increment has one entry, so the cost of a file shows most. */
const SHORT = { entries: 100_000, perIncrement: 1 };
/** The increments stay below half of the log, or the next run would begin a chain. */
const LONG = { entries: 10_000_000, perIncrement: 400 };
const NEW_ENTRIES = 1_000;
const ROUNDS = 3;
const COMMAND_MS_MAX = 1_800_000;

type Rlog = (...args: readonly string[]) => Promise<{ readonly seconds: number; readonly out: string }>;

export const backupSet: Row = {
  id: 'backup-set',
  title: 'a backup set of 10,000 files',
  async measure(context) {
    const rows: RowResult[] = [];
    for (const size of context.isQuick ? [SHORT] : [SHORT, LONG]) {
      const cluster = await context.newCluster(1);
      rows.push(...(await measureLog(context, cluster, size)));
      await cluster.stop();
    }
    return { rows };
  },
};

async function measureLog(context: BenchContext, cluster: BenchCluster, size: typeof LONG): Promise<RowResult[]> {
  const rlog: Rlog = async (...args) => {
    const startedAt = performance.now();
    const command = [process.execPath, join(context.dist, 'packages', 'cli', 'main.js'), ...args, '--json'] as const;
    const out = await runCommand(command, { timeoutMs: COMMAND_MS_MAX });
    return { seconds: (performance.now() - startedAt) / 1_000, out };
  };
  const backUp = async (set: string, expected: string): Promise<{ seconds: number; file: string }> => {
    const { seconds, out } = await rlog('backup', set, '--keep', '30d', '--url', cluster.master.url);
    const { added, file } = JSON.parse(out) as { readonly added: string; readonly file: string };
    if (added !== expected) throw new Error(`a run has added ${added} instead of ${expected}`);
    return { seconds, file };
  };
  await fill(cluster, size.entries, context.say);
  const [single, many, restored] = ['single', 'many', 'restored'].map((name) =>
    context.directory(`${name}-${size.entries}`),
  ) as [string, string, string];
  const full = await backUp(single, 'full');
  await splitBackup(full.file, many, { count: FILES - 1, entries: size.perIncrement });
  const restore = async (set: string): Promise<{ seconds: number }> => {
    const ran = await rlog('restore', set, '--data', restored);
    rmSync(restored, { recursive: true });
    return ran;
  };
  const log = `${size.entries.toLocaleString('en')} entries`;
  /** Runs the command on both sets, in alternating order. */
  const compare = async (
    id: string,
    title: string,
    run: (set: string) => Promise<{ readonly seconds: number }>,
    prepare = async (): Promise<void> => undefined,
  ): Promise<RowResult> => {
    const rounds: Record<string, number>[] = [];
    for (let round = 0; round < ROUNDS; round += 1) {
      context.say(`${log}: ${title}, round ${round + 1} of ${ROUNDS}`);
      await prepare();
      const seconds: Record<string, number> = {};
      for (const set of round % 2 === 0 ? [single, many] : [many, single]) seconds[set] = (await run(set)).seconds;
      rounds.push(seconds);
    }
    const [ofSingle = 0, ofMany = 0] = [single, many].map((set) => median(rounds.map((each) => each[set] ?? 0)));
    const limit = { what: 'a set of one file', value: digits(ofSingle) };
    const measured = { value: digits(ofMany), unit: 's', limit, ratio: digits(ofMany / ofSingle), lessIsBetter: true };
    const notes = [
      `rounds: ${rounds.map((each) => `${each[many]?.toFixed(2)}/${each[single]?.toFixed(2)}`).join(', ')}`,
    ];
    return { id: `set-${id}-${size.entries}`, title: `${log}: ${title}`, ...measured, notes };
  };
  const appendNew = () => appendAll(cluster.master, NEW_ENTRIES, (at) => ({ message: `new ${at}` }));
  const rows = [
    await compare('restore', 'rlog restore', restore),
    await compare('verify', 'rlog verify', (set) => rlog('verify', set)),
    await compare('idle', 'a run with nothing new', (set) => backUp(set, 'nothing')),
    await compare('increment', 'a run with 1,000 new entries', (set) => backUp(set, 'increment'), appendNew),
  ];
  for (const set of [single, many]) rmSync(set, { recursive: true });
  return rows;
}
