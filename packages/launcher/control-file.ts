/**
 * Writes `control.json` in the data folder, through which programs such as `rlog` find the launcher's control
 * API (control.ts). The file holds the API's token, so only its owner can read it.
 *
 * The file exists while the launcher runs. If a launcher is killed, the file remains and tells the next
 * launcher which nodes were left paused.
 */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export interface ControlFile {
  /** The URL of the control API, with the token as its password. */
  readonly url: string;
  /** The launcher's process id. */
  readonly pid: number;
  /** The process ids of the paused nodes. */
  readonly paused: readonly number[];
}

export function controlPathIn(dataDir: string): string {
  return join(dataDir, 'control.json');
}

/** @throws Error if the file cannot be read, or is not JSON */
export function readControlFile(dataDir: string): ControlFile {
  return JSON.parse(readFileSync(controlPathIn(dataDir), 'utf8')) as ControlFile;
}

export function writeControlFile(dataDir: string, content: ControlFile): void {
  // `mode` applies only to a new file, so an existing file is removed first.
  removeControlFile(dataDir);
  writeFileSync(controlPathIn(dataDir), `${JSON.stringify(content)}\n`, { mode: 0o600, flag: 'wx' });
}

export function removeControlFile(dataDir: string): void {
  rmSync(controlPathIn(dataDir), { force: true });
}

/**
 * Resumes the nodes that a killed launcher left paused, so that they exit and free their ports and folders. A
 * node exits when its launcher is gone, but it cannot notice that while it is paused.
 */
export function resumeLeftovers(dataDir: string): void {
  for (const pid of pausedIn(dataDir)) {
    try {
      process.kill(pid, 'SIGCONT');
    } catch {
      // The process has exited, or the pid belongs to another user by now. If one of this user's own
      // processes has reused the pid, that is harmless too: SIGCONT does not affect a running process.
    }
  }
}

function pausedIn(dataDir: string): readonly number[] {
  try {
    const { paused } = readControlFile(dataDir);
    return paused.filter((pid) => Number.isInteger(pid) && pid > 1);
  } catch {
    return [];
  }
}
