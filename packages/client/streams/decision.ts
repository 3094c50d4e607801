/** Turns what `decide` returned into a unit that is appended only if the streams are unchanged. */
import type { Entry } from '../answers';
import { randomName } from '../append/appender';
import { copyOf, membersFault } from '../append/arguments';
import { type BulkLine, isCheck } from '../append/check-lines';
import type { NewEntry } from '../append/pending-append';

export interface Decision {
  /** The entries, then the checks. Empty if there is no entry. */
  readonly lines: readonly BulkLine[];
  /** Each has its id and stream. */
  readonly entries: readonly NewEntry[];
  /** The append proves the version of every stream that was read. */
  readonly isChecked: boolean;
}

/** Names a stream that was read, on an entry that carries an update's id outside those streams. */
const UPDATE_OF = 'update-of';

/** Whether an entry with the id of an update of these streams is that update's, and no other append's. */
export function isUpdateOf({ stream = '', headers }: Entry, streams: readonly string[]): boolean {
  return streams.includes(stream) || streams.includes(headers?.[UPDATE_OF] ?? '');
}

interface DecisionParams {
  /** Of the update. The first entry of a stream that was read carries it, or else the first entry. */
  readonly id: string;
  readonly isIdGiven: boolean;
  /** Of the streams that were read. */
  readonly versions: ReadonlyMap<string, number>;
  readonly allowUnchecked: boolean;
}

/** @throws TypeError */
export function decisionOf(
  output: readonly BulkLine[],
  { id, isIdGiven, versions, allowUnchecked }: DecisionParams,
): Decision {
  const unchecked = new Map(versions);
  const [only] = versions.size === 1 ? versions.keys() : [];
  const lines = output.map(copyOf).map((line): BulkLine => {
    const stream = line.stream ?? only;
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
  const inside = entries.find(({ stream = '' }) => versions.has(stream));
  const carrier = inside ?? (entries[0] as NewEntry);
  const { headers } = carrier;
  if (inside === undefined && isIdGiven && membersFault({ headers }) === null)
    Object.assign(carrier, { headers: { ...headers, [UPDATE_OF]: [...versions.keys()][0] } });
  const prefix = entries.length > 1 ? `u_${randomName()}` : '';
  for (const [at, entry] of entries.entries()) Object.assign(entry, { id: entry === carrier ? id : `${prefix}_${at}` });
  if (allowUnchecked) return { lines, entries, isChecked: unchecked.size === 0 };
  for (const [stream, expectedVersion] of unchecked) lines.push({ stream, expectedVersion, check: true });
  return { lines, entries, isChecked: true };
}
