/** Asks for confirmation before a command changes the log irreversibly. */
import type { Health } from '#client/answers';
import { RlogError } from '#client/errors';
import { flag } from '#process/cli/program';
import { keptEntries } from '#protocol/entry';
import { WrongUse } from '../io/outcome';
import type { Context, Local } from './command';

export const YES = flag('skip the confirmation prompt; required without a terminal');

/**
 * Asks the question, and resolves once the user has typed `expected`.
 * @param unattended the arguments that skip the prompt, which the error names if there is no terminal
 * @throws RlogError if the user types anything else, and WrongUse if there is no terminal
 */
export async function confirm(
  question: string,
  expected: string,
  { host }: Local,
  unattended = '--yes',
): Promise<void> {
  const typed = await host.ask(`${question} Type ${expected} to continue: `);
  if (typed === null)
    throw new WrongUse(`nothing was done: there is no terminal to confirm at; to run unattended, add ${unattended}`);
  if (typed.trim() !== expected) throw new RlogError('not confirmed: nothing was done', false);
}

/**
 * Shows which log is affected, and asks for confirmation with `confirm`. A prompt can stay open for hours, so
 * the function throws if the log was replaced or forced in the meantime.
 */
export async function confirmChange(question: string, expected: string, context: Context): Promise<void> {
  const shown = await context.log.health();
  const entries = keptEntries({ first: shown.first ?? 1, last: shown.head });
  await confirm(`Log ${identityOf(shown)} at ${context.urls.join()} has ${entries}.\n${question}`, expected, context);
  const current = identityOf(await context.log.health());
  if (current !== identityOf(shown))
    throw new RlogError(`the log changed to ${current} while the prompt was open: nothing was done`, false);
}

function identityOf({ branch, log }: Health): string {
  return String(branch ?? log ?? '(no id yet)');
}
