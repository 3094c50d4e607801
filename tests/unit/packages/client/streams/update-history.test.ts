/** `update` when its log is trimmed or replaced. Both masters have the same epoch, seqs and versions. */
import { RlogClient } from '#client/client';
import { all, messagesOf, SUM } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let masters: Awaited<ReturnType<typeof startLoneMaster>>[];
let logs: RlogClient[];
/** The master behind `log`. */
let serving: number;
let onRequest: (url: string) => void;
const link = (url, init) => {
  onRequest(url);
  return fetch(url.replace('http://log', masters[serving].url), init);
};
const log = new RlogClient({ urls: ['http://log'], fetch: link });

beforeAll(async () => {
  masters = await Promise.all([0, 1].map(async () => startLoneMaster(undefined, { store: await trimmableStore() })));
  logs = masters.map(({ url }) => new RlogClient({ urls: [url] }));
});
afterAll(() => Promise.all(masters.map(({ stop }) => stop())));
beforeEach(() => {
  serving = 0;
  onRequest = () => undefined;
});

const fillBoth = (stream, ...messages) =>
  Promise.all(logs.map((each) => each.appendMany(messages.map((message) => ({ stream, message })))));
const storedInSecond = async (stream) => messagesOf(await all(logs[1].read({ stream })));
const adding = (stream, more = {}) =>
  log.update({ ...SUM, streams: [stream], decide: () => [{ message: '1' }], ...more });
const OTHER_HISTORY = { kind: 'other-history', stored: false };

describe('a log that is replaced', () => {
  test.each([
    ['written', ['5'], [{ message: '1' }]],
    ['unwritten', [], [{ message: '1' }]],
    ['confirmed', ['5'], []],
  ])('during a decision fails it: %s', async (stream, before, output) => {
    if (before.length > 0) await fillBoth(stream, ...before);
    const decide = () => {
      serving = 1;
      return output;
    };
    await expect(adding(stream, { decide })).rejects.toMatchObject(OTHER_HISTORY);
    expect(await storedInSecond(stream)).toEqual(before);
  });

  test('between two reads of its streams is not decided on', async () => {
    await fillBoth('first', '5');
    await fillBoth('second', '5');
    onRequest = (url) => {
      if (url.includes('stream=second')) serving = 1;
    };
    const decide = jest.fn();
    const streams = ['first', ...Array.from({ length: 31 }, (_, at) => `filler-${at}`), 'second'];
    await expect(adding('first', { streams, decide })).rejects.toMatchObject(OTHER_HISTORY);
    expect(decide).not.toHaveBeenCalled();
  });

  test('refuses a snapshot with a token', async () => {
    const { snapshots: start, receipt } = await adding('kept');
    expect(Number.parseInt(start.kept.token, 10)).toBe(receipt.last);
    await logs[1].append('9', { stream: 'kept' });
    serving = 1;
    await expect(adding('kept', { start })).rejects.toMatchObject(OTHER_HISTORY);
    await expect(adding('kept', { start, streams: ['first', 'kept'] })).rejects.toMatchObject(OTHER_HISTORY);
    expect(await storedInSecond('kept')).toEqual(['9']);
  });
});

test('an update from a snapshot takes one read and one append', async () => {
  const { snapshots: start } = await adding('quick', { id: 'quick-1' });
  const requests = [];
  onRequest = (url) => requests.push(url);
  expect((await adding('quick', { id: 'quick-2', start })).states).toEqual({ quick: 2 });
  expect(requests).toEqual([expect.not.stringContaining('linearizable'), expect.stringContaining('w=majority')]);
});

test('after a trim, an update needs a snapshot that reaches the retained entries', async () => {
  const first = await adding('old', { id: 'old-1' });
  const second = await adding('old');
  await log.call('POST', '/log/trim', { before: second.receipt.last + 1 });
  for (const start of [undefined, first.snapshots])
    await expect(adding('old', { start })).rejects.toMatchObject({
      kind: 'trimmed',
      stored: false,
      message: expect.stringContaining('pass a snapshot of version 2 or later as start'),
    });
  const start = second.snapshots;
  for (const decide of [() => [{ message: '1' }], () => [{ message: '2' }], () => []])
    expect(await adding('old', { start, id: 'old-1', decide })).toMatchObject({ repeated: true, states: { old: 2 } });
  expect(await adding('old', { start })).toMatchObject({ states: { old: 3 }, versions: { old: 3 } });
  expect(await adding('old', { start: { old: { state: 2, version: 2 } } })).toMatchObject({ states: { old: 4 } });
});

describe('foldVersion', () => {
  const inCents = { evolve: (sum, { message }) => sum + 100 * Number(message) };

  test.each([
    [undefined, 2],
    [1, 2],
    ['euros', 'cents'],
    [1, undefined],
  ])('a snapshot of the fold %s is ignored by the fold %s', async (old, foldVersion) => {
    const stream = `fold-${old}-${foldVersion}`;
    const { snapshots: start } = await adding(stream, { foldVersion: old });
    const { snapshots } = await adding(stream, { ...inCents, start, foldVersion });
    expect(snapshots[stream]).toEqual({ state: 200, version: 2, token: expect.any(String), foldVersion });
  });

  test('after a trim, only a snapshot of the same fold serves, and the error names the other fold', async () => {
    const { snapshots, receipt } = await adding('seats', { foldVersion: 1 });
    await log.call('POST', '/log/trim', { before: receipt.last + 1 });
    const from = (changes) =>
      adding('seats', { ...inCents, foldVersion: 2, start: { seats: { ...snapshots.seats, ...changes } } });
    for (const [foldVersion, cause] of [
      [1, 'has foldVersion 1, and the update has foldVersion 2; convert the state'],
      [null, 'has no foldVersion, and the update has foldVersion 2; convert the state'],
    ])
      await expect(from({ foldVersion })).rejects.toMatchObject({
        kind: 'trimmed',
        stored: false,
        message: expect.stringContaining(`which was trimmed; its snapshot was ignored because it ${cause}`),
      });
    expect(await from({ state: 100, foldVersion: '2' })).toMatchObject({ states: { seats: 200 } });
  });

  test.each([null, '', 1.5, Number.NaN, {}])('%p is refused', (foldVersion) =>
    expect(adding('unused', { foldVersion })).rejects.toThrow('foldVersion must be a whole number or a text'),
  );
});

test('a snapshot that is still JSON text is refused as such', () =>
  expect(adding('text', { start: { text: '{"version":0}' } })).rejects.toThrow('must be an object, not a string'));
