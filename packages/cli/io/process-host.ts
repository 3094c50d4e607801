/** Implements `Host` with the standard streams, the terminal and the signals of the real process. */
import { once } from 'node:events';
import { createReadStream, fstatSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { RlogError } from '#client/errors';
import { fileReason } from '#process/file-error';
import type { Host } from './host';
import { EXIT } from './outcome';
import { ENDING_SIGNALS, STOP_REQUESTS } from './signals';

/**
 * A second signal ends the process at once, but only after this time. One Ctrl-C can arrive twice, from the
 * terminal and from npm, and the second copy must not cut off the report.
 */
const SECOND_SIGNAL_MS_MIN = 500;
const URL_PASSWORD = /(:\/\/[^\s"/:]*):[^\s"/]*@/g;
const ERASE_LINE = '\r\u001b[K';
/**
 * The shortest time between two progress lines. At a terminal each line replaces the previous one, but in a
 * log file the lines pile up.
 */
const PROGRESS_MS = { terminal: 200, file: 10_000 };

export class ProcessHost implements Host {
  readonly environment = process.env;
  readonly isTerminal = process.stdout.isTTY === true;
  private readonly outputClosed = new AbortController();
  readonly signal = this.outputClosed.signal;
  private progressAt = performance.now();
  private showsProgress = false;
  private readsInput = false;
  /** The first signal that has interrupted the command, or null if none has. */
  private interrupt: { readonly name: NodeJS.Signals; readonly at: number } | null = null;

  /**
   * @param isJson whether `--json` was given. Programs then parse standard error, so progress is shown only
   * at a terminal.
   */
  constructor(private readonly isJson: boolean) {
    // An `error` event without a listener would crash the process. `write` learns of the errors of standard
    // output by itself, and an error of standard error cannot be reported anywhere.
    for (const stream of [process.stdout, process.stderr]) stream.on('error', () => undefined);
  }

  async write(text: string | Uint8Array): Promise<void> {
    if (this.signal.aborted) return;
    if (this.isTerminal) this.clearProgress();
    const error = await writeOutput(text);
    if (!error) return;
    this.outputClosed.abort();
    if (error.code !== 'EPIPE') throw new RlogError(`cannot write to standard output: ${fileReason(error)}`, false);
  }

  printToStderr(line: string): void {
    this.clearProgress();
    process.stderr.write(`${line.replace(URL_PASSWORD, '$1:***@')}\n`);
  }

  progress(line: string): void {
    const isTerminal = process.stderr.isTTY === true;
    const now = performance.now();
    if (now - this.progressAt < PROGRESS_MS[isTerminal ? 'terminal' : 'file']) return;
    this.progressAt = now;
    this.showsProgress = isTerminal;
    if (isTerminal) process.stderr.write(`${ERASE_LINE}${line}`);
    else if (!this.isJson) this.printToStderr(line);
  }

  lowerPriority(): void {
    // The process may already have a lower priority under `nice`, and raising a priority needs privileges.
    setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  }

  /** Prompts on standard error, so that results can be piped. */
  async ask(question: string): Promise<string | null> {
    if (!process.stdin.isTTY || !process.stderr.isTTY) return null;
    const terminal = createInterface({ input: process.stdin, output: process.stderr });
    const closed = once(terminal, 'close').then(() => null);
    const answered = new Promise<string>((resolve) => terminal.question(question, resolve));
    const answer = await Promise.race([answered, closed]);
    terminal.close();
    // Ctrl-C or Ctrl-D has closed the prompt without ending its line. That counts as an empty answer, because
    // null would tell the caller that there is no terminal.
    if (answer === null) process.stderr.write('\n');
    return answer ?? '';
  }

  input(): AsyncIterable<Uint8Array> {
    // Node presents a directory or a block device as empty input.
    if (fstatSync(0).isDirectory()) throw new RlogError('standard input is a directory', false);
    if (fstatSync(0).isBlockDevice()) return createReadStream('', { fd: 0 });
    this.readsInput = true;
    return process.stdin;
  }

  async interruptible<Result>(run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const interrupt = new AbortController();
    const onSignal = (name: NodeJS.Signals): void => {
      this.interrupt ??= { name, at: performance.now() };
      if (performance.now() - this.interrupt.at >= SECOND_SIGNAL_MS_MIN) {
        process.off(name, onSignal);
        process.kill(process.pid, name);
      }
      interrupt.abort();
    };
    for (const name of ENDING_SIGNALS) process.on(name, onSignal);
    try {
      return await run(interrupt.signal);
    } finally {
      // After an interrupt the listeners stay, because the report has yet to be printed.
      if (this.interrupt === null) for (const name of ENDING_SIGNALS) process.off(name, onSignal);
    }
  }

  /**
   * Cleans up after the command, and sets the exit code. Standard input is closed, because an idle pipe would
   * keep the process alive.
   */
  close(code: number): void {
    this.clearProgress();
    if (this.readsInput) process.stdin.destroy();
    process.exitCode = code;
    if (this.interrupt === null) return;
    // A relay or a benchmark succeeds if it is asked to stop. A supervisor must not take a signal such as
    // SIGXCPU for that.
    if (code === EXIT.done && !STOP_REQUESTS.includes(this.interrupt.name)) process.exitCode = EXIT.unknown;
    // The interrupted step may still be running, and must change nothing after its report.
    process.stderr.write('', () => process.exit());
  }

  private clearProgress(): void {
    if (this.showsProgress) process.stderr.write(ERASE_LINE);
    this.showsProgress = false;
  }
}

/**
 * Writes to standard output, and resolves with the error if there is one. Files and devices are written
 * directly, because `process.stdout` ignores a short write to them.
 */
async function writeOutput(data: string | Uint8Array): Promise<NodeJS.ErrnoException | null | undefined> {
  if (process.stdout instanceof Socket) return new Promise((resolve) => process.stdout.write(data, resolve));
  try {
    writeFileSync(1, data);
    return null;
  } catch (error) {
    return error as NodeJS.ErrnoException;
  }
}
