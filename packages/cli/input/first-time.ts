/**
 * Keeps the time at which an imported entry was first appended, because the log gives the entry a new `ts`.
 * The time goes into a header. An entry that is copied again keeps the header that it has.
 *
 * An append that was accepted at a limit has no room for that header, and is imported without it. Only the
 * master knows two of the limits: MAX_BODY_BYTES, and the length of the header `rlog-writer` that it adds. A
 * refusal would stop the import's writer, so a doubtful append is first sent as a *trial*: with a condition
 * that cannot hold. The master checks the limits before the condition, and stores nothing.
 */
import { RefusedError, RlogError } from '#client/errors';
import { contentBytes } from '#http/body/content-bytes';
import { contentLength, hasPosition } from '#protocol/entry';
import { HEADERS_BYTES_MAX, HEADERS_MAX, headersFault } from '#protocol/stream';
import { WRITER_HEADER, WRITER_LENGTH_MAX } from '#protocol/writer';
import type { Context } from '../command-line/command';
import { type Batches, listed } from './batches';
import { type InputEntry, type InputUnit, withoutLine } from './produce';

export const FIRST_TIME_HEADER = 'rlog-first-ts';

const LONGEST_WRITER = { [WRITER_HEADER]: 'x'.repeat(WRITER_LENGTH_MAX) };
/** Headers of at most this many characters have room for a writer, even if JSON escapes every character. */
const ROOMY_LENGTH_MAX = (HEADERS_BYTES_MAX - JSON.stringify(LONGEST_WRITER).length) / 6;

/** Returns the headers with the entry's first time, which is `ts` unless they have an earlier one. */
export function withFirstTime(headers: InputEntry['headers'], ts: string | undefined): InputEntry['headers'] {
  if (ts === undefined || headers?.[FIRST_TIME_HEADER] !== undefined) return headers;
  return { ...headers, [FIRST_TIME_HEADER]: ts };
}

/** Removes the header from the entries that the log would refuse with it. */
export class FirstTimes {
  /** The number of entries that have lost the header. */
  omitted = 0;
  /** The size of the largest atomic append that has passed a trial, by `unitBytes`. */
  private acceptedBytes = 0;
  private hasReachedLog = false;

  constructor(
    private readonly context: Context,
    /** Cancels a trial when the import ends. */
    private readonly signal: AbortSignal,
  ) {}

  async *fitted(input: Batches<InputUnit>): Batches<InputUnit> {
    for await (const batch of listed(input)) {
      const units: InputUnit[] = [];
      for (const unit of batch)
        units.push(unit.some(isCrowded) || this.mayBeTooLarge(unit) ? await this.fit(unit) : unit);
      yield units;
    }
  }

  private async fit(given: InputUnit): Promise<InputUnit> {
    let unit = this.without(given, ({ headers }) => headersFault(headers) !== null);
    if (unit.some(isCrowded) && (await this.statusOfTrial(unit)) === 400) unit = this.without(unit, isCrowded);
    if (!this.mayBeTooLarge(unit)) return unit;
    if ((await this.statusOfTrial(unit)) === 413) return this.without(unit, () => true);
    this.acceptedBytes = unitBytes(unit);
    return unit;
  }

  /** MAX_BODY_BYTES does not limit an imported append of one entry. */
  private mayBeTooLarge(unit: InputUnit): boolean {
    return unit.length > 1 && unit.some(hasFirstTime) && unitBytes(unit) > this.acceptedBytes;
  }

  private without([first, ...others]: InputUnit, lacksRoom: (entry: InputEntry) => boolean): InputUnit {
    const fitted = (entry: InputEntry): InputEntry => {
      if (!hasFirstTime(entry) || !lacksRoom(entry)) return entry;
      this.omitted += 1;
      const { [FIRST_TIME_HEADER]: _, ...headers } = entry.headers ?? {};
      return { ...entry, headers: Object.keys(headers).length === 0 ? undefined : headers };
    };
    return [fitted(first), ...others.map(fitted)];
  }

  /** Returns the status of the answer to a trial. A refusal for another cause recurs with the real append. */
  private async statusOfTrial(unit: InputUnit): Promise<number> {
    const { log, urls, connect, bulkRetryMs } = this.context;
    const { signal } = this;
    // A wrong address should fail within the short retry time.
    if (!this.hasReachedLog) await log.call('GET', '/livez', undefined, { signal });
    this.hasReachedLog = true;
    const writer = connect(urls, bulkRetryMs).writer({ importing: true });
    try {
      await writer.appendMany(unit.map(withoutLine), { w: 1, expectedSeq: Number.MAX_SAFE_INTEGER, signal });
      // The log already has these entries.
      return 200;
    } catch (error) {
      if (error instanceof RefusedError && error.status < 500) return error.status;
      throw error instanceof RlogError ? error.withStored(false, []) : error;
    }
  }
}

function hasFirstTime({ headers }: InputEntry): boolean {
  return headers?.[FIRST_TIME_HEADER] !== undefined;
}

/** Returns whether the entry has the header, and may exceed a limit on headers once it has a writer too. */
function isCrowded(entry: InputEntry): boolean {
  if (!hasFirstTime(entry)) return false;
  const { headers = {} } = entry;
  const isRoomy =
    Object.keys(headers).length < HEADERS_MAX && contentLength({ headers, message: '' }) <= ROOMY_LENGTH_MAX;
  return !isRoomy && headersFault({ ...headers, ...LONGEST_WRITER }) !== null;
}

/** Returns the bytes of an atomic append that count against MAX_BODY_BYTES in an import. */
function unitBytes(unit: InputUnit): number {
  const exempt = unit.findLast(hasPosition);
  return unit.reduce((bytes, entry) => (entry === exempt ? bytes : bytes + contentBytes(entry)), 0);
}
