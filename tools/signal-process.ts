/** Sends a signal to a process, or to a process group by its negative id. */

/** Windows has no process groups, and every signal there terminates the process. */
export const HAS_SIGNALS: boolean = process.platform !== 'win32';

/** @returns false when there is no such process */
export function signalProcess(pid: number, signal: NodeJS.Signals): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return false;
    throw error;
  }
}
