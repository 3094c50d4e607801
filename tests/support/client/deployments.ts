/** Readers while two releases of a program overlap, or a part of it fails. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { all, copyTo, messagesOf, SUM, type Target, toolsFor } from './target';

const asIs = (value) => value;

export function deployments(target: Target) {
  const { fill, stored, running } = toolsFor(target);
  const write = (stream, type, message = '1') => target.log.append(message, { stream, type, w: 'majority' });

  it('a strict view rejects an unknown type wherever it reads, and others behave as before', async () => {
    await write('seat', 'Held');
    const { seq } = await write('seat', 'Sold');
    const [strict, lax] = [true, false].map((strict) => target.log.events({ Held: asIs }, { strict }));
    const evolve = jest.fn((count) => count + 1);
    const update = (view) => view.update({ streams: ['seat'], initial: () => 0, evolve, decide: () => [] });
    const unknown = `entry ${seq} has the type "Sold"`;
    await expect(update(strict)).rejects.toThrow(unknown);
    expect(evolve.mock.calls.map(([, { type }]) => type)).toEqual(['Held']);
    await expect(all(strict.read({ stream: 'seat', linearizable: true }))).rejects.toThrow(unknown);
    await expect(strict.subscribe({ stream: 'seat' }, asIs).done).rejects.toThrow(unknown);
    expect((await update(lax)).states).toEqual({ seat: 2 });
    const retry = { attempts: 1, park: copyTo('seat-parked') };
    await running(strict.consume('seater', { stream: 'seat', retry }, () => undefined)).caughtUp();
    expect(await stored('seat-parked')).toHaveLength(1);
    expect(await all(strict.read({ from: seq + 1, prefix: 'seater', linearizable: true }))).toEqual([]);
  });

  it('a consumer may write the events of another view', async () => {
    await write('sale', 'Sold');
    const mails = target.log.events({ Mail: String });
    const handler = () => mails.encode([{ stream: 'sale-mails', type: 'Mail', value: 'sold' }]);
    await running(target.log.events({ Sold: asIs }).consume('seller', { stream: 'sale' }, handler)).caughtUp();
    expect(await stored('sale-mails')).toEqual(['"sold"']);
  });

  it('no token follows a handler that has stored its own and then failed', async () => {
    const { seq: after } = await write('before');
    await write('elsewhere');
    const said = [];
    // The match arrives as a batch of its own, while the progress before it is not yet saved.
    let hasProgress = false;
    const watching = async (url, init) => {
      const response = await fetch(url, init);
      const transform = (bytes, out) => {
        hasProgress ||= Buffer.from(bytes).includes('event: progress');
        out.enqueue(bytes);
      };
      return new Response(response.body.pipeThrough(new TransformStream({ transform })), response);
    };
    const options = { after, prefix: 'throws-', onProgress: () => said.push('progress') };
    const { done } = running(
      new RlogClient({ urls: target.urls, fetch: watching }).subscribe(options, () => {
        said.push('handler');
        throw new Error('after its commit');
      }),
    );
    await eventually('it has passed the other entry', () => expect(hasProgress).toBe(true));
    await write('throws-1');
    await expect(done).rejects.toThrow('after its commit');
    expect(said.at(-1)).toBe('handler');
  });

  it('two projections that compare and set apply each entry once', async () => {
    const database = { token: null, effects: [] };
    const save = (entries, { token, previous }) => {
      if (database.token !== previous) throw new Error('outdated');
      Object.assign(database, { token, effects: [...database.effects, ...messagesOf(entries)] });
    };
    const onProgress = (token, { previous }) => save([], { token, previous });
    const project = () =>
      running(target.log.subscribe({ after: database.token, prefix: 'pod-', batchSize: 1, onProgress }, save));
    await fill('pod-1', ...'abc');
    const ends = await Promise.allSettled([project().caughtUp(), project().caughtUp()]);
    expect(ends.map(({ reason }) => reason?.message).sort()).toEqual(['outdated', undefined]);
    await fill('pod-1', 'd');
    await eventually('the other one continues', () => expect(database.effects).toEqual([...'abcd']));
  });

  it('a wider input continues at the position, but not after a rollback has skipped an entry', async () => {
    const warnings = [];
    const start = (types, more = {}) =>
      running(target.log.consume('wider', { stream: 'kinds', types, standby: true, ...more }, copyTo('kinds-out')));
    const allowed = { allowWiderInput: true, onWarning: (warning) => warnings.push(warning) };
    const old = start(['a']);
    await write('kinds', 'b', 'b1');
    await write('kinds', 'a', 'a1');
    await old.caughtUp();
    await expect(start(['a', 'b']).done).rejects.toThrow(/start it with \{ allowWiderInput: true \}/);
    await expect(start(['b'], allowed).done).rejects.toMatchObject({ reason: 'other-input' });
    const turn = async (leaving, next, round) => {
      await leaving.stop();
      await write('kinds', 'b', `b${round}`);
      await write('kinds', 'a', `a${round}`);
      await next.caughtUp();
      return next;
    };
    const first = await turn(old, start(['a', 'b'], allowed), 2);
    await turn(first, start(['a'], { onWarning: allowed.onWarning }), 3);
    const skipped = { reason: 'other-input', message: expect.stringContaining(`after seq ${first.position},`) };
    await expect(start(['a', 'b'], allowed).done).rejects.toMatchObject(skipped);
    expect(await stored('kinds-out')).toEqual(['a1', 'b2', 'a2', 'a3']);
    const stretches = [`up to ${old.position} `, `after ${first.position} `];
    expect(warnings).toEqual(stretches.map((each) => expect.stringContaining(each)));
  });

  it('a wider input is reported also after the fence that displaces a busy instance', async () => {
    await write('fenced-kinds', 'a');
    const start = (more) => running(target.log.consume('fencer', { stream: 'fenced-kinds', ...more }, () => undefined));
    await start({ types: ['a'] }).caughtUp();
    await write('fencer', 'rlog.fence', '{"stream":"fenced-kinds"}');
    const onWarning = jest.fn();
    await start({ allowWiderInput: true, onWarning }).caughtUp();
    expect(onWarning).toHaveBeenCalledTimes(1);
  });

  it('a subscription with a wider input continues at its token, with a warning', async () => {
    await write('grows', 'a');
    const [calls, onWarning] = [[], jest.fn()];
    const handler = (entries, context) => void calls.push({ types: entries.map(({ type }) => type), ...context });
    const narrow = running(target.log.subscribe({ stream: 'grows', types: ['a'] }, handler));
    await narrow.caughtUp();
    await narrow.stop();
    await write('grows', 'b');
    const after = calls[0].token;
    const wide = running(target.log.subscribe({ stream: 'grows', after, allowWiderInput: true, onWarning }, handler));
    await wide.caughtUp();
    await wide.stop();
    expect([calls[1], onWarning.mock.calls.length]).toMatchObject([{ types: ['b'], previous: after }, 1]);
    // The old release continues from the new one's token. The rollback warns, and it skips nothing.
    for (const [types, warnings] of [
      [undefined, 1],
      [['a'], 2],
      [undefined, 2],
    ]) {
      await write('grows', 'a');
      const options = { stream: 'grows', types, after: calls.at(-1).token, allowWiderInput: !types, onWarning };
      const turn = running(target.log.subscribe(options, handler));
      await turn.caughtUp();
      await turn.stop();
      expect(onWarning).toHaveBeenCalledTimes(warnings);
    }
  });

  it('a standby outlasts a token function that fails for a while', async () => {
    let failures = 0;
    const token = () => (failures-- > 0 ? Promise.reject(new Error('sealed')) : 'any');
    const options = { stream: 'sealed', standby: true };
    const active = running(target.log.consume('unsealer', options, () => undefined));
    await active.caughtUp();
    const standby = running(
      new RlogClient({ urls: target.urls, token }).consume('unsealer', options, copyTo('unsealed')),
    );
    await standby.caughtUp();
    failures = 5;
    await eventually('it has asked', () => expect(failures).toBeLessThan(0));
    await active.stop();
    await fill('sealed', 'a');
    await standby.caughtUp();
    expect(await stored('unsealed')).toEqual(['a']);
  });

  it('an update ends at a condition of its own that repeats, and retries one that it looks up', async () => {
    await fill('name-ann', 'taken');
    const claim = (decide) => target.log.update({ ...SUM, streams: ['user-1'], decide });
    const fixed = jest.fn(() => [{ stream: 'name-ann', expectedVersion: 0, message: 'mine' }]);
    await expect(claim(fixed)).rejects.toMatchObject({ name: 'ConflictError', stream: 'name-ann', stored: false });
    expect(fixed).toHaveBeenCalledTimes(2);
    let isRaced = true;
    await claim(async () => {
      const { version } = await target.log.streamInfo('name-ann');
      if (isRaced) await new RlogClient({ urls: target.urls }).append('rival', { stream: 'name-ann', w: 1 });
      isRaced = false;
      return [{ stream: 'name-ann', expectedVersion: version, message: 'mine' }];
    });
    expect(await stored('name-ann')).toEqual(['taken', 'rival', 'mine']);
  });

  it('a consumer does not take the commit of another instance for its own', async () => {
    await fill('twins', 'a');
    const start = (log, handler) => running(log.consume('twin', { stream: 'twins' }, handler));
    // Its watch over its own stream never connects, so only its commit can notice the other instance.
    const unwatched = (url, init) =>
      String(url).includes('stream=twin&') || String(url).endsWith('stream=twin')
        ? new Promise((_, reject) => init.signal.addEventListener('abort', reject))
        : fetch(url, init);
    const first = start(new RlogClient({ urls: target.urls, fetch: unwatched }), async (entries) => {
      await start(target.log, copyTo('twins-out')).caughtUp();
      return copyTo('twins-out')(entries);
    });
    await expect(first.caughtUp()).rejects.toMatchObject({ reason: 'fenced' });
    expect(await stored('twins-out')).toEqual(['a']);
  });
}
