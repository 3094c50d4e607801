/** Where readers start, in a log that is trimmed again and again. */
import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { runRlog } from '../run-rlog';
import { all, copyTo, messagesOf, type Target, toolsFor } from './target';

export function starts(target: Target) {
  const { stored, running } = toolsFor(target);
  const write = (stream, message) => target.log.append(message, { stream, w: 'all' });

  /** Trims all but a new entry. */
  async function keepOnly(stream, message) {
    await write(stream, 'trimmed');
    const { seq } = await write(stream, message);
    await eventually('the log is trimmed', () => target.log.call('POST', '/log/trim', { before: seq }));
    for (const url of target.urls)
      await eventually('the trim is visible', async () =>
        expect((await new RlogClient({ urls: [url] }).health()).first).toBe(seq),
      );
  }

  async function runOnce(worker) {
    await running(worker).caughtUp();
    await worker.stop();
  }

  it('of a consumer is now only until it has a position', async () => {
    const start = () => target.log.consume('nowist', { stream: 'nows', startAt: 'now' }, copyTo('nows-out'));
    await write('nows', 'before');
    await runOnce(start());
    await write('nows', 'while it is down');
    await runOnce(start());
    expect(await stored('nows-out')).toEqual(['while it is down']);
  });

  it.each([{}, { stream: 'sub-nows' }, { prefix: 'sub-nows' }])(
    'of a subscription to %j is now only until it has a token',
    async (input) => {
      const [tokens, seen] = [[], []];
      const options = { ...input, startAt: 'now', onProgress: (token) => tokens.push(token) };
      const start = () =>
        target.log.subscribe({ ...options, after: tokens[0] }, (entries) => seen.push(...messagesOf(entries)));
      await write('sub-nows', 'before');
      await runOnce(start());
      await write('sub-nows', 'while it is down');
      await runOnce(start());
      expect(seen).toEqual(['while it is down']);
    },
  );

  it('that a read of a trimmed stream advises works after more trims, for that stream alone', async () => {
    const rlog = (...args) => runRlog([...args, '--stream', 'aged-1', '--url', target.urls.join()], {});
    await keepOnly('aged-1', 'first');
    for (const command of ['list', 'export'])
      expect((await rlog(command)).complaints).toContain('To read the rest, use --from-version oldest');
    await keepOnly('aged-1', 'second');
    await write('aged-10', 'another stream');
    expect(messagesOf(await all(target.log.read({ stream: 'aged-1', fromVersion: 'oldest' })))).toEqual(['second']);
    const tail = target.log.tail({ stream: 'aged-1', fromVersion: 'oldest' });
    expect((await tail.next().finally(() => tail.return())).value).toMatchObject({ entry: { message: 'second' } });
    for (const command of [['list', '--json'], ['export']])
      expect(JSON.parse((await rlog(...command, '--from-version', 'oldest')).out)).toMatchObject({ version: 4 });
  });

  it('names a from that is beyond the log', async () => {
    const { done } = target.log.consume('hasty', { from: 1e9 }, () => undefined);
    await expect(done).rejects.toThrow('{ from: 1000000000 } is beyond the end of the log');
  });

  it.each(['consume', 'subscribe'])('that %s advises works after more trims, even during the start', async (method) => {
    const [stream, seen] = [`aged-${method}`, []];
    const handler = (entries) => void seen.push(...messagesOf(entries));
    const start = (log, more) => log[method](...(method === 'consume' ? ['ager'] : []), { stream, ...more }, handler);
    await keepOnly(stream, 'first');
    await expect(start(target.log).done).rejects.toThrow(/with \{ startAt: 'oldest' \}$/);
    await keepOnly(stream, 'second');
    let trimming = null;
    const overtaken = async (url, init) => {
      const isInput = String(url).includes(`stream=${stream}`) && init.headers.Accept === 'text/event-stream';
      if (isInput) trimming ??= keepOnly(stream, 'third');
      await trimming;
      return fetch(url, init);
    };
    running(start(new RlogClient({ urls: target.urls, fetch: overtaken }), { startAt: 'oldest' }));
    await eventually('it has an entry', () => expect(seen).toEqual(['third']));
  });

  it.each(['stream', 'prefix'])('at the oldest entry of a %s excuses no later trim', async (kind) => {
    const stream = `rare-${kind}`;
    const [cut, tails] = [new AbortController(), []];
    const interrupted = async (url, init) => {
      if (init.headers?.Accept !== 'text/event-stream') return fetch(url, init);
      if (tails.length === 1) await keepOnly(stream, 'kept');
      tails.push(await fetch(url, tails.length === 0 ? { ...init, signal: cut.signal } : init));
      return tails.at(-1);
    };
    const client = new RlogClient({ urls: target.urls, fetch: interrupted });
    const { done } = running(client.subscribe({ [kind]: stream, startAt: 'oldest' }, () => undefined));
    await eventually('it follows the log', () => expect(tails).toHaveLength(1));
    cut.abort();
    await expect(done).rejects.toMatchObject({ reason: 'trimmed' });
  });

  it('of a consumer that retention has overtaken moves by a rewind, which works after more trims', async () => {
    const start = () => target.log.consume('slept', { prefix: 'sleep-', startAt: 'oldest' }, copyTo('woken'));
    await runOnce(start());
    await keepOnly('sleep-1', 'first');
    await expect(start().done).rejects.toThrow('run "rlog consumer rewind slept --to oldest"');
    const rewind = ['consumer', 'rewind', 'slept', '--to', 'oldest', '--yes', '--url', target.urls.join()];
    expect(await runRlog(rewind, {})).toMatchObject({ code: 0 });
    const { seq } = await target.log.streamInfo('slept', { linearizable: true });
    await eventually('the log is trimmed', () => target.log.call('POST', '/log/trim', { before: seq }));
    await write('sleep-1', 'second');
    await runOnce(start());
    expect(await stored('woken')).toEqual(['second']);
  });
}
