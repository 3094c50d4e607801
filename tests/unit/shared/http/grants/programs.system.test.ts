/** The client and the CLI within a restricted grant. The log's first entry is one that it may not read. */
import { all, copyTo, messagesOf, SUM } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { TEAMS } from '#tests/support/grants';
import { trimmableStore } from '#tests/support/http/lone-master';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const DENIED = { kind: 'not-permitted', stored: false };
const INPUT = { prefix: 'orders.order-' };
let log: SharedLog;
let shipping: ReturnType<SharedLog['clientOf']>;

beforeEach(async () => {
  log = await startSharedLog(TEAMS, {}, { store: await trimmableStore() });
  shipping = log.clientOf('shipping');
  await log.clientOf('orders').append('4111', { stream: 'orders.card-1', id: 'card' });
  await log.clientOf('orders').append('7', { stream: 'orders.order-1' });
});
afterEach(() => log.stop());

const rlog = (name, command, world = {}, { url } = log) =>
  runRlog(command.split(' '), { environment: { RLOG_URL: url, RLOG_TOKEN: `${name}-token` }, ...world });

test('a denied call fails none of the calls that share its request', async () => {
  const streams = ['shipping.1', 'shipping.2', 'orders.card-1', 'shipping.3'];
  const done = { status: 'fulfilled' };
  for (const call of [
    (stream) => shipping.append('m', { stream }),
    (stream) => shipping.appendMany([{ stream, message: 'm' }]),
    (stream) => all(shipping.read({ stream })),
  ])
    expect(await Promise.allSettled(streams.map(call))).toMatchObject([done, done, { reason: DENIED }, done]);
});

test('a team follows two granted prefixes, and is told which further one it may not read', async () => {
  await shipping.append('8', { stream: 'shipping.1' });
  const [prefix, seen] = [['shipping.1', 'orders.order-'], []];
  const consumer = shipping.consume('shipping.both', { prefix }, (entries) => void seen.push(...messagesOf(entries)));
  await consumer.caughtUp().finally(() => consumer.stop());
  expect(seen).toEqual(['7', '8']);
  const wider = { prefix: [...prefix, 'orders.card-'] };
  for (const reading of [shipping.read(wider), shipping.tail(wider), shipping.streams(wider)])
    await expect(reading.next()).rejects.toMatchObject({
      ...DENIED,
      message: expect.stringContaining('"orders.card-"'),
    });
});

test('a time starts and rewinds a consumer within the grant, and opens no other entries', async () => {
  const [startAt, seen] = [new Date(0), []];
  const consumer = shipping.consume(
    'shipping.timed',
    { ...INPUT, startAt },
    (all) => void seen.push(...messagesOf(all)),
  );
  await consumer.caughtUp().finally(() => consumer.stop());
  expect(seen).toEqual(['7']);
  expect(await rlog('shipping', 'consumer rewind shipping.timed --to-time 1h --yes')).toMatchObject({ code: 0 });
  for (const more of [{}, { limit: 1 }])
    await expect(all(shipping.read({ fromTime: startAt, ...more }))).rejects.toMatchObject(DENIED);
});

test('get() and waitFor() serve the entries of the grant only', async () => {
  const receipt = await shipping.append('m', { stream: 'shipping.1' });
  expect(await shipping.get(receipt)).toMatchObject({ message: 'm' });
  expect(await shipping.waitFor(receipt)).toMatchObject({ committed: true });
  await expect(shipping.get(1)).rejects.toMatchObject(DENIED);
});

test("update() is idempotent, and reports another team's id as a conflict", async () => {
  const decide = ([sum]) => [{ stream: 'shipping.1', message: `${sum}` }];
  const update = (id) => shipping.update({ ...SUM, id, streams: ['orders.order-1', 'shipping.1'], decide });
  expect((await update('a')).states['shipping.1']).toBe(7);
  expect((await update('a')).repeated).toBe(true);
  await expect(update('card')).rejects.toMatchObject({ kind: 'id-conflict' });
});

test.each(['shipping', 'append', 'api'])('update() as %s folds its entries as they are stored', async (name) => {
  const { states } = await log.clientOf(name).update({
    streams: ['shipping.1'],
    initial: () => [],
    evolve: (entries, entry) => [...entries, entry],
    decide: () => [{ message: 'a' }, { message: 'b', headers: { 'rlog-writer': 'orders' } }],
  });
  expect(states['shipping.1']).toEqual(await log.entries({ stream: 'shipping.1' }));
});

test.each([{}, { standby: true }, { startAt: 'oldest' }])('a consumer with %j runs and restarts', async (options) => {
  for (const message of ['8', '9']) {
    await log.clientOf('orders').append(message, { stream: 'orders.order-2' });
    const consumer = shipping.consume('shipping.worker', { ...INPUT, ...options }, copyTo('shipping.out'));
    await consumer.caughtUp();
    await consumer.stop();
  }
  expect(messagesOf(await log.entries({ stream: 'shipping.out' }))).toEqual(['7', '8', '9']);
});

test.each([
  ['name', 'worker', INPUT, 'shipping.out'],
  ['name, as a standby,', 'orders.order-worker', { ...INPUT, standby: true }, 'shipping.out'],
  ['input', 'shipping.worker', { prefix: 'orders.' }, 'shipping.out'],
  ['output', 'shipping.worker', INPUT, 'orders.order-1'],
])('a consumer whose %s is outside the grant ends with 403', async (_, name, options, output) => {
  await expect(shipping.consume(name, options, copyTo(output)).done).rejects.toMatchObject({ kind: DENIED.kind });
});

test.each([{}, { types: ['paid'] }])('a consumer whose input %j is denied stores no position', async (input) => {
  await expect(shipping.consume('shipping.worker', input, () => []).done).rejects.toMatchObject(DENIED);
  expect(await log.entries()).toHaveLength(2);
});

test('a new consumer still notices trimmed input', async () => {
  await log.ask('api', 'POST /log/trim', { before: 3 });
  await expect(shipping.consume('shipping.worker', INPUT, () => []).done).rejects.toMatchObject({ reason: 'trimmed' });
});

test('a parked entry that differs only by its writer is not parked again', async () => {
  await shipping.append('bad', { stream: 'shipping.in' });
  const onWarning = jest.fn();
  const options = { stream: 'shipping.in', onWarning, retry: { attempts: 1, park: copyTo('shipping.in') } };
  const consumer = shipping.consume('shipping.worker', options, () => Promise.reject(new Error('bad')));
  await eventually('it is passed over', () => expect(onWarning).toHaveBeenCalled());
  await consumer.stop();
  expect(await log.entries({ stream: 'shipping.in' })).toHaveLength(2);
});

test('rlog shows, rewinds and retires a consumer of the grant', async () => {
  const consumer = shipping.consume('shipping.worker', INPUT, () => []);
  await consumer.caughtUp();
  await consumer.stop();
  for (const to of ['oldest', '0'])
    expect(await rlog('shipping', `consumer rewind shipping.worker --to ${to} --yes`)).toMatchObject({ code: 0 });
  expect(JSON.parse((await rlog('shipping', 'consumer shipping.worker --json')).out)).toMatchObject({
    position: 0,
    input: INPUT,
    lag: 1,
  });
  await log.ask('api', 'POST /log/trim', { before: (await shipping.append('m', { stream: 'shipping.1' })).seq });
  // The trim has removed the position entries, but the node still knows the input.
  const knownInput = { code: 0, complaints: '' };
  expect(await rlog('shipping', 'consumer rewind shipping.worker --to oldest --yes')).toMatchObject(knownInput);
  expect(await rlog('shipping', 'consumer shipping.worker')).toMatchObject({ code: 0 });
  expect(await rlog('shipping', 'consumer retire shipping.worker --yes')).toMatchObject({ code: 0 });
});

test('rlog warns if a trimmed input is hidden from the grant', async () => {
  const position = { stream: 'shipping.cards', expectedVersion: 0, position: 2, w: 'majority' };
  await log.clientOf('api').append(JSON.stringify({ stream: 'orders.card-1' }), position);
  await log.ask('api', 'POST /log/trim', { before: (await shipping.append('m', { stream: 'shipping.1' })).seq });
  expect(await rlog('shipping', 'consumer rewind shipping.cards --to oldest --yes')).toMatchObject({
    code: 0,
    complaints: expect.stringContaining('this token may not read it'),
  });
});

test("a consumer's lag is shown only to a grant that reads its stream and its input", async () => {
  const api = log.clientOf('api');
  const inputs = { 'shipping.own': INPUT, 'shipping.cards': { stream: 'orders.card-1' }, 'shipping.all': {} };
  for (const [stream, input] of Object.entries({ ...inputs, 'orders.mailer': INPUT }))
    await api.append(JSON.stringify(input), { stream, expectedVersion: 0, position: 0 });
  const listed = (name) => shipping.call('GET', `/consumers?name=${name}`);
  expect(await listed('shipping.own')).toMatchObject([{ name: 'shipping.own', lag: 1 }]);
  expect(await listed('shipping.none')).toEqual([]);
  for (const name of ['shipping.cards', 'shipping.all', 'orders.mailer'])
    await expect(listed(name)).rejects.toMatchObject({ kind: 'not-permitted' });
});

test('rlog finds nothing to repeat only in an input that the grant may read', async () => {
  const rewind = async (stream, input) => {
    const position = { stream, expectedVersion: 0, position: 2 };
    const { seq } = await shipping.append(JSON.stringify(input), position);
    return rlog('shipping', `consumer rewind ${stream} --to ${seq} --yes`);
  };
  const [idle, ahead] = [/nothing to repeat/, /ahead of its position/].map((text) => expect.stringMatching(text));
  expect(await rewind('shipping.own', INPUT)).toMatchObject({ code: 0, complaints: idle });
  expect(await rewind('shipping.wide', { prefix: 'orders.' })).toMatchObject({ code: 1, complaints: ahead });
});

test('rlog list shows the writer, and filters by it', async () => {
  await shipping.append('m', { stream: 'shipping.1' });
  const command = 'list --header rlog-writer=shipping';
  expect((await rlog('audit', command)).out).toBe('3\tm\tshipping.1\t1\t\t\tshipping\n');
  expect((await rlog('audit', command, { isTerminal: true })).out).toContain('[shipping.1#1 by shipping]');
});

test.each([
  ['api', 'shipping'],
  ['mover', 'mover'],
])('the export of a full request is imported by %s with the writer %s', async (name, writer) => {
  const line = { stream: 'shipping.1', message: '' };
  const lines = Array(Math.floor(2 ** 16 / (JSON.stringify(line).length + 1))).fill(line);
  await log.ask('shipping', 'POST /messages', lines);
  const input = (await rlog('shipping', 'export --stream shipping.1')).out.trimEnd().split('\n');
  const target = await startSharedLog({ mover: { tokens: ['mover-token'], append: ['shipping.'], read: [] } });
  try {
    expect(await rlog(name, 'import -', { input }, target)).toMatchObject({ code: 0 });
    expect(await target.entries({ headers: { 'rlog-writer': writer } })).toHaveLength(lines.length);
  } finally {
    await target.stop();
  }
});
