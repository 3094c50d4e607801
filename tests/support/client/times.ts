/** Consumers, subscriptions and the CLI from a time. The last test trims the log. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { runRlog } from '../run-rlog';
import { messagesOf, type Target, toolsFor } from './target';

export function times(target: Target) {
  const { running } = toolsFor(target);
  const rlog = (command) => runRlog([...command.split(' '), '--url', target.urls.join()], {});
  const refusal = (cause, code) => ({ code, complaints: expect.stringContaining(cause) });

  /** Resolves once the clock has passed the entry's time, so that each entry has another. */
  async function write(stream, message) {
    const { seq, ts } = await target.log.append(message, { stream, w: 'all' });
    await eventually('its millisecond is over', () => expect(Date.now()).toBeGreaterThan(Date.parse(ts)));
    return { seq, ts, time: new Date(ts) };
  }

  async function handled(start) {
    const seen = [];
    const worker = running(start((entries) => void seen.push(...messagesOf(entries))));
    await worker.caughtUp();
    await worker.stop();
    return seen.join('');
  }

  const consumed = (name, options) => handled((handler) => target.log.consume(name, options, handler));

  it.each(['stream', 'prefix'])('starts a consumer of a %s only until it has a position', async (kind) => {
    const stream = `timed-${kind}`;
    await write(stream, 'a');
    const { time } = await write(stream, 'b');
    expect(await consumed(`of-${stream}`, { [kind]: stream, startAt: time })).toBe('b');
    await write(stream, 'c');
    expect(await consumed(`of-${stream}`, { [kind]: stream, startAt: new Date(8.64e15) })).toBe('c');
  });

  it('and from start a consumer at the later of the two', async () => {
    const [a, b] = [await write('both', 'a'), await write('both', 'b')];
    expect(await consumed('both-1', { stream: 'both', startAt: a.time, from: b.seq })).toBe('b');
    expect(await consumed('both-2', { stream: 'both', startAt: b.time, from: a.seq })).toBe('b');
  });

  it('in the future gives a subscription the token of the end at once', async () => {
    await write('soon', 'before');
    const tokens = [];
    const options = { prefix: 'soon', startAt: new Date(Date.now() + 1e9), onProgress: (token) => tokens.push(token) };
    const subscribed = () => handled((handler) => target.log.subscribe({ ...options, after: tokens[0] }, handler));
    expect(await subscribed()).toBe('');
    await write('soon', 'while it is down');
    expect(await subscribed()).toBe('while it is down');
  });

  it.each(['2027-01-31T09:00:00Z', new Date('never'), 0])('%p is a TypeError', (startAt) => {
    expect(() => target.log.subscribe({ startAt }, () => undefined)).toThrow('startAt must be');
  });

  it('or an age selects the entries of list and tail', async () => {
    await write('aged', 'older');
    const { ts } = await write('aged', 'newer');
    for (const command of ['list', 'tail']) {
      const messages = async (time) => (await rlog(`${command} --stream aged --from-time ${time}`)).out.match(/\w+er/g);
      expect([await messages(ts), await messages('2h')]).toEqual([['newer'], ['older', 'newer']]);
    }
    for (const [more, cause] of [
      ['2027-01-31', 'a zone'],
      ['1.5h', 'an age such as'],
      ['2h --from 1', '--from and --from-time'],
      ['2h --reverse', '--reverse and --from-time'],
    ])
      expect(await rlog(`list --from-time ${more}`)).toMatchObject(refusal(cause, 2));
  });

  it('rewinds a consumer, and never moves it forward', async () => {
    await write('again', 'a');
    const { seq, ts } = await write('again', 'b');
    await consumed('repeater', { stream: 'again' });
    await write('again', 'c');
    const unhandled = await write('again', 'd');
    const rewind = (time) => rlog(`consumer rewind repeater --yes --json --to-time ${time}`);
    expect(await rewind(unhandled.ts)).toMatchObject(refusal('ahead of its position', 1));
    expect(await rewind(`${ts} --to 1`)).toMatchObject(refusal('mutually exclusive', 2));
    expect(JSON.parse((await rewind(ts)).out)).toMatchObject({ position: seq - 1 });
    expect(await consumed('repeater', { stream: 'again' })).toBe('bcd');
  });

  it('that may have been trimmed fails before anything is stored', async () => {
    const [gone, kept] = [await write('faded', 'gone'), await write('faded', 'kept')];
    await consumed('fader', { stream: 'faded' });
    await eventually('the log is trimmed', () => target.log.call('POST', '/log/trim', { before: kept.seq }));
    for (const url of target.urls)
      await eventually('the trim is visible', async () =>
        expect((await new RlogClient({ urls: [url] }).health()).first).toBe(kept.seq),
      );
    const [options, onProgress] = [{ stream: 'faded', startAt: gone.time }, jest.fn()];
    const trimmed = { reason: 'trimmed', message: expect.stringContaining(gone.ts) };
    await expect(consumed('too-late', options)).rejects.toMatchObject(trimmed);
    await expect(target.log.subscribe({ ...options, onProgress }, () => undefined).done).rejects.toMatchObject(trimmed);
    expect(onProgress).not.toHaveBeenCalled();
    expect(await consumed('too-late', { ...options, from: kept.seq })).toBe('kept');
    expect(await rlog(`consumer rewind fader --yes --to-time ${gone.ts}`)).toMatchObject(refusal('--to oldest', 1));
  });
}
