/** Applications that keep reading, waiting and appending during an outage, more of them than a node admits. */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { eventually } from '../eventually';
import { ask } from './ask';

const READERS_MAX = 4;
const PAUSE_MS = 200;

/** The setting with which a crowd exceeds a node's limits. */
export const FEW_READERS = { MAX_READERS: String(READERS_MAX) };

function requestsAbout(seq) {
  const headers = { 'Content-Type': 'application/json' };
  return {
    reads: { path: '/messages?linearizable=true&limit=1' },
    lists: { path: '/consumers?linearizable=true' },
    entries: { path: '/messages?minSeq=1000000' },
    replicas: { path: `/messages/${seq}/replication?w=all` },
    appends: { method: 'POST', path: '/messages', headers, body: '{"message":"crowd","id":"crowd","w":"all"}' },
  };
}

/**
 * Runs `remedy` once the node has refused each of the `full` kinds as overloaded.
 * @param options.seq the entry for whose replicas the crowd waits
 * @param options.appends false if the test has appending clients of its own
 */
export async function amidCrowd({ url }, { seq = 1, full = ['entries'], appends = true }, remedy) {
  const ended = new AbortController();
  const { signal } = ended;
  setMaxListeners(0, signal);
  const refused = new Set();
  const keepAsking = async (kind, request) => {
    while (!signal.aborted) {
      const answer = await ask(url, { ...request, signal }).catch(() => null);
      if (answer?.text.includes('/problems/overloaded')) refused.add(kind);
      await delay(PAUSE_MS);
    }
  };
  const callers = Object.entries(requestsAbout(seq))
    .filter(([kind]) => appends || kind !== 'appends')
    .flatMap(([kind, request]) => Array.from({ length: READERS_MAX + 1 }, () => keepAsking(kind, request)));
  try {
    await eventually('the crowd has reached the limits', () =>
      expect(full.filter((kind) => !refused.has(kind))).toEqual([]),
    );
    return await remedy();
  } finally {
    ended.abort();
    await Promise.all(callers);
  }
}
