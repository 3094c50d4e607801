/**
 * Commands of `rlog` that are programs of their own. Node cannot replace a process by another program,
 * so it is loaded into this one: signals, terminal, pid and exit code are its own, and nothing has to be
 * passed on.
 */
import { join } from 'node:path';

interface ProgramFile {
  readonly does: string;
  /** Below the root of the build, without its ending. */
  readonly file: string;
}

export const PROGRAMS: ReadonlyMap<string, ProgramFile> = new Map([
  ['up', { does: 'Starts a log on this machine: RabbitMQ, a master and secondaries.', file: 'packages/launcher/main' }],
  ['demo', { does: 'Plays the replicated log exercise on a temporary cluster.', file: 'packages/demo/main' }],
  [
    'lab',
    { does: 'Serves a simulated cluster for the browser, or writes it as one file.', file: 'packages/launcher/lab' },
  ],
]);

/** From now on this process is the program. */
export function become({ file }: ProgramFile, args: readonly string[]): void {
  const path = require.resolve(join(__dirname, '../..', file));
  process.argv.splice(1, process.argv.length, path, ...args);
  require(path);
}
