/** Loads the client and runs the CLI of the build under test. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import type * as Library from '#client/index';

export interface CommandResult {
  /** Null: a signal ended it. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export class Product {
  readonly library: typeof Library;
  private readonly commands = new Set<ChildProcess>();

  constructor(readonly dist: string) {
    this.library = createRequire(__filename)(join(dist, 'packages/client/index.js')) as typeof Library;
    process.once('exit', () => {
      for (const command of this.commands) command.kill('SIGKILL');
    });
  }

  async rlog(args: readonly string[], input = ''): Promise<CommandResult> {
    // The variable is how `npm test` finds what an interrupted run has left.
    const env = { REPLICATED_LOG_TEST_RUN: process.env.REPLICATED_LOG_TEST_RUN };
    const command = spawn(process.execPath, [join(this.dist, 'packages/cli/main.js'), ...args], { env });
    this.commands.add(command);
    // A command that fails stops reading; its exit code says so.
    command.stdin.on('error', () => undefined).end(input);
    const [stdout, stderr] = await Promise.all([text(command.stdout), text(command.stderr), once(command, 'close')]);
    this.commands.delete(command);
    return { code: command.exitCode, stdout, stderr };
  }
}
