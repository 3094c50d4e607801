/**
 * Turns the error of a failed command into an exit code and a line that explains the failure. docs/cli.md
 * lists the exit codes.
 */
import { RefusedError, type RlogError, TimeoutError, UnreachableError } from '#client/errors';
import { withoutAdvice } from '#client/read/consistency';
import { showInvisible } from '#protocol/names';
import { inOneLine } from './output';

export const EXIT = {
  done: 0,
  /** The request was refused, something was not found, a wait timed out, or a check found a failure. */
  refused: 1,
  usage: 2,
  /**
   * The outcome is unknown or incomplete. For example, an append may be stored, or is stored without the
   * requested write concern.
   */
  unknown: 3,
  /** No node was reached, and nothing was stored. */
  unreachable: 4,
  /** An erasure is committed, but some members have not finished it in time. */
  unfinished: 5,
} as const;

const READ_THE_REST = 'To read the rest, use --from-version oldest as the only start, without --reverse.';
const READ_A_NODE = 'rlog list --help explains --allow-stale and --uncommitted, which need no master';
const GIVE_A_TOKEN = 'add --token or --token-file, or set RLOG_TOKEN unless you use --context';

/**
 * A usage error that a command finds after its options are parsed, such as two options that exclude each
 * other.
 */
export class WrongUse extends Error {}

/**
 * Returns whether a node has refused the token (401), or the token lacks the right for the request (403).
 * Such an error says nothing about the state of the log.
 */
export function isDenial(error: unknown): error is RefusedError {
  return error instanceof RefusedError && (error.status === 401 || error.status === 403);
}

/** Returns the exit code for an error of the client. */
export function exitCodeOf(error: RlogError): number {
  // `stored` is true, false or 'unknown'.
  if (error.stored !== false) return EXIT.unknown;
  // A timeout has no `problem` if no response came.
  const isSilent = error instanceof UnreachableError || (error instanceof TimeoutError && error.problem === null);
  return isSilent ? EXIT.unreachable : EXIT.refused;
}

/**
 * Returns the error's message for a user of the command line. Where the node's own text is written for HTTP
 * callers, it is replaced by a text that names the options of `rlog`.
 */
export function messageOf(error: RlogError): string {
  if (error.unconfirmed) return `${withoutAdvice(error)}; ${READ_A_NODE}`;
  if (!(error instanceof RefusedError)) return error.message;
  const { firstVersion } = error.problem;
  if (error.kind === 'trimmed' && typeof firstVersion === 'number')
    return `The stream was trimmed below version ${firstVersion} (410). ${READ_THE_REST}`;
  if (error.kind !== 'unauthorized') return error.message;
  if (error.problem.detail?.startsWith('the token was refused'))
    return `The token was refused (${error.status}): it is wrong, or has been revoked or rotated`;
  return `${error.problem.title}: ${GIVE_A_TOKEN} (${error.status})`;
}

/**
 * Formats the error as one line, either as a sentence or as JSON.
 * @param more additional members of the JSON object
 */
export function lineOf(error: RlogError, isJson: boolean, more: Readonly<Record<string, unknown>> = {}): string {
  const problem = error instanceof RefusedError || error instanceof TimeoutError ? error.problem : null;
  const message = messageOf(error);
  if (isJson) return JSON.stringify({ ...problem, ...more, error: showInvisible(message), stored: error.stored });
  return `rlog: ${inOneLine(message.replace(/\s*\n\s*/g, ' '))}`;
}
