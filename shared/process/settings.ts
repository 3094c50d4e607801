/**
 * Reads settings from environment variables. It reports the problems of all variables at once, so that the
 * operator can correct them in one go. The caller, usually a service's config.ts, passes the environment in.
 *
 * A *field* parses one variable (see setting-fields.ts), and a *relation* checks a rule between several
 * variables. A *fault* is the message with which either rejects a value.
 *
 * - An empty variable counts as unset, because that is often the only way to unset one in a Compose file or a
 *   shell.
 * - Unknown variables are ignored, because other programs share the environment. `misspelt` finds those whose
 *   names are close to the name of a setting.
 * - A relation is checked only if all its variables are valid, so that one wrong value is not reported twice.
 */
import { z } from 'zod';
import { EXIT } from './exit-codes';
import { nearestName } from './nearest';

/** Environment variables by name, usually `process.env`. */
export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * A problem with one variable. `message`, such as "must be set", is printed after the name of the variable.
 */
export interface SettingFault {
  readonly variable: string;
  readonly message: string;
}

/**
 * The error for settings with which the process cannot run. Its `message` lists all faults, formatted for a
 * terminal.
 */
export class ConfigError extends Error {
  readonly exitCode = EXIT.config;

  constructor(readonly faults: readonly SettingFault[]) {
    super(reportOf(faults));
    this.name = 'ConfigError';
  }
}

/**
 * The field of each variable. A field receives the variable's text, or undefined if the variable is not set.
 */
export type SettingFields = Readonly<Record<string, z.ZodType<unknown, string | undefined>>>;

/** The values that `readSettings` returns for these fields, by variable. */
export type SettingValues<Fields extends SettingFields> = {
  readonly [Variable in keyof Fields]: z.output<Fields[Variable]>;
};

/** A rule about several variables. */
export interface SettingRelation<Fields extends SettingFields> {
  /** The variable under whose name a fault is reported. */
  readonly variable: keyof Fields & string;
  /** The other variables that `fault` reads. `fault` is called only if they and `variable` are valid. */
  readonly needs: readonly (keyof Fields & string)[];
  /** Returns a message that is worded to follow the name of `variable`, or null if the rule holds. */
  readonly fault: (values: SettingValues<Fields>) => string | null;
}

/**
 * Reads every field, then checks every relation. Returns a frozen object. Throws a `ConfigError`
 * with all faults.
 */
export function readSettings<Fields extends SettingFields>(
  environment: Environment,
  fields: Fields,
  relations: readonly SettingRelation<Fields>[] = [],
): SettingValues<Fields> {
  const values: Record<string, unknown> = {};
  const faults: SettingFault[] = [];
  for (const [variable, field] of Object.entries(fields)) {
    const text = environment[variable];
    const read = field.safeParse(text === '' ? undefined : text);
    if (read.success) values[variable] = read.data;
    else faults.push(...read.error.issues.map(({ message }) => ({ variable, message })));
  }
  const complete = Object.freeze(values) as SettingValues<Fields>;
  for (const { variable, needs, fault } of relations) {
    if (![variable, ...needs].every((name) => name in values)) continue;
    const message = fault(complete);
    if (message !== null) faults.push({ variable, message });
  }
  if (faults.length > 0) throw new ConfigError([...faults, ...misspelt(environment, fields)]);
  return complete;
}

/**
 * Calls all the functions and returns their results. If any of them throws a `ConfigError`, this throws a
 * single `ConfigError` with the faults of all of them, without duplicates.
 */
export function readTogether<Read extends readonly unknown[]>(
  ...reads: { readonly [At in keyof Read]: () => Read[At] }
): Read {
  const faults = new Map<string, SettingFault>();
  const values = reads.map((read) => {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      for (const fault of error.faults) faults.set(`${fault.variable} ${fault.message}`, fault);
      return null;
    }
  });
  if (faults.size > 0) throw new ConfigError([...faults.values()]);
  return values as unknown as Read;
}

/**
 * Variables of shells, Windows, npm, proxies, orchestrators and `rlog`. They resemble settings, but are not
 * misspelt.
 */
const UNRELATED_VARIABLES = new Set([
  'LOGNAME',
  'NODE',
  'NODE_ENV',
  'NODE_IP',
  'NODE_NAME',
  'POD_NAME',
  'HTTP_PROXY',
  'PUBLIC',
  'RLOG_TOKEN',
]);

/** Returns a hint for each unknown variable whose name is close to the name of a setting. */
export function misspelt(environment: Environment, fields: SettingFields): readonly SettingFault[] {
  const known = Object.keys(fields);
  return Object.entries(environment).flatMap(([variable, text]) => {
    if (text === '' || variable in fields || UNRELATED_VARIABLES.has(variable.toUpperCase())) return [];
    const near = nearestName(variable, known);
    return near === null ? [] : [{ variable, message: `is not a setting; did you mean ${near}?` }];
  });
}

/** The result of parsing a text: its value, or a fault that is worded to follow the name of the variable. */
export type ReadText<Value> = { readonly value: Value } | { readonly fault: string };

/**
 * Creates a field that parses its text with `read`. An unset variable has the value `fallback`. Without a
 * fallback, the variable must be set.
 */
export function settingField<Value>(
  read: (text: string) => ReadText<Value>,
  fallback?: Value,
): z.ZodType<Value, string | undefined> {
  return z
    .string()
    .optional()
    .transform((text, context): Value => {
      const result = text === undefined ? absent(fallback) : read(text);
      if ('value' in result) return result.value;
      context.addIssue({ code: 'custom', message: result.fault });
      return z.NEVER;
    });
}

function absent<Value>(fallback: Value | undefined): ReadText<Value> {
  return fallback === undefined ? { fault: 'must be set' } : { value: fallback };
}

function reportOf(faults: readonly SettingFault[]): string {
  const width = Math.max(...faults.map(({ variable }) => variable.length));
  const lines = faults.map(({ variable, message }) => `  ${variable.padEnd(width)}  ${message}`);
  return [faults.length === 1 ? 'A setting is wrong:' : `${faults.length} settings are wrong:`, ...lines].join('\n');
}
