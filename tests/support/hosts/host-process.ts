/** A long-running program on a test host, with its output in a file. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';
import { dirname } from 'node:path';
import { type Host, onHost } from './network';

interface Program {
  readonly command: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Appended to. */
  readonly logFile: string;
}

export class HostProcess {
  private readonly exited: Promise<unknown>;
  private readonly child: ChildProcess;

  constructor(host: Host, { command, env, logFile }: Program) {
    const [program, ...args] = onHost(host, ...command);
    const output = openSync(logFile, 'a');
    this.child = spawn(program, args, { env, cwd: dirname(logFile), stdio: ['ignore', output, output] });
    closeSync(output);
    this.exited = once(this.child, 'exit');
  }

  get hasExited(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal);
  }

  async end(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    this.signal(signal);
    await this.exited;
  }
}
