/** Calls that the client or the master's HTTP adapter rejects: they store nothing, and they stop a writer. */

import { RlogClient } from '#client/index';
import { eventually } from '../eventually';
import { all, type Target, toolsFor } from './target';

const circular = { message: 'x', headers: {} };
circular.headers = circular;

/** What JSON cannot carry, or would drop or change. */
const BAD_FIELDS = Object.entries({
  'an undefined header': { headers: { trace: undefined } },
  'a Map of headers': { headers: new Map([['a', 'b']]) },
  'fetch headers': { headers: new Headers({ a: 'b' }) },
  'a Date in a header': { headers: { at: new Date(0) } },
  'circular headers': { headers: circular },
  'a function as the stream': { stream: () => 's' },
  'a symbol as the version': { expectedVersion: Symbol('1') },
  'a bigint as the version': { expectedVersion: 1n },
  'a Date as the type': { type: new Date(0) },
});

const BAD_CALLS = Object.entries({
  'an unknown option': (log) => log.append('x', { ww: 1 }),
  'an unknown bulk option': (log) => log.appendMany(['x'], { id: 'x' }),
  'a signal that is none': (log) => log.append('x', { signal: new AbortController() }),
  'a function as expectedSeq': (log) => log.append('x', { expectedSeq: () => 1 }),
  'a number as the message': (log) => log.append(5),
  'a Date as the message': (log) => log.append(new Date(0)),
  'no list': (log) => log.appendMany('x'),
  'a list with a hole': (log) => log.appendMany(Object.assign(['x'], { 2: 'y' })),
  'a list with null': (log) => log.appendMany(['x', null]),
  'an entry with toJSON': (log) => log.appendMany([{ message: 'x', toJSON: () => 'y' }]),
  ...Object.fromEntries(BAD_FIELDS.map(([name, fields]) => [name, (log) => log.append('x', fields)])),
  ...Object.fromEntries(
    BAD_FIELDS.map(([name, fields]) => [`${name} of a line`, (log) => log.appendMany([{ message: 'x', ...fields }])]),
  ),
});

const BAD_EACH = Object.entries({
  'an empty appendEach': (writer) => writer.appendEach([]),
  'an unknown option of appendEach': (writer) => writer.appendEach(['x'], { timeoutMs: 1 }),
  'a bad entry of appendEach': (writer) => writer.appendEach(['x', { message: 5 }]),
  'a check in appendEach': (writer) => writer.appendEach([{ stream: 's', expectedVersion: 0, check: true }]),
});

export function writers(target: Target) {
  const { stored } = toolsFor(target);
  let streams = 0;

  it.each(BAD_CALLS)('%s is a TypeError', (_, call) => expect(call(target.log)).rejects.toThrow(TypeError));

  it.each([...BAD_CALLS.slice(0, 12), ...BAD_EACH])('%s stops a writer', async (_, call) => {
    const stream = `stopped-${++streams}`;
    const writer = target.log.writer();
    const calls = [writer.append('a', { stream, w: 'majority' }), call(writer), writer.append('c', { stream })];
    const stopped = { name: 'AbortedError', stored: false, cause: { name: 'TypeError' } };
    expect(await Promise.allSettled(calls)).toMatchObject([
      { status: 'fulfilled' },
      { reason: { name: 'TypeError' } },
      { reason: stopped },
    ]);
    await expect(writer.appendEach([{ stream, message: 'd' }])).rejects.toMatchObject(stopped);
    await expect(writer.appendMany([])).rejects.toMatchObject(stopped);
    expect(await stored(stream)).toEqual(['a']);
  });

  it('an empty appendMany sends nothing, and its receipt names no entry', async () => {
    const fetch = jest.fn();
    const log = new RlogClient({ urls: target.urls, fetch });
    const receipts = await Promise.all([log, log.writer(), log.json()].map((each) => each.appendMany([])));
    expect(receipts).toEqual(Array(3).fill({ first: 0, last: 0, count: 0, id: '', acks: [], repeated: false }));
    expect(fetch).not.toHaveBeenCalled();
    expect(await target.log.streamInfo('unused', { minSeq: receipts[0] })).toMatchObject({ version: 0 });
    expect(await all(target.log.read({ stream: 'unused', minSeq: receipts[0] }))).toEqual([]);
    expect(await target.log.get(receipts[0])).toBeNull();
    await expect(log.appendMany([], { expectedSeq: 1 })).rejects.toThrow(TypeError);
    await expect(log.appendMany([], { signal: AbortSignal.abort() })).rejects.toMatchObject({ name: 'AbortedError' });
  });

  it('a lone surrogate is refused, but is imported as it is, and a consumer can park its copy', async () => {
    const { log } = target;
    const entry = { stream: 'halves', message: 'a\ud800', headers: { text: '\udc00' } };
    await expect(log.appendMany([entry])).rejects.toMatchObject({ kind: 'invalid-request', stored: false });
    const receipt = await log.writer({ importing: true }).appendMany([entry], { w: 'majority' });
    expect(await log.get(receipt)).toMatchObject(entry);
    const park = (_, error) => [{ stream: 'halves-parked', message: error.message }];
    const copy = (entries) => entries.map(({ message }) => ({ stream: 'halves-copy', message }));
    const options = { stream: 'halves', retry: { park }, onWarning: () => undefined };
    await using _consumer = log.consume('halves-copier', options, copy);
    await eventually('the copy is parked', async () =>
      expect(await all(log.read({ stream: 'halves-parked' }))).toMatchObject([
        { message: expect.stringContaining('toWellFormed()') },
      ]),
    );
  });

  it('the fields of an entry may be getters of its class', async () => {
    class Paid {
      message = 'x';
      get stream() {
        return 'inherited';
      }
    }
    await target.log.appendMany([new Paid()], { w: 'majority' });
    expect(await stored('inherited')).toEqual(['x']);
  });

  it.each([
    ['false', '"a"\n5', ', failStop=true'],
    ['false', '"a"\n5', ''],
    ['false', `"a"\n"${'x'.repeat(2 ** 20 + 1)}"`, ', failStop=true'],
    ['lines', '{"entries":["a"]}\n{"entries":[5]}', ', failStop=true'],
    ['true', '"a"\n5', ', failStop=true'],
  ])('a fail-stop request does not follow one with an invalid line (%#)', async (atomic, body, mode) => {
    const stream = `stopped-${++streams}`;
    const post = async (query: string, text: string, order: string) => {
      const headers = { 'Content-Type': 'application/x-ndjson', 'Rlog-Order': `producer=${stream}, ${order}` };
      const init = { method: 'POST', headers, body: text };
      return (await fetch(`${await target.masterUrl()}/messages${query}`, init)).text();
    };
    const line = JSON.stringify({ stream, message: 'hole' });
    await post(`?atomic=${atomic}`, body, `request=1${mode}`);
    expect(await post('', line, 'request=2, after=1, failStop=true')).toContain('out-of-order');
    expect(await post('', line, 'request=3, after=2, failStop=true')).toContain('out-of-order');
    expect(await stored(stream)).toEqual([]);
  });
}
