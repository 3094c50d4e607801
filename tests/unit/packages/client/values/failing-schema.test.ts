/** A schema that fails, as opposed to one that refuses a value, against a master in this process. */
import { InvalidValueError, RlogClient } from '#client/index';
import { all } from '#tests/support/client/target';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const DOWN = new Error('the key store is down');
const rejecting = () => Promise.reject(DOWN);
const throwing = () => {
  throw DOWN;
};
const standard = (validate) => ({ '~standard': { validate } });
const stream = 'secrets';
let log: RlogClient;
let stop: () => unknown;

beforeEach(async () => {
  const master = await startLoneMaster();
  stop = master.stop;
  log = new RlogClient({ urls: [master.url] });
  await log.append('"sealed"', { stream, type: 'paid', w: 'majority' });
});
afterEach(() => stop());

const firstValueOf = async (view) => (await all(view.read({ stream })))[0].value;
const readValues = (entries) => void entries.map(({ value }) => value);

describe.each([
  ['rejects, in json()', () => log.json(standard(rejecting))],
  ['throws, in json()', () => log.json(standard(throwing))],
  ['rejects, in events()', () => log.events({ paid: standard(rejecting) })],
])('the error of a Standard Schema that %s', (_, view) => {
  it('reaches whoever uses the value, and nobody else', async () => {
    expect(await all(view().read({ stream }))).toMatchObject([{ seq: 1 }]);
    await expect(firstValueOf(view())).rejects.toBe(DOWN);
    await expect(view().subscribe({ stream }, readValues).done).rejects.toBe(DOWN);
    await expect(view().consume('reader', { stream }, readValues).done).rejects.toBe(DOWN);
    const fold = { streams: [stream], initial: () => null, evolve: (_, { value }) => value, decide: () => [] };
    await expect(view().update(fold)).rejects.toBe(DOWN);
  });

  it('fails an append, which is not said to be refused', async () => {
    await expect(view().append('sealed', { stream, type: 'paid' })).rejects.toBe(DOWN);
    expect(await log.streamInfo(stream)).toMatchObject({ version: 1 });
  });
});

it('a consumer that retries handles the entry once the schema works again', async () => {
  const validate = jest.fn(async () => ({ value: 'open' })).mockRejectedValueOnce(DOWN);
  const values = [];
  const options = { stream, retry: { minMs: 1 }, onWarning: () => undefined };
  await using consumer = log
    .json(standard(validate))
    .consume('reader', options, ([{ value }]) => void values.push(value));
  await consumer.caughtUp();
  expect(values).toEqual(['open']);
});

it.each([
  ['a Standard Schema that returns issues', standard(async () => ({ issues: [{ message: 'no' }] }))],
  ['a function that throws', throwing],
  ['a function that rejects', rejecting],
])('%s refuses the value', async (_, schema) => {
  const refusal = firstValueOf(log.json(schema));
  await expect(refusal).rejects.toBeInstanceOf(InvalidValueError);
  await expect(refusal).rejects.toMatchObject({ reason: 'schema', seq: 1 });
});
