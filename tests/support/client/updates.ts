/** `update()`. */
import { RlogClient } from '#client/index';
import { all, SUM, type Target, toolsFor, WRONG_ANSWERS } from './target';

export function updates(target: Target) {
  const { fill, stored, misinformed } = toolsFor(target);

  it('decides again after a conflict, up to its bound', async () => {
    const update = (stream: string, attempts: number) =>
      target.log.update({
        ...SUM,
        streams: [stream],
        attempts,
        decide: async ([sum]) => {
          if (sum < 2) await fill(stream, '1');
          return [{ message: `${sum * 10}` }];
        },
      });
    expect(await update('patient', 3)).toMatchObject({ conflicts: 2, repeated: false });
    expect(await stored('patient')).toEqual(['1', '1', '20']);
    await expect(update('impatient', 2)).rejects.toMatchObject({ name: 'ConflictError', version: 2, stored: false });
  });

  it.each(WRONG_ANSWERS)('is stored once though its answer is: %s', async (name, answer) => {
    const stream = `update-${name}`;
    const result = await misinformed(stream, answer).update({
      ...SUM,
      streams: [stream],
      decide: () => [{ message: '1' }],
    });
    expect([result.repeated, await stored(stream)]).toEqual([true, ['1']]);
  });

  /** Counts the entries of `read`, which changes during the first two decisions, into `written`. */
  const racing = (streams: string[], read: string, written: string, more = {}) => {
    let decisions = 0;
    const decide = async (sums) => {
      decisions += 1;
      if (decisions <= 2) await target.log.append('1', { stream: read, w: 'majority' });
      return [{ stream: written, message: `${sums[streams.indexOf(read)]}` }];
    };
    return target.log.update({ ...SUM, streams, decide, ...more });
  };

  it('checks a stream that it reads and does not write', async () => {
    const result = await racing(['left', 'right'], 'right', 'left');
    expect(result).toMatchObject({ conflicts: 2, receipt: { count: 1 }, versions: { left: 1, right: 2 } });
    expect([await stored('left'), await stored('right')]).toEqual([['2'], ['1', '1']]);
  });

  it('leaves a stream unchecked only on request', async () => {
    const result = await racing(['lax', 'unchecked'], 'unchecked', 'lax', { allowUnchecked: true });
    expect([result.conflicts, await stored('lax')]).toEqual([0, ['1']]);
  });

  it('that writes only to other streams is checked, and stored once', async () => {
    const id = 'outside';
    expect(await racing(['inside'], 'inside', 'outside', { id })).toMatchObject({ conflicts: 2, repeated: false });
    const refuse = () => Promise.reject(new Error('no'));
    for (const decide of [
      () => [{ stream: 'outside', message: '1' }],
      () => [{ stream: 'outside', message: '2' }],
      () => [{ stream: 'elsewhere', message: '2' }],
      refuse,
    ])
      expect(await target.log.update({ ...SUM, id, streams: ['inside'], decide })).toMatchObject({ repeated: true });
    expect(await stored('outside')).toEqual(['2']);
  });

  it('does not take the id of an unrelated append for its own', async () => {
    await target.log.append('x', { id: 'taken', stream: 'unrelated' });
    const update = target.log.update({ ...SUM, id: 'taken', streams: ['mine'], decide: () => [{ message: '1' }] });
    await expect(update).rejects.toMatchObject({ kind: 'id-conflict' });
    const other = { ...SUM, id: 'taken', streams: ['mine'] };
    await expect(target.log.update({ ...other, decide: () => Promise.reject(new Error('no')) })).rejects.toThrow('no');
    expect(await target.log.update({ ...other, decide: () => [] })).toMatchObject({ repeated: false });
  });

  it.each([
    ['commits', { repeated: true }, ['1']],
    ['is lost', { repeated: false }, ['2']],
  ])('waits for an uncommitted earlier call with its id, which %s', async (fate, result, messages) => {
    const id = `earlier-${fate.length}-${result.repeated}`;
    const asked = { posts: 0, lookups: 0 };
    // The master knows the id at once, and a lookup only after the commit.
    const pending: typeof fetch = async (url, init) => {
      if (init?.method === 'POST' && asked.posts++ === 0)
        return Response.json({ type: '/problems/id-conflict', lines: [1] }, { status: 409 });
      const response = await fetch(url, init);
      if (String(url).includes('id=earlier') && response.ok && asked.lookups++ === 0 && result.repeated)
        await target.log.append('1', { id, stream: id, w: 'majority' });
      return response;
    };
    const client = new RlogClient({ urls: [await target.masterUrl()], fetch: pending });
    expect(await client.update({ ...SUM, id, streams: [id], decide: () => [{ message: '2' }] })).toMatchObject(result);
    expect(await stored(id)).toEqual(messages);
  });

  it('refuses a decision of nothing but checks', async () => {
    const decide = () => [{ stream: 'guard-only', expectedVersion: 9, check: true }];
    await expect(target.log.update({ ...SUM, streams: ['undecided'], decide })).rejects.toThrow('only checks');
  });

  it('keeps the fields of a line that are getters, and refuses headers that are a Map', async () => {
    class Line {
      message = '1';
      value = 1;
      get type() {
        return 'got';
      }
    }
    const line = (without: string) => Object.defineProperty(new Line(), without, { enumerable: false });
    const json = target.log.json();
    await target.log.update({ ...SUM, streams: ['getters'], decide: () => [line('value')] });
    await json.update({ ...SUM, streams: ['getters'], decide: () => [new Line()] });
    const entries = await all(target.log.read({ stream: 'getters', linearizable: true }));
    expect(entries.map(({ type }) => type)).toEqual(['got', 'got']);
    await expect(json.append(1, { headers: new Map([['k', 'v']]) })).rejects.toThrow('headers must be a plain object');
  });

  it('does not hold up the next one while its evolve hangs', async () => {
    await fill('held-up', '1');
    const leave = new AbortController();
    const options = { ...SUM, streams: ['held-up'], decide: () => [{ message: '2' }] };
    const hung = target.log.update({ ...options, evolve: () => new Promise(() => undefined), signal: leave.signal });
    await target.log.update(options);
    leave.abort();
    await expect(hung).rejects.toMatchObject({ name: 'AbortedError' });
  });

  it('awaits initial and evolve', async () => {
    await fill('awaited', '5');
    const result = await target.log.update({
      streams: ['awaited'],
      initial: async () => 1,
      evolve: (sum, entry) => Promise.resolve(SUM.evolve(sum, entry)),
      decide: ([sum]) => [{ message: `${sum}` }],
    });
    expect([result.states, await stored('awaited')]).toEqual([{ awaited: 12 }, ['5', '6']]);
  });

  it('ends at its signal while a callback hangs', async () => {
    const leave = new AbortController();
    const decide = () => new Promise<void>(() => leave.abort());
    const update = target.log.update({ ...SUM, streams: ['hanging'], decide, signal: leave.signal });
    await expect(update).rejects.toMatchObject({ name: 'AbortedError', stored: false });
  });

  describe('result', () => {
    it('has the entries that it appended exactly as a reader sees them, also in a shared request', async () => {
      const names = ['seen-a', 'seen-b'];
      const fields = { type: 't', headers: { k: 'v' } };
      const decide = () => [
        { ...fields, message: 'a' },
        { stream: 'unseen', message: 'b' },
        { headers: {}, message: 'c' },
      ];
      const update = (stream: string) =>
        target.log.update({ streams: [stream], initial: () => [], evolve: (seen, entry) => [...seen, entry], decide });
      for (const results of [[await update('seen-alone')], await Promise.all(names.map(update))])
        for (const { states, versions } of results) {
          const [stream] = Object.keys(states);
          expect(states).toEqual({ [stream]: await all(target.log.read({ stream, linearizable: true })) });
          expect(versions).toEqual({ [stream]: 2 });
        }
    });

    it('calls evolve for its own entries only when asked, and once', async () => {
      const evolve = jest.fn(SUM.evolve);
      const result = await target.log.update({ ...SUM, evolve, streams: ['lazy'], decide: () => [{ message: '3' }] });
      expect([result.versions, evolve.mock.calls]).toEqual([{ lazy: 1 }, []]);
      expect([result.states.lazy, result.snapshots.lazy.state, evolve.mock.calls.length]).toEqual([3, 3, 1]);
    });

    it('is serialised without its states, unless snapshots are in use', async () => {
      const options = { streams: ['serialised'], initial: () => 1n, evolve: (state) => state, decide: () => [] };
      const plain = JSON.parse(JSON.stringify(await target.log.update(options)));
      expect(plain).toEqual({ receipt: null, repeated: false, conflicts: 0, versions: { serialised: 0 } });
      const kept = JSON.stringify(await target.log.update({ ...options, initial: () => 1, start: undefined }));
      expect(JSON.parse(kept)).toMatchObject({ states: { serialised: 1 } });
    });

    const fail = () => {
      throw new Error('unknown event');
    };
    it.each([
      ['throws', fail],
      ['rejects', async () => fail()],
    ])('is a success though evolve %s on its entries', async (stream, evolve) => {
      const options = { ...SUM, evolve, id: stream, streams: [stream], decide: () => [{ message: '1' }] };
      for (const repeated of [false, true]) {
        const result = await target.log.update(options);
        expect(result.repeated).toBe(repeated);
        expect(() => result.states).toThrow('the update is stored, but its states are unknown: Error: unknown event');
      }
    });

    it('counts an append once though its answer was lost', async () => {
      const log = misinformed('counted', () => new Response('', { status: 502 }));
      const result = await log.update({ ...SUM, streams: ['counted'], decide: () => [{ message: '7' }] });
      expect(result).toMatchObject({ repeated: true, states: { counted: 7 }, versions: { counted: 1 } });
    });
  });

  describe('from a snapshot', () => {
    const adding = (stream: string, message: string, more = {}) =>
      target.log.update({ ...SUM, streams: [stream], decide: () => [{ message }], ...more });

    it('folds only what follows', async () => {
      const { snapshots } = await adding('onward', '1');
      await fill('onward', '2');
      const evolve = jest.fn(SUM.evolve);
      const result = await adding('onward', '4', { start: JSON.parse(JSON.stringify(snapshots)), evolve });
      expect(result.snapshots).toMatchObject({ onward: { state: 7, version: 3 } });
      expect(evolve.mock.calls.map(([, { version }]) => version)).toEqual([2, 3]);
    });

    it('may have one for some streams, even if named like a member of every object', async () => {
      await Promise.all(['isPrototypeOf', 'some', 'none'].map((stream) => fill(stream, '1', '2')));
      const start = { some: { state: 100, version: 1 }, none: undefined };
      const result = await target.log.update({
        ...SUM,
        streams: ['isPrototypeOf', 'some', 'none'],
        start,
        decide: () => [],
      });
      expect(result.states).toEqual({ isPrototypeOf: 3, some: 102, none: 3 });
    });

    it('leaves the snapshot as it was', async () => {
      class Cart {
        items = [new Map([['a', new Set<string>()]])];
        add(item: string) {
          this.items[0].get('a').add(item);
          return this;
        }
      }
      const start = { cart: { state: new Cart(), version: 0 } };
      const { states } = await adding('cart', 'x', { start, evolve: (cart, { message }) => cart.add(message) });
      expect([start.cart.state, states.cart]).toEqual([new Cart(), new Cart().add('x')]);
    });

    it('awaits an evolve that returns a promise only for its own entries', async () => {
      const evolve = (sum, entry) => Promise.resolve(SUM.evolve(sum, entry));
      expect((await adding('promised', '2', { start: {}, evolve })).states).toEqual({ promised: 2 });
    });

    it('refuses a state that cannot be copied once evolve has changed it', async () => {
      class Counter {
        #count = 0;
        add() {
          this.#count += 1;
          return this;
        }
      }
      const evolve = (counter) => counter.add();
      const start = { counter: { state: new Counter(), version: 0 } };
      const { snapshots } = await adding('counter', 'x', { start, evolve });
      await expect(adding('counter', 'x', { start, evolve })).rejects.toThrow('evolve has since changed');
      expect((await adding('counter', 'x', { start: snapshots, evolve })).versions).toEqual({ counter: 2 });
    });

    it('gives each stream the token of its own last entry', async () => {
      const [read] = await fill('only-read', '1');
      const decide = () => [{ stream: 'also-written', message: '1' }];
      const { snapshots, receipt } = await target.log.update({
        ...SUM,
        streams: ['only-read', 'also-written'],
        decide,
      });
      const seqs = Object.values(snapshots).map(({ token }) => Number.parseInt(token, 10));
      expect(seqs).toEqual([read.seq, receipt.last]);
    });

    it('takes the token of a subscription', async () => {
      await fill('projected', '1');
      const start = await new Promise((resolve) => {
        const subscription = target.log.subscribe({ stream: 'projected' }, (_, { token }) => {
          resolve(subscription.stop().then(() => ({ projected: { state: 1, version: 1, token } })));
        });
      });
      expect((await adding('projected', '2', { start })).states).toEqual({ projected: 3 });
    });

    it('names the snapshot whose token the log lacks', async () => {
      const start = { foreign: { state: 0, version: 0, token: '1-1.1.abc.def' } };
      await expect(adding('foreign', '1', { start })).rejects.toMatchObject({
        kind: 'other-history',
        message: expect.stringMatching(/snapshot of "foreign".*omit its token/),
      });
    });

    it.each([2, 9])('refuses version %d of a stream that has one entry', async (version) => {
      const stream = `ahead-${version}`;
      await fill(stream, '1');
      await expect(adding(stream, '1', { start: { [stream]: { state: 0, version } } })).rejects.toMatchObject({
        kind: 'other-history',
        stored: false,
        message: expect.stringContaining(`has version ${version}, ahead of the stream's version 1`),
      });
    });

    it.each([
      [{ other: { state: 0, version: 0 } }, 'start names "other"'],
      [{ state: 0, version: 0 }, 'start names "state"'],
      [new Map(), 'start must be an object'],
      [{ bad: { state: 0, version: '1' } }, 'not the string 1'],
      [{ bad: { state: 0, version: -1 } }, 'not the number -1'],
      [{ bad: { version: 1 } }, 'needs a state'],
      [{ bad: { state: 0, version: 1, token: '1' } }, 'needs the token'],
    ])('refuses %j', async (start, text) => {
      await expect(adding('bad', '1', { start })).rejects.toMatchObject({
        name: 'TypeError',
        message: expect.stringContaining(text),
      });
    });

    it('is repeated if the snapshot covers its id, whatever it decides now', async () => {
      const { snapshots: start } = await adding('covered', '5', { id: 'covered' });
      const lines =
        (...messages: string[]) =>
        () =>
          messages.map((message) => ({ message }));
      for (const decide of [lines('5'), lines('6'), lines('5', '6'), lines(), () => Promise.reject(new Error('no'))]) {
        const result = await adding('covered', '', { id: 'covered', start, decide });
        expect(result).toMatchObject({ repeated: true, states: { covered: 5 }, versions: { covered: 1 } });
      }
    });
  });
}
