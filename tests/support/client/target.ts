/** Defines the log that the client's shared suites (`suite.ts`) run against, and their common helpers. */
import { type Entry, RlogClient } from '#client/index';

/** A running log, filled in before the first test. The suites share it, so each test names its own streams. */
export interface Target {
  urls: string[];
  log: RlogClient;
  masterUrl(): Promise<string>;
}

export const SUM = { initial: () => 0, evolve: (sum: number, { message }: Entry) => sum + Number(message) };

export async function all<Item>(items: AsyncIterable<Item>) {
  const list: Item[] = [];
  for await (const item of items) list.push(item);
  return list;
}

export const messagesOf = (entries: readonly Entry[]) => entries.map(({ message }) => message);
export const copyTo = (stream: string) => (entries: readonly Entry[]) =>
  entries.map(({ message }) => ({ stream, message }));

export const WRONG_ANSWERS = Object.entries({
  lost: () => new Response('', { status: 502 }),
  // As from a short-lived master that lacked the first attempt.
  conflict: () => Response.json({ type: '/problems/wrong-expected-version' }, { status: 409 }),
});

/** Call it in a `describe`: it stops what is `running` after each test. */
export function toolsFor(target: Target) {
  const stops: (() => unknown)[] = [];
  afterEach(() => Promise.allSettled(stops.splice(0).map((stop) => stop())));
  return {
    stored: async (stream: string) => messagesOf(await all(target.log.read({ stream, linearizable: true }))),
    fill: (stream: string, ...messages: string[]) =>
      Promise.all(messages.map((message) => target.log.append(message, { stream }))),
    running<Worker extends { done: Promise<void>; stop(): unknown }>(worker: Worker) {
      worker.done.catch(() => undefined);
      stops.push(() => worker.stop());
      return worker;
    },
    /** A client whose first append with this text is stored, but answered by `answer`. */
    misinformed(text: string, answer: () => Response) {
      let isDone = false;
      const through: typeof fetch = async (url, init) => {
        const response = await fetch(url, init);
        if (isDone || !response.ok || !String(init?.body).includes(text)) return response;
        isDone = true;
        await response.text();
        return answer();
      };
      return new RlogClient({ urls: target.urls, fetch: through });
    },
  };
}
