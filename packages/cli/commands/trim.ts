/** Defines `rlog trim`, which deletes the entries before a seq on all nodes. */
import { defineProgram, flag } from '#process/cli/program';
import { Waits } from '../cluster/waits';
import { defineCommand, seqIn } from '../command-line/command';
import { confirmChange, YES } from '../command-line/consent';
import { changing } from '../io/interrupt';
import { EXIT } from '../io/outcome';

const BYTES_STAY = 'The bytes of trimmed entries stay on the disks for a while; --purge removes them now.';

export const TRIM = defineCommand(
  defineProgram({
    does: 'Deletes the entries before a seq.',
    synopsis: ['rlog trim SEQ [options]'],
    options: {
      '--purge': flag('also remove their bytes from the disk of every member, and wait for that'),
      '--yes': YES,
    },
    operands: { min: 1, max: 1, rule: 'the seq of the first entry to keep is needed' },
    notes: `Only committed entries can be trimmed. Their ids are kept, so retries are still deduplicated. Without
--purge, up to 64 MiB of their bytes stay on each disk, and in new backups, for a while. For automatic
retention, see docs/operations/backup-retention.md.

Examples:
  rlog trim 1000000
  rlog trim 1000000 --purge`,
  }),
  async ({ operands, values }, context) => {
    const { host, log, output } = context;
    const before = seqIn(operands[0]);
    // A node's `losses` describe its corruption, and say whether a trim can remove it. If no node answers
    // here, the trim request below reports the failure.
    const health = await context
      .connect(context.urls, 0)
      .health({ timeoutMs: 1_000 })
      .catch(() => null);
    for (const loss of health?.losses ?? []) host.printToStderr(`Warning: ${health?.node}: ${loss}.`);
    if (!values['--yes'])
      await confirmChange(
        `This deletes the entries before ${before} on all nodes. This cannot be undone.`,
        String(before),
        context,
      );
    const purge = values['--purge'];
    const trim = (signal: AbortSignal): Promise<{ readonly first: number }> =>
      log.call('POST', '/log/trim', { before, ...(purge && { purge }) }, { signal });
    const doubt = `the entries before ${before} may be trimmed, now or later. Repeating the command is safe.`;
    // If the trim takes long because no master answers or accepts appends, `Waits` tells the user so.
    const trimmed = await changing(host, doubt, (signal) => new Waits(context).changed(trim(signal)));
    const purged = purge ? ` The entries before ${before} are purged from every member's disk.` : '';
    await output.row(trimmed, [trimmed.first], `The log begins with entry ${trimmed.first}.${purged}`);
    if (!purge && !output.isJson) host.printToStderr(BYTES_STAY);
    return EXIT.done;
  },
);
