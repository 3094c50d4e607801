/**
 * Finds the entries that a consumer has *skipped*: entries of a former input (declaration.ts), which it has
 * passed while its input was narrower. Such an entry is committed input that no handler has got.
 */
import type { Entry } from '../answers';
import { isRefusal } from '../errors';
import type { StreamLog } from '../streams/stream-log';
import type { FormerInput } from './declaration';
import { covers, type Input, overlapOf } from './input';
import { isInputTrimmed } from './steps';

/** The entries of an input after the seq `after`, and up to the seq `to`. */
interface Passed {
  readonly input: Input;
  readonly after: number;
  readonly to: number;
  /** A resume token that the log must hold. */
  readonly holds?: string | undefined;
}

/** Yields the entries of a range. If some of them may have been trimmed, it yields `'trimmed'` and ends. */
export async function* passedEntries(
  log: StreamLog,
  range: Passed,
  signal: AbortSignal,
): AsyncGenerator<Entry | 'trimmed', void> {
  const { input, to, holds } = range;
  for (let { after } = range; after < to;) {
    try {
      const read = log.range({ ...input, positions: false, from: after + 1, linearizable: true, signal }, holds);
      for await (const batch of read.batches())
        for (const entry of batch) {
          if (entry.seq > to) return;
          after = entry.seq;
          yield entry;
        }
      return;
    } catch (error) {
      if (!isRefusal(error, 'trimmed')) throw error;
      if (isInputTrimmed(error, input, after)) return yield 'trimmed';
      // Only positions and fences were trimmed.
      after = Number(error.problem.first) - 1;
    }
  }
}

interface Search {
  /** The input of the instance that wants to start. */
  readonly input: Input;
  /** The stored input and position. */
  readonly current: FormerInput;
  readonly former: readonly FormerInput[];
  /** The entries up to this seq need no search. */
  readonly after: number;
}

export interface Skip {
  /** The position at which the consumer began to skip. */
  readonly since: number;
  /** The seq of a skipped entry, or null if a trim hides whether there was one. */
  readonly seq: number | null;
}

/**
 * Returns the earliest skip that concerns `input`, or null if the consumer has skipped none of its entries.
 */
export async function firstSkip(log: StreamLog, search: Search, signal: AbortSignal): Promise<Skip | null> {
  const { input, current, former } = search;
  const has = (selection: Input, { stream, type }: Entry): boolean =>
    covers(selection, { stream, types: type === undefined ? undefined : [type] });
  const isProcessed = (entry: Entry): boolean =>
    [current, ...former].some((each) => entry.seq <= each.position && has(each.input, entry));
  for (const { input: left, position: since } of former.toSorted((a, b) => a.position - b.position)) {
    const wanted = overlapOf(input, left);
    if (wanted === null || covers(current.input, wanted)) continue;
    // The consumer has read these entries for longer under another former input, whose search covers them.
    if (former.some((each) => each.position > since && covers(each.input, wanted))) continue;
    // If only types were left out, the node filters out the others, which may be nearly all entries.
    const hasAllStreams = covers({ ...current.input, types: undefined }, wanted);
    const types = wanted.types?.filter((type) => !(hasAllStreams && current.input.types?.includes(type)));
    const range = { input: { ...input, types }, after: Math.max(since, search.after), to: current.position };
    for await (const entry of passedEntries(log, range, signal)) {
      if (entry === 'trimmed') return { since, seq: null };
      if (has(left, entry) && !isProcessed(entry)) return { since, seq: entry.seq };
    }
  }
  return null;
}
