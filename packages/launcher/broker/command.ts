/**
 * Runs an external command to completion, with a timeout. The arguments are a list, and never pass through a
 * shell. The execa package is not used because it is ESM only, and neither tsx nor jest's global setup can
 * load it here.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Environment } from '#process/settings';

export interface CommandOptions {
  /** The time after which the command gets SIGTERM. */
  readonly timeoutMs: number;
  readonly env?: Environment | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with each line of stdout as it arrives. */
  readonly onLine?: ((line: string) => void) | undefined;
  readonly cwd?: string | undefined;
}

/**
 * Runs the command and resolves with its stdout.
 *
 * @throws an Error with the last lines of stderr if the command fails, a system error such as ENOENT if it
 * cannot be started, or the abort signal's reason
 */
export async function runCommand(command: readonly string[], options: CommandOptions): Promise<string> {
  const { env = process.env, timeoutMs, signal, onLine, cwd } = options;
  const [program = '', ...args] = command;
  signal?.throwIfAborted();
  // The child is detached, so that a Ctrl-C at the terminal reaches only this process.
  const child = spawn(program, args, { env, cwd, signal, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  // The `timeout` option of `spawn` is not used, because its timer keeps running if the command cannot be
  // started.
  const timer = setTimeout(() => child.kill(), timeoutMs);
  const output: Record<'stdout' | 'stderr', string[]> = { stdout: [], stderr: [] };
  for (const name of ['stdout', 'stderr'] as const)
    createInterface({ input: child[name] }).on('line', (line) => output[name].push(line));
  if (onLine) createInterface({ input: child.stdout }).on('line', onLine);
  try {
    const [code, killedBy] = (await once(child, 'close')) as [number | null, string | null];
    if (code === 0) return output.stdout.join('\n');
    const exitNote = [`${command.join(' ')}: ended by ${killedBy ?? `exit code ${code}`}`];
    throw new Error((output.stderr.length > 0 ? output.stderr : exitNote).slice(-5).join('\n  '));
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

/**
 * Quotes `word` as one argument for a POSIX shell. The result also works in PowerShell, unless `word` has an
 * apostrophe.
 */
export function quoted(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
