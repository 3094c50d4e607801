/** The `status` of consumers and subscriptions, and the warnings of retries. */
import { once } from 'node:events';
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { type Target, toolsFor } from './target';

export function statuses(target: Target) {
  const { fill, running } = toolsFor(target);
  const becomes = (worker, status) =>
    eventually(`it is ${status.state}`, () => expect(worker.status).toMatchObject(status));
  const start = (log, method, stream, handler, more = {}) =>
    running(log[method](...(method === 'consume' ? [`of-${stream}`] : []), { stream, ...more }, handler));

  /** A client whose connections are cut and refused between `cut` and `restore`. */
  function switchable() {
    let line = new AbortController();
    const through = (url, init) => fetch(url, { ...init, signal: AbortSignal.any([init.signal, line.signal]) });
    return {
      log: new RlogClient({ urls: target.urls, fetch: through }),
      cut: () => line.abort(new Error('the cable is cut')),
      restore() {
        line = new AbortController();
      },
    };
  }

  describe.each(['consume', 'subscribe'])('of %s', (method) => {
    it('follows a start, a batch and a stop', async () => {
      const stream = `status-${method}`;
      const finishers = [];
      const worker = start(target.log, method, stream, () => new Promise((resolve) => finishers.push(resolve)));
      expect(worker.status).toEqual({ state: 'starting', since: expect.any(Date), error: undefined });
      await becomes(worker, { state: 'idle' });
      const idle = worker.status;
      await eventually('time has passed', () => expect(Date.now()).toBeGreaterThan(idle.since.getTime()));
      await fill(stream, 'a');
      await becomes(worker, { state: 'handling', error: undefined });
      expect(worker.status.since.getTime()).toBeGreaterThan(idle.since.getTime());
      finishers[0]();
      await worker.caughtUp();
      expect(worker.status.state).toBe('idle');
      await worker.stop();
      expect(worker.status).toMatchObject({ state: 'stopped', error: undefined });
    });

    it('has the error of done as soon as that rejects', async () => {
      const [stream, error] = [`fails-${method}`, new Error('broken')];
      await fill(stream, 'a');
      const worker = start(target.log, method, stream, () => Promise.reject(error));
      expect(await worker.done.catch(() => worker.status)).toMatchObject({ state: 'failed', error });
    });

    it('is disconnected during an outage, at its start and later', async () => {
      const { log, cut, restore } = switchable();
      cut();
      const worker = start(log, method, `outage-${method}`, () => undefined);
      for (const _ of ['start', 'later']) {
        cut();
        await becomes(worker, { state: 'disconnected', error: { name: 'UnreachableError' } });
        restore();
        await becomes(worker, { state: 'idle', error: undefined });
      }
    });
  });

  it.each(['timeoutMs', 'signal'])('a caughtUp that its %s has ended withdraws its requests', async (option) => {
    const [asked, caller] = [[], new AbortController()];
    // The request for the end of the log gets no answer.
    const through = (url, init) => {
      if (!url.includes(`from=${Number.MAX_SAFE_INTEGER}&linearizable`)) return fetch(url, init);
      asked.push(init.signal);
      caller.abort();
      return once(init.signal, 'abort').then(() => Promise.reject(new Error('withdrawn')));
    };
    const log = new RlogClient({ urls: target.urls, fetch: through, retryMs: Number.POSITIVE_INFINITY });
    const subscription = running(log.subscribe({ prefix: 'withdrawn-' }, () => undefined));
    await becomes(subscription, { state: 'idle' });
    const limit = option === 'signal' ? { signal: caller.signal } : { timeoutMs: 50 };
    await expect(subscription.caughtUp(limit)).rejects.toMatchObject({
      name: option === 'signal' ? 'AbortedError' : 'TimeoutError',
    });
    expect(asked).not.toEqual([]);
    expect(asked.filter(({ aborted }) => !aborted)).toEqual([]);
  });

  it('is disconnected while the time of its start cannot be resolved', async () => {
    const refusing = (url, init) => (url.includes('fromTime') ? Promise.reject(new Error('down')) : fetch(url, init));
    const log = new RlogClient({ urls: target.urls, fetch: refusing });
    await becomes(running(log.subscribe({ startAt: new Date() }, () => undefined)), { state: 'disconnected' });
  });

  it('of a standby returns after an outage, and ends with its takeover', async () => {
    const { log, cut, restore } = switchable();
    const active = start(target.log, 'consume', 'spare', () => undefined, { standby: true });
    await active.caughtUp();
    const spare = start(log, 'consume', 'spare', () => undefined, { standby: true });
    await becomes(spare, { state: 'standby' });
    cut();
    await becomes(spare, { state: 'disconnected' });
    restore();
    await becomes(spare, { state: 'standby' });
    await active.stop();
    await becomes(spare, { state: 'idle' });
  });

  it.each([undefined, 2])(
    'with concurrency %s is retrying since the first failure, with one warning',
    async (concurrency) => {
      const [stream, onWarning] = [`retried-${concurrency}`, jest.fn()];
      const [{ seq }] = await fill(stream, 'a');
      const [seen, retry] = [[], { attempts: Number.POSITIVE_INFINITY, minMs: 2, maxMs: 2 }];
      const handler = () => {
        seen.push(consumer.status);
        if (seen.length < 5) throw new Error(`failure ${seen.length}`);
      };
      const consumer = start(target.log, 'consume', stream, handler, { retry, onWarning, concurrency });
      await consumer.caughtUp();
      const { since } = seen[1];
      const retries = [1, 2, 3, 4].map((at) => ({ state: 'retrying', since, error: { message: `failure ${at}` } }));
      expect([...seen, consumer.status]).toMatchObject([{ state: 'handling' }, ...retries, { state: 'idle' }]);
      await consumer.stop();
      expect(onWarning.mock.calls.flat()).toEqual([
        `consumer "of-${stream}" has failed on entry ${seq} and scheduled a retry: failure 1`,
        expect.stringMatching(/the latest of 3 new failures.*failure 4$/),
      ]);
    },
  );

  it('of a strict view shows the unknown type that its handler never gets', async () => {
    await target.log.append('{}', { stream: 'strictly', type: 'novel' });
    const [view, onWarning] = [target.log.events({ known: (value) => value }, { strict: true }), jest.fn()];
    const retry = { attempts: Number.POSITIVE_INFINITY };
    const consumer = start(view, 'consume', 'strictly', () => undefined, { retry, onWarning });
    await becomes(consumer, { state: 'retrying', error: { message: expect.stringContaining('novel') } });
    expect(onWarning).toHaveBeenCalledWith(expect.stringContaining('novel'));
  });
}
