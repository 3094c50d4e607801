/**
 * The client's appends against whole masters, over a link that delays, drops and refuses requests. No
 * secondary answers, so an append with w=3 waits for ever.
 */
import { EventEmitter, once } from 'node:events';
import { RlogClient } from '#client/client';
import { entryOf } from '#protocol/record';
import { SeededRandom } from '#simulator/seeded-random';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops = [];
let leave: AbortController;
let master: Awaited<ReturnType<typeof startMaster>>;

async function startMaster() {
  const env = { SECONDARIES: 's1,s2', QUORUM_APPEND: 'false', HEARTBEAT_INTERVAL_MS: '50' };
  const { url, node, stop } = await startLoneMaster(env);
  stops.push(stop);
  const messages = async () => {
    const read = await node.reader.read({ from: 1, to: node.reader.position().head, maxBytes: 2 ** 24 });
    return read.map((bytes) => entryOf(bytes).message);
  };
  return { url, messages };
}

beforeEach(async () => {
  leave = new AbortController();
  master = await startMaster();
});
afterEach(async () => {
  leave.abort();
  for (const stop of stops.splice(0)) await stop();
});

/** A client of the current master. `link` gets each append request and its number, from 1. */
function connect(link = (send, _number) => send()) {
  let requests = 0;
  const viaLink = (url, init) => {
    const send = () => fetch(url.replace('http://log', master.url), init);
    return init.method === 'POST' ? link(send, ++requests) : send();
  };
  return new RlogClient({ urls: ['http://log'], fetch: viaLink });
}

/** The first request arrives after the second one has been answered. */
function overtaking() {
  let release: (value?: unknown) => void;
  const overtaken = new Promise((resolve) => {
    release = resolve;
  });
  return (send, number) => (number === 1 ? overtaken.then(send) : send().finally(release));
}

const blocked = (log, message) => void log.append(message, { w: 3, signal: leave.signal }).catch(() => undefined);
const lost = () => Promise.reject(new TypeError('fetch failed', { cause: new Error('other side closed') }));
const numbered = (count, length = 0) => Array.from({ length: count }, (_, at) => `${at}`.padEnd(length, '.'));

describe('the appends of a client are stored in call order', () => {
  it('when a request overtakes an earlier one', async () => {
    const log = connect(overtaking());
    await Promise.all([log.append('a'), log.appendMany(['b', 'c'], { w: 1 }), log.append('d')]);
    expect(await master.messages()).toEqual(['a', 'b', 'c', 'd']);
  });

  it('when up to four single calls overlap, and arrive in reverse', async () => {
    let held = null;
    const log = connect((send) => (held === null ? send() : new Promise((go) => held.push(go)).then(send)));
    await log.append('first');
    held = [];
    // No hold ends by time.
    const clock = jest.spyOn(performance, 'now').mockReturnValue(performance.now());
    const calls = [];
    for (const message of numbered(8)) {
      calls.push(log.append(message));
      for (const _ of [1, 2]) await new Promise(setImmediate);
    }
    clock.mockRestore();
    const sent = held.reverse();
    held = null;
    for (const go of sent) go();
    await Promise.all(calls);
    expect([sent.length, await master.messages()]).toEqual([4, ['first', ...numbered(8)]]);
  });

  it('when a held batch leaves at the first response, beside three open requests', async () => {
    const links = new EventEmitter();
    const held = [];
    const log = connect((send, number) => {
      if (number === 1) return send();
      if (number === 6) links.emit('batch');
      return new Promise((go) => held.push(go)).then(send);
    });
    await log.append('first');
    const clock = jest.spyOn(performance, 'now').mockReturnValue(performance.now());
    const calls = [];
    for (const message of numbered(8)) {
      calls.push(log.append(message));
      for (const _ of [1, 2]) await new Promise(setImmediate);
    }
    held.shift()();
    await once(links, 'batch', { signal: AbortSignal.timeout(10_000) }).finally(() => clock.mockRestore());
    expect(held).toHaveLength(4);
    for (const [at, go] of held.entries()) {
      go();
      await calls[at + 1];
    }
    await Promise.all(calls);
    expect(await master.messages()).toEqual(['first', ...numbered(8)]);
  });

  it('when early requests overtake each other', async () => {
    const link = overtaking();
    const log = connect((send, number) => (number === 1 ? send() : link(send, number - 1)));
    await log.append('first');
    await Promise.all(numbered(80, 1_000).map((message) => log.appendMany([message])));
    expect(await master.messages()).toEqual(['first', ...numbered(80, 1_000)]);
  });

  it('when the overtaken request ends with an id that is in the log already', async () => {
    await connect().append('old', { id: 'old' });
    const log = connect(overtaking());
    const receipts = await Promise.all([log.append('a'), log.append('old', { id: 'old' }), log.append('b', { w: 1 })]);
    expect(receipts.map(({ repeated }) => repeated)).toEqual([false, true, false]);
    expect(await master.messages()).toEqual(['old', 'a', 'b']);
  });

  it('when an earlier one waits for an absent node, with an invalid line behind it', async () => {
    const log = connect();
    blocked(log, 'a');
    blocked(log, 'x'.repeat(3_000));
    await log.append('b', { w: 1 });
    expect(await master.messages()).toEqual(['a', 'b']);
  });

  it('when an earlier one still waits at a former master', async () => {
    const log = connect();
    blocked(log, 'a');
    await log.append('lost with the master');
    master = await startMaster();
    await log.append('b');
    expect(await master.messages()).toEqual(['a', 'b']);
  });

  it('when their request is too large for the node', async () => {
    const log = connect();
    await Promise.all(numbered(300, 1_200).map((message) => log.append(message)));
    expect(await master.messages()).toEqual(numbered(300, 1_200));
  });

  it.each([1, 2, 3])('once each, on a link that loses requests and answers (seed %i)', async (seed) => {
    const random = new SeededRandom(seed);
    const log = connect(async (send) => {
      const roll = random.next();
      if (roll < 0.1) return lost();
      const response = await send();
      if (roll > 0.25) return response;
      const text = await response.text();
      return new Response(text.slice(0, Math.floor(text.length * roll * 3)), response);
    });
    const calls = numbered(60).map((message) =>
      random.chance(0.3) ? log.appendMany([{ message, id: undefined }]) : log.append(message),
    );
    await Promise.all(calls);
    expect(await master.messages()).toEqual(numbered(60));
  });
});

describe('a hedged append', () => {
  const never = () => new Promise(() => undefined);

  it('is not stored by a late original once its copy was refused', async () => {
    let late: () => Promise<Response>;
    const fetchLate = (url, init) => {
      if (init.method !== 'POST' || late) return fetch(url, init);
      late = () => fetch(url, { ...init, signal: null });
      return never();
    };
    const log = new RlogClient({ urls: [master.url], fetch: fetchLate, retryMs: 0 });
    await expect(log.append('a', { expectedSeq: 1 })).rejects.toMatchObject({ status: 409, stored: 'unknown' });
    await connect().append('b');
    expect(await (await late()).json()).toMatchObject({ type: '/problems/out-of-order' });
    expect(await master.messages()).toEqual(['b']);
  });

  it('has the receipt of a new entry if its copy stores it', async () => {
    const log = connect((send, number) => (number === 1 ? never() : send()));
    expect(await log.append('a')).toMatchObject({ seq: 1, repeated: false });
  });

  it('does not store a refused line behind the later one that meets its condition', async () => {
    let release: (value?: unknown) => void;
    const copied = new Promise((resolve) => (release = resolve));
    const log = connect((send, number) => send().finally(() => (number === 1 ? copied : release())));
    const ends = await Promise.allSettled([log.append('a'), log.append('b', { expectedSeq: 2 }), log.append('c')]);
    expect(ends[1]).toMatchObject({ reason: { kind: 'wrong-expected-seq', stored: 'unknown' } });
    expect(await master.messages()).toEqual(['a', 'c']);
  });

  it('does not let a later request pass one that is lost', async () => {
    let release: (value?: unknown) => void;
    const copied = new Promise((resolve) => (release = resolve));
    const log = connect((send, number) => {
      if (number <= 2) return number === 1 ? send().then(never) : never();
      return send().finally(release);
    });
    const calls = [log.append('a'), log.append('b', { timeoutMs: 60_000 })];
    await copied;
    await Promise.all([...calls, log.append('c')]);
    expect(await master.messages()).toEqual(['a', 'b', 'c']);
  });
});

describe('a writer', () => {
  it.each([
    ['too-large', 'x'.repeat(3_000), {}],
    ['id-conflict', 'other', { id: 'old' }],
    ['wrong-expected-seq', 'b', { expectedSeq: 0 }],
  ])('stores nothing behind a line that is refused as %s', async (kind, message, options) => {
    await connect().append('old', { id: 'old' });
    const writer = connect().writer();
    const ends = await Promise.allSettled([writer.append('a'), writer.append(message, options), writer.append('c')]);
    const stopped = { name: 'AbortedError', stored: false };
    expect(ends).toMatchObject([{ value: { seq: 2 } }, { reason: { kind } }, { reason: stopped }]);
    await expect(writer.append('d')).rejects.toMatchObject(stopped);
    expect(await master.messages()).toEqual(['old', 'a']);
  });

  it('gathers bulk appends in their order', async () => {
    const writer = connect((send, number) => (number === 1 ? send() : lost())).writer();
    await Promise.all(numbered(40).map((message) => writer.appendMany([message])));
    expect(await master.messages()).toEqual(numbered(40));
  });

  it.each([
    ['too-large', { message: 'x'.repeat(3_000) }],
    ['id-conflict', { message: 'other', id: 'a' }],
    ['wrong-expected-version', { message: 'x', stream: 's', expectedVersion: 5 }],
  ])('stores nothing behind a gathered bulk append that is refused as %s', async (kind, bad) => {
    const writer = connect().writer();
    const bulks = [{ message: 'a', id: 'a' }, 'b', bad, 'c', 'd'].map((entry) => writer.appendMany([entry]));
    const ends = await Promise.allSettled([...bulks, writer.append('e')]);
    const stopped = { reason: { name: 'AbortedError', stored: false } };
    expect(ends.slice(2)).toMatchObject([{ reason: { kind } }, stopped, stopped, stopped]);
    expect(await master.messages()).toEqual(['a', 'b']);
  });

  it('continues behind lines that an earlier run stored', async () => {
    await connect().append('a', { id: 'a' });
    const writer = connect().writer();
    await Promise.all(['a', 'b', 'c'].map((id) => writer.append(id, { id })));
    expect(await master.messages()).toEqual(['a', 'b', 'c']);
  });

  it('stops when an acknowledged entry was lost', async () => {
    const writer = connect().writer();
    await writer.append('a');
    master = await startMaster();
    await expect(writer.append('b')).rejects.toMatchObject({ kind: 'predecessor-lost', stored: false });
    expect(await master.messages()).toEqual([]);
  });
});

it('a bulk append of which a part is in the log is not called unstored', async () => {
  await connect().append('a', { id: 'a' });
  const bulk = new RlogClient({ urls: [master.url], retryMs: 0 }).appendMany([{ message: 'a', id: 'a' }, 'b']);
  await expect(bulk).rejects.toMatchObject({ kind: 'ids-known', stored: 'unknown', ids: ['a', expect.any(String)] });
});

it.each([
  ['request=1', 'producer'],
  ['producer=p, request=2, after=2', 'after'],
  ['producer=p, request=1, seq=4', 'seq'],
])('the header "Rlog-Order: %s" is refused for its %s', async (order, member) => {
  const headers = { 'Content-Type': 'application/json', 'Rlog-Order': order };
  const response = await fetch(`${master.url}/messages`, { method: 'POST', headers, body: '{"message":"a"}' });
  expect(await response.json()).toMatchObject({ status: 400, errors: [{ path: `Rlog-Order: ${member}` }] });
});
