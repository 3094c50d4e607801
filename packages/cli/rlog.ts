/**
 * Dispatches the command line of `rlog` to a command, prints the general help, and turns a command's error
 * into a message and an exit code.
 *
 * `PROGRAMS` are the commands that run as separate programs, such as `rlog up`. main.ts starts those itself,
 * so this file only lists them.
 */

import { debuglog } from 'node:util';
import { RlogError } from '#client/errors';
import { withoutCredentials } from '#client/transport/address';
import { UsageError } from '#process/cli/program';
import { VERSION } from '#process/version';
import type { Command } from './command-line/command';
import { APPEND } from './commands/append';
import { BACKUP, RESTORE } from './commands/backup';
import { BEGIN } from './commands/begin';
import { BENCH } from './commands/bench';
import { completionOf } from './commands/completion';
import { CONSUMER, CONSUMERS } from './commands/consumer';
import { CONTEXT } from './commands/context';
import { PAUSE, RESUME, START, STOP } from './commands/control';
import { DOCTOR } from './commands/doctor';
import { GET, LIST, TAIL } from './commands/entries';
import { AWAIT, HISTORY } from './commands/entry';
import { ERASE } from './commands/erase';
import { EXPORT } from './commands/export';
import { FAULTS } from './commands/faults';
import { FORCE } from './commands/force';
import { IMPORT } from './commands/import';
import { INSPECT } from './commands/inspect';
import { MEMBERS } from './commands/members';
import { RELAY } from './commands/relay';
import { STATUS } from './commands/status';
import { STREAM, STREAMS } from './commands/stream';
import { TRIM } from './commands/trim';
import { VERIFY } from './commands/verify';
import type { Host } from './io/host';
import { legible } from './io/legible-host';
import { EXIT, exitCodeOf, lineOf } from './io/outcome';
import { PROGRAMS } from './programs';

/** The sections of the help, after the programs: everyday commands first, dangerous ones last. */
const GROUPS: Readonly<Record<string, Readonly<Record<string, Command>>>> = {
  'Write and read': {
    append: APPEND,
    list: LIST,
    get: GET,
    tail: TAIL,
    streams: STREAMS,
    stream: STREAM,
    await: AWAIT,
    history: HISTORY,
    consumers: CONSUMERS,
    consumer: CONSUMER,
    relay: RELAY,
    export: EXPORT,
    import: IMPORT,
  },
  Check: { status: STATUS, doctor: DOCTOR, verify: VERIFY, inspect: INSPECT },
  'Try failures': { stop: STOP, start: START, pause: PAUSE, resume: RESUME, faults: FAULTS },
  'Set up your shell': { context: CONTEXT, completion: completionOf(() => [...PROGRAMS, ...COMMANDS]) },
  Administer: { members: MEMBERS, backup: BACKUP, restore: RESTORE, bench: BENCH },
  'Dangerous (cannot be undone)': { begin: BEGIN, trim: TRIM, erase: ERASE, force: FORCE },
};

const COMMANDS: ReadonlyMap<string, Command> = new Map(Object.values(GROUPS).flatMap(Object.entries<Command>));

function sectionOf([title, commands]: [string, Readonly<Record<string, Pick<Command, 'does'>>>]): string {
  return [`${title}:`, ...Object.entries(commands).map(([name, { does }]) => `  ${name.padEnd(10)}  ${does}`)].join(
    '\n',
  );
}

const HELP = `rlog: a replicated log at the command line.

  rlog COMMAND [options]      rlog COMMAND --help explains a command

${Object.entries({ 'Get started': Object.fromEntries(PROGRAMS), ...GROUPS })
  .map(sectionOf)
  .join('\n\n')}

Commands that talk to the log take --url URL[,URL] (or RLOG_URL), --token TOKEN (or RLOG_TOKEN), --token-file
FILE, --context NAME (or RLOG_CONTEXT), --data DIR and --retry MS. All take --json. Without --url they use
the cluster that rlog up or npm start runs in this folder, else a node at http://127.0.0.1:8000.

Examples:
  rlog up
  rlog append "hello" --w majority
  rlog tail -f
  rlog status

Exit codes: 0 success; 1 refused or not found; 2 usage error; 3 outcome unknown, entries may be stored;
4 no node is reachable, and the command stored nothing; 5 an erasure has not finished in time.`;

/** The options that take a value and may precede the command's name, as in `rlog --url URL status`. */
const WITH_VALUE = ['--url', '--token', '--token-file', '--context', '--retry', '--data'];

/** Runs the command line, and resolves with the exit code. */
export async function rlog(args: readonly string[], plainHost: Host): Promise<number> {
  const host = legible(plainHost);
  try {
    return await dispatch(args, host);
  } catch (error) {
    if (error instanceof UsageError) {
      host.printToStderr(error.message.replace(/\w+:\/\/\S+/g, withoutCredentials));
      return error.exitCode;
    }
    debuglog('rlog')('%O', error);
    const isExpected = error instanceof RlogError;
    const shown = isExpected
      ? error
      : new RlogError(`unexpected ${String(error)} (NODE_DEBUG=rlog shows details)`, 'unknown');
    host.printToStderr(lineOf(shown, args.includes('--json')));
    return isExpected ? exitCodeOf(error) : EXIT.refused;
  }
}

async function dispatch(args: readonly string[], host: Host): Promise<number> {
  const { name, others } = splitCommand(args);
  if (name === undefined || name === 'help') return help(args, others[0], host);
  const command = COMMANDS.get(name);
  if (command === undefined) {
    host.printToStderr(`rlog: there is no command ${withoutCredentials(name)}; see rlog --help`);
    return EXIT.usage;
  }
  return command.start(others, host);
}

/** Separates the command's name from the other arguments. Options and their values may precede the name. */
export function splitCommand(args: readonly string[]): { name: string | undefined; others: string[] } {
  let at = 0;
  while (args[at]?.startsWith('-')) at += WITH_VALUE.includes(args[at] ?? '') ? 2 : 1;
  return { name: args[at], others: args.filter((_, index) => index !== at) };
}

/**
 * Handles `rlog --help`, `rlog help COMMAND` and `rlog --version`. If the user gave no command and did not
 * ask for help either, the text goes to standard error as a usage error.
 */
async function help(args: readonly string[], topic: string | undefined, host: Host): Promise<number> {
  const text = args[0] === '--version' ? VERSION : (COMMANDS.get(topic ?? '')?.usage ?? HELP);
  const isAsked = ['help', '--help', '-h', '--version'].some((word) => args.includes(word));
  if (isAsked) await host.write(`${text}\n`);
  else host.printToStderr(text);
  return isAsked ? EXIT.done : EXIT.usage;
}
