/** Reports a relay's progress on standard error. A lasting condition is repeated only now and then. */
import type { Trace } from '#amqp/trace';
import type { Local } from '../command';
import { inOneLine } from '../output';

const REPEAT_MS = 10_000;

export class RelayReport {
  /** Confirmed messages, those among them that reached no queue, and the last one's seq (0: none). */
  readonly counts = { published: 0, unroutable: 0, last: 0 };
  /** The unroutable entries that no notice has named yet, with the key of the last. */
  private dropped: { first: number; last: number; count: number; key: string } | null = null;
  private dropTimer: NodeJS.Timeout | undefined;
  private outageSaidAt = 0;
  /** The cause of the present outage; null: there is none. */
  private cause: string | null = null;
  private isPublishing = false;

  constructor(private readonly local: Local) {}

  /** Takes the warnings about a credential file that has become unusable. */
  readonly trace: Trace = (_, __, { reason }) => this.say(`The last valid setting stays in use: ${String(reason)}`);

  say(notice: string): void {
    this.local.host.complain(this.local.output.isJson ? JSON.stringify({ notice }) : inOneLine(notice));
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

  /** @param unroutableKey the routing key, if no queue was bound for it */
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

  /** Names the entries that were dropped since the last such notice, and schedules the next one. */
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
    const remedy = 'To publish again, use rlog consumer rewind; to hold such entries, --wait-for-binding.';
    this.say(`${which} dropped (${this.counts.unroutable} so far): no queue is bound for ${key}. ${remedy}`);
    this.dropped = null;
    this.dropTimer = setTimeout(() => this.sayDropped(), REPEAT_MS).unref();
  }
}
