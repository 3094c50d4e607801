/** `subscribe()`, and tails with a filter. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { messagesOf, type Target, toolsFor } from './target';

export function subscriptions(target: Target) {
  const { fill, running } = toolsFor(target);
  /** Subscribes until it has caught up. */
  async function projected(options: object) {
    const batches: string[] = [];
    let last: string | undefined;
    const subscription = running(
      target.log.subscribe(options, (entries, { token }) => {
        batches.push(messagesOf(entries).join(''));
        last = token;
      }),
    );
    await subscription.caughtUp();
    await subscription.stop();
    return { batches, token: last };
  }
  const unit = (text: string, stream: (message: string) => string) =>
    target.log.appendMany(
      [...text].map((message) => ({ message, stream: stream(message), type: message })),
      { w: 'majority' },
    );

  it.each([
    ['stream', { stream: 'sub-stream' }],
    ['prefix', { prefix: 'sub-prefix' }],
    ['both', { stream: 'sub-both', types: [...'abcdef'] }],
  ])('gets whole units by %s, resumes at its token, and writes nothing', async (name, input) => {
    const append = (text: string) => unit(text, (message) => (message === '-' ? 'sub-other' : `sub-${name}`));
    for (const text of ['a-b-', 'c', '-d-e-']) await append(text);
    const first = await projected({ ...input, batchSize: 1 });
    expect(first.batches).toEqual(['ab', 'c', 'de']);
    const { last } = await append('f-');
    expect((await projected({ ...input, after: first.token })).batches).toEqual(['f']);
    expect((await projected({ ...input, after: null })).batches.join('')).toBe('abcdef');
    expect((await target.log.append('next')).seq).toBe(last + 1);
  });

  it('fails if a node repeats an entry', async () => {
    const [entry] = await fill('sub-repeated', 'a');
    const event = `id: ${entry.seq}\ndata: ${JSON.stringify(entry)}\n\n`;
    const client = new RlogClient({ urls: target.urls, fetch: async () => new Response(event + event) });
    await expect(client.subscribe(() => undefined).done).rejects.toThrow(`entry ${entry.seq} after entry ${entry.seq}`);
  });

  it('gets no positions from the whole log', async () => {
    const { seq: after } = await target.log.append('before');
    await target.log.append('a');
    await running(target.log.consume('sub-neighbour', { from: after }, () => undefined)).caughtUp();
    expect((await projected({ after })).batches).toEqual(['a']);
  });

  it('refuses the token of another input, and says how to go on', async () => {
    await unit('pq', () => 'sub-widened');
    const { token = '' } = await projected({ stream: 'sub-widened', types: ['q'] });
    const wider = { stream: 'sub-widened', types: ['q', 'p'] };
    await expect(projected({ ...wider, after: token })).rejects.toMatchObject({
      reason: 'other-input',
      message: expect.stringContaining('the part before "@"'),
    });
    await unit('p', () => 'sub-widened');
    expect((await projected({ ...wider, after: token.split('@')[0] })).batches).toEqual(['p']);
    for await (const event of target.log.tail({ stream: 'sub-widened', after: token })) {
      expect(event).toMatchObject({ type: 'entry', entry: { version: 3 } });
      break;
    }
  });

  it('reports its progress over entries that do not match, and resumes there', async () => {
    const { seq: after } = await target.log.append('before');
    const { last } = await unit('xyz', () => 'sub-unmatched');
    const tokens: string[] = [];
    const { batches } = await projected({ after, prefix: 'sub-rare', onProgress: (token) => tokens.push(token) });
    expect([batches, tokens.map((token) => Number.parseInt(token, 10))]).toEqual([[], [last]]);
    await fill('sub-rare', 'a');
    expect((await projected({ after: tokens[0], prefix: 'sub-rare' })).batches).toEqual(['a']);
  });

  it('has not caught up with a seq that the log lacks', async () => {
    const { seq } = await target.log.append('last');
    const ahead = running(target.log.subscribe({ after: seq + 1_000 }, () => undefined));
    let end: unknown;
    ahead.done.catch((error) => {
      end = error;
    });
    // It has ended by then, so a program that catches this gets no unhandled rejection later.
    expect(await ahead.caughtUp().catch((error) => [error.reason, error === end])).toEqual(['other-history', true]);
  });

  it('ends with the error of its handler', async () => {
    await fill('sub-failing', 'a');
    const failing = running(target.log.subscribe({ stream: 'sub-failing' }, () => Promise.reject(new Error('broken'))));
    await expect(failing.caughtUp()).rejects.toThrow('broken');
    await expect(failing.done).rejects.toThrow('broken');
  });

  it('finishes its batch when it is disposed', async () => {
    await fill('sub-disposed', 'a');
    const said: string[] = [];
    const subscription = target.log.subscribe({ stream: 'sub-disposed' }, async () => {
      said.push('began');
      await eventually('it is disposed', () => expect(said).toContain('disposing'));
      said.push('finished');
    });
    await eventually('the batch has begun', () => expect(said).toEqual(['began']));
    said.push('disposing');
    await subscription[Symbol.asyncDispose]();
    expect(said).toEqual(['began', 'disposing', 'finished']);
  });

  it.each([{ after: '' }, { after: -1 }, { after: 'null' }, { types: [] }, { from: 1 }, { batchSize: 0 }])(
    'refuses %j',
    (options) => expect(() => target.log.subscribe(options, () => undefined)).toThrow(TypeError),
  );

  it('a filtered tail yields its progress, and resumes at it after a lost connection', async () => {
    const { seq: from } = await target.log.append('a', { stream: 'tail-kept' });
    const { last } = await unit('xyz', () => 'tail-omitted');
    const resumed: (string | null)[] = [];
    const cuts: AbortController[] = [];
    const breakable: typeof fetch = (url, init) => {
      if (!String(url).includes('prefix=')) return fetch(url, init);
      resumed.push(new Headers(init?.headers).get('Last-Event-ID'));
      const cut = new AbortController();
      cuts.push(cut);
      init?.signal?.addEventListener('abort', () => cut.abort());
      return fetch(url, { ...init, signal: cut.signal });
    };
    const seen: string[] = [];
    const client = new RlogClient({ urls: target.urls, fetch: breakable });
    for await (const event of client.tail({ from, prefix: 'tail-kept' })) {
      if (event.type === 'entry' && seen.push(event.entry.message) === 2) break;
      if (event.type !== 'progress' || event.seq !== last) continue;
      cuts[0]?.abort();
      await fill('tail-kept', 'b');
    }
    expect([seen, resumed]).toEqual([
      ['a', 'b'],
      [null, expect.stringMatching(`^${last}-`)],
    ]);
  });
}
