/** `update` against a master of the last release, and against a log that has lost its majority. */

import { startLog } from 'replicated-log/testing';
import { RlogClient } from '#client/index';
import { getRlogEventStore } from '#emmett/event-store';
import { needing } from '#tests/support/requirements';
import { SUM } from '../support/client/target';
import { brokerUrl, onCluster } from '../support/real/cluster';
import { buildNodesOf } from '../support/real/release-build';

const ADDING = { ...SUM, streams: ['a'], decide: () => [{ stream: 'a', message: '1' }] };

needing('the full Git history')(
  'at a master of 0.3.0, updates work as they did, and checks and snapshots work after the advised upgrade',
  () => {
    const former = buildNodesOf('c9158b94');
    return onCluster({ distOf: () => former }, async (cluster) => {
      const log = new RlogClient({ urls: [(await cluster.start()).url] });
      const upgrade = { stored: false, message: expect.stringContaining('upgrade') };
      expect(await log.update({ ...ADDING, id: 'once' })).toMatchObject({ states: { a: 1 } });
      expect(await log.update({ ...ADDING, id: 'once' })).toMatchObject({ repeated: true, states: { a: 1 } });
      expect(await log.update({ ...ADDING, id: 'idle', decide: () => [] })).toMatchObject({ repeated: false });
      const both = { ...ADDING, streams: ['a', 'b'] };
      await expect(log.update(both)).rejects.toMatchObject(upgrade);
      const { snapshots: start, versions } = await log.update({ ...both, allowUnchecked: true });
      expect(versions).toEqual({ a: 2, b: 0 });
      await expect(log.update({ ...both, start, allowUnchecked: true })).rejects.toMatchObject(upgrade);
      const timing = { ...ADDING, evolve: (_, { ts }) => ts };
      const timed = await log.update(timing);
      expect(() => timed.states).toThrow('upgrade it');
      const appended = await getRlogEventStore(log).appendToStream('a', [{ type: 'Added', data: {} }]);
      expect(appended.nextExpectedStreamVersion).toBe(4n);

      await cluster.upgrade(['master']);
      await cluster.ready(cluster.master);
      expect((await log.update(timing)).states).toEqual({ a: (await log.get(5)).ts });
      await cluster.upgrade(cluster.secondaryIds);
      await cluster.ready(cluster.master);
      expect((await log.update(both)).versions).toEqual({ a: 6, b: 0 });
      expect((await log.update({ ...both, start, allowUnchecked: true })).versions).toEqual({ a: 7, b: 0 });
    })();
  },
);

it('without a majority, an update ends, and so do those that wait for their turn', async () => {
  const started = await startLog({ amqpUrl: brokerUrl() });
  const leave = new AbortController();
  try {
    const log = new RlogClient({ urls: started.urls, retryMs: 1_000 });
    for (const node of ['secondary-1', 'secondary-2']) await started.fault(node, { paused: true });
    const other = { ...SUM, streams: ['b'], decide: () => [{ message: '1' }] };
    const patient = log.update({ ...other, timeoutMs: 600_000, signal: leave.signal }).catch((error) => error);
    // In turn they would take 150 s, longer than a test may.
    const updates = [other, ...Array(30).fill(ADDING)].map((options) => log.update(options).catch((error) => error));
    const errors = await Promise.all(updates);
    leave.abort();
    expect(await patient).toMatchObject({ name: 'AbortedError', stored: 'unknown' });
    expect(errors[1]).toMatchObject({ name: 'TimeoutError', stored: true });
    expect(errors.toSpliced(1, 1)).toMatchObject(Array(30).fill({ name: 'TimeoutError', stored: false }));
  } finally {
    await started[Symbol.asyncDispose]();
  }
  await expect(fetch(`${started.urls[0]}/livez`)).rejects.toThrow();
});
