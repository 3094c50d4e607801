/**
 * Decides when to give up on the requests that were forwarded to a master (master-forwarder.ts).
 *
 * A master that hangs or loses power closes no connection. A deadline would not do either, because an append
 * may rightly wait an hour for its write concern. So the master is probed at `/livez` while it owes
 * responses. The limits are shorter for a *former* master: another node leads now, or this node's role is
 * ending.
 *
 * Time is counted in ticks, so that a pause of this process is not mistaken for silence of the master.
 */
import { type AskNode, Unanswered, urlAt } from './ask-node';

/** The interval between probes. Most requests are answered before the first tick, and cost no probe. */
const TICK_MS = 500;
/**
 * A master that answers no probe for this time is lost. A busy master or a garbage collection takes far less.
 */
const SILENT_MS_MAX = 5_000;
/** A former master that answers no probe for this time is lost. */
const FORMER_SILENT_MS_MAX = 1_500;
/**
 * The time that a former master gets to finish its requests, even if it answers probes. Waiting is
 * worthwhile, because only that master knows their outcomes, and after a transfer it answers once the
 * successor leads. The time is shorter than the 5 s for which a shutdown waits for clients.
 */
const FORMER_MS_MAX = 3_000;

/**
 * The reason for giving up. A `silent` master answers no probe. A `former` master is alive, but has not
 * answered within `FORMER_MS_MAX`.
 */
export type Loss = 'silent' | 'former';

export interface WatchedMaster {
  readonly ask: AskNode;
  readonly url: string;
  /**
   * Returns `unheard` if no master is heard through the broker. Returns `former` if another node leads, or if
   * this node stops or changes its role.
   */
  readonly status: () => 'heard' | 'unheard' | 'former';
}

export class MasterWatch {
  private readonly waiting = new Set<(loss: Loss) => void>();
  private timer: NodeJS.Timeout | undefined;
  private silentMs = 0;
  private formerMs = 0;

  constructor(private readonly master: WatchedMaster) {}

  /**
   * Watches the master for one request, and calls `onLost` at most once.
   * @returns a function that ends the watch for this request
   */
  add(onLost: (loss: Loss) => void): () => void {
    if (this.waiting.size === 0) {
      this.silentMs = 0;
      this.formerMs = 0;
      this.timer = setInterval(() => this.tick(), TICK_MS);
    }
    this.waiting.add(onLost);
    return () => {
      if (this.waiting.delete(onLost) && this.waiting.size === 0) clearInterval(this.timer);
    };
  }

  private tick(): void {
    const isFormer = this.master.status() === 'former';
    this.silentMs += TICK_MS;
    this.formerMs = isFormer ? this.formerMs + TICK_MS : 0;
    if (this.silentMs >= (isFormer ? FORMER_SILENT_MS_MAX : SILENT_MS_MAX)) this.lose('silent');
    else if (this.formerMs >= FORMER_MS_MAX) this.lose('former');
    else void this.probe();
  }

  private lose(loss: Loss): void {
    const lost = [...this.waiting];
    this.waiting.clear();
    clearInterval(this.timer);
    for (const onLost of lost) onLost(loss);
  }

  private async probe(): Promise<void> {
    const { ask, url, status } = this.master;
    const signal = AbortSignal.timeout(SILENT_MS_MAX);
    try {
      const response = await ask(urlAt(url, '/livez'), { signal });
      if (response.resume().statusCode === 200) this.silentMs = 0;
    } catch (error) {
      // A dropped probe is a sign of life if the master is still heard through the broker. A master at its
      // connection limit closes new connections, but still serves the open ones.
      const isDropped = error instanceof Unanswered && error.isDropped;
      if (isDropped && status() === 'heard') this.silentMs = 0;
    }
  }
}
