/**
 * Runs an external command to its end, bounded in time. Arguments are always a list: nothing passes
 * through a shell. (execa, an ES module only, cannot be loaded by tsx or jest's global setup here.)
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Environment } from '#process/settings';

export interface CommandOptions {
  /** The command is told to end when it has not ended by then. */
  readonly timeoutMs: number;
  readonly env?: Environment | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Each line of stdout, as it comes. */
  readonly onLine?: ((line: string) => void) | undefined;
  readonly cwd?: string | undefined;
}

/**
 * Resolves with stdout. @throws Error with the end of what the command said, when it fails; with a
 * code such as ENOENT, when it cannot be started; the signal's reason when aborted.
 */
export async function runCommand(command: readonly string[], options: CommandOptions): Promise<string> {
  const { env = process.env, timeoutMs, signal, onLine, cwd } = options;
  const [program = '', ...args] = command;
  signal?.throwIfAborted();
  // Ctrl-C at our terminal is for us alone.
  const child = spawn(program, args, { env, cwd, signal, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
  // Not spawn's own timeout: that one goes on when the command cannot be started.
  const timer = setTimeout(() => child.kill(), timeoutMs);
  const said: Record<'stdout' | 'stderr', string[]> = { stdout: [], stderr: [] };
  for (const name of ['stdout', 'stderr'] as const)
    createInterface({ input: child[name] }).on('line', (line) => said[name].push(line));
  if (onLine) createInterface({ input: child.stdout }).on('line', onLine);
  try {
    const [code, killedBy] = (await once(child, 'close')) as [number | null, string | null];
    if (code === 0) return said.stdout.join('\n');
    const end = [`${command.join(' ')}: ended by ${killedBy ?? `exit code ${code}`}`];
    throw new Error((said.stderr.length > 0 ? said.stderr : end).slice(-5).join('\n  '));
  } catch (error) {
    signal?.throwIfAborted();
    throw error;
  } finally {
    clearTimeout(timer);
  }
}

/** As one word of a POSIX shell, and of PowerShell unless it has an apostrophe. */
export function quoted(word: string): string {
  return /^[\w./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
