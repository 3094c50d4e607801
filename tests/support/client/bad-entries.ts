/** Consumers whose handler fails on one entry, or whose output for it the log refuses. */
import { copyTo, messagesOf, type Target, toolsFor } from './target';

const OUTPUTS = {
  invalid: () => [{ stream: 'mail-bob+shop@example.org', message: '' }],
  large: () => [{ message: 'x'.repeat(17 * 2 ** 20) }],
  unsendable: () => [{ message: 1 }],
  identified: () => [{ id: 'mine', message: '' }],
  conflicting: (stream) => [{ stream, expectedVersion: 0, message: '' }],
};

export function badEntries(target: Target) {
  const { fill, stored, running } = toolsFor(target);

  async function consuming(stream, badOutput, options) {
    const [, bad] = await fill(stream, 'a', '!', 'b');
    const handler = (entries) =>
      entries.flatMap(({ message }) => (message === '!' ? badOutput(stream) : [{ stream: `${stream}-out`, message }]));
    return { seq: bad.seq, consumer: running(target.log.consume(`of-${stream}`, { stream, ...options }, handler)) };
  }

  it.each(Object.entries(OUTPUTS))('is parked if its output is %s', async (name, badOutput) => {
    const stream = `parks-${name}`;
    const park = jest.fn(copyTo(`${stream}-parked`));
    await (await consuming(stream, badOutput, { retry: { park } })).consumer.caughtUp();
    expect([await stored(`${stream}-out`), await stored(`${stream}-parked`)]).toEqual([['a', 'b'], ['!']]);
    expect(park.mock.calls).toEqual([[expect.anything(), expect.objectContaining({ message: expect.any(String) })]]);
  });

  it.each([
    ['invalid', 'RefusedError'],
    ['unsendable', 'TypeError'],
  ])('is named if its output is %s and nothing parks it', async (name, errorName) => {
    const { seq, consumer } = await consuming(`names-${name}`, OUTPUTS[name], {});
    const message = expect.stringContaining(`the output for entry ${seq} `);
    await expect(consumer.done).rejects.toMatchObject({ name: errorName, message });
    expect(await stored(`names-${name}-out`)).toEqual(['a']);
  });

  it.each([undefined, 2])('causes a warning if its output is refused, with concurrency %s', async (concurrency) => {
    const onWarning = jest.fn();
    const options = { concurrency, onWarning, retry: { park: () => [] } };
    const { seq, consumer } = await consuming(`warns-${concurrency}`, OUTPUTS.invalid, options);
    await consumer.caughtUp();
    await consumer.stop();
    expect(onWarning.mock.calls).toEqual([[expect.stringMatching(`entry ${seq} and called park: .*not valid`)]]);
  });

  it('is named in the stack trace, which Node prints for an uncaught error', async () => {
    const { seq, consumer } = await consuming('traced', OUTPUTS.invalid, {});
    const stack = expect.stringContaining(`the output for entry ${seq} is refused`);
    await expect(consumer.done).rejects.toMatchObject({ name: 'RefusedError', stack });
  });

  it('is named if the log refuses what park returns too', async () => {
    const { seq, consumer } = await consuming('unparked', OUTPUTS.invalid, { retry: { park: OUTPUTS.invalid } });
    await expect(consumer.done).rejects.toThrow(`what park returns for entry ${seq} is refused`);
  });

  it('is parked once by a consumer of the whole log, also after a restart, and a finite number of times by two', async () => {
    const [{ seq: from }] = await fill('anywhere', 'poison');
    const handler = (entries) => {
      if (messagesOf(entries).includes('poison')) throw new Error('poison');
    };
    const retry = { attempts: 1, park: copyTo('whole-parked') };
    const runOnce = async (name) => {
      const consumer = running(target.log.consume(name, { from, retry, onWarning: () => undefined }, handler));
      await consumer.caughtUp();
      await consumer.stop();
      return (await stored('whole-parked')).length;
    };
    const counts = [];
    for (const name of 'aababab') counts.push(await runOnce(`whole-${name}`));
    expect(counts).toEqual([1, 1, 3, 4, 4, 4, 4]);
  });

  it.each([
    ['counts', (message) => (message.length < 3 ? [{ message: `${message}!` }] : []), 2, 0],
    ['copies', (message) => [{ message }], 1, 1],
    ['wraps', (message) => [{ message: `(${message})` }], 10, 1],
  ])(
    'that returns under the prefix is parked a bounded number of times by a park that %s',
    async (name, next, ...ends) => {
      const [prefix, onWarning] = [`again-${name}`, jest.fn()];
      await fill(prefix, '!');
      const park = ([{ message }]) => next(message).map((line) => ({ ...line, stream: `${prefix}-retry` }));
      const consumer = running(
        target.log.consume(`of-${prefix}`, { prefix, onWarning, retry: { attempts: 1, park } }, () => {
          throw new Error('poison');
        }),
      );
      const parked = async () => (await stored(`${prefix}-retry`)).length;
      // It has ended when handling all stored entries adds none.
      for (let count = -1; count < (await parked()); await consumer.caughtUp()) count = await parked();
      const passes = onWarning.mock.calls.filter(([warning]) => warning.includes('passes over'));
      expect([await parked(), passes.length]).toEqual(ends);
      await consumer.stop();
      expect(onWarning).toHaveBeenCalledWith(expect.stringMatching(/called park.*: poison/));
    },
  );

  it('is parked if its handler outlasts handlerTimeoutMs, and ends a reader that cannot park', async () => {
    await fill('hangs', '!');
    const signals = [];
    const hang = (_, { signal }) => new Promise(() => signals.push(signal));
    const options = { stream: 'hangs', handlerTimeoutMs: 10 };
    await expect(target.log.subscribe(options, hang).done).rejects.toMatchObject({ reason: 'handler-timeout' });
    const retry = { attempts: 1, park: copyTo('hung') };
    await running(target.log.consume('hanger', { ...options, retry }, hang)).caughtUp();
    expect([await stored('hung'), signals.map(({ aborted }) => aborted)]).toEqual([['!'], [true, true]]);
  });
}
