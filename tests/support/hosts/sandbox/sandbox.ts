/**
 * Runs a module in network, mount and PID namespaces of its own, and calls its exports from outside.
 *
 * The test network, its firewall rules and its mounts exist only there. They cannot collide with the
 * machine's addresses, with Docker's rules or with another run, and no route leads out. The module
 * runs as PID 1 and exits when its caller is gone, even after SIGKILL. The kernel then ends every
 * process in the sandbox and deletes the namespaces.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ROOT } from '#tools/build';

export const UNSHARE_FLAGS = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];

/** The shell outlives the sandbox to delete its folder, which is `$0`. */
const RUN_THEN_DELETE = '"$@"; rm -rf "$0"';

export interface Folders {
  /** Deleted with the sandbox. */
  readonly scratch: string;
  /** Kept, for the output of the nodes and brokers. */
  readonly logs: string;
}

export interface Call {
  readonly name: string;
  readonly args: readonly unknown[];
}

export type Reply = { readonly value: unknown } | { readonly error: string };

type Exports<Module> = Record<keyof Module, (...args: never[]) => unknown>;

export class Sandbox<Module extends Exports<Module>> {
  readonly folders: Folders;
  private readonly child: ChildProcess;
  private readonly exited: Promise<unknown>;

  /** @param modulePath absolute */
  constructor(modulePath: string) {
    const logs = join(ROOT, '.cache', 'hosts');
    mkdirSync(logs, { recursive: true });
    this.folders = { scratch: mkdtempSync(join(tmpdir(), 'rlog-hosts-')), logs: mkdtempSync(join(logs, 'run-')) };
    const main = [process.execPath, join(ROOT, 'tools/run.js'), join(__dirname, 'main.ts'), modulePath];
    // Detached, so that Ctrl-C does not end the shell before it has deleted the folder.
    this.child = spawn('sh', ['-c', RUN_THEN_DELETE, this.folders.scratch, 'unshare', ...UNSHARE_FLAGS, ...main], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    });
    this.exited = once(this.child, 'exit');
  }

  /** One call at a time. Arguments and result travel as JSON. */
  async call<Name extends keyof Module & string>(
    name: Name,
    ...args: Parameters<Module[Name]>
  ): Promise<Awaited<ReturnType<Module[Name]>>> {
    this.child.send({ name, args } satisfies Call);
    const ended = this.exited.then((): [Reply] => [{ error: 'the sandbox ended' }]);
    const [reply] = await Promise.race([once(this.child, 'message') as Promise<[Reply]>, ended]);
    if ('error' in reply) throw new Error(`${reply.error}\nThe logs are in ${this.folders.logs}`);
    return reply.value as Awaited<ReturnType<Module[Name]>>;
  }

  /** Resolves when nothing of it is left but the logs. */
  async stop(): Promise<void> {
    if (this.child.connected) this.child.disconnect();
    await this.exited;
  }
}
