/**
 * Reports a relay's progress on standard error. While the cause of an outage stays the same, or entries keep
 * being dropped, the notice is repeated only every `REPEAT_MS`.
 */
import type { Trace } from '#amqp/trace';
import type { Local } from '#cli/command-line/command';
import { inOneLine } from '#cli/io/output';

const REPEAT_MS = 10_000;

export class RelayReport {
  /**
   * The number of confirmed messages, the number of those that reached no queue, and the seq of the last
   * confirmed message (0 if there is none).
   */
  readonly counts = { published: 0, unroutable: 0, last: 0 };
  /** The seq of the entry that the broker has refused and the relay retries, or null if there is none. */
  held: number | null = null;
  /**
   * The unroutable entries that no notice has reported yet, or null if there are none. `key` is the routing
   * key of the last one.
   */
  private dropped: { first: number; last: number; count: number; key: string } | null = null;
  private dropTimer: NodeJS.Timeout | undefined;
  private outageSaidAt = 0;
  /**
   * The cause of the outage that was reported last, or null if there has been none since the relay connected.
   */
  private cause: string | null = null;
  private isPublishing = false;

  constructor(private readonly local: Local) {}

  /** Prints the warnings about a broker URL file or CA file that has become unusable. */
  readonly trace: Trace = (_, __, { reason }) => this.say(`The last valid setting stays in use: ${String(reason)}`);

  say(notice: string): void {
    this.local.host.printToStderr(this.local.output.isJson ? JSON.stringify({ notice }) : inOneLine(notice));
  }

  connected(exchange: string): void {
    this.cause = null;
    this.say(`Connected to ${exchange}. This instance publishes unless another one is active.`);
  }

  outage(cause: string): void {
    this.isPublishing = false;
    if (cause === this.cause && performance.now() - this.outageSaidAt < REPEAT_MS) return;
    this.cause = cause;
    this.outageSaidAt = performance.now();
    this.say(`Retrying: ${cause}`);
  }

  /**
   * Reports an entry that the broker has refused, and that the relay holds.
   * @param unroutableKey the routing key if no queue is bound for it, and null if a queue has refused the
   * entry
   */
  refused(seq: number, unroutableKey: string | null): void {
    this.held = seq;
    const remedy = 'Bind a queue, or start the relay with --drop-unroutable.';
    this.outage(
      unroutableKey === null
        ? `a queue refuses entry ${seq}, because it is full or unavailable`
        : `entry ${seq} is unroutable: no queue is bound for ${unroutableKey}. The relay holds it and all later entries. ${remedy}`,
    );
  }

  /** Notes that no entry is held any more, because the relay sends it again or has given up its batch. */
  released(): void {
    this.held = null;
  }

  /**
   * Counts a confirmed message.
   * @param unroutableKey the routing key if no queue was bound for it, and null otherwise
   */
  published(seq: number, unroutableKey: string | null): void {
    const { counts } = this;
    if (!this.isPublishing) this.say(`Publishing from entry ${seq}.`);
    this.isPublishing = true;
    counts.published += 1;
    counts.last = seq;
    this.local.host.progress(`${counts.published} published, ${counts.unroutable} unroutable, up to entry ${seq}`);
    if (unroutableKey === null) return;
    counts.unroutable += 1;
    const { first = seq, count = 0 } = this.dropped ?? {};
    this.dropped = { first, last: seq, count: count + 1, key: unroutableKey };
    if (this.dropTimer === undefined) this.sayDropped();
  }

  /**
   * Reports the entries that were dropped since the last such notice. If there were any, it schedules the
   * next notice.
   */
  sayDropped(): void {
    const { dropped } = this;
    clearTimeout(this.dropTimer);
    this.dropTimer = undefined;
    if (dropped === null) return;
    const { first, last, count, key } = dropped;
    const which =
      count === 1
        ? `Entry ${first} is unroutable and was`
        : `${count} entries from ${first} to ${last} are unroutable and were`;
    const remedy = 'To publish again, use rlog consumer rewind; to hold such entries, omit --drop-unroutable.';
    this.say(`${which} dropped (${this.counts.unroutable} so far): no queue is bound for ${key}. ${remedy}`);
    this.dropped = null;
    this.dropTimer = setTimeout(() => this.sayDropped(), REPEAT_MS).unref();
  }
}
