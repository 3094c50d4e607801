/**
 * Defines `rlog begin`, which writes the one-time permission to bootstrap a log into a node's data folder.
 */
import { RlogError } from '#client/errors';
import { defineProgram } from '#process/cli/program';
import { asFileError } from '#process/file-error';
import { defineLocal } from '../command-line/command';
import { EXIT } from '../io/outcome';

export const BEGIN = defineLocal(
  defineProgram({
    does: 'Permits the node with this data folder to bootstrap a new log, once.',
    synopsis: ['rlog begin DIR'],
    options: {},
    operands: { min: 1, max: 1, rule: 'Exactly one folder must be given.' },
    notes: `At its next start the node bootstraps a log, unless it finds a node that holds one. That consumes the
permission. Exit code 1: the folder already holds a log, or cannot be written.

Example:
  rlog begin data/master`,
  }),
  async ({ operands: [directory = ''] }, { output }) => {
    // This module loads the store, so it is imported only when the command runs.
    const { writeBeginPermission } = await import('#storage/write-begin-permission');
    await writeBeginPermission(directory).catch((cause: unknown) => {
      const error = asFileError(directory, cause);
      throw new RlogError(error instanceof Error ? error.message : String(error), false, { cause });
    });
    const sentence = `The node with the folder ${directory} may bootstrap a new log, once, if it finds no node that holds one. The permission is lost with the disk.`;
    await output.row({ directory, permitted: true }, [sentence]);
    return EXIT.done;
  },
);
