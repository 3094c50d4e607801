/**
 * Reports the progress of a secondary that is catching up, both in `/health` and periodically in the process
 * log.
 */

import type { Logger } from 'pino';
import { logEvent } from '#process/logger';
import { type CatchUp, CatchUpMeter } from './catch-up-meter';
import type { SecondaryStatus, SecondaryView } from './core/view';

/** The interval between two progress lines in the process log. */
const PROGRESS_MS = 2_000;

/** A node that is more than this many entries behind counts as catching up, even if it is ready. */
const LAG_MANY = 1_000;

/**
 * The statuses in which a node can catch up. In the others it gets no entries, and waits for an operator or
 * for the broker.
 */
const CATCHES_UP: ReadonlySet<SecondaryStatus> = new Set(['ok', 'catching-up', 'joining']);

export class CatchUpReport {
  private readonly meter = new CatchUpMeter();
  private nextProgressAt = 0;

  constructor(
    private readonly view: Pick<SecondaryView, 'applied' | 'head' | 'ready' | 'status'>,
    private readonly logger: Logger,
  ) {}

  /** Returns the progress, or null if the node is not catching up. */
  read(): CatchUp | null {
    const { head, applied, ready, status } = this.view;
    const lag = head - applied;
    return lag > 0 && CATCHES_UP.has(status) && (!ready || lag > LAG_MANY) ? this.meter.read(lag) : null;
  }

  /** Samples the position, and logs the progress if a line is due. `now` is in milliseconds. */
  tick(now: number): void {
    const { applied, head } = this.view;
    this.meter.sample(now, applied);
    if (now < this.nextProgressAt) return;
    const catchUp = this.read();
    if (catchUp === null) return;
    this.nextProgressAt = now + PROGRESS_MS;
    logEvent(this.logger, 'info', 'log.catch-up-progress', { applied, head, ...catchUp });
  }
}
