/**
 * Sends this process a SIGTERM when the npm that runs it has been terminated.
 *
 * npm passes a SIGTERM on to its child, but that child is a shell, and many shells exit without passing the
 * signal on. A killed npm passes nothing on. In both cases this process would keep running as an orphan.
 * `exec node …` in package.json would remove the shell, but Windows has no `exec`.
 *
 * No event reports the exit of the parent, so the parent's pid is polled.
 */

const POLL_MS = 500;

/** Starts to watch the parent process. The watch never keeps this process alive. */
export function endWithNpm(): void {
  // Without npm, the parent may exit on purpose: `nohup node tools/run.js tools/start.ts &` must keep
  // running.
  if (process.env.npm_lifecycle_event === undefined) return;
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (process.ppid === parent) return;
    clearInterval(timer);
    process.kill(process.pid, 'SIGTERM');
  }, POLL_MS);
  timer.unref();
}
