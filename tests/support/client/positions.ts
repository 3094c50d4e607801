/** The positions and fences of consumers are no events, and a view with schemas knows every event. */
import { z } from 'zod';
import { RlogClient } from '#client/index';
import { all, type Target, toolsFor } from './target';

const PRICE = z.object({ price: z.number() });

export function positions(target: Target) {
  const { running } = toolsFor(target);
  const idsOf = async (entries) => (await all<{ id: string }>(entries)).map(({ id }) => id);

  /** Appends two orders, between which a consumer with the same prefix writes a position and a fence. */
  async function ordersOf(prefix: string) {
    const [json, mailer] = [target.log.json(PRICE), `${prefix}mailer`];
    const [first, last] = [`${prefix}first`, `${prefix}last`];
    const { seq: from } = await json.append({ price: 3 }, { stream: `${prefix}1`, id: first });
    const consumer = running(target.log.consume(mailer, { stream: `${prefix}1` }, () => undefined));
    await consumer.caughtUp();
    await consumer.stop();
    await target.log.append('', { stream: mailer, type: 'rlog.fence' });
    await json.append({ price: 4 }, { stream: `${prefix}2`, id: last });
    return { json, mailer, from, ids: [first, last] };
  }

  async function tailed(tail, lastId: string) {
    const ids: string[] = [];
    for await (const { entry } of tail) if (entry !== undefined && ids.push(entry.id) && entry.id === lastId) break;
    return ids;
  }

  it('the prices under a prefix have a sum, although a consumer has that prefix too', async () => {
    await ordersOf('summed-');
    const orders = await all(target.log.json<{ price: number }>().read({ prefix: 'summed-' }));
    expect(orders.reduce((sum, { value }) => sum + value.price, 0)).toBe(7);
  });

  it('views and prefixes omit them unless asked, and plain reads and tails omit nothing', async () => {
    const { log } = target;
    const prefix = 'omitted-';
    const { json, from, ids } = await ordersOf(prefix);
    const everything = await idsOf(log.read({ from }));
    expect(everything.length).toBeGreaterThanOrEqual(4);
    expect(await tailed(log.tail({ from }), ids[1])).toEqual(everything);
    for (const [reader, options] of [
      [log, { prefix }],
      [json, { prefix }],
      [json, { from }],
      [log.events(), { from }],
    ] as const) {
      expect(await idsOf(reader.read(options))).toEqual(ids);
      expect(await tailed(reader.tail(options), ids[1])).toEqual(ids);
      expect(await idsOf(reader.read({ ...options, positions: true }))).toEqual(everything);
      expect(await tailed(reader.tail({ ...options, positions: true }), ids[1])).toEqual(everything);
    }
  });

  it('they do not count against the limit of a view, in either order', async () => {
    const { json, from, ids } = await ordersOf('limited-');
    expect(await idsOf(json.read({ from, limit: 2 }))).toEqual(ids);
    expect(await idsOf(json.read({ from: from + 1, limit: 1 }))).toEqual([ids[1]]);
    expect(await idsOf(json.read({ order: 'desc', limit: 2 }))).toEqual(ids.toReversed());
  });

  it("a view finds no event in a consumer's stream, whose version still counts them", async () => {
    const { mailer: stream } = await ordersOf('own-');
    const events = target.log.events({ placed: PRICE });
    const { version } = await target.log.streamInfo(stream);
    expect(await all(events.read({ stream }))).toEqual([]);
    expect(await all(events.read({ stream, positions: true }))).toHaveLength(version);
    const { states, snapshots } = await events.update({
      streams: [stream],
      initial: () => 0,
      evolve: (count) => count + 1,
      decide: () => [{ stream: 'own-audit', type: 'placed', value: { price: 1 } }],
    });
    expect([states[stream], snapshots[stream].version]).toEqual([0, version]);
  });

  it('concurrent reads of streams through a view share a request', async () => {
    const { ids } = await ordersOf('shared-');
    const paths: string[] = [];
    const spy: typeof fetch = (url, init) => {
      paths.push(new URL(String(url)).pathname);
      return fetch(url, init);
    };
    const json = new RlogClient({ urls: [await target.masterUrl()], fetch: spy }).json();
    const reads = ['shared-1', 'shared-2', 'shared-mailer'].map((stream) => idsOf(json.read({ stream })));
    expect(await Promise.all(reads)).toEqual([[ids[0]], [ids[1]], []]);
    expect(paths).toEqual(['/stream-pages']);
  });

  it('an older release does not pay an order that a newer one has cancelled, unless it is not strict', async () => {
    const stream = 'cancelled-order';
    await target.log.appendMany(['placed', 'cancelled'].map((type) => ({ stream, type, message: '{"price":3}' })));
    const older = (options) => target.log.events({ placed: PRICE, paid: PRICE }, options);
    const pay = (view) =>
      view.update({
        streams: [stream],
        initial: () => null,
        evolve: (state, { type }) => (type === 'placed' ? 'open' : state),
        decide: ([state]) => (state === 'open' ? [{ type: 'paid', value: { price: 3 } }] : []),
      });
    const unknown = /has the type "cancelled", .* pass \{ strict: false \}/;
    await expect(pay(older(undefined))).rejects.toThrow(unknown);
    await expect(running(older(undefined).subscribe({ stream }, () => undefined)).done).rejects.toThrow(unknown);
    await expect(running(older(undefined).consume('older', { stream }, () => undefined)).done).rejects.toThrow(unknown);
    expect(await all(older(undefined).read({ stream, types: ['placed'] }))).toHaveLength(1);
    expect(await all(target.log.events().read({ stream }))).toHaveLength(2);
    expect(await pay(older({ strict: false }))).toMatchObject({ receipt: { count: 1 } });
  });
}
