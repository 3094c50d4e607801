/** Reads with filters, and from a version. */
import { RlogClient } from '#client/index';
import { all, messagesOf, type Target } from './target';

export function filters(target: Target) {
  const text = async (client: RlogClient, options: object) =>
    messagesOf(await all(client.read({ ...options, linearizable: true }))).join('');

  beforeAll(() =>
    target.log.appendMany(
      [
        { stream: 'sift-1', type: 'Sifted', message: 'a' },
        { stream: 'unsifted', type: 'Sifted', message: 'b' },
        { stream: 'sift-2', expectedVersion: 0, position: 1, message: 'c' },
        { stream: 'sift-1', type: 'Shaken', message: 'd' },
        { stream: 'sift-1', message: 'e' },
      ],
      { w: 'all' },
    ),
  );

  it.each([
    [{ prefix: 'sift-', positions: true }, 'acde'],
    [{ prefix: ['unsifted', 'sift-1', 'sift-1'] }, 'abde'],
    [{ prefix: ['unsifted', 'sift-1'], types: ['Sifted'], order: 'desc' }, 'ba'],
    [{ prefix: 'sift-', positions: false, order: 'desc' }, 'eda'],
    [{ types: ['Sifted', 'Shaken'], limit: 2 }, 'ab'],
    [{ stream: 'sift-1', fromVersion: 2 }, 'de'],
    [{ stream: 'sift-1', fromVersion: 2, types: ['Sifted', 'Shaken'] }, 'd'],
  ])('%j reads %s', async (options, expected) => {
    expect(await text(target.log, options)).toBe(expected);
  });

  it.each([
    { prefix: '' },
    { prefix: [] },
    { prefix: ['a', ''] },
    { prefix: Array.from({ length: 33 }, (_, at) => `p${at}`) },
    { types: [] },
    { types: 'Sifted' },
    { positions: 'false' },
    { fromVersion: 1 },
    { fromVersion: 0, stream: 'sift-1' },
    { fromVersion: 1, from: 1, stream: 'sift-1' },
  ])('%j is a TypeError that names the option', async (options) => {
    const error = { name: 'TypeError', message: expect.stringContaining(Object.keys(options)[0] as string) };
    await expect(text(target.log, options)).rejects.toMatchObject(error);
  });

  it('a read is whole when answers lose lines, and fails when they lose all', async () => {
    const keeping = (keep: (at: number) => boolean, retryMs: number) => {
      const through: typeof fetch = async (url, init) => {
        const response = await fetch(url, init);
        const lines = (await response.text()).split('\n');
        return new Response(lines.filter((_, at) => keep(at)).join('\n'), response);
      };
      return new RlogClient({ urls: target.urls, fetch: through, retryMs });
    };
    expect(
      await text(
        keeping((at) => at !== 1, 10_000),
        { prefix: 'sift-', positions: true },
      ),
    ).toBe('acde');
    expect(
      await text(
        keeping((at) => at < 2, 10_000),
        { prefix: 'sift-', positions: true, order: 'desc' },
      ),
    ).toBe('edca');
    await expect(
      text(
        keeping(() => false, 50),
        { prefix: 'sift-' },
      ),
    ).rejects.toThrow('does not have its');
  });
}
