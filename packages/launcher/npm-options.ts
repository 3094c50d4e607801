/**
 * Recovers the launcher's options that npm has consumed because no "--" came before them. This is common in
 * PowerShell, which removes that "--".
 *
 * npm passes such options on as `npm_config_*` variables. `--port=9000` becomes `npm_config_port=9000`.
 * `--port 9000` becomes `npm_config_port=true`, and 9000 remains an ordinary argument.
 */
import type { Environment } from '#process/settings';
import { LaunchError } from './broker/launch-error';
import { EXIT_USAGE, PROGRAM } from './options';

/**
 * Returns `args` with the recovered options in front.
 *
 * @throws LaunchError if several options were separated from their values, because the pairs are then unknown
 */
export function withNpmOptions(args: readonly string[], environment: Environment): readonly string[] {
  const complete: string[] = [];
  const withoutValue: { readonly name: string; readonly shows: string }[] = [];
  // `shows` is the placeholder for an option's value, such as `N`. It is null for a flag.
  for (const [name, { shows }] of Object.entries(PROGRAM.options)) {
    const taken = environment[`npm_config_${name.replace(/^--(no-)?/, '').replaceAll('-', '_')}`];
    // npm separates the values of a repeated option by an empty line, and writes false as an empty text.
    for (const value of taken?.split('\n\n') ?? []) {
      if (shows !== null && value === 'true') withoutValue.push({ name, shows });
      else if (shows !== null) complete.push(`${name}=${value}`);
      else if (value === (name.startsWith('--no-') ? '' : 'true')) complete.push(name);
    }
  }
  // A single option without a value goes last, so that its value in `args` follows it.
  if (withoutValue.length <= 1) return [...complete, ...withoutValue.map(({ name }) => name), ...args];
  const options = [...complete, ...withoutValue.map(({ name, shows }) => `${name}=${shows}`)].join(' ');
  const cause =
    'npm has separated options from their values, because the "--" is missing or PowerShell has removed it.';
  throw new LaunchError(`${cause}\nThis form works in every shell:\n  npm start -- ${options}`, {
    exitCode: EXIT_USAGE,
  });
}
