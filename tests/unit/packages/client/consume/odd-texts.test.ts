/** A consumer meets stored texts with lone surrogates, and names with invisible characters. */
import { RlogClient } from '#client/index';
import { all, messagesOf } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const HALF = 'tea 🍵'.slice(0, 5);
let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;

beforeEach(async () => {
  master = await startLoneMaster();
  log = new RlogClient({ urls: [master.url] });
});
afterEach(() => master.stop());

const stored = async (stream) => messagesOf(await all(log.read({ stream })));
const copy = (entries) => entries.map(({ message, headers }) => ({ stream: 'out', message, headers }));
const park = (entries) => entries.map(({ seq }) => ({ stream: 'parked', message: `${seq}` }));

describe.each([
  ['message', undefined, { message: HALF }],
  ['message', 2, { message: HALF }],
  ['headers.note', undefined, { message: '', headers: { note: HALF } }],
])('the copy of a lone surrogate in %s, with concurrency %s,', (field, concurrency, odd) => {
  beforeEach(async () => {
    const writer = log.writer({ importing: true });
    for (const entry of [{ message: 'a' }, odd, { message: 'b' }])
      await writer.appendMany([{ ...entry, stream: 'in' }]);
  });

  it('is parked, and its neighbours are copied', async () => {
    const onWarning = jest.fn();
    await using consumer = log.consume('copier', { stream: 'in', concurrency, onWarning, retry: { park } }, copy);
    await consumer.caughtUp();
    expect([await stored('out'), await stored('parked')]).toEqual([['a', 'b'], ['2']]);
    expect(onWarning.mock.calls).toEqual([[expect.stringMatching(/entry 2 and called park: .*lone surrogate/)]]);
  });

  it('ends a consumer without park, whose error names the entry and the cause', async () => {
    const { done } = log.consume('copier', { stream: 'in', concurrency }, copy);
    await expect(done).rejects.toThrow(new RegExp(`^the output for entry 2 is refused.*${field}.*lone surrogate`));
    expect(await stored('out')).toEqual(['a']);
  });
});

it('a warning shows the invisible characters of a name', async () => {
  await log.append('a', { stream: 'in' });
  const onWarning = jest.fn();
  await using consumer = log.consume('copier', { stream: 'in', onWarning, retry: { attempts: 1, park } }, () => {
    throw new Error('no column "price\u200b"');
  });
  await consumer.caughtUp();
  expect(onWarning.mock.calls).toEqual([[expect.stringMatching(/no column "price\\u200b"$/i)]]);
});
