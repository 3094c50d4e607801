/**
 * Refuses what a call does not know. A mistyped option would be ignored, and an append be answered with
 * another write concern than its caller wanted.
 */
import { nearestName } from '#process/nearest';

/** Every option of a call. */
export type Names<Options> = Readonly<Record<keyof Options, true>>;

/**
 * Returns `options`.
 * @param call name of what takes them
 * @throws TypeError
 */
export function checked<Options extends object>(call: string, options: Options, names: Names<Options>): Options {
  if (typeof options !== 'object' || options === null)
    throw new TypeError(`${call} takes its options as an object, not ${String(options)}`);
  const { timeoutMs = 0 } = options as { readonly timeoutMs?: unknown };
  if (typeof timeoutMs !== 'number' || !(timeoutMs >= 0))
    throw new TypeError(`timeoutMs must be a number of milliseconds, not ${timeoutMs}`);
  const unknown = Object.keys(options).find((name) => !Object.hasOwn(names, name));
  if (unknown === undefined) return options;
  const known = Object.keys(names);
  const near = nearestName(unknown, known);
  const remedy = near === null ? `it has ${known.join(', ')}` : `did you mean ${near}?`;
  throw new TypeError(`${call} has no option ${unknown}; ${remedy}`);
}
