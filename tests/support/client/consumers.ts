/** `consume()`. The last tests trim the log. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { all, copyTo, messagesOf, type Target, toolsFor, WRONG_ANSWERS } from './target';

const isTail = (init?: RequestInit) => new Headers(init?.headers).get('Accept') === 'text/event-stream';

export function consumers(target: Target) {
  const { fill, stored, running, misinformed } = toolsFor(target);

  it('gets whole units of a stream, also when they end in another stream', async () => {
    for (const unit of ['a-b-', 'c', '-d-e-'])
      await target.log.appendMany(
        [...unit].map((message) => ({ message, stream: message === '-' ? 'other' : 'units' })),
      );
    const batches: string[] = [];
    await running(
      target.log.consume(
        'by-unit',
        { stream: 'units', batchSize: 1 },
        (entries) => void batches.push(messagesOf(entries).join('')),
      ),
    ).caughtUp();
    expect(batches).toEqual(['ab', 'c', 'de']);
    // The lag metric finds the input in these messages.
    expect(new Set(await stored('by-unit'))).toEqual(new Set(['{"stream":"units"}']));
  });

  it('commits its batch when stopped, resumes there, and is fenced while idle', async () => {
    await fill('resumed', 'a', 'b');
    const options = { stream: 'resumed', batchSize: 1 };
    const stop = new AbortController();
    await target.log.consume('resumer', { ...options, signal: stop.signal }, (entries) => {
      stop.abort();
      return copyTo('resumed-out')(entries);
    }).done;
    expect(await stored('resumed-out')).toEqual(['a']);
    const start = () => running(target.log.consume('resumer', options, copyTo('resumed-out')));
    const idle = start();
    await idle.caughtUp();
    await start().caughtUp();
    await expect(idle.done).rejects.toMatchObject({ name: 'ConsumerError', reason: 'fenced' });
    expect(await stored('resumed-out')).toEqual(['a', 'b']);
  });

  it('takes over from an instance that commits before each of its attempts', async () => {
    const busy = running(target.log.consume('rival', { stream: 'busy' }, copyTo('busy-out')));
    await busy.caughtUp();
    let count = 0;
    const late: typeof fetch = async (url, init) => {
      if (String(init?.body).startsWith('{"id":"p_')) {
        await fill('busy', `${count++}`);
        await busy.caughtUp().catch(() => undefined);
      }
      return fetch(url, init);
    };
    const next = running(
      new RlogClient({ urls: target.urls, fetch: late }).consume('rival', { stream: 'busy' }, copyTo('busy-out')),
    );
    await expect(busy.done).rejects.toMatchObject({ reason: 'fenced' });
    await eventually('it has started', () => expect(next.position).not.toBeNull());
    await next.caughtUp();
    expect(await stored('busy-out')).toEqual(await stored('busy'));
  });

  it('does not answer the positions of another one', async () => {
    const { seq: from } = await target.log.append('only');
    const seen: string[] = [];
    const pair = ['ping', 'pong'].map((name) =>
      running(target.log.consume(name, { from }, (entries) => void seen.push(...messagesOf(entries)))),
    );
    for (const consumer of [...pair, ...pair, ...pair]) await consumer.caughtUp();
    expect(seen).toEqual(['only', 'only']);
    expect([await stored('ping'), await stored('pong')].map(({ length }) => length)).toEqual([2, 2]);
  });

  it.each(WRONG_ANSWERS)('stores its output once though the answer is: %s', async (name, answer) => {
    await fill(`in-${name}`, 'a', 'b');
    const handler = jest.fn(copyTo(`out-${name}`));
    await running(
      misinformed(`out-${name}`, answer).consume(name, { stream: `in-${name}`, batchSize: 1 }, handler),
    ).caughtUp();
    expect(await stored(`out-${name}`)).toEqual(['a', 'b']);
    expect(handler).toHaveBeenCalledTimes(2);
  });

  it('runs again when its output conflicts, and keeps its position when the handler throws', async () => {
    await Promise.all([fill('rerun', 'a'), fill('rerun-out', 'taken')]);
    const failing = target.log.consume('rerunner', { stream: 'rerun' }, () => Promise.reject(new Error('broken')));
    await expect(running(failing).caughtUp()).rejects.toThrow('broken');
    let runs = 0;
    await running(
      target.log.consume('rerunner', { stream: 'rerun' }, () => [
        { stream: 'rerun-out', expectedVersion: runs++, message: `run ${runs}` },
      ]),
    ).caughtUp();
    expect(await stored('rerun-out')).toEqual(['taken', 'run 2']);
  });

  it('halves a batch whose output is too large, and stops at an entry whose output is', async () => {
    const [, second] = await fill('wide', '501', '501', '1001');
    const consumer = target.log.consume('widener', { stream: 'wide' }, (entries) =>
      entries.flatMap(({ seq, message }) =>
        Array.from({ length: Number(message) }, (_, at) => ({ stream: `wide-${seq}-${at}`, message })),
      ),
    );
    await expect(consumer.done).rejects.toMatchObject({ reason: 'too-large' });
    expect(consumer.position).toBe(second?.seq);
  });

  it('does not write into an ordinary stream of its name', async () => {
    await fill('ordinary', 'a');
    await expect(target.log.consume('ordinary', () => []).done).rejects.toMatchObject({ reason: 'not-a-consumer' });
  });

  it('stops when its tail is reset to another log', async () => {
    const reset = 'event: reset\nid: 0\ndata: {"reason":"other-log","from":1,"head":0}\n\n';
    const replaced: typeof fetch = async (url, init) => (isTail(init) ? new Response(reset) : fetch(url, init));
    const consumer = new RlogClient({ urls: target.urls, fetch: replaced }).consume('moved', () => []);
    await expect(consumer.done).rejects.toMatchObject({ reason: 'other-history' });
  });

  it('commits nothing for input from another branch, even before its tail is reset', async () => {
    const { seq, epoch } = await target.log.append('kept', { stream: 'branched' });
    const tail = target.log.tail({ stream: 'branched' });
    const { value: kept } = await tail.next();
    await tail.return();
    const lost = { seq: seq + 1_000, epoch, id: 'lost', stream: 'branched', version: 2, message: 'lost' };
    const event = Buffer.from(`id: ${kept?.token.replace(/^\d+/, `${lost.seq}`)}\ndata: ${JSON.stringify(lost)}\n\n`);
    const formerBranch: typeof fetch = async (url, init) => {
      const response = await fetch(url, init);
      if (!String(url).includes('stream=branched') || !isTail(init)) return response;
      const replace = new TransformStream({ start: (out) => out.enqueue(event), transform: () => undefined });
      return new Response(response.body?.pipeThrough(replace), response);
    };
    const client = new RlogClient({ urls: target.urls, fetch: formerBranch });
    const consumer = running(client.consume('stranded', { stream: 'branched' }, copyTo('orphans')));
    await expect(consumer.done).rejects.toMatchObject({ reason: 'other-history' });
    expect(await stored('orphans')).toEqual([]);
  });

  it.each(['consume', 'subscribe'])('%s gets no entry that is not committed', async (method) => {
    const stream = `settled-${method}`;
    const [kept] = await fill(stream, 'kept');
    const doomed = { ...kept, message: 'uncommitted' };
    // As from a node whose head is an entry that the next failover replaces.
    const ahead: typeof fetch = async (url, init) => {
      const query = new URL(String(url)).searchParams;
      if (!isTail(init) || query.get('stream') !== stream || query.get('committed') === 'true') return fetch(url, init);
      return new Response(`id: ${doomed.seq}\ndata: ${JSON.stringify(doomed)}\n\n`);
    };
    const client = new RlogClient({ urls: target.urls, fetch: ahead });
    const seen: string[] = [];
    const handler = (entries) => void seen.push(...messagesOf(entries));
    await running(
      method === 'consume' ? client.consume('settler', { stream }, handler) : client.subscribe({ stream }, handler),
    ).caughtUp();
    expect(seen).toEqual(['kept']);
  });

  it('handles a unit in 1,000 streams with an output stream for each', async () => {
    const lines = Array.from({ length: 1_000 }, (_, at) => ({ stream: `fan-in-${at}`, message: 'x' }));
    const { first: from } = await target.log.appendMany(lines);
    await running(
      target.log.consume('fanner', { from, prefix: 'fan-in-' }, (entries) =>
        entries.map(({ stream, message }) => ({ stream: `out-of-${stream}`, message })),
      ),
    ).caughtUp();
    expect(await stored('out-of-fan-in-999')).toEqual(['x']);
  });

  it('refuses an input that has entries which its position has passed', async () => {
    await fill('refunds', 'r');
    const [order] = await fill('orders', 'o');
    const seen: string[] = [];
    const run = async (options: object) => {
      const consumer = running(target.log.consume('mailer', options, (all) => void seen.push(...messagesOf(all))));
      await consumer.caughtUp();
      await consumer.stop();
    };
    await run({ prefix: 'orders' });
    await fill('orders-abroad', 'skipped');
    await fill('orders', 'p');
    await run({ stream: 'orders' });
    await fill('mailer', 'a stray entry');
    for (const other of [{ stream: 'refunds' }, { prefix: 'orders' }, {}])
      await expect(run(other)).rejects.toMatchObject({ reason: 'other-input' });
    await fill('refunds', 'later');
    const { position } = await target.log.streamInfo('mailer', { linearizable: true });
    expect(position).toBeGreaterThanOrEqual(order?.seq);
    await run({ stream: 'refunds', from: Number(position) + 1 });
    expect(seen).toEqual(['o', 'p', 'later']);
  });

  it('filters by prefix and types, and commits its progress over other entries', async () => {
    const { first: from } = await target.log.appendMany([
      { stream: 'cart-1', type: 'paid', message: 'a' },
      { stream: 'cart-1', type: 'opened', message: 'no' },
      { stream: 'carton', type: 'paid', message: 'no' },
      { stream: 'cart-2', type: 'paid', message: 'b' },
    ]);
    const start = (name: string) =>
      running(target.log.consume(name, { from, prefix: 'cart-', types: ['paid'] }, copyTo(`${name}-out`)));
    const pair = [start('till'), start('audit')];
    const { seq } = await target.log.append('no', { w: 'majority' });
    for (const consumer of [...pair, ...pair]) await consumer.caughtUp();
    expect(await stored('till-out')).toEqual(['a', 'b']);
    expect(pair[0]?.position).toBeGreaterThanOrEqual(seq);
    const before = await stored('till');
    for (const consumer of [...pair, ...pair]) await consumer.caughtUp();
    expect(await stored('till')).toEqual(before);
  });

  it('commits its progress though its own name matches its prefix', async () => {
    const { seq: from } = await target.log.append('other', { w: 'majority' });
    const consumer = running(target.log.consume('view-all', { from, prefix: 'view-' }, () => undefined));
    await consumer.caughtUp();
    expect(consumer.position).toBeGreaterThanOrEqual(from);
  });

  it('says so if its handler returns results that are no entries', async () => {
    await fill('saved', 'a');
    const consumer = target.log.consume('saver', { stream: 'saved' }, () => [{ rowCount: 1 }]);
    await expect(consumer.done).rejects.toThrow('a handler must return a list of entry objects to append, or nothing');
  });

  it('commits rarely without output, but at caughtUp and at stop', async () => {
    const handled: unknown[] = [];
    const consumer = running(
      target.log.consume('quiet', { stream: 'chatty', batchSize: 1 }, (entries) =>
        Promise.all(entries.map(async (entry) => void handled.push(entry))),
      ),
    );
    const committed = async () => (await target.log.streamInfo('quiet', { linearizable: true })).position;
    const burst = await fill('chatty', ...'x'.repeat(60));
    await consumer.caughtUp();
    expect(await committed()).toBe(burst.at(-1)?.seq);
    expect((await stored('quiet')).length).toBeLessThan(30);
    const [last] = await fill('chatty', 'y');
    await eventually('it is handled', () => expect(handled).toHaveLength(61));
    await consumer.stop();
    expect(await committed()).toBe(last?.seq);
  });

  it('commits a position without output by itself', async () => {
    const consumer = running(target.log.consume('unasked', { stream: 'lone' }, () => undefined));
    const [entry] = await fill('lone', 'a');
    await eventually('it is committed', () => expect(consumer.position).toBe(entry?.seq));
  });

  it('keeps the batches before one that fails', async () => {
    const [first] = await fill('half-bad', 'a', 'bad');
    const consumer = target.log.consume('halfway', { stream: 'half-bad', batchSize: 1 }, ([entry]) => {
      if (entry?.message === 'bad') throw new Error('broken');
    });
    await expect(consumer.done).rejects.toThrow('broken');
    expect(consumer.position).toBe(first?.seq);
  });

  it.each([
    ['never returns', () => new Promise(() => undefined)],
    ['awaits the stop', (consumer) => consumer.stop()],
  ])('ends its stop with an error if the handler %s', async (name, stuck) => {
    const stream = `stuck-${name.length}`;
    await fill(stream, 'a');
    let aborted: AbortSignal | undefined;
    const consumer = target.log.consume(`of-${stream}`, { stream, stopTimeoutMs: 20 }, (_, { signal }) => {
      aborted = signal;
      return stuck(consumer);
    });
    consumer.done.catch(() => undefined);
    await eventually('it is handled', () => expect(aborted).toBeDefined());
    await expect(consumer.stop()).rejects.toMatchObject({
      reason: 'stop-timeout',
      message: expect.stringMatching(/batchSize.*concurrency/),
    });
    expect([aborted?.aborted, consumer.position]).toEqual([true, 0]);
  });

  it('gives each call its own signal, and aborts that of the call that ends it', async () => {
    await fill('signalled', 'a', 'b', 'bad');
    const signals = [];
    const { done } = target.log.consume('signaller', { stream: 'signalled', batchSize: 1 }, ([entry], { signal }) => {
      signals.push(signal);
      if (entry.message === 'bad') throw new Error('broken');
    });
    await expect(done).rejects.toThrow('broken');
    expect(signals.map(({ aborted }) => aborted)).toEqual([false, false, true]);
  });

  it('retries a failing handler, and ends after the last attempt', async () => {
    await fill('flaky', 'a');
    const failing = (failures: number) => {
      const handler = jest.fn((entries) => {
        if (handler.mock.calls.length <= failures) throw new Error(`failure ${handler.mock.calls.length}`);
        return copyTo('flaky-out')(entries);
      });
      return running(target.log.consume('retrier', { stream: 'flaky', retry: { attempts: 3, minMs: 1 } }, handler));
    };
    await expect(failing(3).done).rejects.toThrow('failure 3');
    await failing(2).caughtUp();
    expect(await stored('flaky-out')).toEqual(['a']);
  });

  it('parks only the unit that fails, together with its position', async () => {
    for (const unit of ['a', 'b', 'c!', 'd', 'e'])
      await target.log.appendMany([...unit].map((message) => ({ stream: 'poisoned', message })));
    const park = (entries, error) => [
      { stream: 'parked', message: `${messagesOf(entries).join('')}: ${error.message}` },
    ];
    await running(
      target.log.consume('parker', { stream: 'poisoned', retry: { attempts: 2, minMs: 1, park } }, (entries) => {
        if (messagesOf(entries).includes('!')) throw new Error('poison');
        return copyTo('unpoisoned')(entries);
      }),
    ).caughtUp();
    expect([await stored('unpoisoned'), await stored('parked')]).toEqual([[...'abde'], ['c!: poison']]);
  });

  it('stops during the pause before a retry, and leaves the entry to the next instance', async () => {
    await fill('paused', 'a');
    const handler = jest.fn(() => Promise.reject(new Error('down')));
    const retry = { attempts: Number.POSITIVE_INFINITY, minMs: 2 ** 40, maxMs: 2 ** 40 };
    const consumer = target.log.consume('pauser', { stream: 'paused', retry }, handler);
    await eventually('it has failed', () => expect(handler).toHaveBeenCalled());
    await expect(consumer.caughtUp({ timeoutMs: 20 })).rejects.toMatchObject({ name: 'TimeoutError' });
    await consumer.stop();
    expect([consumer.position, handler.mock.calls.length]).toEqual([0, 1]);
  });

  it('refuses to skip trimmed input until it is told to', async () => {
    await fill('trimmed', 'a');
    const { seq } = await target.log.append('b', { stream: 'trimmed', w: 'all' });
    await eventually('the log is trimmed', () => target.log.call('POST', '/log/trim', { before: seq }));
    await eventually('the trim is visible', async () => expect((await target.log.health()).first).toBe(seq));
    await expect(all(target.log.session().read({ stream: 'trimmed' }))).rejects.toMatchObject({ kind: 'trimmed' });
    const start = (from?: number) => running(target.log.consume('late', { stream: 'trimmed', from }, copyTo('kept')));
    await expect(start().done).rejects.toMatchObject({
      reason: 'trimmed',
      message: expect.stringContaining("startAt: 'oldest'"),
    });
    await start(seq).caughtUp();
    expect(await stored('kept')).toEqual(['b']);
    const rebuild = target.log.subscribe({ prefix: 'trimmed' }, () => undefined);
    await expect(rebuild.done).rejects.toMatchObject({
      reason: 'trimmed',
      message: expect.stringMatching("cannot be rebuilt.*startAt: 'oldest'"),
    });
  });

  it('continues after a trim of nothing but positions', async () => {
    const { seq: from } = await target.log.append('a', { w: 'majority' });
    const seen: string[] = [];
    const inputs = { first: {}, second: {}, third: { types: ['rare'] } };
    const runAll = async () => {
      for (const [name, input] of Object.entries(inputs)) {
        const consumer = running(
          target.log.consume(name, { from, ...input }, (all) => void seen.push(...messagesOf(all))),
        );
        await consumer.caughtUp();
        await consumer.stop();
      }
    };
    await runAll();
    const before = (await target.log.streamInfo('third', { linearizable: true })).seq + 1;
    await eventually('the log is trimmed', () => target.log.call('POST', '/log/trim', { before }));
    await eventually('the trim is visible', async () => expect((await target.log.health()).first).toBe(before));
    await runAll();
    await target.log.append('b', { type: 'rare', w: 'majority' });
    await runAll();
    expect(seen).toEqual([...'aabbb']);
  });
}
