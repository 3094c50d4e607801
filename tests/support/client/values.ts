/** `json()` and `events()` with schemas. */
import { z } from 'zod';
import { all, type Target, toolsFor } from './target';

const AMOUNT = z.object({ n: z.number().positive() });
const SCHEMAS = Object.entries({
  function: AMOUNT.parse,
  'async-function': AMOUNT.parseAsync,
  standard: AMOUNT,
  'async-standard': AMOUNT.refine(async () => true),
  // As in ArkType, whose call returns the issues.
  'callable-standard': Object.assign(() => 'issues', { '~standard': AMOUNT['~standard'] }),
});

export function values(target: Target) {
  const { fill, stored, running } = toolsFor(target);
  const valuesOf = async (view, stream: string) =>
    (await all<{ value: unknown }>(view.read({ stream, linearizable: true }))).map(({ value }) => value);
  const refused = { name: 'TypeError', message: expect.stringContaining('the schema refuses a value') };

  it.each(SCHEMAS)('a schema (%s) checks writes and reads', async (name, schema) => {
    const [view, stream] = [target.log.json(schema), `schema-${name}`];
    const [good, bad] = [1, -1].map((n) => ({ stream, value: { n } }));
    const summing = { streams: [stream], initial: () => 0, evolve: (sum, { value }) => sum + value.n };
    await view.append(good.value, { stream });
    await expect(view.append(bad.value, { stream })).rejects.toMatchObject(refused);
    await expect(view.appendMany([good, bad])).rejects.toMatchObject(refused);
    await expect(view.update({ ...summing, decide: () => [good, bad] })).rejects.toMatchObject(refused);
    expect((await view.update({ ...summing, decide: () => [good] })).states).toEqual({ [stream]: 2 });
    expect(await valuesOf(view, stream)).toEqual([{ n: 1 }, { n: 1 }]);
    await fill(stream, '{"n":0}');
    await expect(valuesOf(view, stream)).rejects.toThrow(/^entry \d+ fails the schema: /);
    await fill(`${stream}-text`, 'no JSON');
    await expect(valuesOf(view, `${stream}-text`)).rejects.toThrow(/^entry \d+ has no valid JSON value: /);
  });

  it('a schema checks what a handler gets and returns', async () => {
    const view = target.log.json(AMOUNT.refine(async () => true));
    await view.append({ n: 1 }, { stream: 'handled' });
    const negate = (entries) => entries.map(({ value }) => ({ stream: 'negated', value: { n: -value.n } }));
    await expect(running(view.consume('negator', { stream: 'handled' }, negate)).done).rejects.toMatchObject(refused);
    expect(await stored('negated')).toEqual([]);
  });

  it('subscriptions, parked entries and filtered tails have values', async () => {
    const [view, stream] = [target.log.json(AMOUNT.refine(async () => true)), 'valued'];
    await view.append({ n: 1 }, { stream, w: 'majority' });
    const seen: unknown[] = [];
    await running(view.subscribe({ stream }, ([{ value }], { token }) => seen.push(value, token))).caughtUp();
    expect(seen).toEqual([{ n: 1 }, expect.any(String)]);
    const parking = (name: string, factor: number) => {
      const park = ([{ value }]) => [{ stream: 'valued-parked', value: { n: value.n * factor } }];
      return running(
        view.consume(name, { stream, retry: { attempts: 1, park } }, () => Promise.reject(new Error('no'))),
      );
    };
    await expect(parking('value-negator', -1).done).rejects.toMatchObject(refused);
    await parking('value-doubler', 2).caughtUp();
    await running(
      view.consume('value-saver', { stream }, (entries) => Promise.all(entries.map(async () => undefined))),
    ).caughtUp();
    expect(await stored('valued-parked')).toEqual(['{"n":2}']);
    const tail = view.tail({ stream, types: ['absent'] });
    expect((await tail.next()).value).toMatchObject({ type: 'progress' });
    await tail.return();
  });

  it('park may return the message of an entry that fails the schema', async () => {
    await target.log.append('not JSON', { stream: 'unparsed' });
    const park = (entries) => entries.map(({ message }) => ({ stream: 'unparsed-parked', message }));
    const options = { stream: 'unparsed', retry: { attempts: 1, park } };
    const consumer = target.log.json(Number).consume('unparser', options, (entries) => void entries[0].value);
    await consumer.caughtUp();
    await consumer.stop();
    expect(await all(target.log.read({ stream: 'unparsed-parked' }))).toMatchObject([{ message: 'not JSON' }]);
  });

  it('takes the failure that safeParse returns for a refusal', async () => {
    await expect(target.log.json(z.number().safeParse).append('x')).rejects.toThrow('the schema refuses a value');
  });

  it('a schema sees what a reader will see, and transforms it once', async () => {
    await expect(target.log.json(z.date()).append(new Date())).rejects.toMatchObject(refused);
    const view = target.log.json(z.number().transform((n) => n * 100));
    await view.append(2, { stream: 'cents' });
    expect([await stored('cents'), await valuesOf(view, 'cents')]).toEqual([['2'], [200]]);
    const tail = view.tail({ stream: 'cents' });
    expect((await tail.next()).value).toMatchObject({ entry: { value: 200 } });
    await tail.return();
  });

  it('appends keep their call order and their values while a schema is pending', async () => {
    const gates: (() => void)[] = [];
    const view = target.log.json(
      (value) => new Promise((pass, fail) => gates.push(() => (value.n === 2 ? fail(new Error('no')) : pass(value)))),
    );
    const [value, options, leave] = [{ n: 0 }, { stream: 'ordered' }, new AbortController()];
    const appends = [1, 2, 3, 4].map((n) =>
      view.append(Object.assign(value, { n }), n === 3 ? { ...options, signal: leave.signal } : options),
    );
    const all = Promise.allSettled([...appends, target.log.json().appendMany([{ ...options, value: 5 }])]);
    leave.abort();
    await expect(appends[2]).rejects.toMatchObject({ name: 'AbortedError', stored: false });
    for (const open of gates.reverse()) open();
    await all;
    expect(await stored('ordered')).toEqual(['{"n":1}', '{"n":4}', '5']);
  });

  it('passes checks on', async () => {
    const unit = (expectedVersion: number) =>
      target.log.json(AMOUNT).appendMany([{ stream: 'json-guard', expectedVersion, check: true }, { value: { n: 1 } }]);
    await expect(unit(1)).rejects.toMatchObject({ name: 'ConflictError' });
    expect(await unit(0)).toMatchObject({ count: 1 });
  });

  it('events need a type, which selects their schema', async () => {
    const stream = 'typed';
    const events = target.log.events({ paid: AMOUNT, closed: z.null() });
    await events.appendMany([
      { stream, type: 'paid', value: { n: 1 } },
      { stream, type: 'closed', value: null },
    ]);
    await expect(events.append(null, { stream, type: 'paid' })).rejects.toMatchObject(refused);
    await expect(events.append(null, { stream, type: 'toString' })).rejects.toThrow('is not one of paid, closed');
    for (const view of [events, target.log.events()])
      await expect(view.append(null, { stream })).rejects.toThrow('an event needs a type');
    expect(await valuesOf(events, stream)).toEqual([{ n: 1 }, null]);
    await target.log.append('null', { stream, type: 'unknown' });
    await expect(all(events.read({ stream }))).rejects.toThrow('this strict view knows only paid, closed');
    const lenient = target.log.events({ paid: AMOUNT, closed: z.null() }, { strict: false });
    expect(await all(lenient.read({ stream }))).toHaveLength(3);
    await expect(valuesOf(lenient, stream)).rejects.toThrow('the type "unknown" is not one of paid, closed');
  });

  it('refuses what is no schema', () => {
    expect(() => target.log.json({})).toThrow('a schema must be a function or a Standard Schema, not object');
    expect(() => target.log.events({ paid: null })).toThrow('the schema of "paid" must be a function');
    expect(() => target.log.events(AMOUNT)).toThrow('a schema for each type');
  });
}
