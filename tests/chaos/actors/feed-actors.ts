/**
 * The actors that subscribe, or tail with a filter. Each round resumes from a stored token: the newest,
 * or an older one, as after the restore of a database dump.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { RlogClient } from '#client/client';
import type { Entry } from '#protocol/entry';
import { logIdOf } from '#protocol/identity';
import type { Feed, Operation, Told } from '../answers/call';
import type { Selection } from '../answers/final-log';
import { RETRY_MS } from '../answers/rules';
import type { Actor, ActorParts } from './actor';
import { live } from './lifetime';

/** How far a restart goes back at most, in tokens. The larger one often reaches trimmed entries. */
const TOKENS_BACK_MAX = [20, 2_000];

/** One round. */
interface Session {
  readonly client: RlogClient;
  readonly after: string | undefined;
  readonly feed: Feed;
  readonly told: Told;
  readonly store: (token: string, entries?: readonly Entry[]) => void;
  readonly reached: () => number;
}

export function subscriber(name: string, input: Omit<Selection, 'positions'>): Actor {
  const stream = input.stream ?? 'cart-last';
  return follower(name, 'subscribe', { ...input, positions: false }, async (parts, session) => {
    const { random, journal } = parts;
    const { client, after, feed, told, store, reached } = session;
    const options = { ...input, after, batchSize: random.between(1, 500), onProgress: (token: string) => store(token) };
    const subscription = client.subscribe(options, async (entries, { token }) => {
      store(token, entries);
      if (random.chance(0.05)) await pause(random.below(500));
    });
    const { done } = subscription;
    try {
      if (after !== undefined && random.chance(0.3)) {
        const minSeq = journal.committed;
        await Promise.race([done, subscription.caughtUp()]);
        feed.caughtUp = { minSeq, reached: reached() };
      }
      await live(parts, told, { done, stream, reached });
    } finally {
      await subscription.stop();
    }
  });
}

export function filteredTail(name: string, selection: Selection): Actor {
  return follower(name, 'filtered tail', selection, async (parts, { client, after, feed, told, store, reached }) => {
    const leaving = new AbortController();
    const events = client.tail({ ...selection, after: after ?? 0, signal: leaving.signal });
    const follow = async (): Promise<void> => {
      for await (const event of events) {
        if (event.type === 'reset') {
          feed.reset = event.reason;
          return;
        }
        store(event.token, event.type === 'entry' ? [event.entry] : []);
      }
    };
    const done = follow();
    await live(parts, told, { done, stream: 'cart-last', reached }).finally(() => leaving.abort());
    await done;
  });
}

function follower(
  hold: string,
  operation: Operation,
  selection: Selection,
  follow: (parts: ActorParts, session: Session) => Promise<void>,
): Actor {
  /** In the order of the log. */
  const tokens: string[] = [];
  const round = async (parts: ActorParts): Promise<void> => {
    const { actor, journal, random, cluster, trimmer, urls } = parts;
    const back = random.chance(0.3) ? random.below(random.pick(TOKENS_BACK_MAX)) : 0;
    const after = tokens[tokens.length - 1 - back];
    const feed: Feed = { selection, after: seqOf(after), steps: [] };
    const store = (token: string, entries: readonly Entry[] = []): void => {
      // Without a token, a reader cannot know that a node has the other log.
      if (after === undefined && feed.steps.length === 0 && token.includes(logIdOf(cluster.foreign.log))) return;
      const seq = seqOf(token);
      feed.steps.push({ entries, seq });
      if (seq > seqOf(tokens.at(-1))) tokens.push(token);
      trimmer.release(hold, seq);
    };
    const reached = (): number => feed.steps.at(-1)?.seq ?? feed.after;
    const client = new cluster.product.library.RlogClient({ urls: urls(), retryMs: RETRY_MS });
    await journal.record({ actor, operation }, (told) => {
      told.feed = feed;
      return follow(parts, { client, after, feed, told, store, reached });
    });
  };
  return { operations: [operation], restMsMax: 500, hold, round };
}

function seqOf(token = '0'): number {
  return Number.parseInt(token, 10);
}
