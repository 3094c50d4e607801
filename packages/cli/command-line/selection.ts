/**
 * Defines the options that select the entries of `rlog list`, `rlog tail` and `rlog export`, and finds the
 * seq at which `rlog tail` begins.
 */
import type { RlogClient } from '#client/client';
import { isRefusal } from '#client/errors';
import { isFiltering } from '#client/read/filter';
import { flag, selector } from '#process/cli/program';
import { WrongUse } from '../io/outcome';
import { notify } from '../io/output';
import { given, type Local, numberField } from './command';
import { FILTER_OPTIONS, type Filter, type FilterValues, FROM_VERSION, filterIn, HEADER_FILTER } from './entry-options';
import type { ReadMode } from './read-mode';
import { timeField } from './time-option';

export const SELECTION_OPTIONS = {
  '--from': selector('SEQ', 'start at this entry', numberField(1)),
  '--from-version': FROM_VERSION,
  '--from-time': selector('TIME', 'start at this time (ISO 8601 with a zone), or an age such as 2h', timeField),
  ...FILTER_OPTIONS,
  '--header': HEADER_FILTER,
  '--positions': flag('include the positions and fences of consumers (default, except with --prefix)'),
  '--no-positions': flag('omit the positions and fences of consumers'),
};

interface SelectionValues extends FilterValues {
  readonly '--from': number | null;
  readonly '--from-version': number | 'oldest' | null;
  readonly '--from-time': Date | null;
  readonly '--header': Record<string, string> | null;
  readonly '--positions': boolean;
  readonly '--no-positions': boolean;
}

export interface Selection extends Filter, ReadMode {
  readonly headers?: Record<string, string>;
  readonly from?: number | undefined;
  readonly fromVersion?: number | 'oldest';
  readonly fromTime?: Date;
  readonly positions?: boolean;
}

/**
 * Returns the start that `--from` or `--from-version` gives.
 * @throws WrongUse
 */
function startIn(
  values: Pick<SelectionValues, '--from' | '--from-version' | '--stream'>,
): Pick<Selection, 'from' | 'fromVersion'> {
  const { '--from': from, '--from-version': fromVersion, '--stream': stream } = values;
  if (fromVersion !== null && stream === null) throw new WrongUse('--from-version needs --stream');
  if (fromVersion !== null && from !== null) throw new WrongUse('--from and --from-version are mutually exclusive');
  return given({ from, fromVersion });
}

/**
 * Returns the read options for the given values, without a mode.
 * @throws WrongUse
 */
export function selectionIn(values: SelectionValues): Selection {
  const { '--from-time': fromTime } = values;
  const otherStart = (['--from', '--from-version'] as const).find((name) => values[name] !== null);
  if (fromTime !== null && otherStart !== undefined)
    throw new WrongUse(`${otherStart} and --from-time are mutually exclusive`);
  if (values['--positions'] && values['--no-positions'])
    throw new WrongUse('--positions and --no-positions are mutually exclusive');
  return {
    ...filterIn(values),
    ...given({ headers: values['--header'], fromTime }),
    ...startIn(values),
    ...(values['--no-positions'] && { positions: false }),
    ...(values['--positions'] && { positions: true }),
  };
}

/** Tells the user if a filter has searched a log whose first entries were trimmed. */
export async function warnOfUnsearched(selection: Selection, log: RlogClient, context: Local): Promise<void> {
  const { stream, from, fromTime } = selection;
  if ((stream ?? from ?? fromTime) !== undefined || !isFiltering({ ...selection, positions: true })) return;
  const { first = 1 } = await log.health();
  if (first > 1) notify(context, `the entries before ${first} were trimmed, and not searched`);
}

/**
 * Returns the seq at which the last `count` selected entries begin. If fewer are retained, a read from that
 * seq yields all of them. The result is undefined if a filter matches no entry yet.
 */
export async function startOfLast(count: number, selection: Selection, log: RlogClient): Promise<number | undefined> {
  if (count > 0 && isFiltering(selection)) return startOfLastMatches(count, selection, log);
  const { stream, linearizable, committed } = selection;
  const mode = { linearizable, committed };
  if (stream !== undefined) return startOfLastIn(stream, count, mode, log);
  const { first = 1, head } = await log.health();
  // A grant that permits the filter may not permit a read of the newest entry.
  if (isFiltering(selection)) return head + 1;
  // `head` counts uncommitted entries, and may be that of a lagging node.
  for await (const { seq } of log.read({ ...mode, order: 'desc', limit: 1 })) return Math.max(first, seq - count + 1);
  return first;
}

async function startOfLastIn(stream: string, count: number, mode: ReadMode, log: RlogClient): Promise<number> {
  const { seq, version, firstVersion } = await log.streamInfo(stream, mode);
  const limit = Math.min(count, version - firstVersion + 1);
  let start = seq + 1;
  if (limit === 0) return start;
  for await (const entry of log.read({ stream, from: seq, limit, order: 'desc', ...mode })) start = entry.seq;
  return start;
}

async function startOfLastMatches(limit: number, selection: Selection, log: RlogClient): Promise<number | undefined> {
  let start: number | undefined;
  try {
    for await (const entry of log.read({ ...selection, limit, order: 'desc' })) start = entry.seq;
    return start;
  } catch (error) {
    // Fewer than `limit` matches are retained.
    if (isRefusal(error, 'trimmed')) return Number(error.problem.first);
    throw error;
  }
}
