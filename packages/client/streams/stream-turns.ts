/**
 * Runs one client's updates of a stream one after the other, in call order, so that they do not conflict with
 * each other. An update's *turn* is its time at the head of that queue. Turns only save work, because the
 * conditional append keeps an update correct without them.
 *
 * An update queues for all its streams in one step, so two updates cannot deadlock.
 */

/**
 * Resolves when the updates that are queued behind an update may begin. The value is true if that update or
 * an earlier one has found the log unavailable (see `Turn.end`).
 *
 * Normally the promise waits for the turns of all these updates to end. After an earlier update has reported
 * an outage, it does not wait for this update's own turn.
 */
type Ended = Promise<boolean>;

export interface Turn {
  /** A promise that resolves when the turn begins, or null if the turn has begun at once. */
  readonly begun: Promise<unknown> | null;
  /**
   * Lets the next updates begin. Only the first call has an effect.
   * @param isOutage whether the log is unavailable. All waiting updates then begin at once, because otherwise
   * each would wait out a retry budget of its own in turn.
   */
  end(isOutage?: boolean): void;
}

export class StreamTurns {
  /** The end of the newest turn of each stream that has an update running or waiting. */
  private readonly last = new Map<string, Ended>();

  take(streams: readonly string[]): Turn {
    const before = streams.flatMap((stream) => this.last.get(stream) ?? []);
    const begun = before.length === 0 ? null : Promise.all(before).then((outages) => outages.includes(true));
    let end: Turn['end'] = () => undefined;
    const own = new Promise<boolean>((resolve) => {
      end = (isOutage = false) => resolve(isOutage);
    });
    const ended = begun?.then((isOutage) => isOutage || own) ?? own;
    for (const stream of streams) this.last.set(stream, ended);
    void ended.then(() => {
      for (const stream of streams) if (this.last.get(stream) === ended) this.last.delete(stream);
    });
    return { begun, end };
  }
}
