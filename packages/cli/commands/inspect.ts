/**
 * The process behind `npm run inspect`: reads its arguments, inspects one folder, prints what is in
 * it.
 */
import { once } from 'node:events';
import { runProgram } from '#process/cli/run-program';
import { fileReason } from '#process/file-error';
import { hasBeginPermission } from '#storage/begin-permission';
import { nodeFileSystem } from '#storage/disk/file-system';
import { inspectUsed } from '#storage/inspect-used';
import { summaryOf } from '../inspect/summary';
import { PROGRAM } from '../inspect/usage';

const EXIT_NOTHING = 1;

const LINE_FEED = Buffer.from('\n');

interface Wanted {
  readonly directory: string;
  readonly json: boolean;
  readonly entries: boolean;
}

void runProgram(PROGRAM, ({ values, operands: [directory = ''] }) =>
  run({ directory, json: values['--json'], entries: values['--entries'] }),
);

async function run(asked: Wanted): Promise<number> {
  try {
    const found = await inspectUsed(asked.directory, asked.entries ? printEntries : null);
    if (found === null) {
      process.stderr.write(`${await nothingIn(asked.directory)}\n`);
      return EXIT_NOTHING;
    }
    const summary = asked.json ? JSON.stringify(found, null, 2) : summaryOf(found);
    (asked.entries ? process.stderr : process.stdout).write(`${summary}\n`);
    return 0;
  } catch (error) {
    process.stderr.write(`${asked.directory} cannot be inspected: ${fileReason(error)}\n`);
    return EXIT_NOTHING;
  }
}

async function nothingIn(directory: string): Promise<string> {
  const isPermitted = await hasBeginPermission({ fileSystem: nodeFileSystem, directory });
  const permission = isPermitted ? ' Its node may bootstrap a new log, once.' : '';
  return `There is no store in ${directory}: no store.json, and no segment of a log.${permission}`;
}

async function printEntries(lines: readonly Buffer[]): Promise<void> {
  const isTaken = process.stdout.write(Buffer.concat(lines.flatMap((each) => [each, LINE_FEED])));
  if (!isTaken) await once(process.stdout, 'drain');
}
