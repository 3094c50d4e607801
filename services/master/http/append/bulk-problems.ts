/** Builds the problem responses for a bulk append whose lines are invalid, too large or too many. */
import { invalidRequest, PROBLEM_KINDS, type Problem, type RequestFault } from '#http/problem';
import type { BulkBody, BulkLines, LineFault } from './bulk-request';
import { FAULTS_EXPLAINED_MAX } from './lines';

/** The most faults or line numbers that the `detail` text of a problem lists. */
const FAULTS_IN_DETAIL_MAX = 10;

/**
 * Returns the lines of a valid bulk append, or else the problem that refuses it.
 * @param faults the faults outside the lines, such as in the query
 * @param bytesMax the size limit of a message
 */
export function orProblem(parsed: BulkBody, faults: readonly RequestFault[], bytesMax: number): BulkLines | Problem {
  if ('faults' in parsed) return badLines([...faults, ...parsed.faults]);
  if (faults.length > 0) return invalidRequest(faults);
  if ('entries' in parsed) return parsed;
  if ('tooMany' in parsed) return tooManyLines(parsed.tooMany);
  const { largeLines: lines } = parsed;
  const detail = `${describeLines(lines)}: larger than ${bytesMax} bytes in UTF-8, the message size limit`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { lines, bytesMax } };
}

export function tooManyLines(linesMax: number): Problem {
  const detail = `the body has more than ${linesMax} lines; split it into several requests`;
  return { kind: PROBLEM_KINDS.tooLarge, detail, members: { linesMax } };
}

function badLines(faults: readonly (LineFault | RequestFault)[]): Problem {
  const lines = [...new Set(faults.flatMap((fault) => ('line' in fault ? [fault.line] : [])))];
  const { detail, ...problem } = invalidRequest(faults.slice(0, FAULTS_IN_DETAIL_MAX));
  const more = faults.length - FAULTS_IN_DETAIL_MAX;
  const errors = faults.slice(0, FAULTS_EXPLAINED_MAX);
  const summary = more > 0 ? `${detail}; and ${more} more` : detail;
  return { ...problem, detail: summary, members: lines.length === 0 ? { errors } : { errors, lines } };
}

/** Lists line numbers in words, as in "line 3" or "lines 3, 5 and 9 more". */
function describeLines(lines: readonly number[]): string {
  const shown = lines.slice(0, FAULTS_IN_DETAIL_MAX).join(', ');
  const more = lines.length - FAULTS_IN_DETAIL_MAX;
  return `${lines.length === 1 ? 'line' : 'lines'} ${shown}${more > 0 ? ` and ${more} more` : ''}`;
}
