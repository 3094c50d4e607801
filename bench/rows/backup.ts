/** How fast a long log is backed up and restored, as an operator does it, and what appends lose beside it. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { RlogClient } from '#client/client';
import { runCommand } from '#launcher/broker/command';
import type { BenchCluster } from '../cluster';
import { digits } from '../digits';
import { fill } from '../load/fill';
import { median } from '../load/histogram';
import type { BenchContext, Row, RowResult } from '../row';
import { append } from './appends';

const ENTRIES = 2_000_000;
/** One entry in so many is erased. */
const ERASED_EVERY = 20;
const QUICK_ENTRIES = 100_000;
const ROUNDS = 3;
const COMMAND_MS_MAX = 600_000;

export const backup: Row = {
  id: 'backup',
  title: 'rlog backup, written and verified',
  async measure(context) {
    const cluster = await context.newCluster(2);
    const entries = await fill(cluster, context.isQuick ? QUICK_ENTRIES : ENTRIES, context.say);
    const files = new BackupFiles(context, cluster);
    await files.writeList();
    const [backups, restores, erasures]: [number[], number[], number[]] = [[], [], []];
    let peakMib = 0;
    for (let round = 0; round < ROUNDS; round += 1) {
      context.say(`round ${round + 1} of ${ROUNDS}`);
      backups.push(entries / (await files.backUp()));
      restores.push(entries / (await files.restore()));
      erasures.push(entries / (await files.restore('--erase', files.list)));
      peakMib = Math.max(peakMib, files.peakMib);
    }
    const beside = await appendsBeside(context, cluster, files);
    await cluster.stop();
    const notes = [`${entries.toLocaleString('en')} entries; the time of the command, with its start`];
    const rate = { unit: 'entries/s', floor: 100_000, goal: 200_000, notes };
    return {
      rows: [
        { id: this.id, title: this.title, value: Math.round(median(backups)), ...rate },
        { id: 'restore', title: 'rlog restore, as a new log', value: Math.round(median(restores)), ...rate },
        {
          id: 'restore-erase',
          title: `rlog restore, erasing 1 entry in ${ERASED_EVERY}`,
          value: Math.round(median(erasures)),
          ...rate,
          notes: [`${digits(median(erasures) / median(backups))} of the backup's rate`],
        },
        {
          id: 'restore-rss',
          title: 'its peak RSS',
          value: peakMib,
          unit: 'MiB',
          lessIsBetter: true,
          floor: 300,
          goal: 300,
        },
        beside,
      ],
    };
  },
};

export class BackupFiles {
  private readonly rlog: string;
  private readonly file: string;
  private readonly restored: string;
  readonly list: string;

  constructor(
    context: BenchContext,
    private readonly cluster: BenchCluster,
  ) {
    this.rlog = join(context.dist, 'packages', 'cli', 'main.js');
    this.file = join(context.directory('backup'), 'log.rlog');
    this.restored = join(context.directory('restored'), 'master');
    this.list = `${this.file}.list`;
    const report = `require('fs').writeFileSync(__filename + '.kib', String(process.resourceUsage().maxRSS))`;
    writeFileSync(`${this.file}.cjs`, `process.on('exit', () => ${report});`);
  }

  /** Of the last command. */
  get peakMib(): number {
    return Math.round(Number(readFileSync(`${this.file}.cjs.kib`, 'utf8')) / 1_024);
  }

  /** Lists the entries of the selection whose seq is a multiple of `every`. */
  async writeList(selection: { readonly prefix?: string } = {}, every = ERASED_EVERY): Promise<void> {
    const lines: string[] = [];
    for await (const { seq, id } of new RlogClient({ urls: [this.cluster.master.url] }).read(selection))
      if (seq % every === 0) lines.push(JSON.stringify({ seq, id }));
    writeFileSync(this.list, lines.join('\n'));
  }

  /** Each resolves with the seconds that it took. */
  backUp(): Promise<number> {
    return this.run('backup', this.file, '--overwrite', '--url', this.cluster.master.url);
  }

  async restore(...options: readonly string[]): Promise<number> {
    const seconds = await this.run('restore', this.file, '--data', this.restored, ...options);
    rmSync(this.restored, { recursive: true });
    return seconds;
  }

  private async run(...args: readonly string[]): Promise<number> {
    const startedAt = performance.now();
    await runCommand([process.execPath, '--require', `${this.file}.cjs`, this.rlog, ...args], {
      timeoutMs: COMMAND_MS_MAX,
    });
    return (performance.now() - startedAt) / 1_000;
  }
}

/** In pairs: appends alone, and while one backup follows the other. */
async function appendsBeside(context: BenchContext, cluster: BenchCluster, files: BackupFiles): Promise<RowResult> {
  const ratios: number[] = [];
  let backups = 0;
  for (let pair = 0; pair < ROUNDS; pair += 1) {
    const alone = await append(cluster, context.seconds);
    let isOver = false;
    const backingUp = (async () => {
      for (; !isOver; backups += 1) await files.backUp();
    })();
    const beside = await append(cluster, context.seconds);
    isOver = true;
    await backingUp;
    ratios.push(beside.perSecond / alone.perSecond);
  }
  const value = digits(median(ratios));
  const notes = [
    `one backup after the other, ${backups} in all; pairs: ${ratios.map((each) => each.toFixed(2)).join(', ')}`,
  ];
  const title = 'append rate kept during backups';
  return { id: 'backup-appends', title, value, ratio: value, unit: '×', floor: 0.7, goal: 0.8, notes };
}
