/** `replicated-log/emmett`. */
import {
  CommandHandler,
  ExpectedVersionConflictError,
  NO_CONCURRENCY_CHECK,
  STREAM_DOES_NOT_EXIST,
  STREAM_EXISTS,
  WrapEventStore,
} from '@event-driven-io/emmett';
import { RlogClient } from '#client/index';
import { getRlogEventStore, toEmmettEvent } from '#emmett/event-store';
import { all, type Target, toolsFor } from './target';

const added = (n: number) => ({ type: 'Added', data: { n } });
const SUM = { initialState: () => 0, evolve: (sum: number, { data }) => sum + data.n };

export function emmett(target: Target) {
  const { stored } = toolsFor(target);
  const store = () => getRlogEventStore(target.log);

  it('runs a command handler', async () => {
    const handle = CommandHandler(SUM);
    const first = await handle(store(), 'cart-1', () => [added(1), added(2)]);
    expect(first).toMatchObject({ newState: 3, nextExpectedStreamVersion: 2n, createdNewStream: true });
    const second = await handle(store(), 'cart-1', (sum) => added(sum), { expectedStreamVersion: 2n });
    expect(second).toMatchObject({ newState: 6, nextExpectedStreamVersion: 3n, createdNewStream: false });
    const late = handle(store(), 'cart-1', () => added(9), { expectedStreamVersion: 2n });
    await expect(late).rejects.toBeInstanceOf(ExpectedVersionConflictError);
    expect(await stored('cart-1')).toEqual(['{"n":1}', '{"n":2}', '{"n":3}']);
  });

  it("takes a bigint, survives Emmett's test wrapper, and maps an entry as it reads it", async () => {
    const wrapped = WrapEventStore(store());
    await wrapped.appendToStream('cart-big', [{ type: 'Added', data: { n: 2n ** 70n }, metadata: { at: 1n } }]);
    expect(await wrapped.streamExists('cart-big')).toBe(true);
    const { events } = await wrapped.readStream('cart-big');
    expect(events).toMatchObject([{ data: { n: String(2n ** 70n) }, metadata: { at: '1' } }]);
    expect((await all(target.log.read({ stream: 'cart-big', linearizable: true }))).map(toEmmettEvent)).toEqual(events);
  });

  it('reports a conflict as its own, also after an attempt that got no answer', async () => {
    let isLost = true;
    const losing = async (url, init) => {
      if (init?.method !== 'POST' || !isLost) return fetch(url, init);
      isLost = false;
      await store().appendToStream('cart-lost', [added(1)]);
      return new Response('', { status: 502 });
    };
    const unlucky = getRlogEventStore(new RlogClient({ urls: target.urls, fetch: losing }));
    const append = unlucky.appendToStream('cart-lost', [added(2)], { expectedStreamVersion: 0n });
    await expect(append).rejects.toBeInstanceOf(ExpectedVersionConflictError);
  });

  it('leaves the outcome of an append unknown if it cannot look up who has won', async () => {
    const answers = [502, 409, 403].map((status) =>
      Response.json({ type: status === 409 ? '/problems/wrong-expected-version' : undefined }, { status }),
    );
    const blind = getRlogEventStore(new RlogClient({ urls: target.urls, fetch: async () => answers.shift() }));
    const append = blind.appendToStream('cart-blind', [added(1)], { expectedStreamVersion: 0n });
    await expect(append).rejects.toMatchObject({ stored: 'unknown' });
    expect(answers).toEqual([]);
  });

  it('a command that loses a race conflicts, or is retried', async () => {
    const racing = (stream: string) => async (sum: number) => {
      if (sum === 0) await store().appendToStream(stream, [added(5)]);
      return added(sum + 1);
    };
    const lost = CommandHandler(SUM)(store(), 'cart-2', racing('cart-2'));
    await expect(lost).rejects.toBeInstanceOf(ExpectedVersionConflictError);
    await expect(lost).rejects.toMatchObject({ current: '1', expected: STREAM_DOES_NOT_EXIST });
    const retrying = CommandHandler({ ...SUM, retry: { onVersionConflict: true } });
    expect(await retrying(store(), 'cart-3', racing('cart-3'))).toMatchObject({
      newState: 11,
      nextExpectedStreamVersion: 2n,
    });
  });

  it.each([
    [undefined, true, true],
    [NO_CONCURRENCY_CHECK, true, true],
    [STREAM_DOES_NOT_EXIST, true, false],
    [STREAM_EXISTS, false, true],
    [0n, true, false],
    [1n, false, true],
  ])('expecting %s fits a new stream: %s, and one with an event: %s', async (expectedStreamVersion, ...fits) => {
    for (const [version, isFitting] of fits.entries()) {
      const [stream, options] = [`expected-${expectedStreamVersion}-${version}`, { expectedStreamVersion }];
      if (version === 1) await store().appendToStream(stream, [added(1)]);
      expect(await store().streamExists(stream)).toBe(version === 1);
      const outcomes = [
        await store()
          .readStream(stream, options)
          .then(
            ({ currentStreamVersion }) => currentStreamVersion,
            (error) => error,
          ),
      ];
      for (const events of [[], [added(1), added(2)]])
        outcomes.push(
          await store()
            .appendToStream(stream, events, options)
            .then(
              (result) => result.nextExpectedStreamVersion,
              (error) => error,
            ),
        );
      const conflicts = Array(3).fill(expect.any(ExpectedVersionConflictError));
      expect(outcomes).toEqual(isFitting ? [version, version, version + 2].map(BigInt) : conflicts);
    }
  });

  it('reads a range of versions', async () => {
    await store().appendToStream('ranged', [1, 2, 3, 4].map(added));
    for (const [read, versions, reached] of [
      [{ from: 0n }, [1, 2, 3, 4], 4n],
      [{ from: 2n, to: 3n }, [2, 3], 3n],
      [{ from: 2n, maxCount: 1n }, [2], 2n],
      [{ to: 9n, maxCount: 3n }, [1, 2, 3], 3n],
      [{ to: 2n ** 64n }, [1, 2, 3, 4], 4n],
      [{ from: 9n }, [], 4n],
      [{ maxCount: 0n }, [], 0n],
    ]) {
      const { events, ...rest } = await store().readStream('ranged', read);
      expect([events.map(({ data }) => data.n), rest]).toEqual([
        versions,
        { currentStreamVersion: 4n, streamExists: true },
      ]);
      const state = events.reduce(SUM.evolve, 0);
      expect(await store().aggregateStream('ranged', { ...SUM, read })).toEqual({
        state,
        currentStreamVersion: reached,
        streamExists: true,
      });
    }
  });

  it('drops the checkpoint of another store, also where the log holds it', async () => {
    await store().appendToStream('copied', [{ ...added(1), metadata: { checkpoint: '9', user: 'a' } }]);
    const headers = { 'emmett-metadata': '{"checkpoint":"3","user":"b"}' };
    await target.log.append('{}', { stream: 'copied', type: 'Added', headers, w: 'majority' });
    const { events } = await store().readStream('copied');
    expect(events.map(({ metadata }) => `${metadata.user} ${metadata.checkpoint}`)).toEqual([
      'a undefined',
      'b undefined',
    ]);
  });

  it('skips erased entries, and counts their versions', async () => {
    const stream = 'erased';
    const blank = { stream, type: 'Added', headers: { 'rlog-erased': 'true' }, message: '' };
    await target.log.appendMany([blank, { stream, type: 'Added', message: '{"n":2}' }, blank], { w: 'majority' });
    expect(await store().readStream(stream)).toMatchObject({
      currentStreamVersion: 3n,
      streamExists: true,
      events: [{ data: { n: 2 }, metadata: { streamPosition: 2n } }],
    });
    const folded = await store().aggregateStream(stream, { initialState: () => 0, evolve: (sum) => sum + 1 });
    expect(folded).toEqual({ state: 1, currentStreamVersion: 3n, streamExists: true });
    const next = [{ type: 'Added', data: {} }];
    const appended = await store().appendToStream(stream, next, { expectedStreamVersion: 3n });
    expect(appended.nextExpectedStreamVersion).toBe(4n);
  });

  it.each([{}, { 'rlog-erased': 'true' }])('quotes no message that is not JSON (headers %j)', async (headers) => {
    const stream = `text-${Object.keys(headers).length}`;
    await target.log.append('hunter2', { stream, type: 'Added', headers, w: 'majority' });
    const [entry] = await all(target.log.json().read({ stream, linearizable: true }));
    for (const read of [() => store().readStream(stream), async () => entry.value]) {
      const error = await read().catch((thrown) => thrown);
      expect(error.message).toContain('is not JSON');
      expect(`${error.stack} ${error.cause.stack}`).not.toContain('hunter2');
    }
  });

  it('keeps metadata, and casts events down and up', async () => {
    const downcast = ({ type, data }) => ({ type, data: { n: String(data.n) } });
    const upcast = ({ type, data }) => ({ type, data: { n: BigInt(data.n) } });
    const options = { schema: { versioning: { downcast, upcast } } };
    const event = { type: 'Added', data: { n: 7n }, metadata: { user: 'Zoë' } };
    const { lastEventGlobalPosition: globalPosition } = await store().appendToStream('cast', [event], options);
    const { events } = await store().readStream('cast', options);
    const metadata = {
      user: 'Zoë',
      messageId: expect.any(String),
      streamName: 'cast',
      streamPosition: 1n,
      globalPosition,
    };
    expect(events).toEqual([{ ...event, kind: 'Event', metadata }]);
    expect(await store().appendToStream('cast', events, options)).toMatchObject({ nextExpectedStreamVersion: 2n });
  });
}
