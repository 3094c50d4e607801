/** The `reason` and `seq` of an invalid value, on every way by which its error reaches a program. */
import { join } from 'node:path';
import { buildSync } from 'esbuild';
import { z } from 'zod';
import { InvalidValueError, RlogClient, RlogError } from '#client/index';
import { getRlogEventStore, toEmmettEvent } from '#emmett/event-store';
import { all } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';
import { ROOT } from '#tools/build';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const PAID = z.object({ amount: z.number() });
const ERASED = { 'rlog-erased': 'true' };
const SUM = { initial: () => 0, evolve: (sum, { value }) => sum + value.amount, decide: () => [] };

let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;
let streams = 0;

beforeAll(async () => {
  master = await startLoneMaster();
  log = new RlogClient({ urls: [master.url] });
});
afterAll(() => master.stop());

/** Appends the message to a new stream. */
const stored = (message: string, type: string, headers?: object) =>
  log.append(message, { stream: `s${++streams}`, type, headers });

async function expectInvalid(access: () => unknown, expected: object): Promise<void> {
  const failure = (async () => access())();
  await expect(failure).rejects.toBeInstanceOf(InvalidValueError);
  await expect(failure).rejects.toBeInstanceOf(RlogError);
  await expect(failure).rejects.toMatchObject({ name: 'InvalidValueError', ...expected });
}

const valuesOf = (entries) => void entries.map(({ value }) => value);

/** Each function accesses the value of a stream's only entry. */
const WAYS = {
  read: async (view, stream) => valuesOf(await all(view.read({ stream }))),
  tail: async (view, stream) => {
    for await (const { entry } of view.tail({ stream })) return entry.value;
  },
  subscribe: (view, stream) => view.subscribe({ stream }, valuesOf).done,
  consume: (view, stream) => view.consume(`of-${stream}`, { stream }, valuesOf).done,
  update: (view, stream) => view.update({ ...SUM, streams: [stream] }),
  'update with an id and a snapshot': (view, stream) =>
    view.update({ ...SUM, id: `of-${stream}`, streams: [stream], start: { [stream]: { state: 0, version: 0 } } }),
};

describe.each(Object.entries(WAYS))('%s', (_, access) => {
  it.each([
    ['a value that fails its schema', '{"amount":"x"}', 'paid', undefined, 'schema', 'schema'],
    ['a text', 'no JSON', 'paid', undefined, 'schema', 'schema'],
    ['an empty message', '', 'paid', undefined, 'schema', 'schema'],
    ['a blank entry', '', 'paid', ERASED, 'erased', 'erased'],
    ['a mask that fails the schema', '{"amout":5}', 'paid', ERASED, 'schema', 'schema'],
    ['a mask that is not JSON', '[removed]', 'paid', ERASED, 'schema', 'schema'],
    ['an unknown type', '{}', 'other', undefined, 'unknown-type', 'unknown-type'],
    ['a text of an unknown type', 'no JSON', 'other', undefined, 'unknown-type', 'unknown-type'],
    ['a mask of an unknown type', '{}', 'other', ERASED, 'unknown-type', 'unknown-type'],
    ['a blank entry of an unknown type', '', 'other', ERASED, 'unknown-type', 'erased'],
  ])('gives the reason for %s', async (_, message, type, headers, ifStrict, ifLenient) => {
    const views = [
      [log.events({ paid: PAID }), ifStrict],
      [log.events({ paid: PAID }, { strict: false }), ifLenient],
      ...(type === 'paid' ? [[log.json(async (value) => PAID.parse(value)), ifStrict]] : []),
    ];
    for (const [view, reason] of views) {
      const { stream, seq } = await stored(message, type, headers);
      await expectInvalid(() => access(view, stream), { reason, seq });
    }
  });
});

it('a valid mask has a value', async () => {
  const { stream } = await stored('{"amount":5}', 'paid', ERASED);
  expect(await all(log.events({ paid: PAID }).read({ stream }))).toMatchObject([{ value: { amount: 5 } }]);
});

it('the states of an update that is stored keep the reason why they are unknown', async () => {
  let checks = 0;
  const passesOnce = (value) => (++checks === 1 ? value : PAID.parse(null));
  const decide = () => [{ value: { amount: 1 } }];
  const result = await log.json(passesOnce).update({ ...SUM, streams: ['unfolded'], decide });
  for (const member of ['states', 'snapshots'])
    await expectInvalid(() => result[member], { reason: 'schema', seq: result.receipt.last, stored: true });
});

it.each([
  ['no JSON', undefined, 'schema'],
  ['{}', { 'emmett-metadata': 'no JSON' }, 'schema'],
  ['[removed]', ERASED, 'schema'],
])('the Emmett store gives the reason for %j with the headers %j', async (message, headers, reason) => {
  const { stream, seq } = await stored(message, 'paid', headers);
  await expectInvalid(() => getRlogEventStore(log).readStream(stream), { reason, seq });
  await expectInvalid(async () => toEmmettEvent(await log.get(seq)), { reason, seq });
});

it('toEmmettEvent gives the reason erased for a blank entry', async () => {
  const { seq } = await stored('', 'paid', ERASED);
  await expectInvalid(async () => toEmmettEvent(await log.get(seq)), { reason: 'erased', seq });
});

it('instanceof accepts the error of a minified copy of the package, and no other error', async () => {
  const entryPoints = [join(ROOT, 'packages/client/errors.ts')];
  const [{ text }] = buildSync({ entryPoints, bundle: true, minify: true, format: 'cjs', write: false }).outputFiles;
  const copy = { exports: {} };
  new Function('module', text)(copy);
  const error = new copy.exports.InvalidValueError('blank', 'erased', 7);
  expect([error instanceof InvalidValueError, error.name]).toEqual([true, 'InvalidValueError']);
  expect(new RlogError('other', false)).not.toBeInstanceOf(InvalidValueError);
});
