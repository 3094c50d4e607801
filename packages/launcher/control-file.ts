/**
 * The file of the data folder by which programs of the same user find the launcher's control
 * (control.ts): JSON, which only that user can read. It is there while the launcher runs. One that a
 * killed launcher has left names the nodes that it had paused.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** `rlog` reads it too. */
const NAME = 'control.json';

export interface ControlFile {
  /** With the token as its password. */
  readonly url: string;
  /** Of the launcher. */
  readonly pid: number;
  /** Pids of the paused nodes. */
  readonly paused: readonly number[];
}

export function writeControlFile(dataDir: string, content: ControlFile): void {
  // The mode counts only for a file that is created.
  removeControlFile(dataDir);
  writeFileSync(join(dataDir, NAME), `${JSON.stringify(content)}\n`, { mode: 0o600, flag: 'wx' });
}

export function removeControlFile(dataDir: string): void {
  rmSync(join(dataDir, NAME), { force: true });
}

/**
 * Nodes end with their launcher, but a paused one does not notice. Resumes those of a launcher that
 * was killed, so that their ports and folders become free.
 */
export function resumeLeftovers(dataDir: string): void {
  for (const pid of pausedIn(dataDir)) {
    try {
      process.kill(pid, 'SIGCONT');
    } catch {
      // It has ended, or the pid is another user's by now. Another process that runs is not changed by it.
    }
  }
}

function pausedIn(dataDir: string): readonly number[] {
  try {
    const { paused } = JSON.parse(readFileSync(join(dataDir, NAME), 'utf8')) as Partial<ControlFile>;
    return (paused ?? []).filter((pid) => Number.isInteger(pid) && pid > 1);
  } catch {
    return [];
  }
}
