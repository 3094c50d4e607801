/**
 * Turns the output of an update's `decide` into the lines of an atomic append, which succeeds only if the
 * streams that were read are unchanged. The first line for each such stream gets an `expectedVersion`, and a
 * stream without a line gets a check.
 */
import type { Entry } from '../answers';
import { randomName } from '../append/appender';
import { copyOf, membersFault } from '../append/arguments';
import { type BulkLine, isCheck } from '../append/check-lines';
import type { NewEntry } from '../append/pending-append';

export interface Decision {
  /**
   * The lines that `decide` returned, followed by the added checks. The list is empty if there is no entry.
   */
  readonly lines: readonly BulkLine[];
  /** The lines that are not checks. Each has its `id` and `stream`. */
  readonly entries: readonly NewEntry[];
  /** Whether the append tests the version of every stream that was read. */
  readonly isChecked: boolean;
}

/**
 * The header that marks an update's entry if the update writes to none of the streams that it has read. Its
 * value is the first of those streams, so that a repetition of the update can recognise the entry.
 */
const UPDATE_OF = 'update-of';

/**
 * Returns whether an entry that has an update's id was written by an update of these streams, and not by an
 * unrelated append with the same id.
 */
export function isUpdateOf({ stream = '', headers }: Entry, streams: readonly string[]): boolean {
  return streams.includes(stream) || streams.includes(headers?.[UPDATE_OF] ?? '');
}

interface DecisionParams {
  /**
   * The update's id. It goes to the first entry in a stream that was read, or else to the first entry. An
   * attempt may be stored although its response is lost. If the id is in a stream that was read, the update's
   * next read can find it.
   */
  readonly id: string;
  /** Whether the caller has chosen the id, so that a later call may repeat it. */
  readonly isIdGiven: boolean;
  /** The version of each stream that was read. */
  readonly versions: ReadonlyMap<string, number>;
  /** If true, no check is added for a stream that was read and has no line. */
  readonly allowUnchecked: boolean;
}

/**
 * @throws TypeError if a line lacks its stream, has an id, or contradicts the version that was read, or if
 * all lines are checks
 */
export function decisionOf(
  output: readonly BulkLine[],
  { id, isIdGiven, versions, allowUnchecked }: DecisionParams,
): Decision {
  const unchecked = new Map(versions);
  const [onlyStream] = versions.size === 1 ? versions.keys() : [];
  const lines = output.map(copyOf).map((line): BulkLine => {
    const stream = line.stream ?? onlyStream;
    if (stream === undefined) throw new TypeError('in an update of several streams, each entry must name its stream');
    if ('id' in line && line.id !== undefined)
      throw new TypeError('give the id to update, not to an entry that decide returns');
    const version = unchecked.get(stream);
    if (version === undefined) return { ...line, stream };
    if ((line.expectedVersion ?? version) !== version)
      throw new TypeError(`update sets the expectedVersion of "${stream}"; leave it out`);
    unchecked.delete(stream);
    return { ...line, stream, expectedVersion: version };
  });
  const entries = lines.filter((line): line is NewEntry => !isCheck(line));
  if (entries.length === 0 && lines.length > 0) throw new TypeError('decide returned only checks, which guard nothing');
  if (entries.length === 0) return { lines: [], entries, isChecked: false };
  const firstInReadStream = entries.find(({ stream = '' }) => versions.has(stream));
  const idEntry = firstInReadStream ?? (entries[0] as NewEntry);
  const { headers } = idEntry;
  // Invalid headers are left as they are, so that the append still rejects them.
  if (firstInReadStream === undefined && isIdGiven && membersFault({ headers }) === null)
    Object.assign(idEntry, { headers: { ...headers, [UPDATE_OF]: [...versions.keys()][0] } });
  const idPrefix = entries.length > 1 ? `u_${randomName()}` : '';
  for (const [at, entry] of entries.entries())
    Object.assign(entry, { id: entry === idEntry ? id : `${idPrefix}_${at}` });
  if (allowUnchecked) return { lines, entries, isChecked: unchecked.size === 0 };
  for (const [stream, expectedVersion] of unchecked) lines.push({ stream, expectedVersion, check: true });
  return { lines, entries, isChecked: true };
}
