/** Decides the exit code of a failed command and the line that explains it. docs/cli.md lists them. */
import { RefusedError, type RlogError, TimeoutError, UnreachableError } from '#client/errors';
import { inOneLine } from './output';

export const EXIT = {
  done: 0,
  /** Also: not found, not so in time, the nodes differ. */
  refused: 1,
  usage: 2,
  /** An append that may be stored, or is, without the write concern that was asked for. */
  unknown: 3,
  /** Nothing is stored. */
  unreachable: 4,
} as const;

const READ_THE_REST = 'To read the rest, use --from-version oldest as the only start, without --reverse.';
const GIVE_A_TOKEN = 'add --token or --token-file, or set RLOG_TOKEN unless you use --context';

/** Arguments that are wrong together. */
export class WrongUse extends Error {}

/** Whether a node has refused the token, or what it was to do. That says nothing about the log. */
export function isDenial(error: unknown): error is RefusedError {
  return error instanceof RefusedError && (error.status === 401 || error.status === 403);
}

/** The exit code for an error of the client. */
export function exitCodeOf(error: RlogError): number {
  if (error.stored !== false) return EXIT.unknown;
  const isSilent = error instanceof UnreachableError || (error instanceof TimeoutError && error.problem === null);
  return isSilent ? EXIT.unreachable : EXIT.refused;
}

/**
 * Says what went wrong so that a person at the command line can fix it. A node's own text speaks of headers.
 */
export function messageOf(error: RlogError): string {
  if (!(error instanceof RefusedError)) return error.message;
  const { firstVersion } = error.problem;
  if (error.kind === 'trimmed' && typeof firstVersion === 'number')
    return `The stream was trimmed below version ${firstVersion} (410). ${READ_THE_REST}`;
  if (error.kind !== 'unauthorized') return error.message;
  if (error.problem.detail?.startsWith('the token was refused'))
    return `The token was refused (${error.status}): it is wrong, or has been revoked or rotated`;
  return `${error.problem.title}: ${GIVE_A_TOKEN} (${error.status})`;
}

/** The error in one line: as a sentence or as JSON. @param more members of the JSON */
export function lineOf(error: RlogError, isJson: boolean, more: Readonly<Record<string, unknown>> = {}): string {
  const problem = error instanceof RefusedError || error instanceof TimeoutError ? error.problem : null;
  if (isJson) return JSON.stringify({ ...problem, ...more, error: messageOf(error), stored: error.stored });
  return `rlog: ${inOneLine(messageOf(error).replace(/\s*\n\s*/g, ' '))}`;
}
