/**
 * What a reader of a page would do at a terminal, and what the terminal shows: commands in a shell,
 * run to their end or in the background. Waits are on conditions, with bounds.
 *
 * Nothing is written by hand; what differs from run to run (pids, times, ids) is what this run had.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { signalProcess } from '../signal-process';

const STEP_MS_MAX = 240_000;
const LOOK_MS = 50;

/** Where commands run, and how what they print is shown. */
export interface Place {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
  /** A command as the page shows it → as it is run; left out: unchanged. */
  readonly real?: (command: string) => string;
  /** What was printed → as the page shows it. */
  readonly shown: (text: string) => string;
  /** Programs print what they print for people, not for other programs. */
  readonly isTerminal?: boolean;
}

/** Of the terminal: what a page on GitHub has without a scrollbar. */
const COLUMNS = 110;

const interruption = new AbortController();
const running = new Set<Running>();

/** Ends every command. What is typed or waited for from now on rejects; `run` goes on, to clean up. */
export function interrupt(): void {
  interruption.abort('interrupted');
  for (const each of running) void each.stop();
}

/** A command that runs in a process group of its own. Its output is echoed to stderr. */
export class Running {
  /** stdout and stderr so far, as a terminal has them. */
  text = '';
  hasEnded = false;
  private readonly child: ChildProcess;
  private readonly closed: Promise<void>;

  constructor(
    private readonly place: Place,
    command: string,
    input = '',
  ) {
    const { cwd, env = process.env, real = String, isTerminal = false } = place;
    const line = real(command);
    // Without an input `script` would type the end of it, which is seen.
    const stdio = [input === '' && !isTerminal ? 'ignore' : 'pipe', 'pipe', 'pipe'] as const;
    this.child = isTerminal
      ? spawn('script', ['-qec', `stty cols ${COLUMNS}; ${line}`, '/dev/null'], {
          cwd,
          env: { ...env, SHELL: '/bin/bash', NO_COLOR: '1', npm_config_progress: 'false' },
          stdio: [...stdio],
          detached: true,
        })
      : spawn('bash', ['-c', line], { cwd, env, stdio: [...stdio], detached: true });
    process.stderr.write(`$ ${command}\n`);
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.setEncoding('utf8').on('data', (chunk: string) => {
        const text = chunk.replaceAll('\r\n', '\n');
        this.text += text;
        process.stderr.write(text);
      });
    if (!isTerminal) this.child.stdin?.end(input);
    running.add(this);
    this.closed = once(this.child, 'close').then(() => {
      this.hasEnded = true;
      running.delete(this);
    });
  }

  /** Types at its terminal. */
  write(text: string): void {
    this.child.stdin?.write(text);
  }

  /** A part of `text`, as the page shows it. */
  shown(start: number, end: number): string {
    return this.place.shown(asSeen(this.text.slice(start, end)));
  }

  /** Resolves with all that it printed, as the page shows it. */
  async ended(): Promise<string> {
    await this.closed;
    return this.place.shown(asSeen(this.text));
  }

  /** As Ctrl-C would. Resolves with what it printed from then on. */
  async stop(signal: NodeJS.Signals = 'SIGINT'): Promise<string> {
    const before = this.text.length;
    if (!this.hasEnded && this.child.pid !== undefined) signalProcess(-this.child.pid, signal);
    await this.closed;
    return this.place.shown(asSeen(this.text.slice(before)));
  }
}

const CLEAR_LINE = '\u001b[K';

/** Without lines that were written over: how far a program was. */
function asSeen(text: string): string {
  return text.replaceAll(CLEAR_LINE, '').replaceAll(/[^\n]*\r/g, '');
}

/** Resolves with what the command printed, as the page shows it, whatever its exit code. */
export function run(place: Place, command: string, input = ''): Promise<string> {
  return new Running(place, command, input).ended();
}

/** A condition that throws does not hold. @throws Error when it does not hold in time */
export async function until(what: string, condition: () => Promise<boolean> | boolean, boundMs = STEP_MS_MAX) {
  const deadline = Date.now() + boundMs;
  while (
    !(await Promise.resolve()
      .then(condition)
      .catch(() => false))
  ) {
    interruption.signal.throwIfAborted();
    if (Date.now() > deadline) throw new Error(`not within ${boundMs} ms: ${what}`);
    await delay(LOOK_MS);
  }
}

/** One transcript: what `use` does at a terminal. */
export async function transcribe(place: Place, use: (terminal: Terminal) => Promise<void>): Promise<string> {
  const terminal = new Terminal(place);
  await use(terminal);
  return `${terminal}`;
}

export class Terminal {
  private readonly lines: string[] = [];

  constructor(private readonly place: Place) {}

  /** @param end of the command line, which is run and not shown */
  async type(command: string, end = ''): Promise<void> {
    interruption.signal.throwIfAborted();
    this.show(command, await run(this.place, command + end));
  }

  show(command: string, output: string): void {
    this.lines.push(`$ ${command}`, output, '');
  }

  say(comment: string): void {
    this.lines.push(`# ${comment}`);
  }

  toString(): string {
    const text = this.lines.join('\n');
    return text.replaceAll(/\n{3,}/g, '\n\n').trim();
  }
}
