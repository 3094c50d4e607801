/** `rlog trim`: gives up the beginning of the log. */
import { defineProgram } from '#process/cli/program';
import { defineCommand, seqIn } from '../command';
import { confirmChange, YES } from '../consent';
import { EXIT } from '../outcome';
import { Waits } from '../waits';

export const TRIM = defineCommand(
  defineProgram({
    does: 'Permanently deletes the entries before a seq.',
    synopsis: ['rlog trim SEQ [options]'],
    options: { '--yes': YES },
    operands: { min: 1, max: 1, rule: 'the seq of the first entry to keep is needed' },
    notes: `Only committed entries can be trimmed. Their ids are kept, so retries are still deduplicated. Each
node frees disk space in segments of 64 MiB. For automatic retention, see
docs/operations/backup-retention.md.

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
