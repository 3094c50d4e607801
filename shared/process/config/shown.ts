/**
 * Implements `--print-config`, which prints the effective settings of a node by variable, with secrets
 * masked. It is the only argument that a node's process accepts.
 */

import { ConfigError, type Environment } from '../settings';
import { settingWarnings } from './warnings';

const PRINT = '--print-config';
const MASK = '***';
/** Matches the variables that hold a secret. A `…_FILE` variable holds only a path, so it does not match. */
const SECRET = /(?:TOKEN|PASSWORD|SECRET)$/;

/**
 * If `--print-config` is given, prints the settings and returns true. The caller must then not start the
 * node. Throws a `ConfigError` for any other argument. If such arguments were ignored, `--help` would start a
 * node.
 *
 * @param values returns the settings by variable, and throws a `ConfigError` if they are invalid
 * @param given the arguments of the process
 */
export function printConfigIfAsked(
  values: () => Readonly<Record<string, unknown>>,
  given: readonly string[] = process.argv.slice(2),
  environment: Environment = process.env,
): boolean {
  const unknown = given.filter((argument) => argument !== PRINT);
  if (unknown.length > 0) {
    const message = `is not an argument of a node: settings are environment variables, and ${PRINT} shows them`;
    throw new ConfigError(unknown.map((variable) => ({ variable, message })));
  }
  if (!given.includes(PRINT)) return false;
  const settings = values();
  process.stdout.write(shownSettings(settings));
  for (const { variable, message } of settingWarnings(environment, Object.keys(settings)))
    process.stderr.write(`Warning: ${variable} ${message}\n`);
  return true;
}

/**
 * Returns the values as JSON, followed by a newline. A secret that is set is shown as `***`, and so is the
 * password in a URL. A list is shown comma-separated, as in its variable.
 */
export function shownSettings(values: Readonly<Record<string, unknown>>): string {
  const shown = Object.entries(values).map(([variable, value]) => [variable, shownValue(variable, value)]);
  return `${JSON.stringify(Object.fromEntries(shown), null, 2)}\n`;
}

function shownValue(variable: string, value: unknown): unknown {
  if (value !== null && SECRET.test(variable)) return MASK;
  // The parsed value of a credential file includes the secret, so only its path is shown.
  if (typeof value === 'object' && value !== null && variable.endsWith('_FILE') && 'file' in value) return value.file;
  if (Array.isArray(value)) return value.map((each) => shownValue(variable, each)).join(',');
  if (typeof value === 'object' && value !== null)
    return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, shownValue(variable, each)]));
  return typeof value === 'string' ? withoutPassword(value) : value;
}

function withoutPassword(text: string): string {
  const url = URL.canParse(text) ? new URL(text) : null;
  if (url === null || url.password === '') return text;
  return text.replace(/^([^/]*\/\/[^:/?#]*:).*@/, `$1${MASK}@`);
}
