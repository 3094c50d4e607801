/** Defines *checks*: the lines of a bulk append that test a stream's version and write nothing. */
import type { NewEntry } from './pending-append';

/**
 * A line of a bulk append that writes nothing. The other lines are appended only if `stream` has the
 * `expectedVersion`.
 */
export interface CheckLine {
  readonly stream: string;
  /**
   * The version that `stream` must have, counting the earlier lines of this append. 0 means never written.
   */
  readonly expectedVersion: number;
  readonly check: true;
}

/** A line of a bulk append: an entry or a check. */
export type BulkLine = NewEntry | CheckLine;

/**
 * Returns whether the line is meant as a check. An invalid check counts too, so that the master refuses it
 * and names the cause.
 */
export function isCheck(line: BulkLine): line is CheckLine {
  return (line as Partial<CheckLine>).check !== undefined;
}
