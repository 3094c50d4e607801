/**
 * Runs a consumer and a subscription of the shipped client in short turns, and remembers what they have seen.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { RlogClient } from '#client/index';
import { differenceOf } from './rules';

const INPUT = { prefix: 'order-' };
/** The consumer lists the seqs of each batch in this stream. */
const OUTPUT = 'handled';
const TURN_MS = 1_000;

interface Follower {
  readonly done: Promise<void>;
  caughtUp(): Promise<void>;
  stop(): Promise<void>;
}

export class Followers {
  private token: string | null = null;
  private readonly subscribed: number[] = [];

  constructor(private readonly client: RlogClient) {}

  consume(): Promise<void> {
    return takeTurn(
      this.client.consume('soak', INPUT, (entries) => [
        { stream: OUTPUT, message: JSON.stringify(entries.map(({ seq }) => seq)) },
      ]),
    );
  }

  subscribe(): Promise<void> {
    return takeTurn(
      this.client.subscribe({ ...INPUT, after: this.token }, (entries, { token }) => {
        for (const { seq } of entries) this.subscribed.push(seq);
        this.token = token;
      }),
    );
  }

  /** Lets both catch up, and throws unless each has seen exactly these seqs, in this order. */
  async expectSeen(appended: readonly number[]): Promise<void> {
    await Promise.all([this.consume(), this.subscribe()]);
    const consumed: number[] = [];
    for await (const { message } of this.client.read({ stream: OUTPUT, linearizable: true }))
      consumed.push(...(JSON.parse(message) as number[]));
    for (const [who, seen] of Object.entries({ consumer: consumed, subscription: this.subscribed })) {
      const difference = differenceOf(seen, appended);
      if (difference !== null) throw new Error(`the ${who} has seen ${difference}`);
    }
  }
}

async function takeTurn(follower: Follower): Promise<void> {
  await Promise.race([follower.done, follower.caughtUp().then(() => pause(TURN_MS))]);
  await follower.stop();
  await follower.done;
}
