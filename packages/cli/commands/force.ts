/**
 * Defines `rlog force`, with which an operator continues a log that has lost its majority, or every copy of
 * an entry. `rlog members force` is an alias. The exchange with the master is in ../cluster/force.ts.
 */
import { defineProgram, flag, option } from '#process/cli/program';
import { force, type Plans } from '../cluster/force';
import { findNodes } from '../cluster/nodes';
import { type Context, defineCommand, given, numberField } from '../command-line/command';
import { confirm, YES } from '../command-line/consent';
import { rerunAdvice } from '../command-line/rerun';
import { changing } from '../io/interrupt';
import { EXIT, WrongUse } from '../io/outcome';

const TIMEOUT_S = 60;

export const FORCE = defineCommand(
  defineProgram({
    does: 'Recovers from the permanent loss of a quorum, or of every copy of an entry.',
    synopsis: ['rlog force [LOG_NAME] [options]'],
    options: {
      '--dry-run': flag('print the current plan and change nothing'),
      '--new': flag('bootstrap an empty log; refused if a reachable node holds one'),
      '--yes': YES,
      '--timeout': option('S', `seconds to wait for the master without progress (${TIMEOUT_S})`, numberField(1, 's')),
    },
    operands: { min: 0, max: 1, rule: 'one log name at most' },
    notes: `Continues from the most up-to-date surviving node. Entries that only the lost voters held are lost,
even committed ones. If an entry is damaged on every reachable node, the entries from there on are set
aside. The command shows its plan, asks for the name of the log, and asks again if the plan changes.
--yes needs LOG_NAME. Exit code 3: the force may still take effect.

Examples:
  rlog force --dry-run
  rlog force rlog --yes`,
  }),
  async ({ values, operands: [name] }, context) => {
    const { '--new': isNew, '--yes': isSure, '--timeout': timeoutS } = values;
    if (isSure && name === undefined) {
      const lead = '--yes needs the name of the log';
      throw new WrongUse(rerunAdvice({ lead, command: 'rlog force LOG_NAME', args: context.args }));
    }
    if (values['--dry-run']) await showPlan(isNew || name === 'new', context);
    else await forceLog({ name, isNew, isSure, ...given({ timeoutS }) }, context);
    return EXIT.done;
  },
);

interface Wanted {
  /** The LOG_NAME that the user gave, if any. The word `new` in its place has the same effect as `isNew`. */
  readonly name: string | undefined;
  readonly isNew?: boolean;
  /** The user passed `--yes`, so the command does not ask for confirmation. */
  readonly isSure: boolean;
  readonly timeoutS?: number;
}

export async function showPlan(isNew: boolean, { log, output }: Context): Promise<void> {
  const plans = await log.call<Plans>('GET', '/members/force');
  // The body is the plan for continuing the log, and its member `new` is the plan for a new log.
  const plan = isNew ? plans.new : plans;
  await output.row(plans, [plans.log, plan.detail]);
}

export async function forceLog(
  { name, isNew = false, isSure, timeoutS = TIMEOUT_S }: Wanted,
  context: Context,
): Promise<void> {
  const { urls, connect, retryMs, host, output } = context;
  const target = name === 'new' ? { log: null, isNew: true } : { log: name ?? null, isNew };
  // The command finds all nodes before it begins, because a secondary that sets its entries aside during the
  // force forgets where the master is.
  const found = (await findNodes(context)).flatMap(({ url, health }) => (health === null ? [] : url));
  const clientsWithoutRetry = [...new Set([...found, ...urls])].map((url) => connect([url], 0));
  const askUser = (logName: string): Promise<void> => {
    const unattendedArgs = name === undefined ? `the log's name and --yes: ${logName} --yes` : '--yes';
    return confirm('This cannot be undone.', name ?? logName, context, unattendedArgs);
  };
  const doubt = 'the log may be forced, now or later, and nodes may have set entries aside. To check, run rlog doctor.';
  const forced = await changing(host, doubt, () =>
    force({ ...target, timeoutMs: 1_000 * timeoutS, retryMs }, clientsWithoutRetry, {
      tell: (text) => host.printToStderr(text),
      confirm: isSure ? null : askUser,
    }),
  );
  await output.row(forced, [forced.log, forced.result], forced.result);
}
