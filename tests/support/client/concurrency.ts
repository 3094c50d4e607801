import { eventually } from '../eventually';
import { copyTo, messagesOf, type Target, toolsFor } from './target';

export function concurrency(target: Target) {
  const { stored, running } = toolsFor(target);
  let count = 0;

  /**
   * Stores one entry for each word, in the stream of its first letter; `+` joins a unit. A first entry holds
   * the handler until the consumer has read them all, so that they form one batch.
   */
  async function consuming(words, options, handle) {
    const name = `parallel-${++count}`;
    const [prefix, out] = [`${name}.in-`, `${name}.out`];
    const append = (word) =>
      target.log.appendMany(word.split('+').map((message) => ({ stream: prefix + message[0], message })));
    const calls = [];
    const start = () =>
      running(
        target.log.consume(name, { prefix, concurrency: 3, ...options }, async (entries, { signal }) => {
          const word = messagesOf(entries).join('+');
          if (word === 'gate') return fill();
          calls.push(word);
          return (await handle(word, out, signal)) ?? copyTo(out)(entries);
        }),
      );
    const filled = gate();
    const fill = async () => {
      const { last } = (await Promise.all(words.split(' ').map(append))).at(-1);
      await eventually('all are read', () =>
        expect(Number.parseInt(consumer.job.token, 10)).toBeGreaterThanOrEqual(last),
      );
      filled.open();
    };
    await append('gate');
    const consumer = start();
    await filled.opened;
    const called = (expected) => eventually('the calls have started', () => expect(calls.join(' ')).toBe(expected));
    return { consumer, start, calls, called, output: async () => (await stored(out)).join(' ') };
  }

  function gate() {
    const parts = {};
    parts.opened = new Promise((resolve) => {
      parts.open = resolve;
    });
    return parts;
  }

  test('a slow call holds up only its streams, and outputs commit in seq order', async () => {
    const { opened, open } = gate();
    const { consumer, called, output } = await consuming('a1 b1 a2+c1 c2 b2', {}, (word) =>
      word === 'a1' ? opened : undefined,
    );
    await called('a1 b1 b2');
    open();
    await consumer.caughtUp();
    await called('a1 b1 b2 a2+c1 c2');
    expect(await output()).toBe('a1 b1 a2 c1 c2 b2');
  });

  test('a bad entry is retried and parked alone, before the next of its stream', async () => {
    const retry = {
      attempts: 2,
      minMs: 1,
      park: ([{ stream }]) => [{ stream: stream.replace('in-a', 'out'), message: 'parked' }],
    };
    const { consumer, called, output } = await consuming('a1 a2 b1', { retry }, (word) =>
      word === 'a1' ? Promise.reject(new Error('bad')) : undefined,
    );
    await consumer.caughtUp();
    await called('a1 b1 a1 a2');
    expect(await output()).toBe('parked a2 b1');
  });

  test('after a failure the running calls finish and commit, and no other starts', async () => {
    const { opened, open } = gate();
    const { consumer, called, output } = await consuming('a1 b1 b2 c1', { concurrency: 2 }, (word) =>
      word === 'b1' ? Promise.reject(new Error('bad')) : opened,
    );
    await called('a1 b1');
    open();
    await expect(consumer.done).rejects.toThrow('bad');
    await called('a1 b1');
    expect(await output()).toBe('a1');
  });

  const untilAborted = (signal) => new Promise((resolve) => signal.addEventListener('abort', resolve));
  test.each([
    ['returns', (signal) => untilAborted(signal).then(() => undefined)],
    ['throws', (signal) => untilAborted(signal).then(() => signal.throwIfAborted())],
    ['ignores it', () => new Promise(() => undefined)],
  ])('a failure aborts a running call that then %s; only the finished start commits', async (_, wait) => {
    const signals = {};
    const park = jest.fn((__, error) => {
      throw error;
    });
    const options = { stopTimeoutMs: 3_000, retry: { attempts: 1, park } };
    const { consumer, output } = await consuming('a1 b1 c1', options, (word, __, signal) => {
      signals[word] = signal;
      if (word === 'b1') return wait(signal);
      return word === 'c1' ? Promise.reject(new Error('the first failure')) : undefined;
    });
    const states = [];
    const watch = setInterval(() => states.push(consumer.status.state), 20);
    await expect(consumer.done.finally(() => clearInterval(watch))).rejects.toThrow('the first failure');
    expect(states.at(-1)).toBe('handling');
    expect([await output(), signals.a1.aborted, signals.b1.reason.message]).toEqual(['a1', false, 'the first failure']);
    expect(park.mock.calls).toMatchObject([[[{ message: 'c1' }], expect.anything()]]);
  });

  const closedLogger = () => {
    throw new Error('the logger is closed');
  };

  test.each([
    ['returns', () => undefined],
    ['throws', closedLogger],
  ])('a stop reports the first failure, and a later one goes to an onWarning that %s', async (_, warn) => {
    const [{ opened, open }, onWarning] = [gate(), jest.fn(warn)];
    const { consumer, called } = await consuming('a1 b1', { onWarning }, async (word) => {
      if (word === 'a1') await opened;
      throw new Error(`${word} is bad`);
    });
    await called('a1 b1');
    const stopped = consumer.stop();
    open();
    await expect(stopped).rejects.toThrow('b1 is bad');
    expect(onWarning.mock.calls).toEqual([[expect.stringContaining('a1 is bad')]]);
  });

  test('stop() ends at the last call that has started, and a restart repeats none', async () => {
    const { opened, open } = gate();
    const { consumer, start, called, output } = await consuming('a1 a2 b1 c1 a3', { concurrency: 2 }, () => opened);
    await called('a1 b1');
    const stopped = consumer.stop();
    open();
    await stopped;
    expect(await output()).toBe('a1 a2 b1');
    await start().caughtUp();
    await called('a1 b1 a2 c1 a3');
    expect(await output()).toBe('a1 a2 b1 c1 a3');
  });

  test('stop() during a backoff neither passes nor overtakes the failing entry', async () => {
    const retry = { minMs: 600_000, maxMs: 600_000 };
    const { consumer, called, output } = await consuming('b1 a1 a2 c1', { retry }, (word) =>
      word === 'a1' ? Promise.reject(new Error('bad')) : undefined,
    );
    await called('b1 a1 c1');
    await consumer.stop();
    await called('b1 a1 c1');
    expect(await output()).toBe('b1');
  });

  test('an output that the log refuses is parked without repeating a call', async () => {
    const park = jest.fn();
    const { consumer, called, output } = await consuming('a1 b1 c1', { retry: { park } }, (word) =>
      word === 'b1' ? [{ stream: '!', message: '' }] : undefined,
    );
    await consumer.caughtUp();
    await called('a1 b1 c1');
    expect(park.mock.calls).toMatchObject([[[{ message: 'b1' }], { kind: 'invalid-request' }]]);
    expect(await output()).toBe('a1 c1');
  });

  test("a call that conflicts with another's output decides again, followed by the rest of its stream", async () => {
    const { consumer, calls, output } = await consuming('a1 b1 b2 c2', {}, async (message, stream) => {
      if (message.endsWith('2')) return undefined;
      return [
        { stream, message, expectedVersion: (await target.log.streamInfo(stream, { linearizable: true })).version },
      ];
    });
    await consumer.caughtUp();
    expect(calls.join(' ')).toBe('a1 b1 c2 b2 b1 b2');
    expect(await output()).toBe('a1 b1 b2 c2');
  });

  test('an invalid output ends the retries of other calls', async () => {
    const retry = { attempts: Number.POSITIVE_INFINITY, minMs: 1, maxMs: 1 };
    const { consumer } = await consuming('a1 b1', { retry }, (word) =>
      word === 'a1' ? [{ id: 'own', message: '' }] : Promise.reject(new Error('bad')),
    );
    await expect(consumer.done).rejects.toThrow('must have no id');
  });

  test('a refused output of park ends the consumer, and is not parked itself', async () => {
    const park = jest.fn(() => [{ stream: '!', message: '' }]);
    const { consumer } = await consuming('a1', { retry: { attempts: 1, park } }, () =>
      Promise.reject(new Error('bad')),
    );
    await expect(consumer.done).rejects.toThrow('what park returns');
    expect(park).toHaveBeenCalledTimes(1);
  });

  test('an invalid value is a TypeError, as is the option for a subscription', () => {
    for (const value of [0, 1.5, '4'])
      expect(() => target.log.consume('unused', { concurrency: value }, () => [])).toThrow('concurrency');
    expect(() => target.log.subscribe({ concurrency: 2 }, () => undefined)).toThrow('concurrency');
  });
}
