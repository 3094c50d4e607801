/**
 * `npm run force`: `rlog force` with the flags, API_TOKEN and exit codes that this script was
 * released with. It also accepts the confirmation from a pipe.
 */
import { createInterface } from 'node:readline';
import { force } from '#cli/force';
import { RlogClient } from '#client/client';
import { RlogError } from '#client/errors';
import { defineProgram, flag, option } from '#process/cli/program';
import { runProgram } from '#process/cli/run-program';
import { textField, tokenField, webUrlField, wholeNumberField } from '#process/setting-fields';

const URL_DEFAULT = 'http://127.0.0.1:8000';
const TIMEOUT_S_MAX = 999_999;

const PROGRAM = defineProgram({
  does: 'Recovers a log that has permanently lost a majority of its voters. Entries that only they held are lost.',
  synopsis: ['npm run force -- --url URL [options]'],
  options: {
    '--url': option('URL', `the master's address (${URL_DEFAULT})`, webUrlField()),
    '--log': option('NAME', "the log's name; must match the master's LOG_NAME", textField(null)),
    '--new': flag('bootstrap a new log, if the first start stalled and no reachable node holds one'),
    '--yes': flag('do not ask; needs --log'),
    '--timeout': option(
      'S',
      'seconds to wait for the force to take effect (60)',
      wholeNumberField({ min: 1, max: TIMEOUT_S_MAX, fallback: 60 }),
    ),
    '--token': option('TOKEN', "the master's API_TOKEN (the environment's API_TOKEN)", tokenField(), {
      variable: 'API_TOKEN',
    }),
  },
  relations: [
    {
      variable: '--yes',
      needs: ['--log'],
      fault: (values) =>
        values['--yes'] && values['--log'] === null ? 'needs --log, the name of the log to force' : null,
    },
  ],
  notes: `Nothing changes until you confirm.
Exit codes: 0 the force took effect; 1 rejected, not confirmed, unreachable or timed out; 2 wrong use.`,
});

async function confirm(name: string): Promise<void> {
  process.stdout.write(`Type the name of the log, ${name}, to force it: `);
  const lines = createInterface({ input: process.stdin });
  const typed = process.stdin.readableEnded ? null : await lines[Symbol.asyncIterator]().next();
  lines.close();
  if (typed?.done === false && typed.value.trim() === name) return;
  throw new RlogError(`Not confirmed. Nothing was forced. An unattended force needs --log ${name} --yes.`, false);
}

void runProgram(
  PROGRAM,
  async ({ values }) => {
    const tell = (text: string) => process.stdout.write(`${text}\n`);
    const node = new RlogClient({ urls: [values['--url'] ?? URL_DEFAULT], token: values['--token'] ?? '', retryMs: 0 });
    const order = { log: values['--log'], isNew: values['--new'], timeoutMs: 1_000 * values['--timeout'] };
    try {
      tell((await force(order, [node], { tell, confirm: values['--yes'] ? null : confirm })).result);
      return 0;
    } catch (error) {
      if (!(error instanceof RlogError)) throw error;
      process.stderr.write(`${error.message}\n`);
      return 1;
    }
  },
  { onReaderGone: () => undefined },
);
