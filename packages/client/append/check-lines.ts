/** Defines the lines of a bulk append that guard it and write nothing. */
import { isRefusal, RefusedError } from '../errors';
import type { NewEntry } from './pending-append';

/** The unit is appended only if `stream` has this version, counting earlier lines; 0: never written. */
export interface CheckLine {
  readonly stream: string;
  readonly expectedVersion: number;
  readonly check: true;
}

export type BulkLine = NewEntry | CheckLine;

/** Also true of an invalid check, which the master refuses with the cause. */
export function isCheck(line: BulkLine): line is CheckLine {
  return (line as Partial<CheckLine>).check !== undefined;
}

/** Whether a master refused these lines because its release has no checks: it takes them for invalid entries. */
export function lacksChecks(error: unknown, lines: readonly BulkLine[]): error is RefusedError {
  if (!isRefusal(error, 'invalid-request') || !Array.isArray(error.problem.errors)) return false;
  return error.problem.errors.some((fault) => {
    const line = Number(/^line (\d+): check$/.exec(String(Object(fault).path))?.[1]);
    return (lines[line - 1] as Partial<CheckLine> | undefined)?.check === true;
  });
}

export const WITHOUT_CHECKS = 'the master runs a release without check lines; upgrade every node';

/** The same refusal, with its cause and the remedy. */
export function withUpgradeAdvice({ problem, stored, ids }: RefusedError): RefusedError {
  return new RefusedError({ ...problem, detail: WITHOUT_CHECKS }).withStored(stored, ids);
}
