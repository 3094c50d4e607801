/**
 * Delivers a signal to this process. The handlers are called directly, because on Windows `process.kill`
 * terminates the process without running them. If the signal has no handler, the process sends itself
 * SIGTERM.
 */
export function raise(signal: NodeJS.Signals): void {
  if (!process.emit(signal, signal)) process.kill(process.pid, 'SIGTERM');
}
