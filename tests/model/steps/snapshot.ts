/**
 * How a node takes the log of another one that may have dropped its beginning: by records where the
 * logs agree up to the other's base or further, and by a snapshot and records where they do not.
 */
import type { Rules } from '../rules';
import type { Folder } from '../state';

/** Up to where the node keeps its own log; null: it says that its log differs, and takes nothing. */
export function takenFrom(rules: Rules, own: Folder, source: Folder): number | null {
  const common = rules.common(own, source);
  const isUnchecked = rules.installsUnchecked && common < source.base;
  return isUnchecked ? common : rules.truncateTo(own, common);
}

/** The folder once it holds the first `length` records of the source, which are not below its base. */
export function fill(
  rules: Rules,
  taking: { readonly own: Folder; readonly source: Folder; readonly common: number; readonly length: number },
): Pick<Folder, 'log' | 'base'> {
  const { own, source, common, length } = taking;
  if (common >= source.base || length < source.base) return { log: source.log.prefix(length), base: own.base };
  const installed = rules.install(own, source);
  return length > source.base && installed.log.length === source.base
    ? { ...installed, log: source.log.prefix(length) }
    : installed;
}
