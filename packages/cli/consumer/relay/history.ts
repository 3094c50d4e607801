/**
 * Finds out from the log whether a relay has ever *passed* an entry: it has published the entry, and then
 * stored a position at or after it.
 *
 * The current position does not show that. It also moves over entries that are not input, and by `--from`,
 * `--start-at` or a rewind. So this file reads the position entries in the relay's own stream. An active
 * instance first stores the position at which it starts, and then its progress. These entries form a *turn*,
 * and share the beginning of their ids. The relay has passed an entry if one turn has moved over its input.
 */
import type { Entry } from '#client/answers';
import type { RlogClient } from '#client/client';
import { INSTANCE_ID_PREFIX } from '#client/consume/checkpoint';
import { inputOfMessage, isInput } from '#client/consume/input';
import { isRefusal } from '#client/errors';

/**
 * `unknown` means that the log shows no passed entry, but that entries which could show one are trimmed or
 * may not be read with this token.
 */
export type History = 'passed' | 'never' | 'unknown';

/** The result of a search for the input that `message` describes. */
interface NextInput {
  readonly message: string;
  /** The position after which the search began. */
  readonly after: number;
  /** The seq of the first input entry that was found, or infinity if there is none. */
  readonly seq: number;
  /** False if input before `seq` may have been trimmed, or may not be read. */
  readonly isCertain: boolean;
}

/** Reads the relay's stream from its oldest retained entry, until a turn has passed an entry. */
export async function historyOf(log: RlogClient, stream: string, signal: AbortSignal): Promise<History> {
  let isCertain = true;
  let turn: string | null = null;
  let next: NextInput | null = null;
  for await (const entry of log.read({ stream, fromVersion: 'oldest', signal })) {
    const { id, position, message, version } = entry;
    const followsTrim = turn === null && version !== 1;
    if (followsTrim) isCertain = false;
    if (position === undefined || !id.startsWith(INSTANCE_ID_PREFIX)) continue;
    if (next === null || turnOf(entry) !== turn) {
      // If the turn's first entry is trimmed, the turn has started before every retained entry.
      const after = followsTrim && !id.endsWith('_1') ? 0 : position;
      // Each outage begins a turn. Reusing the last result keeps those turns from searching the same entries.
      const isKnown: boolean = next !== null && next.message === message && next.after <= after && after < next.seq;
      if (next === null || !isKnown) next = await nextInputOf(log, { message, after }, signal);
      isCertain &&= next.isCertain;
      turn = turnOf(entry);
    }
    if (position >= next.seq) return 'passed';
  }
  return isCertain ? 'never' : 'unknown';
}

/** The id of a position entry is the turn's prefix, followed by the number of the write, from 1. */
function turnOf({ id }: Entry): string {
  return id.slice(0, id.lastIndexOf('_'));
}

async function nextInputOf(
  log: RlogClient,
  search: Pick<NextInput, 'message' | 'after'>,
  signal: AbortSignal,
): Promise<NextInput> {
  const none = { ...search, seq: Number.POSITIVE_INFINITY };
  try {
    for await (const entry of log.read({ ...inputOfMessage(search.message), from: search.after + 1, signal }))
      if (isInput(entry)) return { ...search, seq: entry.seq, isCertain: true };
    return { ...none, isCertain: true };
  } catch (error) {
    if (isRefusal(error, 'not-permitted')) return { ...none, isCertain: false };
    if (!isRefusal(error, 'trimmed')) throw error;
    const retained = await nextInputOf(log, { ...search, after: Number(error.problem.first) - 1 }, signal);
    return { ...retained, ...search, isCertain: false };
  }
}
