/** The CPU time of `rlog import`, against the command of the release that only sent bulk appends. */
import { randomUUID } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runCommand } from '#launcher/broker/command';
import { ROOT } from '#tools/build';
import { buildRevision } from '../former-build';
import { EVENT } from '../load/events';
import { inPairs, type Measure } from '../load/pairs';
import type { Row } from '../row';

const RELEASE = '4f3fc41';
const ENTRIES = 200_000;
const QUICK_ENTRIES = 20_000;
const COMMAND_MS_MAX = 600_000;

/** Runs the program in the first argument, and prints its CPU time in µs: all threads, and the start. */
const TIMED = `process.on('exit', () => { const { user, system } = process.cpuUsage(); console.log(user + system); });
require(process.argv[1]);`;

export const importCpu: Row = {
  id: 'import',
  title: 'rlog import, CPU time per entry',
  async measure(context) {
    context.say(`builds ${RELEASE}`);
    const former = await buildRevision(ROOT, RELEASE, context.directory('import'));
    const cluster = await context.cluster();
    const entries = context.isQuick ? QUICK_ENTRIES : ENTRIES;
    const file = join(context.directory('import'), 'log.ndjson');
    const cpuOf =
      (dist: string): Measure =>
      async () => {
        writeExport(file, entries);
        const head = await cluster.agreed();
        const rlog = [process.execPath, '-e', TIMED, resolve(dist, 'services', 'cli', 'main.js')];
        const command = [...rlog, 'import', file, '--url', cluster.master.url];
        const output = await runCommand(command, { timeoutMs: COMMAND_MS_MAX });
        const stored = (await cluster.agreed()) - head;
        if (stored !== entries) throw new Error(`the import stored ${stored} entries of ${entries}`);
        return Number(output.split('\n').at(-1)) / entries;
      };
    const compared = await inPairs(context, cpuOf(context.dist), RELEASE, cpuOf(former));
    const target = { lessIsBetter: true, floor: 1.2, goal: 0.7 };
    return { rows: [{ id: this.id, title: this.title, unit: 'µs', ...compared, ...target }] };
  },
};

/** The same export each time, but with new ids: the node would store nothing for known ones. */
function writeExport(path: string, entries: number): void {
  const ts = new Date().toISOString();
  const lineOf = (_: unknown, at: number): string =>
    `${JSON.stringify({ seq: at + 1, epoch: 1, id: randomUUID(), ts, message: EVENT })}\n`;
  writeFileSync(path, Array.from({ length: entries }, lineOf).join(''));
}
