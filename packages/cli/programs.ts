/**
 * Lists the commands of `rlog` that are separate programs, such as `rlog up`, and starts them.
 *
 * Node cannot replace its process with another program, so the program is loaded into this process. The
 * program then owns the signals, the terminal, the pid and the exit code, and nothing has to be forwarded to
 * a child.
 */
import { join } from 'node:path';

interface ProgramFile {
  readonly does: string;
  /** The path of the entry point, relative to the root of the build and without an extension. */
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

/** Loads the program into this process, as if it had been started with these arguments. */
export function become({ file }: ProgramFile, args: readonly string[]): void {
  const path = require.resolve(join(__dirname, '../..', file));
  process.argv.splice(1, process.argv.length, path, ...args);
  require(path);
}
