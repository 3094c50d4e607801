/**
 * Defines the interface through which a command uses its process: standard streams, terminal and signals.
 * process-host.ts implements it for a real process, and tests supply their own implementation.
 */
import type { Environment } from '#process/settings';

export interface Host {
  readonly environment: Environment;
  /** Whether standard output is a terminal, and thus read by a person. */
  readonly isTerminal: boolean;
  /**
   * Writes to standard output, and resolves when more may be written. Discards the text once `signal` has
   * aborted.
   */
  write(text: string | Uint8Array): Promise<void>;
  /** Writes a line to standard error. */
  printToStderr(line: string): void;
  /** Reports progress on standard error. The host limits the rate and removes the line. */
  progress(line: string): void;
  /** Lowers the scheduling priority of this process for good, because nodes may run on the same machine. */
  lowerPriority(): void;
  /** Asks the user for a line at the terminal. Resolves with null if there is no terminal. */
  ask(question: string): Promise<string | null>;
  /** Returns the bytes of standard input. */
  input(): AsyncIterable<Uint8Array>;
  /**
   * Calls `run`. Until it settles, an interrupt aborts the given signal instead of ending the process. An
   * *interrupt* is Ctrl-C, or any other signal that signals.ts lists.
   */
  interruptible<Result>(run: (signal: AbortSignal) => Promise<Result>): Promise<Result>;
  /**
   * A signal that aborts when standard output is closed, as by `| head`. Commands that read the log then
   * stop, whereas commands that append finish their work.
   */
  readonly signal: AbortSignal;
}
