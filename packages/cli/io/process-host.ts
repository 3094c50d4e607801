/** Implements `Host` with the standard streams, the terminal and the signals of the real process. */
import { once } from 'node:events';
import { createReadStream, fstatSync, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants, getPriority, setPriority } from 'node:os';
import { createInterface } from 'node:readline';
import { RlogError } from '#client/errors';
import { fileReason } from '#process/file-error';
import type { Host } from './host';

const INTERRUPTS = ['SIGINT', 'SIGTERM'] as const;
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

  /** Handles each signal only once, so that a second Ctrl-C ends the process. */
  async interruptible<Result>(run: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const interrupt = new AbortController();
    const abort = () => interrupt.abort();
    for (const name of INTERRUPTS) process.once(name, abort);
    try {
      return await run(interrupt.signal);
    } finally {
      for (const name of INTERRUPTS) process.off(name, abort);
    }
  }

  /**
   * Cleans up after the command. Standard input is closed, because an idle pipe would keep the process alive.
   */
  close(): void {
    this.clearProgress();
    if (this.readsInput) process.stdin.destroy();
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
