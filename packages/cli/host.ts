/** What a command needs of the process that it runs in. main.ts gives it; tests give their own. */
import type { Environment } from '#process/settings';

export interface Host {
  readonly environment: Environment;
  /** Standard output is a terminal: people read it. */
  readonly isTerminal: boolean;
  /** Resolves when more may be written. */
  write(text: string): Promise<void>;
  /** Writes a line to standard error. */
  complain(line: string): void;
  /** Shows how far a command is, in a line that the next one replaces; null removes it. Only at a terminal. */
  progress(line: string | null): void;
  /** Lets other processes of the machine go first from now on: nodes may be among them. */
  giveWay(): void;
  /** Asks a person at the terminal for a line; null: nobody is there. */
  ask(question: string): Promise<string | null>;
  /** Standard input, by line. */
  lines(): AsyncIterable<string>;
  /** Until `run` settles, an interrupt (Ctrl-C) aborts its signal and does not end the process. */
  interruptible<Result>(run: (signal: AbortSignal) => Promise<Result>): Promise<Result>;
  /** Ends commands that go on for ever. */
  readonly signal: AbortSignal;
}
