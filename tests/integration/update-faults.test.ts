/** `update` against a log that has lost its majority. */

import { startLog } from 'replicated-log/testing';
import { RlogClient } from '#client/index';
import { SUM } from '../support/client/target';
import { brokerUrl } from '../support/real/cluster';

const ADDING = { ...SUM, streams: ['a'], decide: () => [{ stream: 'a', message: '1' }] };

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
