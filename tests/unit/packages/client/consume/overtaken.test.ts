/** An instance is cut off from the log, and a trim passes its position meanwhile. */
import { once } from 'node:events';
import { RlogClient } from '#client/index';
import { messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const INPUT = { stream: 'in' };
const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await Promise.allSettled([stop()]);
});

function running(worker) {
  worker.done.catch(() => undefined);
  stops.push(() => worker.stop());
  return worker;
}

/**
 * Starts an instance that has handled one entry, and then holds its requests back until `reconnect`. With
 * `stillHandling`, the instance is cut off while that function handles the entry.
 */
async function cutOffInstance(options, stillHandling?: (signal: AbortSignal) => Promise<void>) {
  const { url, stop } = await startLoneMaster(undefined, { store: await trimmableStore(), bodyBytesMax: 2 ** 20 });
  stops.push(stop);
  const log = new RlogClient({ urls: [url] });
  const append = (message, stream = 'in') => log.append(message, { stream, w: 'majority' });
  let connections = new AbortController();
  let reconnected = Promise.resolve();
  const through: typeof fetch = async (asked, init) => {
    await reconnected;
    return fetch(asked, { ...init, signal: AbortSignal.any([init?.signal, connections.signal].filter(Boolean)) });
  };
  const seen = [];
  const instance = running(
    new RlogClient({ urls: [url], fetch: through }).consume(
      'worker',
      { ...INPUT, ...options },
      (entries, { signal }) => {
        seen.push(...messagesOf(entries));
        return stillHandling?.(signal);
      },
    ),
  );
  await append('a');
  await (stillHandling ? eventually('the handler runs', () => expect(seen).toEqual(['a'])) : instance.caughtUp());
  let reconnect: () => void;
  reconnected = new Promise((resolve) => {
    reconnect = resolve;
  });
  connections.abort();
  connections = new AbortController();
  /** Lets another instance handle the input so far. */
  const relieve = async () => {
    const other = running(log.consume('worker', INPUT, () => undefined));
    await other.caughtUp();
    await other.stop();
  };
  // The trim also removes the position entries, from which the instance would learn of a takeover.
  const trimAll = async () => log.call('POST', '/log/trim', { before: (await append('x', 'other')).seq });
  return { instance, seen, append, relieve, trimAll, reconnect };
}

it('an instance is fenced if another one has handled the trimmed input', async () => {
  const { instance, append, relieve, trimAll, reconnect } = await cutOffInstance({});
  await append('b');
  await relieve();
  await trimAll();
  reconnect();
  await expect(instance.done).rejects.toMatchObject({ reason: 'fenced' });
});

it('a standby continues at the position of the instance that has handled the trimmed input', async () => {
  const { instance, seen, append, relieve, trimAll, reconnect } = await cutOffInstance({ standby: true });
  await append('b');
  await relieve();
  await trimAll();
  await append('c');
  reconnect();
  await Promise.race([eventually('it is active again', () => expect(seen).toEqual(['a', 'c'])), instance.done]);
});

it.each([
  ['no other instance has run', false, false],
  ['another instance has taken over before it', false, true],
  ['a standby finds that another instance has handled only a part', true, true],
])('a trim of unhandled input is reported if %s', async (_, standby, isRelieved) => {
  const { instance, append, relieve, trimAll, reconnect } = await cutOffInstance({ standby });
  if (standby) await append('b');
  if (isRelieved) await relieve();
  await append('unhandled');
  await trimAll();
  reconnect();
  await expect(instance.done).rejects.toMatchObject({ reason: 'trimmed' });
});

it('a stop does not hide the trim for which a batch was abandoned', async () => {
  const { instance, append, trimAll, reconnect } = await cutOffInstance({}, async (signal) => {
    await once(signal, 'abort');
    void instance.stop();
  });
  await append('unhandled');
  await trimAll();
  reconnect();
  await expect(instance.done).rejects.toMatchObject({ reason: 'trimmed' });
});
