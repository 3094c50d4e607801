/**
 * Checks the options of a call, and rejects unknown ones. A mistyped option would otherwise be ignored, so
 * that an append could resolve with another write concern than its caller wanted.
 */
import { showInvisible } from './names';

/** Returns the error for an invalid argument, if its message quotes a name that the caller has given. */
export function argumentError(message: string): TypeError {
  return new TypeError(showInvisible(message));
}

/** The set of a call's option names. The type makes the compiler report a name that is missing. */
export type Names<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Returns `options` after checking them.
 * @param call the name of the function that takes the options, for the error message
 * @throws TypeError if `options` is not an object, has an unknown name, or has an invalid `timeoutMs`
 */
export function checked<Options extends object>(call: string, options: Options, names: Names<Options>): Options {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${call} takes its options as an object, not ${String(options)}`);
  const { timeoutMs = 0 } = options as { readonly timeoutMs?: unknown };
  if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
    throw new TypeError(`timeoutMs must be a number of milliseconds, not ${timeoutMs}`);
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(names, name));
  if (unknown === undefined) return options;
  throw argumentError(`${call} has no option ${unknown}; it has ${Object.keys(names).join(', ')}`);
}

/** @throws TypeError unless each option is undefined or a whole number of 1 or more */
export function checkCounts(options: Readonly<Record<string, number | undefined>>): void {
  for (const [name, value = 1] of Object.entries(options))
    if (!Number.isSafeInteger(value) || value < 1)
      throw new TypeError(`${name} must be a whole number of 1 or more, not ${value}`);
}

/** @throws TypeError unless each value is a function */
export function checkFunctions(callbacks: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(callbacks))
    if (typeof value !== 'function') throw new TypeError(`${name} must be a function, not ${typeof value}`);
}
