/** Defines *checks*: the lines of a bulk append that test a stream's version and write nothing. */
import { isRefusal, RefusedError } from '../errors';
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

/**
 * Returns whether a master has refused these lines because its release does not support checks. Such a master
 * reports a check as an invalid entry.
 */
export function lacksChecks(error: unknown, lines: readonly BulkLine[]): error is RefusedError {
  if (!isRefusal(error, 'invalid-request') || !Array.isArray(error.problem.errors)) return false;
  return error.problem.errors.some((fault) => {
    const line = Number(/^line (\d+): check$/.exec(String(Object(fault).path))?.[1]);
    return (lines[line - 1] as Partial<CheckLine> | undefined)?.check === true;
  });
}

export const WITHOUT_CHECKS = 'the master runs a release without check lines; upgrade every node';

/** Returns a copy of the refusal whose detail says that the master lacks checks and needs an upgrade. */
export function withUpgradeAdvice({ problem, stored, ids }: RefusedError): RefusedError {
  return new RefusedError({ ...problem, detail: WITHOUT_CHECKS }).withStored(stored, ids);
}
