/**
 * The reason for a failed launch:
 *
 * - `unreachable`: AMQP_URL is set, and no usable broker answers there.
 * - `no-way`: none of the ways to provide a broker (provide.ts) works on this machine.
 * - `start-failed`: the launcher's own broker did not become ready.
 * - `port-taken`: another process listens on a port of that broker.
 * - `refused`: an option, port or folder is unusable, or a node cannot run. This is the default.
 */
type LaunchErrorCode = 'unreachable' | 'no-way' | 'start-failed' | 'port-taken' | 'refused';

/**
 * A failure to start that the user can fix. The message says how, and is shown without a stack. An aborted
 * start throws the reason of the caller's AbortSignal instead.
 */
export class LaunchError extends Error {
  readonly code: LaunchErrorCode;
  /** The exit code of the process. The default is EX_UNAVAILABLE of sysexits.h. */
  readonly exitCode: number;

  constructor(message: string, options: ErrorOptions & { code?: LaunchErrorCode; exitCode?: number } = {}) {
    super(message, options);
    this.code = options.code ?? 'refused';
    this.exitCode = options.exitCode ?? 69;
  }
}

/** Returns the message of an Error, or any other thrown value as a string. */
export function messageOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
