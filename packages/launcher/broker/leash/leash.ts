/**
 * The *leash* is a small process that runs an external program (RabbitMQ's server or the `docker` command),
 * and stops that program when the parent exits. `OwnBroker` starts the leash, with a `Leash` in JSON as its
 * argument. It also preloads end-with-parent.ts, which raises SIGTERM in the leash when the parent exits.
 *
 * - On SIGTERM, the leash asks the program to stop, and kills it after `GRACE_MS`.
 * - On SIGUSR2, the leash kills the program at once.
 * - When the program exits, the leash cleans up and exits with the program's exit code.
 *
 * The leash holds the lock of the broker's data folder while it runs. After the parent has been killed, the
 * next leash on that folder therefore waits until the old program has stopped.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { openSync, writeFileSync } from 'node:fs';
import { constants } from 'node:os';
import { takeStoreLock } from '#storage/disk/io/lock/lock';
import { runCommand } from '../command';
import { messageOf } from '../launch-error';
import { retry } from '../retry';

export type Command = readonly [program: string, ...args: string[]];

export interface Leash {
  /** The folder that is locked while the program runs. */
  readonly folder: string;
  /**
   * The files to write before the program starts, as contents by path. They are written under the lock, so
   * that a second start cannot change the settings of a running program.
   */
  readonly files: Readonly<Record<string, string>>;
  /** The commands to run before the program. If one fails, the program is not started. */
  readonly prepare: readonly Command[];
  readonly command: Command;
  /**
   * The command that stops the program in place of SIGTERM. On SIGTERM, the `docker` command would exit and
   * leave its container running.
   */
  readonly halt?: Command | undefined;
  /** The file to which the program's stdout and stderr are appended. */
  readonly log: string;
  /**
   * The commands that remove what the program leaves behind. They run after the program exits. They also run
   * before it starts, in case an earlier leash was killed.
   */
  readonly clear: readonly Command[];
  /** Further commands that run at the end if the parent has exited and so cannot clean up itself. */
  readonly orphaned: readonly Command[];
}

/** The time between the request to stop and SIGKILL. A graceful shutdown of RabbitMQ takes 1 to 6 s. */
const GRACE_MS = 8_000;
/**
 * The wait for the folder's lock. An earlier leash may still need its grace period and the time for its
 * cleanup.
 */
const LOCK_WAIT = { boundMs: 12_000, everyMs: 50 };
/** The timeout of each helper command. A busy Docker engine takes seconds to create a container. */
const COMMAND_MS = 20_000;

const ending = new AbortController();
let program: ChildProcess | undefined;

async function main(leash: Leash): Promise<number> {
  process.on('SIGTERM', () => end('SIGTERM', leash.halt)).on('SIGUSR2', () => end('SIGKILL'));
  const lock = await retry(() => takeStoreLock(leash.folder), { ...LOCK_WAIT, signal: ending.signal });
  await runAll(leash.clear);
  // This tells the parent that no earlier server is left, so that it can begin to poll the port.
  process.send?.('alone', () => undefined);
  try {
    return await run(leash);
  } finally {
    await runAll([...leash.clear, ...(process.connected ? [] : leash.orphaned)]);
    await lock.release();
  }
}

/**
 * Stops the program with `command`, or with `signal` if there is no command. A program that has not started
 * yet will not start.
 */
function end(signal: NodeJS.Signals, command?: Command): void {
  ending.abort();
  if (command !== undefined && program !== undefined) void runAll([command]);
  else program?.kill(signal);
  setTimeout(() => program?.kill('SIGKILL'), GRACE_MS).unref();
}

async function run({ files, prepare, command: [file, ...args], log }: Leash): Promise<number> {
  for (const [path, text] of Object.entries(files)) writeFileSync(path, text);
  for (const command of prepare) if (!ending.signal.aborted) await runCommand(command, { timeoutMs: COMMAND_MS });
  if (ending.signal.aborted) return 0;
  const output = openSync(log, 'a');
  program = spawn(file, args, { stdio: ['ignore', output, output], windowsHide: true });
  const [code, signal] = (await once(program, 'exit')) as [number | null, NodeJS.Signals | null];
  return code ?? 128 + constants.signals[signal ?? 'SIGKILL'];
}

/**
 * Runs the commands in order and ignores their failures, because a cleanup command fails if there is nothing
 * to remove.
 */
async function runAll(commands: readonly Command[]): Promise<void> {
  for (const command of commands) await runCommand(command, { timeoutMs: COMMAND_MS }).catch(() => undefined);
}

main(JSON.parse(process.argv[2] ?? '') as Leash).then(
  (exitCode) => process.exit(exitCode),
  (error: unknown) => {
    console.error(messageOf(error));
    process.exit(1);
  },
);
