/** Consumers, subscriptions, lists and the CLI with several prefixes. */

import { runRlog } from '../run-rlog';
import { all, messagesOf, type Target, toolsFor } from './target';

export function prefixes(target: Target) {
  const { stored, running } = toolsFor(target);
  const write = (...streams) =>
    target.log.appendMany(
      streams.map((stream) => ({ stream, message: stream })),
      { w: 'all' },
    );
  const rlog = (command) => runRlog([...command.split(' '), '--url', target.urls.join()], {});

  async function consumed(name, options) {
    const seen = [];
    const consumer = running(target.log.consume(name, options, (entries) => void seen.push(...messagesOf(entries))));
    await consumer.caughtUp();
    await consumer.stop();
    return seen;
  }

  it.each([
    ['two', ['form-b', 'form-a1', 'form-a', 'form-b'], '{"prefix":"form-a","prefixes":["form-a","form-b"]}'],
    ['one', ['form-a1', 'form-a'], '{"prefix":"form-a"}'],
  ])('that come down to %s are stored sorted, without covered ones', async (name, prefix, json) => {
    await consumed(`former-${name}`, { prefix });
    expect(new Set(await stored(`former-${name}`))).toEqual(new Set([json]));
  });

  it('keep log order, may be narrowed, and need allowWiderInput to be widened', async () => {
    const onWarning = jest.fn();
    const run = (letters, more) =>
      consumed('mixer', { prefix: [...letters].map((at) => `mix-${at}`), onWarning, ...more });
    await write('mix-b1', 'mix-c1', 'mix-a1', 'mix-b2');
    expect(await run('ab')).toEqual(['mix-b1', 'mix-a1', 'mix-b2']);
    await write('mix-c2', 'mix-a2');
    for (const letters of ['abc', 'bc']) await expect(run(letters)).rejects.toMatchObject({ reason: 'other-input' });
    await expect(run('bc', { allowWiderInput: true })).rejects.toThrow('choose another name');
    expect(onWarning).not.toHaveBeenCalled();
    expect(await run('cba', { allowWiderInput: true })).toEqual(['mix-c2', 'mix-a2']);
    await write('mix-a3', 'mix-c3');
    expect(await run('bc')).toEqual(['mix-c3']);
    expect(onWarning.mock.calls.flat()).toEqual([
      expect.stringContaining('skips the entries up to'),
      expect.stringContaining('its former input'),
    ]);
  });

  it('all count for the lag, and survive a rewind', async () => {
    const prefix = ['lag-a', 'lag-b'];
    const { first: from } = await write('lag-b0');
    await consumed('lagger', { prefix, from });
    await write('lag-a1', 'lag-c1', 'lag-b1');
    const expected = { input: { prefix: 'lag-a', prefixes: prefix }, lag: 2 };
    expect(JSON.parse((await rlog('consumer lagger --json')).out)).toMatchObject(expected);
    const listed = await target.log.consumers({ linearizable: true });
    expect(listed.find(({ name }) => name === 'lagger')).toMatchObject(expected);
    expect((await rlog('consumers')).out).toContain('--prefix lag-a --prefix lag-b');
    for (const to of [from - 1, 'oldest']) {
      expect(await rlog(`consumer rewind lagger --to ${to} --yes`)).toMatchObject({ code: 0 });
      expect(await consumed('lagger', { prefix })).toEqual(['lag-b0', 'lag-a1', 'lag-b1']);
    }
  });

  it("are part of a subscription's token, in any order", async () => {
    await write('tok-a', 'tok-b');
    const tokens = [];
    const follow = (prefix) =>
      running(target.log.subscribe({ prefix, after: tokens.at(-1) }, (_, { token }) => tokens.push(token))).caughtUp();
    await follow('tok-a');
    await follow(['tok-a']);
    await expect(follow(['tok-a', 'tok-b'])).rejects.toMatchObject({ reason: 'other-input' });
    tokens.length = 0;
    await follow(['tok-a', 'tok-b']);
    await follow(['tok-b', 'tok-a', 'tok-a1']);
  });

  it('select streams in a list, and entries in the CLI', async () => {
    await write('cli-a', 'cli-b', 'cli-c');
    const streams = await all(target.log.streams({ prefix: ['cli-a', 'cli-c'], linearizable: true }));
    expect(streams.map(({ stream }) => stream)).toEqual(['cli-c', 'cli-a']);
    for (const command of ['list', 'tail', 'streams'])
      expect(new Set((await rlog(`${command} --prefix cli-a --prefix cli-c`)).out.match(/cli-./g))).toEqual(
        new Set(['cli-a', 'cli-c']),
      );
    const tooMany = Array.from({ length: 33 }, (_, at) => `--prefix p${at}`).join(' ');
    expect(await rlog(`list ${tooMany}`)).toMatchObject({ code: 2, complaints: expect.stringContaining('at most 32') });
  });
}
