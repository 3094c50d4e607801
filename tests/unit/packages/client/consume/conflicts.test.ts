/** A consumer's output conflicts. Each input is written as `STREAM:MESSAGE`, and all inputs are one batch. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ConflictError, RlogClient } from '#client/index';
import { all } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let log: RlogClient;
let url: string;
const stops: (() => unknown)[] = [];

beforeEach(async () => {
  const master = await startLoneMaster();
  stops.push(master.stop);
  url = master.url;
  log = new RlogClient({ urls: [url] });
});

afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await Promise.allSettled([stop()]);
});

const retry = { park: (entries) => entries.map(({ message }) => ({ stream: 'parked', message })) };
const stored = async (stream) => (await all(log.read({ stream }))).map(({ message }) => message).join(' ');
const moveOn = (stream) => log.append('moved', { stream });
const versionOf = async (stream) => (await log.streamInfo(stream)).version;

/** Appends the inputs. Those that are joined by `+` are one atomic append. */
async function fill(inputs: string) {
  for (const unit of inputs.split(' '))
    await log.appendMany(
      unit.split('+').map((input) => ({ stream: input.split(':')[0], type: 'in', message: input.split(':')[1] })),
    );
}

/** Starts a consumer. `calls` has the messages of each call, and a `!` if the call was told of a conflict. */
function consuming(options, linesFor, client = log) {
  const [calls, conflicts, warnings] = [[], [], []];
  const all = { types: ['in'], onWarning: (warning) => warnings.push(warning), ...options };
  const consumer = client.consume('cashier', all, async (entries, { conflict }) => {
    calls.push(entries.map(({ message }) => message).join('') + (conflict ? '!' : ''));
    conflicts.push(conflict);
    return (await Promise.all(entries.map((entry) => linesFor(entry, conflict)))).flat();
  });
  consumer.done.catch(() => undefined);
  stops.push(() => consumer.stop());
  const finished = async () => {
    await consumer.caughtUp();
    return calls.join(' ');
  };
  return { consumer, calls, conflicts, warnings, finished };
}

const atOwnVersion = ({ stream, version }) => [{ stream, expectedVersion: version, message: 'paid' }];
const PERMANENT = {
  'its own version': atOwnVersion,
  'version 0': ({ stream }) => [{ stream, expectedVersion: 0, message: 'paid' }],
  'a check of its own version': ({ stream, version }) => [
    { stream: 'out', message: 'paid' },
    { stream, expectedVersion: version, check: true },
  ],
};

describe.each([undefined, 2])('with concurrency %s', (concurrency) => {
  it.each(Object.entries(PERMANENT))('an entry that insists on %s runs twice, and is parked', async (_, linesFor) => {
    await fill('s:a');
    await moveOn('s');
    const { finished, warnings } = consuming({ concurrency, retry }, linesFor);
    expect([await finished(), await stored('parked'), warnings.length]).toEqual(['a a!', 'a', 2]);
  });

  it('ends the consumer with the second conflict if nothing parks the entry', async () => {
    await fill('s:a');
    await moveOn('s');
    const { consumer, calls } = consuming({ concurrency }, atOwnVersion);
    await expect(consumer.done).rejects.toMatchObject({ name: 'ConflictError', stream: 's', expectedVersion: 1 });
    expect(calls).toEqual(['a', 'a!']);
  });

  it('tells the rerun of the conflict, and commits its new decision', async () => {
    await fill('s:a');
    await moveOn('s');
    const { finished, conflicts } = consuming({ concurrency }, (entry, conflict) =>
      conflict ? [{ stream: 's', message: 'refund' }] : atOwnVersion(entry),
    );
    expect([await finished(), await stored('s')]).toEqual(['a a!', 'a moved refund']);
    expect(conflicts).toEqual([undefined, expect.any(ConflictError)]);
    expect(conflicts[1]).toMatchObject({ stream: 's', expectedVersion: 1, version: 2 });
  });

  it.each([
    ['of its stream', 's', 2],
    ['that equals its own, in another stream', 'other', 1],
  ])('another version %s keeps its attempts', async (_, stream, expectedVersion) => {
    await fill('s:a');
    for (const moved of ['s', 's', 'other', 'other']) await moveOn(moved);
    const { finished, warnings } = consuming({ concurrency, retry, attempts: 4 }, () => [
      { stream, expectedVersion, message: '' },
    ]);
    expect([await finished(), await stored('parked'), warnings.length]).toEqual(['a a! a! a!', 'a', 4]);
  });

  it('a claim of another name is no repetition', async () => {
    await fill('s:a');
    for (const taken of ['name-1', 'name-2']) await moveOn(taken);
    let claims = 0;
    const { finished } = consuming({ concurrency }, () => [
      { stream: `name-${++claims}`, expectedVersion: 0, message: 'mine' },
    ]);
    expect([await finished(), await stored('name-3')]).toEqual(['a a! a!', 'mine']);
  });

  it('warns of each rerun and each parking at once, without the message', async () => {
    await fill('s:secret t:secret');
    await Promise.all([moveOn('s'), moveOn('t')]);
    const { finished, warnings } = consuming({ concurrency, retry, batchSize: 1 }, atOwnVersion);
    await finished();
    const about = (stream, seq, sequel) =>
      `consumer "cashier" has failed in stream "${stream}" on entry ${seq} and ${sequel}: stream "${stream}" has version 2, but the output expected 1`;
    expect(warnings).toEqual([
      about('s', 1, 'runs the handler again'),
      about('s', 1, 'called park'),
      about('t', 2, 'runs the handler again'),
      about('t', 2, 'called park'),
    ]);
  });

  it('warns of each entry that is parked because the handler throws', async () => {
    await fill('s:a t:b');
    const { finished, warnings } = consuming({ concurrency, retry: { ...retry, attempts: 1 } }, () => {
      throw new Error('down');
    });
    await finished();
    expect(warnings).toEqual([
      expect.stringMatching(/"s" on entry 1 and called park.*: down$/),
      expect.stringMatching(/"t" on entry 2 and called park.*: down$/),
    ]);
  });
});

describe('in a batch', () => {
  it.each([
    ['one entry', 'p:a q:b s:c r:d', {}, 'abcd a! b! c! d!', 'c'],
    ['one entry, under concurrency', 'p:a q:b s:c r:d', { concurrency: 1 }, 'a b c d c!', 'c'],
    ['an atomic append', 'p:a q:b+s:c r:d', {}, 'abcd a! bc! d!', 'b c'],
    ['an atomic append, under concurrency', 'p:a q:b+s:c r:d', { concurrency: 1 }, 'a bc d bc!', 'b c'],
    ['two entries', 's:a p:b t:c q:d', {}, 'abcd a! b! c! c! d!', 'a c'],
    ['the earlier of two entries of a stream', 'u:a u:b', {}, 'ab a! b!', 'a'],
    ['the earlier of two, under concurrency', 'u:a u:b', { concurrency: 1 }, 'a b a! b!', 'a'],
  ])('the conflict of %s parks no other, and every rerun is told', async (_, inputs, options, calls, parked) => {
    await fill(inputs);
    await Promise.all([moveOn('s'), moveOn('t')]);
    const { finished } = consuming({ retry, ...options }, atOwnVersion);
    expect([await finished(), await stored('parked')]).toEqual([calls, parked]);
  });

  it('without park, the whole batch runs twice', async () => {
    await fill('p:a s:b');
    await moveOn('s');
    const { consumer, calls } = consuming({}, atOwnVersion);
    await expect(consumer.done).rejects.toThrow(ConflictError);
    expect(calls).toEqual(['ab', 'ab!']);
  });

  it('without park, a handler that answers each conflict gets past two of them', async () => {
    await fill('s:a p:b t:c');
    await Promise.all([moveOn('s'), moveOn('t')]);
    const { finished } = consuming({}, (entry, conflict) =>
      conflict?.stream === entry.stream ? [{ stream: entry.stream, message: 'refund' }] : atOwnVersion(entry),
    );
    expect(await finished()).toBe('abc abc! a! a! b! c!');
    expect(await Promise.all(['s', 'p', 't'].map(stored))).toEqual(['a moved refund', 'b paid', 'c moved refund']);
  });

  it('a conflict outside the input streams parks only its own entry', async () => {
    await fill('p:a q:b r:c');
    await moveOn('name-b');
    const { finished } = consuming({ retry }, ({ message }) => [
      { stream: `name-${message}`, expectedVersion: 0, message },
    ]);
    expect([await finished(), await stored('parked')]).toEqual(['abc a! b! c!', 'b']);
  });

  it.each([
    [{}, 'ab a! b!'],
    [{ concurrency: 1 }, 'a b b!'],
  ])('the first of two claims of one name wins: %j', async (options, calls) => {
    await fill('p:a q:b');
    const { finished } = consuming({ retry, ...options }, ({ message }) => [
      { stream: 'name', expectedVersion: 0, message },
    ]);
    expect([await finished(), await stored('name'), await stored('parked')]).toEqual([calls, 'a', 'b']);
  });

  it.each([
    [{}, 'ab a! b!'],
    [{ concurrency: 1 }, 'a b b!'],
  ])('two entries that read the version of their one stream both succeed: %j', async (options, calls) => {
    await fill('s:a s:b');
    const { finished } = consuming({ retry, ...options }, async ({ stream, message }) => [
      { stream, expectedVersion: await versionOf(stream), message: message.toUpperCase() },
    ]);
    expect([await finished(), await stored('s')]).toEqual([calls, 'a b A B']);
  });

  it('one conflict with another writer costs one more commit, also with park', async () => {
    await fill('p:a q:b r:c');
    await moveOn('total');
    const { finished } = consuming({ retry }, async ({ message }, conflict) => {
      if (message !== 'b') return [];
      const expectedVersion = await versionOf('total');
      if (conflict === undefined) await moveOn('total');
      return [{ stream: 'total', expectedVersion, message }];
    });
    expect([await finished(), await stored('total')]).toEqual(['abc abc!', 'moved moved b']);
  });

  it('a stop ends the separate calls, and the next start continues there', async () => {
    await fill('s:a p:b q:c');
    await moveOn('s');
    const stop = new AbortController();
    const first = consuming({ retry, signal: stop.signal }, (entry, conflict) => {
      if (conflict) stop.abort();
      return atOwnVersion(entry);
    });
    await first.consumer.done;
    expect([first.calls, await consuming({ retry }, atOwnVersion).finished()]).toEqual([['abc', 'a!'], 'bc']);
  });
});

it('a view passes the conflict on, and park gets the last one', async () => {
  const view = log.json();
  await view.append(7, { stream: 's', type: 'in' });
  await moveOn('s');
  const park = jest.fn(() => []);
  const linesFor = ({ stream, version, value }) => [{ stream, expectedVersion: version, value }];
  expect(await consuming({ retry: { park } }, linesFor, view).finished()).toBe('7 7!');
  expect(park.mock.calls).toEqual([[expect.anything(), expect.objectContaining({ expectedVersion: 1, version: 2 })]]);
});

it('a retry after an error in the rerun is still told of the conflict', async () => {
  await fill('s:a');
  await moveOn('s');
  let errors = 1;
  const { finished } = consuming({ retry: { minMs: 1 } }, (entry, conflict) => {
    if (conflict && errors-- > 0) throw new Error('down');
    return conflict ? [] : atOwnVersion(entry);
  });
  expect(await finished()).toBe('a a! a!');
});

it("a conflict on the consumer's own stream repeats the commit, and not the handler", async () => {
  await fill('s:a');
  let refusals = 1;
  const problem = { type: '/problems/wrong-expected-version', stream: 'cashier', version: 2, seq: 9, line: 2 };
  const through: typeof fetch = async (asked, init) =>
    String(init?.body).includes('paid') && refusals-- > 0
      ? Response.json(problem, { status: 409 })
      : fetch(asked, init);
  const { finished, warnings } = consuming({}, atOwnVersion, new RlogClient({ urls: [url], fetch: through }));
  expect([await finished(), await stored('s'), warnings, refusals]).toEqual(['a', 'a paid', [], -1]);
});

it("the manual's cashier charges each request once, and decides from its stream", async () => {
  const page = readFileSync(join(__dirname, '../../../../../docs/consumers.md'), 'utf8');
  const listing = page
    .split('### When an output conflicts')[1]
    .split(/```(?:js)?/)[1]
    .trim();
  const events = log.json();
  const event = (order, type) => ({ stream: `order-${order}`, type, value: order });
  await events.appendMany([event('a', 'requested'), event('b', 'requested')]);
  for (const [order, type] of [
    ['moved', 'requested'],
    ['moved', 'address-changed'],
    ['twice', 'requested'],
    ['twice', 'requested'],
    ['a', 'expired'],
    ['b', 'expired'],
  ])
    await events.appendMany([event(order, type)]);
  const charged = [];
  const warned = jest.spyOn(console, 'warn').mockImplementation(() => undefined);
  stops.push(() => warned.mockRestore());
  const consumer = new Function('events', 'charge', `return ${listing}`)(events, (order) => charged.push(order));
  stops.push(() => consumer.stop());
  await consumer.caughtUp();

  const outcomes = await all(log.read({ types: ['paid', 'refund-due'] }));
  expect(outcomes.map(({ stream, type }) => `${stream} ${type}`)).toEqual([
    'order-a refund-due',
    'order-b refund-due',
    'order-moved paid',
    'order-twice paid',
    'order-twice refund-due',
  ]);
  expect([charged.sort(), warned.mock.calls.length]).toEqual([['a', 'b', 'moved', 'twice', 'twice'], 1]);
});
