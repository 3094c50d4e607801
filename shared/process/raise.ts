/**
 * Delivers a signal to this process. Handlers are called directly, because on Windows `process.kill`
 * terminates the process without running them. Without a handler the process terminates.
 */
export function raise(signal: NodeJS.Signals): void {
  if (!process.emit(signal, signal)) process.kill(process.pid, 'SIGTERM');
}
