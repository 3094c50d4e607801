/** Appends to streams, and reads of them. */
import { ConflictError, RlogClient } from '#client/index';
import { all, messagesOf, type Target, toolsFor } from './target';

export function streams(target: Target) {
  const { fill } = toolsFor(target);

  it('conditional appends share a request, and a bad or conflicting one fails alone', async () => {
    const through = jest.fn(fetch);
    const client = new RlogClient({ urls: [await target.masterUrl()], fetch: through });
    const [first, conflict, bad, second] = await Promise.all(
      [
        { expectedVersion: 0, type: 't', headers: { k: 'v' } },
        { expectedVersion: 0 },
        { stream: 'a b' },
        { expectedVersion: 1 },
      ].map((fields) => client.append('x', { stream: 'gathered', ...fields }).catch((error) => error)),
    );
    expect([first, second]).toMatchObject([{ version: 1, type: 't', headers: { k: 'v' } }, { version: 2 }]);
    expect(conflict).toBeInstanceOf(ConflictError);
    expect(conflict).toMatchObject({ stream: 'gathered', version: 1, seq: first.seq, stored: false });
    expect(bad).toMatchObject({ status: 400, message: expect.stringContaining('stream') });
    expect(through.mock.calls.filter(([, init]) => init?.method === 'POST')).toHaveLength(1);
    expect(await client.streamInfo('gathered', { minSeq: second })).toMatchObject({ version: 2, seq: second.seq });
  });

  it('a writer appends nothing after a bulk append that conflicts', async () => {
    const writer = target.log.writer();
    const appends = [0, 0, 1].map((expectedVersion) =>
      writer.appendMany([{ stream: 'written', expectedVersion, message: 'x' }]).catch((error) => error),
    );
    expect(await Promise.all(appends)).toMatchObject([
      { count: 1 },
      { name: 'ConflictError' },
      { name: 'AbortedError' },
    ]);
  });

  it('a read resumes when answers lose lines, and fails when they lose all', async () => {
    await target.log.appendMany(
      [...'abcdef'].map((message, at) => ({ message, stream: `cut-${at % 2}` })),
      { w: 'all' },
    );
    const keeping = (keep: (at: number) => boolean) => {
      const through: typeof fetch = async (url, init) => {
        const response = await fetch(url, init);
        return new Response(
          (await response.text())
            .split('\n')
            .filter((_, at) => keep(at))
            .join('\n'),
          response,
        );
      };
      return new RlogClient({ urls: target.urls, fetch: through, retryMs: 200 });
    };
    const read = async (options: object) =>
      messagesOf(await all(keeping((at) => at !== 1).read({ ...options, linearizable: true }))).join('');
    expect(await read({ stream: 'cut-0' })).toBe('ace');
    expect(await read({ stream: 'cut-0', order: 'desc' })).toBe('eca');
    expect(await read({ order: 'desc', limit: 4 })).toBe('fedc');
    await expect(all(keeping(() => false).read({ stream: 'cut-0' }))).rejects.toThrow('lacks 3 of 3 entries');
  });

  it('JSON values are labelled, and an invalid one fails only when it is used', async () => {
    const json = target.log.json<{ n: number }>();
    await json.append({ n: 1 }, { stream: 'json' });
    await fill('json', 'text');
    const [valid, invalid] = await all(json.read({ stream: 'json', linearizable: true }));
    expect(valid).toMatchObject({
      value: { n: 1 },
      message: '{"n":1}',
      headers: { 'content-type': 'application/json' },
    });
    expect(() => invalid?.value).toThrow(`entry ${invalid?.seq} has no valid JSON value`);
    await expect(json.append({ n: Number.NaN })).rejects.toThrow('JSON cannot represent NaN in "n"');
  });
}
