/**
 * Defines the options that choose the consistency of a read, and turns them into the client's options.
 *
 * A read is linearizable by default, which needs a master with a quorum. `--allow-stale` reads the committed
 * entries of any node, and `--uncommitted` reads all that the node holds.
 */
import type { ReadOptions } from '#client/read/read';
import { flag } from '#process/cli/program';
import { requireMaster } from '../cluster/await-master';
import { isSecondaryAt } from '../cluster/nodes';
import { WrongUse } from '../io/outcome';
import { notify } from '../io/output';
import type { Context } from './command';

/** The options for a list of streams or consumers, which always describes committed entries. */
export const COMMITTED_READ_OPTIONS = {
  '--linearizable': flag('include every acknowledged append; needs a master with a quorum (default)'),
  '--allow-stale': flag('read any node, without a master; committed entries may be missing'),
};

export const READ_OPTIONS = {
  ...COMMITTED_READ_OPTIONS,
  '--committed': flag('only committed entries, which survive any failover (default)'),
  '--uncommitted': flag('read all that a node holds, without a master; a failover can discard some of it'),
};

type ReadValues = { readonly [Name in keyof typeof READ_OPTIONS]?: boolean };

/** The client's options for a consistency. The object is empty for a linearizable read. */
export type ReadMode = Pick<ReadOptions, 'linearizable' | 'committed'>;

export const STALE: ReadMode = { linearizable: false };
export const UNCOMMITTED: ReadMode = { committed: false };

const CONFLICTS = [
  ['--linearizable', '--allow-stale'],
  ['--linearizable', '--uncommitted'],
  ['--committed', '--uncommitted'],
] as const;

/** @throws WrongUse */
export function modeIn(values: ReadValues): ReadMode {
  const conflict = CONFLICTS.find((names) => names.every((name) => values[name]));
  if (conflict !== undefined) throw new WrongUse(`${conflict.join(' and ')} are mutually exclusive`);
  if (values['--uncommitted']) return UNCOMMITTED;
  return values['--allow-stale'] ? STALE : {};
}

export function isLinearizable({ linearizable = true, committed = true }: ReadMode): boolean {
  return linearizable && committed;
}

/**
 * Returns the mode that the options choose, as soon as the log can serve it. A user who names only a
 * secondary may mean to look at that node, and is told that the result does not show its lag.
 * @throws WrongUse, RlogError
 */
export async function readyMode(values: ReadValues, context: Context): Promise<ReadMode> {
  const mode = modeIn(values);
  if (!isLinearizable(mode)) return mode;
  const flags = `--allow-stale${'--uncommitted' in values ? ', or --uncommitted for all that it holds' : ''}`;
  await requireMaster(`to read a running node without a master, add ${flags}`, context);
  const [url = '', ...others] = context.urls;
  if (others.length === 0 && (await isSecondaryAt(url, context)))
    notify(context, `the master confirms this read, because ${url} is a secondary; to see its lag, add ${flags}`);
  return mode;
}

/** Returns the words that qualify a negative result, such as an absent entry, if the mode cannot prove it. */
export function doubtOf(mode: ReadMode): string {
  if (isLinearizable(mode)) return '';
  return mode.committed === false
    ? ' at the node that answered, which may be behind'
    : ' among the entries that the node knows to be committed; it may be behind';
}
