/** The options `checkValues` and `skipSeqs`, against a master in this process. */
import { z } from 'zod';
import { RlogClient } from '#client/index';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const ERASED = { 'rlog-erased': 'true' };
const Paid = z.object({ amount: z.number() });
const paid = (message, more = {}) => ({ stream: 'order-1', type: 'paid', message, ...more });
let stop: () => unknown;
let log: RlogClient;

beforeEach(async () => {
  const master = await startLoneMaster();
  stop = master.stop;
  log = new RlogClient({ urls: [master.url] });
});
afterEach(() => stop());

describe.each([
  ['a subscription', (view, options, handler) => view.subscribe(options, handler)],
  ['a consumer', (view, options, handler) => view.consume('reader', options, handler)],
])('%s', (_, start) => {
  /** Runs until it has caught up or failed, and returns the seqs of each batch. */
  async function run(options, schema = Paid) {
    const [batches, warnings] = [[], []];
    const all = { prefix: 'order-', onWarning: (text) => warnings.push(text), ...options };
    const worker = start(
      log.events({ paid: schema }),
      all,
      (entries) => void batches.push(entries.map(({ seq }) => seq)),
    );
    const [{ reason }] = await Promise.allSettled([worker.done, worker.caughtUp().then(() => worker.stop())]);
    return { batches, warnings, stoppedAt: reason?.seq ?? reason };
  }

  test('stops before its handler at each invalid entry until that is listed, and skips only blanks unasked', async () => {
    await log.appendMany([
      paid('{"amount":1}'),
      paid('{"amount":"x"}'),
      paid('', { headers: ERASED }),
      paid('{"amout":1}', { headers: ERASED }),
      paid('{}', { type: 'gifted' }),
      paid('{"amount":1}'),
    ]);
    for (const [skipSeqs, stoppedAt] of [
      [undefined, 2],
      ['', 2],
      ['2', 4],
      [[4, 2], 5],
    ])
      expect(await run({ checkValues: true, skipSeqs })).toMatchObject({ batches: [], stoppedAt });
    const { warnings, ...rest } = await run({ checkValues: true, skipSeqs: ' 2,4, 5,6,' });
    expect(rest).toEqual({ batches: [[1, 6]], stoppedAt: undefined });
    expect(warnings.map((text) => /skipSeqs lists: entry (\d+) /.exec(text)[1])).toEqual(['2', '4', '5']);
  });

  test('without checkValues, gets every entry but the listed invalid ones', async () => {
    await log.appendMany([paid('x'), paid('y'), paid('', { headers: ERASED })]);
    expect(await run({ skipSeqs: [1] })).toMatchObject({ batches: [[2, 3]], stoppedAt: undefined });
  });

  test('does not skip a listed entry because its schema is out of order', async () => {
    await log.appendMany([paid('{"amount":1}')]);
    const down = new Error('the key store is down');
    const schema = { '~standard': { validate: () => Promise.reject(down) } };
    expect(await run({ checkValues: true, skipSeqs: [1] }, schema)).toMatchObject({ batches: [], stoppedAt: down });
  });

  test('keeps an option that is the getter of a class', async () => {
    await log.appendMany([paid('1', { stream: 'other' }), paid('2')]);
    class Options {
      get prefix() {
        return 'order-';
      }
    }
    const seqs = [];
    await using worker = start(
      log.json(),
      new Options(),
      (entries) => void seqs.push(...entries.map(({ seq }) => seq)),
    );
    await worker.caughtUp();
    expect(seqs).toEqual([2]);
  });

  test.each([
    [{ skipSeqs: '15;16' }, 'skipSeqs must be a list of seqs, or a text such as "15,22", not "15;16"'],
    [{ skipSeqs: [0] }, 'skipSeqs must be'],
    [{ skipSeqs: 15 }, 'skipSeqs must be'],
    [{ checkValues: 'yes' }, 'checkValues must be true or false'],
    [{ skipSeq: '1' }, /has no option skipSeq; it has .*skipSeqs/],
  ])('refuses %j', (options, message) => {
    expect(() => start(log.json(), options, () => undefined)).toThrow(message);
  });
});

test('a consumer is not called for a batch that is skipped whole', async () => {
  await log.appendMany([paid('', { headers: ERASED })]);
  const handler = jest.fn();
  await using consumer = log.json().consume('reader', { stream: 'order-1', checkValues: true }, handler);
  await consumer.caughtUp();
  expect(handler).not.toHaveBeenCalled();
});

test('a subscription gets every token, with the entries that were skipped', async () => {
  await log.appendMany([paid('1'), paid('x')]);
  await log.appendMany([paid('', { headers: ERASED })]);
  const calls = [];
  const options = { stream: 'order-1', batchSize: 1, checkValues: true, skipSeqs: [2], onWarning: () => undefined };
  await using subscription = log.json().subscribe(options, (entries, context) => calls.push({ entries, ...context }));
  await subscription.caughtUp();
  expect(calls).toMatchObject([
    { entries: [{ value: 1 }], skipped: [{ version: 2 }], previous: null },
    { entries: [], skipped: [{ version: 3, type: 'paid' }], previous: calls[0].token },
  ]);
});
