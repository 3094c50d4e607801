/** Defines `rlog upgrade`, which moves an existing log to the newest format. */
import { defineProgram, flag } from '#process/cli/program';
import { defineCommand } from '../command';
import { EXIT } from '../outcome';
import { Waits } from '../waits';

export const UPGRADE = defineCommand(
  defineProgram({
    does: 'Irreversibly upgrades the log to format 3, which streams need.',
    synopsis: ['rlog upgrade [options]'],
    options: { '--yes': flag('no effect: this command does not prompt') },
    notes: `Run it once all nodes, standby masters included, run this release. Afterwards older releases can
neither follow the log nor open its stores and backups; older clients keep working. Appends continue
during the upgrade, and repeating it is harmless. See docs/operations/upgrade.md.

Example:
  rlog backup before-upgrade.rlog && rlog upgrade`,
  }),
  async (_, context) => {
    const upgraded = await new Waits(context).retried(context.log.upgrade());
    await context.output.row(upgraded, [upgraded.format], `The log has format ${upgraded.format}.`);
    return EXIT.done;
  },
);
