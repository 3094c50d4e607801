/**
 * Decides when the requests that were forwarded to a master have waited in vain. A master that hangs or loses
 * power closes no connection, and a deadline would abort an append that rightly waits an hour for its write
 * concern. So the master is probed at `/livez` while it owes responses.
 *
 * Time is counted in ticks, so that a pause of this process is not taken for silence of the master.
 */
import { type AskNode, Unanswered, urlAt } from './ask-node';

/** Most requests are answered sooner, and cost no probe. */
const TICK_MS = 500;
/** Far longer than a busy master or a garbage collection takes. */
const SILENT_MS_MAX = 5_000;
/** The same, once the master is no longer this node's. */
const FORMER_SILENT_MS_MAX = 1_500;
/**
 * A former master that lives answers its clients itself, with more than this node knows; after a transfer
 * it does so once the successor leads. This is also less than the 5 s that a shutdown waits for clients.
 */
const FORMER_MS_MAX = 3_000;

/** `silent`: it answers no probe. `former`: it lives, but has not answered in the time that it had left. */
export type Loss = 'silent' | 'former';

export interface WatchedMaster {
  readonly ask: AskNode;
  readonly url: string;
  /** `unheard`: no master is heard through the broker. `former`: another node leads, or this one stops. */
  readonly status: () => 'heard' | 'unheard' | 'former';
}

export class MasterWatch {
  private readonly waiting = new Set<(loss: Loss) => void>();
  private timer: NodeJS.Timeout | undefined;
  private silentMs = 0;
  private formerMs = 0;

  constructor(private readonly master: WatchedMaster) {}

  /**
   * Calls `onLost` at most once.
   * @returns ends the watch for this request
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
      // A master at its limit of connections closes new ones, and still serves the others.
      const isDropped = error instanceof Unanswered && error.isDropped;
      if (isDropped && status() === 'heard') this.silentMs = 0;
    }
  }
}
