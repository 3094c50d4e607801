/** `rlog trim`: gives up the beginning of the log. */
import { defineProgram } from '#process/cli/program';
import { defineCommand, seqIn } from '../command';
import { confirmChange, YES } from '../consent';
import { EXIT } from '../outcome';
import { Waits } from '../waits';

export const TRIM = defineCommand(
  defineProgram({
    does: 'Gives up the entries before one, for good.',
    synopsis: ['rlog trim SEQ [options]'],
    options: { '--yes': YES },
    operands: { min: 1, max: 1, rule: 'the seq of the first entry to keep is needed' },
    notes: `All nodes give them up, once they are committed. Their ids stay known: a repeated append is still
found. Each node frees its disk in files of 64 MiB. To trim by itself, a master has RETENTION_ENTRIES and
its like: docs/operations/backup-retention.md.

Example:
  rlog trim 1000000`,
  }),
  async ({ operands, values }, context) => {
    const { log, output } = context;
    const before = seqIn(operands[0]);
    if (!values['--yes'])
      await confirmChange(
        `This deletes the entries before ${before} on all nodes. This cannot be undone.`,
        String(before),
        context,
      );
    const trim = log.call<{ readonly first: number }>('POST', '/log/trim', { before });
    const trimmed = await new Waits(context).changed(trim);
    await output.row(trimmed, [trimmed.first], `The log begins with entry ${trimmed.first}.`);
    return EXIT.done;
  },
);
