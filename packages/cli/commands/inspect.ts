/**
 * Defines `rlog inspect`, which prints what a node's data folder holds. It reads the files, and needs no
 * running node.
 */
import { RlogError } from '#client/errors';
import { defineProgram, flag } from '#process/cli/program';
import { fileReason } from '#process/file-error';
import { hasBeginPermission } from '#storage/begin-permission';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { inspectStore } from '#storage/inspect';
import { defineLocal } from '../command-line/command';
import { EXIT } from '../io/outcome';
import { jsonLines } from '../io/output';
import { summaryOf } from './inspect-summary';

export const INSPECT = defineLocal(
  defineProgram({
    does: "Shows what a node's data folder holds.",
    synopsis: ['rlog inspect DIR [options]'],
    options: { '--entries': flag('print the intact entries as NDJSON; the summary goes to standard error') },
    operands: { min: 1, max: 1, rule: 'Exactly one folder must be given.' },
    notes: `Only reads, so it is safe while the node runs. Exit code 1: the folder holds no store, or cannot be
read. Damage is reported with exit code 0; rlog verify DIR fails on it.

Examples:
  rlog inspect data/master
  rlog inspect data/master --entries > log.ndjson`,
  }),
  async ({ values: { '--entries': withEntries }, operands: [directory = ''] }, { host, output }) => {
    const print = async (lines: readonly Buffer[]): Promise<void> => {
      await host.write(jsonLines(lines.map((line) => `${line.toString()}\n`).join('')));
      host.signal.throwIfAborted();
    };
    try {
      const found = await inspectStore(nodeFileSystem, directory, withEntries ? print : null);
      if (found === null) throw new RlogError(await nothingIn(directory), false);
      const summary = output.isJson ? jsonLines(JSON.stringify(found, null, 2)) : summaryOf(found);
      if (withEntries) host.printToStderr(summary);
      else await host.write(`${summary}\n`);
    } catch (cause) {
      if (cause instanceof RlogError) throw cause;
      if (!host.signal.aborted)
        throw new RlogError(`${directory} cannot be inspected: ${fileReason(cause)}`, false, { cause });
    }
    return EXIT.done;
  },
);

/** Returns the error message for a folder without a store. */
async function nothingIn(directory: string): Promise<string> {
  const isPermitted = await hasBeginPermission({ fileSystem: nodeFileSystem, directory });
  const permission = isPermitted ? ' Its node may bootstrap a new log, once.' : '';
  return `There is no store in ${directory}: no store.json, and no log segment.${permission}`;
}
