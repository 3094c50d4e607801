/**
 * Provides the functions with which the files in `commands/` define the commands of `rlog`, and some options
 * that several commands share.
 *
 * Every command takes `--json`. A command that talks to the log also takes the options that choose the nodes
 * (target.ts), and is given a client.
 */

import type { WriteConcern } from '#client/answers';
import { RlogClient } from '#client/client';
import { type Arguments, flag, option, type Program, readArguments, UsageError, usageOf } from '#process/cli/program';
import type { BaseUnit } from '#process/config/quantities';
import { wholeNumberField, wrong } from '#process/setting-fields';
import { type Environment, settingField } from '#process/settings';
import type { Host } from '../io/host';
import { EXIT, WrongUse } from '../io/outcome';
import { Output } from '../io/output';
import { NODE_OPTIONS, type NodeValues, type Target, targetOf } from './target';

/**
 * The default of `--retry`. It is short because a person is waiting, but long enough for the next node to
 * answer or for a new master to be elected.
 */
const RETRY_MS = 2_000;
/**
 * The default of `--retry` for a transfer of many entries, which should survive a slow failover or a restart
 * of the master.
 */
const BULK_RETRY_MS = 30_000;

const JSON_OPTION = { '--json': flag('print results and errors as JSON') };

const LOG_OPTIONS = {
  ...NODE_OPTIONS,
  '--retry': option(
    'MS',
    `how long to retry while the log is unavailable (${RETRY_MS}; ${BULK_RETRY_MS} once an\nimport, export, backup or append from standard input has reached a node)`,
    wholeNumberField<null>({ unit: 'ms', min: 0, max: Number.MAX_SAFE_INTEGER, fallback: null }),
  ),
};

/** The facilities that every command is given, including a command that needs no node. */
export interface Local {
  readonly host: Host;
  readonly output: Output;
}

/** The facilities of a command that talks to the log. */
export interface Context extends Local, Target {
  /** The command line without the command's name, for advice that repeats it. */
  readonly args: readonly string[];
  /** A client of all given nodes. */
  readonly log: RlogClient;
  /** How long `log` retries failures. */
  readonly retryMs: number;
  /** How long a transfer of many entries should retry failures. */
  readonly bulkRetryMs: number;
  /** Creates another client with the same token. */
  connect(urls: readonly string[], retryMs: number): RlogClient;
}

/** The description of an option that shell completion needs. */
interface KnownOption {
  /** The name with its dashes, such as `--w`. */
  readonly name: string;
  readonly help: string;
  readonly hasValue: boolean;
}

export interface Command {
  /** The one-sentence summary that `rlog --help` shows. */
  readonly does: string;
  readonly usage: string;
  readonly options: readonly KnownOption[];
  /**
   * The words that the shell offers as completions of the first operand. The list is empty if there is no
   * fixed choice.
   */
  readonly words: readonly string[];
  /**
   * Runs the command, and resolves with the exit code.
   * @throws UsageError, RlogError
   */
  start(args: readonly string[], host: Host): Promise<number>;
}

/**
 * Defines a command that talks to the log.
 * @param words the shell's completions of the first operand
 * @param runOffline runs the forms of the command that need no node, and returns null for the others. These
 * forms work even if the nodes cannot be chosen, for example because the local cluster is stopped.
 */
export function defineCommand<Values>(
  program: Program<Values>,
  run: (parsed: Arguments<Values>, context: Context) => Promise<number>,
  words: readonly string[] = [],
  runOffline: (parsed: Arguments<Values>, local: Local) => Promise<number> | null = () => null,
): Command {
  type Whole = Values & NodeValues & { readonly '--retry': number | null };
  const whole = { ...program, options: { ...program.options, ...LOG_OPTIONS } } as unknown as Program<Whole>;
  return defineLocal(
    whole,
    async (parsed, local, args) =>
      runOffline(parsed, local) ?? run(parsed, await contextOf(parsed.values, { ...local, args })),
    words,
  );
}

/**
 * Defines a command that needs no node.
 * @param words the shell's completions of the first operand
 */
export function defineLocal<Values>(
  program: Program<Values>,
  run: (parsed: Arguments<Values>, local: Local, args: readonly string[]) => Promise<number>,
  words: readonly string[] = [],
): Command {
  type Whole = Values & { readonly '--json': boolean };
  const whole = { ...program, options: { ...program.options, ...JSON_OPTION } } as unknown as Program<Whole>;
  const usage = usageOf(whole);
  const start = async (args: readonly string[], host: Host): Promise<number> => {
    const parsed = readArguments({ ...whole, strayAdvice: '' }, args, variablesFor(args, host.environment));
    // Null means that the user has asked for help.
    if (parsed === null) {
      await host.write(`${usage}\n`);
      return EXIT.done;
    }
    try {
      return await run(parsed, { host, output: new Output(host, parsed.values['--json']) }, args);
    } catch (error) {
      if (!(error instanceof WrongUse)) throw error;
      throw new UsageError([{ variable: '', message: error.message }], EXIT.usage);
    }
  };
  const options = Object.entries(whole.options as Program<object>['options']).map(([name, { help, shows }]) => {
    return { name, help, hasValue: shows !== null };
  });
  return { does: program.does, usage, options, words, start };
}

/**
 * Returns the environment without the variables that the command line overrides. Otherwise `--url` together
 * with RLOG_CONTEXT, for example, would be refused as a conflict. `--context` also overrides RLOG_TOKEN, so
 * that the context's own token is used.
 */
function variablesFor(args: readonly string[], environment: Environment): Environment {
  const has = (name: string) => args.some((arg) => arg === name || arg.startsWith(`${name}=`));
  if (has('--context')) return { ...environment, RLOG_URL: undefined, RLOG_TOKEN: undefined };
  if (has('--data')) return { ...environment, RLOG_URL: undefined, RLOG_CONTEXT: undefined };
  return has('--url') ? { ...environment, RLOG_CONTEXT: undefined } : environment;
}

async function contextOf(
  values: NodeValues & { readonly '--retry': number | null },
  local: Local & Pick<Context, 'args'>,
): Promise<Context> {
  const retryMs = values['--retry'] ?? RETRY_MS;
  const { urls, token, names } = await targetOf(values, local.host.environment, retryMs);
  const connect = (nodes: readonly string[], retryMs: number) =>
    new RlogClient({ urls: nodes, retryMs, ...(token !== null && { token }) });
  const bulkRetryMs = values['--retry'] ?? BULK_RETRY_MS;
  return { ...local, urls, token, names, connect, retryMs, bulkRetryMs, log: connect(urls, retryMs) };
}

/**
 * Returns the parser for an option that takes a whole number. The value is null if the option is not given.
 */
export const numberField = (min: number, unit?: BaseUnit) =>
  wholeNumberField<null>({ unit, min, max: Number.MAX_SAFE_INTEGER, fallback: null });

const W_OPTION = option(
  'W',
  'write concern: a number of nodes, "majority" or "all"',
  settingField<WriteConcern | null>((text) => {
    const word = text.toLowerCase();
    if (word === 'majority' || word === 'all') return { value: word };
    return /^[1-9][0-9]{0,8}$/.test(text)
      ? { value: Number(text) }
      : wrong(text, 'must be a positive integer, "majority" or "all"');
  }, null),
  { short: 'w' },
);

/** The options of a write concern, for the commands that append an entry or wait for an entry. */
export const CONCERN = {
  '--w': W_OPTION,
  '--timeout': option('MS', 'milliseconds to wait for the write concern (no limit)', numberField(0, 'ms')),
};

/** Returns the options without those whose value is null, which stands for an option that was not given. */
export function given<Options extends object>(
  options: Options,
): { readonly [Name in keyof Options]?: Exclude<Options[Name], null> } {
  const present = Object.entries(options).filter(([, value]) => value !== null);
  return Object.fromEntries(present) as { [Name in keyof Options]?: Exclude<Options[Name], null> };
}

/**
 * Parses an operand as a seq.
 * @throws WrongUse
 */
export function seqIn(text: string | undefined): number {
  if (text === undefined || !/^[1-9][0-9]{0,14}$/.test(text))
    throw new WrongUse(`"${text}" is not a seq: expected a positive integer`);
  return Number(text);
}
