/**
 * Declares the options of a command-line program, and parses its arguments. Both the usage text and the
 * parser are derived from one table of options, so they cannot disagree.
 *
 * Option values are parsed by the same fields as settings (see ../settings.ts), and all faults are likewise
 * reported together. `--help` and `-h` take precedence over any fault. An *operand* is a positional argument.
 * This file neither prints nor exits; run-program.ts does that.
 */
import { parseArgs } from 'node:util';
import type { z } from 'zod';
import { flagField } from '../setting-fields';
import { ConfigError, type Environment, readSettings, type SettingFault, type SettingRelation } from '../settings';

type Field<Value> = z.ZodType<Value, string | undefined>;

interface Option<Value> {
  /**
   * The placeholder for the value in the usage text, such as `N` in `--port N`, or null if the option is a
   * flag.
   */
  readonly shows: string | null;
  /** The description in the usage text. It may have several lines. */
  readonly help: string;
  readonly field: Field<Value>;
  /** A single letter, as in `-t`. */
  readonly short?: string;
  /** Whether the values of a repeated option are joined by commas. By default the last value wins. */
  readonly isList?: boolean;
  /** The separator that joins the values instead of a comma, for a list whose values may contain commas. */
  readonly separator?: string;
  /** Whether repeating the option with a different value is a fault. See `selector`. */
  readonly isSelector?: boolean;
  /** The environment variable that is read if the option is not given. */
  readonly variable?: string;
}

/** The part of a `Program` that does not depend on the types of its values. */
interface UntypedProgram {
  /** The first sentence of the usage. */
  readonly does: string;
  /** The command, one line for each way to call it. */
  readonly synopsis: readonly string[];
  /** The options, by their names as written on the command line, such as `--port`. */
  readonly options: Readonly<Record<string, Option<unknown>>>;
  /** The rules for positional arguments. If this is absent, the program accepts none. */
  readonly operands?: Operands;
  /**
   * The advice that follows the fault "… is not an option", which a program without operands reports for a
   * positional argument. The default is `NPM_ADVICE`.
   */
  readonly strayAdvice?: string;
  /** The text below the options in the usage. */
  readonly notes?: string;
  /** The exit code for invalid arguments. The default is `EXIT_USAGE`. */
  readonly exitUsage?: number;
}

/** The declaration of a program. `Values` maps the name of each option to the type of its parsed value. */
export interface Program<Values> extends UntypedProgram {
  readonly options: { readonly [Name in keyof Values]: Option<Values[Name]> };
  readonly relations?: readonly Relation<Values>[];
}

/** A rule about several options. */
interface Relation<Values> {
  /** The option under whose name a fault is reported. */
  readonly variable: keyof Values & string;
  /** The other options that `fault` reads. `fault` is called only if they and `variable` are valid. */
  readonly needs: readonly (keyof Values & string)[];
  readonly fault: (values: Values) => string | null;
}

interface Operands {
  readonly min: number;
  readonly max: number;
  /** The message for too few or too many operands, as a whole sentence. */
  readonly rule: string;
  /** Whether the arguments after `--` are returned in `rest`. They then do not count as operands. */
  readonly hasRest?: boolean;
}

/** A parsed command line: the values of the options, and the positional arguments. */
export interface Arguments<Values> {
  readonly values: Values;
  readonly operands: readonly string[];
  /** The arguments after `--` if the program declares `hasRest`, and otherwise an empty list. */
  readonly rest: readonly string[];
}

/** The type of the parsed option values of a program. */
export type ValuesOf<Declared> = Declared extends Program<infer Values> ? Values : never;

const EXIT_USAGE = 2;
const HELP = { name: '--help', short: 'h', help: 'this text' };

export const NPM_ADVICE = '; with npm, options come after a "--"';

/** The last line of a `UsageError`. Printing the whole usage instead would push the faults off the screen. */
const SEE_HELP = '--help shows how it is used.';

/** The error for invalid arguments. Its message lists every fault, and then points to `--help`. */
export class UsageError extends Error {
  constructor(
    readonly faults: readonly SettingFault[],
    readonly exitCode: number,
  ) {
    super([...faults.map(sentenceOf), SEE_HELP].join('\n'));
    this.name = 'UsageError';
  }
}

/** Returns its argument unchanged. It exists so that TypeScript infers `Values` from the table of options. */
export function defineProgram<Values>(program: Program<Values>): Program<Values> {
  return program;
}

/** An option with a value. */
export function option<Value>(
  shows: string,
  help: string,
  field: Field<Value>,
  more: Pick<Option<Value>, 'short' | 'isList' | 'separator' | 'variable'> = {},
): Option<Value> {
  return { shows, help, field, ...more };
}

/**
 * An option that selects which data is read or written. It rejects two different values: the user may have
 * meant both, and taking only the last would silently omit data.
 */
export function selector<Value>(shows: string, help: string, field: Field<Value>): Option<Value> {
  return { shows, help, field, isSelector: true };
}

/** An option without a value. */
export function flag(help: string): Option<boolean> {
  return { shows: null, help, field: flagField(false) };
}

/** Returns the text of `--help`, for a terminal of 80 columns or more. */
export function usageOf({ does, synopsis, options, notes }: UntypedProgram): string {
  const rows = Object.entries(options).map(([name, { shows, short, help }]) => ({
    left: `${short === undefined ? '' : `-${short}, `}${name}${shows === null ? '' : ` ${shows}`}`,
    help,
  }));
  rows.push({ left: `-${HELP.short}, ${HELP.name}`, help: HELP.help });
  const width = Math.max(...rows.map(({ left }) => left.length));
  const table = rows.map(
    ({ left, help }) => `  ${left.padEnd(width)}  ${help.replaceAll('\n', `\n${' '.repeat(width + 4)}`)}`,
  );
  const parts = [does, synopsis.map((line) => `  ${line}`).join('\n'), table.join('\n'), notes];
  return parts.filter((part) => part !== undefined).join('\n\n');
}

/**
 * Parses a command line. Returns null if the user asked for help.
 *
 * @throws UsageError that lists every fault
 */
export function readArguments<Values>(
  program: Program<Values>,
  args: readonly string[],
  environment: Environment = {},
): Arguments<Values> | null {
  const { given, operands, rest, faults, isHelp } = splitArguments(program, args);
  if (isHelp) return null;
  const options: readonly [string, Option<unknown>][] = Object.entries(program.options);
  const fields = Object.fromEntries(options.map(([name, { field }]) => [name, field]));
  const texts = options.map(([name, { variable }]) => {
    return [name, given.get(name) ?? (variable === undefined ? undefined : environment[variable])];
  });
  const relations = program.relations as readonly SettingRelation<typeof fields>[] | undefined;
  const values = collect(faults, () => readSettings(Object.fromEntries(texts), fields, relations) as Values);
  if (values !== null && faults.length === 0) return { values, operands, rest };
  throw new UsageError(faults, program.exitUsage ?? EXIT_USAGE);
}

/**
 * Returns the result of `read`. If `read` throws a `ConfigError`, this adds its faults to `faults` and
 * returns null.
 */
function collect<Values>(faults: SettingFault[], read: () => Values): Values | null {
  try {
    return read();
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    faults.push(...error.faults);
    return null;
  }
}

function optionOf({ options }: UntypedProgram, name: string): Option<unknown> | undefined {
  return Object.hasOwn(options, name) ? options[name] : undefined;
}

/**
 * Splits the arguments into the texts of the options (`given`), the operands and the rest, and collects the
 * faults of syntax. The values of the options are not parsed yet.
 */
function splitArguments(program: UntypedProgram, args: readonly string[]) {
  const { tokens } = parseArgs({
    args: [...args],
    options: parserOptions(program.options),
    // In strict mode, parseArgs would throw at the first fault and hide the others.
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const given = new Map<string, string>();
  const operands: string[] = [];
  const rest: string[] = [];
  const faults: SettingFault[] = [];
  const terminatorIndex = tokens.find(({ kind }) => kind === 'option-terminator')?.index ?? args.length;
  // parseArgs splits "-100" or "-hello" into single-letter options, one of which may even be -h. An argument
  // with an unknown letter is therefore reported once as a whole, and its letters are skipped below.
  const unknownLetterIndexes = new Set(
    tokens
      .filter((token) => token.kind === 'option' && isUnknownLetter(program, token.rawName))
      .map(({ index }) => index),
  );
  for (const index of unknownLetterIndexes) faults.push(unknownLetterFault(program, args[index] ?? ''));
  let isHelp = false;
  for (const token of tokens) {
    if (token.kind === 'positional') {
      const isRest = program.operands?.hasRest && token.index > terminatorIndex;
      (isRest ? rest : operands).push(token.value);
    }
    if (token.kind !== 'option' || unknownLetterIndexes.has(token.index)) continue;
    const name = fullNameOf(program.options, token.rawName);
    if (name === HELP.name && token.value === undefined) isHelp = true;
    const fault = faultOf(program, name, token) ?? conflictOf(optionOf(program, name), given.get(name), token);
    const { isList = false, separator = ',' } = optionOf(program, name) ?? {};
    const before = isList ? given.get(name) : undefined;
    const value = token.value ?? 'true';
    if (fault !== null) faults.push({ variable: token.rawName, message: fault });
    else given.set(name, before === undefined ? value : `${before}${separator}${value}`);
  }
  // The value of an unknown option looks like an operand. A program without operands would report that value
  // as a second fault, so its operands are checked only if all options are known.
  if (program.operands !== undefined || !faults.some(({ message }) => message.startsWith(UNKNOWN)))
    faults.push(...operandFaults(program, operands));
  return { given, operands, rest, faults, isHelp };
}

function parserOptions(options: UntypedProgram['options']) {
  const entries = Object.entries(options).map(([name, { shows, short }]) => {
    const type: 'string' | 'boolean' = shows === null ? 'boolean' : 'string';
    return [name.slice(2), { type, ...(short !== undefined && { short }) }] as const;
  });
  return Object.fromEntries([...entries, [HELP.name.slice(2), { type: 'boolean' as const, short: HELP.short }]]);
}

/**
 * Returns the long name, such as `--help`, for a known short option. Returns any other name as it was typed.
 */
function fullNameOf(options: UntypedProgram['options'], rawName: string): string {
  if (rawName === `-${HELP.short}`) return HELP.name;
  const byShort = Object.entries(options).find(([, { short }]) => short !== undefined && rawName === `-${short}`);
  return byShort?.[0] ?? rawName;
}

interface OptionToken {
  readonly rawName: string;
  readonly value?: string | undefined;
  readonly inlineValue?: boolean | undefined;
}

/** The start of the fault for an unknown option. Such faults are recognised by this prefix. */
const UNKNOWN = 'unknown option';

function faultOf(program: UntypedProgram, name: string, { value, inlineValue }: OptionToken): string | null {
  if (name === HELP.name) return value === undefined ? null : 'takes no value';
  const known = optionOf(program, name);
  if (known === undefined) return UNKNOWN;
  if (known.shows === null) return value === undefined ? null : 'takes no value';
  const isValueAnotherOption = inlineValue === false && value?.startsWith('--');
  const isMissing = value === undefined || value === '' || isValueAnotherOption;
  return isMissing ? 'needs a value' : null;
}

/** Returns a fault if a selector is repeated with a different value, and null otherwise. */
function conflictOf(
  known: Option<unknown> | undefined,
  before: string | undefined,
  { value }: OptionToken,
): string | null {
  if (known?.isSelector !== true || before === undefined || before === value) return null;
  return `takes one value, but was given ${JSON.stringify(before)} and ${JSON.stringify(value)}`;
}

function isUnknownLetter({ options }: UntypedProgram, rawName: string): boolean {
  return !fullNameOf(options, rawName).startsWith('--');
}

/** Returns the fault for an argument such as `-x` or `-100`, which has one dash and an unknown letter. */
function unknownLetterFault(program: UntypedProgram, word: string): SettingFault {
  const isNumberOrWord = /^-(?:\d|..)/s.test(word);
  const mayBeOperand = program.operands !== undefined && isNumberOrWord;
  const advice = ' (if it is not an option, move it to the end and put -- before it)';
  return { variable: word, message: mayBeOperand ? UNKNOWN + advice : UNKNOWN };
}

function operandFaults(
  { operands, strayAdvice = NPM_ADVICE }: UntypedProgram,
  given: readonly string[],
): SettingFault[] {
  if (operands === undefined)
    return given.map((text) => ({ variable: text, message: `is not an option${strayAdvice}` }));
  const isRight = given.length >= operands.min && given.length <= operands.max;
  return isRight ? [] : [{ variable: '', message: operands.rule }];
}

/** Formats a fault as a line, such as "unknown option --minuts" or "--port needs a value". */
function sentenceOf({ variable, message }: SettingFault): string {
  if (message.startsWith(UNKNOWN)) return message.replace(UNKNOWN, `${UNKNOWN} ${variable}`);
  return variable === '' ? message : `${variable} ${message}`;
}
