/**
 * Recovers the options that npm has taken for its own, because no "--" came before them. PowerShell removes
 * that "--". npm leaves `--port=9000` in the environment, and `--port 9000` as `true` with the argument 9000.
 */
import type { Environment } from '#process/settings';
import { LaunchError } from './broker/launch-error';
import { EXIT_USAGE, PROGRAM } from './options';

/** @throws LaunchError when it is unknown which value belongs to which option */
export function withNpmOptions(args: readonly string[], environment: Environment): readonly string[] {
  const whole: string[] = [];
  const withoutValue: { readonly name: string; readonly shows: string }[] = [];
  for (const [name, { shows }] of Object.entries(PROGRAM.options)) {
    const taken = environment[`npm_config_${name.replace(/^--(no-)?/, '').replaceAll('-', '_')}`];
    // npm separates the values of a repeated option by an empty line, and writes false as an empty text.
    for (const value of taken?.split('\n\n') ?? []) {
      if (shows !== null && value === 'true') withoutValue.push({ name, shows });
      else if (shows !== null) whole.push(`${name}=${value}`);
      else if (value === (name.startsWith('--no-') ? '' : 'true')) whole.push(name);
    }
  }
  if (withoutValue.length <= 1) return [...whole, ...withoutValue.map(({ name }) => name), ...args];
  const options = [...whole, ...withoutValue.map(({ name, shows }) => `${name}=${shows}`)].join(' ');
  const cause =
    'npm has separated options from their values, because the "--" is missing or PowerShell has removed it.';
  throw new LaunchError(`${cause}\nThis form works in every shell:\n  npm start -- ${options}`, {
    exitCode: EXIT_USAGE,
  });
}
