/**
 * Makes a read wait for what its query requires:
 *
 * - `linearizable`: a majority has confirmed the master, and its head at that time is committed here
 *   (confirmation.ts).
 * - `minSeq`: the entry with that seq is visible here.
 * - `holds`: the log has the very entries that the client names, by their receipts or resume tokens.
 *
 * A new master can truncate entries during any `await`. A `Pin` (`isStillHeld`, `isIntact`) is a function
 * that returns false once that has happened to the entries that it watches. The request then starts again.
 */
import type { Context } from 'koa';
import type { ClientLimits } from '#process/node-settings';
import { logIdOf } from '#protocol/identity';
import { PROBLEM_KINDS, ProblemError } from '../problem';
import { type ConfirmationParts, withConsistency } from './confirmation';
import type { Slices } from './filters/slices';
import { setStaleness } from './headers';
import type { Pin } from './history-check';
import type { LogReader, ReaderPosition } from './log-reader';
import type { ReadingQuery } from './query';
import { type EntryTails, foreignLog } from './tail';
import { waitUntilShown } from './wait';

export interface Reading extends ClientLimits, ConfirmationParts {
  readonly role?: 'master' | 'secondary';
  readonly tails: EntryTails;
  readonly slices: Slices;
}

/**
 * Waits until the entries that the query requires are visible, and returns the state of the log (head, commit
 * and so on) at that moment. The wait starts again if a required entry has been truncated meanwhile. Throws a
 * `ProblemError`.
 */
export async function positionOnceShown(
  ctx: Context,
  asked: ReadingQuery,
  route: 'query' | 'at-master',
  reading: Reading,
): Promise<ReaderPosition> {
  checkLog(asked.log, reading.reader);
  const query = await withConsistency(ctx, asked, route, reading);
  const isStillHeld = await waitForRequired(ctx, query, reading);
  return isStillHeld() ? positionFor(ctx, query, reading.reader) : positionOnceShown(ctx, asked, route, reading);
}

/**
 * Returns the state of the log to read, and sets `Rlog-Stale` if needed. Throws a `ProblemError` if this node
 * does not hold the requested log.
 */
export function positionFor(ctx: Context, { log }: ReadingQuery, reader: LogReader): ReaderPosition {
  checkLog(log, reader);
  setStaleness(ctx, reader);
  return reader.position();
}

/**
 * Waits for `minSeq` and `holds`, if the query has them. Resolves with a function that tells whether the log
 * still has the entries in `holds`. Throws a `ProblemError`.
 */
export async function waitForRequired(ctx: Context, query: ReadingQuery, reading: Reading): Promise<Pin> {
  const { minSeq, holds, committed } = query;
  // The head that a linearizable read has confirmed is usually committed by now.
  const isShown = minSeq === 0 || (committed && minSeq <= reading.reader.position().commit);
  if (isShown && holds.length === 0) return () => true;
  return waitUntilShown(ctx, query, reading);
}

/**
 * Throws a `ProblemError` unless this node holds the log that `asked` names by id or identity. Null names the
 * log of this node's master.
 */
export function checkLog(asked: string | null, reader: LogReader): void {
  if (asked === null) {
    const foreign = reader.foreign();
    if (foreign !== null) throw new ProblemError(foreignLog(foreign));
    return;
  }
  const { log } = reader.position();
  if (log !== null && (asked === log || asked === logIdOf(log))) return;
  const detail = `the log ${asked} is not here: this node holds ${log === null ? 'none yet' : log}`;
  throw new ProblemError({ kind: PROBLEM_KINDS.notFound, detail, members: { log } });
}
