/**
 * Adapts the signals and the exit of the launcher's process for `runProcess` (shared/process/lifecycle.ts).
 * The launcher differs from a node in three ways:
 *
 * - One Ctrl-C can arrive twice, from the terminal and from npm, so a signal that closely follows the first
 *   is ignored. A later signal exits without a graceful shutdown. The nodes and the broker then stop by
 *   themselves (packages/launcher/broker/leash).
 * - A closed terminal (SIGHUP) counts as SIGTERM.
 * - Every exit waits until an interrupted download or start of RabbitMQ has been cleaned up.
 */
import type { ProcessHost } from '#process/lifecycle';

/**
 * Signals within this time of the first signal count as duplicates. npm forwards a signal within
 * milliseconds, and a deliberate second Ctrl-C comes later.
 */
const SAME_SIGNAL_MS = 1_000;

export class LauncherHost implements ProcessHost {
  /** The work that an exit must not cut short. `exit` waits until this promise has settled. */
  busy: Promise<unknown> = Promise.resolve();
  private readonly interruption = new AbortController();
  /** Aborts at the first signal. */
  readonly interrupted = this.interruption.signal;
  private isExiting = false;
  private interruptedAt: number | null = null;

  constructor(private readonly host: Pick<NodeJS.Process, 'on' | 'exit'> = process) {}

  on(event: Parameters<ProcessHost['on']>[0], listener: (cause: unknown) => void): void {
    const onSignal = () => {
      const at = performance.now();
      if (this.interruptedAt !== null && at - this.interruptedAt < SAME_SIGNAL_MS) return;
      this.interruptedAt ??= at;
      this.interruption.abort();
      listener(event);
    };
    this.host.on(event, event === 'SIGTERM' || event === 'SIGINT' ? onSignal : listener);
    if (event === 'SIGTERM') this.host.on('SIGHUP', onSignal);
  }

  exit(code: number): void {
    this.isExiting = true;
    const exit = () => this.host.exit(code);
    this.busy.then(exit, exit);
  }

  /**
   * Writes to stderr, unless an exit has been requested. Otherwise a closed stderr would cause a loop while
   * the exit waits for `busy`: the write fails, and `runProcess` reports the failure through this method.
   */
  writeError(text: string): void {
    if (!this.isExiting) process.stderr.write(text);
  }
}
