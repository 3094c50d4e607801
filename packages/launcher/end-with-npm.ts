/**
 * Sends this process a SIGTERM when the npm that runs it has been terminated.
 *
 * npm runs a script through a shell. Some shells replace themselves with the script's program, which then
 * loses its parent when npm exits. Others, such as dash, stay in between. That shell exits at a SIGTERM
 * without passing it on, and keeps running if npm is killed. So the shell's parent is watched too, which
 * needs Linux's /proc. `exec node …` in package.json would remove the shell, but Windows has no `exec`.
 *
 * No event reports the exit of a parent, so the pids are polled.
 */
import { readFileSync } from 'node:fs';

const POLL_MS = 500;

/** Starts to watch npm. The watch never keeps this process alive. */
export function endWithNpm(): void {
  const { npm_lifecycle_event: event, npm_lifecycle_script: script } = process.env;
  // Without npm, the parent may exit on purpose: `nohup node tools/run.js tools/start.ts &` must keep
  // running. For the same reason, the parent of npm itself must not be watched.
  if (event === undefined) return;
  const parent = process.ppid;
  const [, flag, command = ''] = procFile(parent, 'cmdline').split('\0');
  const isScriptShell = flag === '-c' && script !== undefined && command.startsWith(script);
  const npm = isScriptShell ? parentOf(parent) : null;
  const timer = setInterval(() => {
    const hasShellLostNpm = npm !== null && (parentOf(parent) ?? npm) !== npm;
    if (process.ppid === parent && !hasShellLostNpm) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, POLL_MS);
  timer.unref();
}

/** Returns the pid of a process's parent, or null if it cannot be read. */
function parentOf(pid: number): string | null {
  return /^PPid:\s*(\d+)/m.exec(procFile(pid, 'status'))?.[1] ?? null;
}

/** Returns a file of /proc, or '' if the system has none, the process has exited or no descriptor is free. */
function procFile(pid: number, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8');
  } catch {
    return '';
  }
}
