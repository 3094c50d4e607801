/** What `rlog relay` does with unroutable entries, against a master in this process and a fake exchange. */
import { TEAMS } from '#tests/support/grants';
import { trimmableStore } from '#tests/support/http/lone-master';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

let mockPublish: (seq: number, routingKey: string) => string;

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));
jest.mock('#cli/consumer/relay/exchange-link', () => ({
  ExchangeLink: class {
    broken = new AbortController().signal;
    open = async () => undefined;
    close = async () => undefined;
    publish = async ({ seq, routingKey }) => mockPublish(seq, routingKey);
  },
}));

const NAME = 'shipping.relay';
const RELAY = `relay ${NAME} --exchange out --prefix orders.order-`;
let log: SharedLog;

beforeEach(async () => {
  log = await startSharedLog(TEAMS, {}, { store: await trimmableStore() });
});
afterEach(() => log.stop());

function rlog(command, world = {}) {
  const environment = { RLOG_URL: log.url, RLOG_TOKEN: 'shipping-token', AMQP_URL: 'amqp://unused.invalid' };
  return runRlog(command.split(' '), { environment, ...world });
}

/** A queue is bound only for the type `bound`. */
const write = async (type, stream = 'orders.order-1') =>
  (await log.clientOf('orders').append('m', { stream, type })).seq;
const position = async () => (await log.clientOf('api').streamInfo(NAME)).position;

/** Runs a relay until it sends an entry again, which it then holds, or has got past a final bound entry. */
async function relayed(more = '') {
  const last = await write('bound');
  const interrupt = new AbortController();
  const sent = [];
  mockPublish = (seq, key) => {
    if (seq === last || sent.includes(seq)) setImmediate(() => interrupt.abort());
    sent.push(seq);
    return key.endsWith('.bound') ? 'routed' : 'unroutable';
  };
  const result = await rlog(`${RELAY} ${more}`.trim(), { signal: interrupt.signal });
  expect(result.code).toBe(0);
  return { ...result, sent, last };
}

async function expectHeld(seq, more = '', why = 'This relay has never passed an entry') {
  const { sent, complaints } = await relayed(more);
  expect(sent).toEqual([seq, seq]);
  expect(complaints).toMatch(new RegExp(`entry ${seq} is unroutable.*${why}.*--drop-unroutable`));
  expect(await position()).toBeLessThan(seq);
}

async function expectDropped(seq, more = '') {
  const { complaints, last } = await relayed(more);
  expect(complaints).toMatch(`Entry ${seq} is unroutable and was dropped`);
  expect(await position()).toBeGreaterThanOrEqual(last);
}

/** Runs a relay that has nothing to publish, until it has stored a position at or after `seq`. */
async function idle(seq, more = '') {
  const interrupt = new AbortController();
  const running = rlog(`${RELAY} ${more}`.trim(), { signal: interrupt.signal });
  for await (const { entry } of log.clientOf('api').tail({ stream: NAME })) if (entry?.position >= seq) break;
  interrupt.abort();
  expect(await running).toMatchObject({ code: 0 });
}

it('a new relay holds its first entry, also after a restart, and lets no bound entry overtake it', async () => {
  const seq = await write('other');
  await expectHeld(seq, '--in-flight 10');
  await expectHeld(seq, '--in-flight 10 --json');
});

it('it drops after its first delivery: at once, after a restart, and after a rewind', async () => {
  await write('bound');
  await expectDropped(await write('other'));
  const seq = await write('other');
  await expectDropped(seq);
  expect(await rlog(`consumer rewind ${NAME} --to ${seq - 1} --yes`)).toMatchObject({ code: 0 });
  await expectDropped(seq);
});

it('it drops after a rewind to the start', async () => {
  const seq = await write('other');
  await expectDropped(seq, '--drop-unroutable');
  expect(await rlog(`consumer rewind ${NAME} --yes`)).toMatchObject({ code: 0 });
  await expectDropped(seq);
});

it('entries outside its input do not count as passed', async () => {
  await idle(await write('bound', 'orders.cart-1'));
  await expectHeld(await write('other'));
});

it('nor do those of a wider input, which it has skipped', async () => {
  await idle(await write('bound'), '--type rare');
  await expectHeld(await write('other'), '--allow-wider-input');
});

it('nor do those that --start-at has skipped', async () => {
  await idle(await write('bound'), '--start-at now');
  await expectHeld(await write('other'));
});

it('nor do those that --from has skipped', async () => {
  const [first, second] = [await write('other'), await write('other')];
  await expectHeld(first);
  await expectHeld(second, `--from ${second}`);
  await expectHeld(second);
});

it('it drops if a trim has left a passed entry, but not the start of that turn', async () => {
  const interrupt = new AbortController();
  const running = rlog(RELAY, { signal: interrupt.signal });
  const positions = log.clientOf('api').tail({ stream: NAME });
  mockPublish = () => 'routed';
  let passed: number | undefined;
  for await (const { entry } of positions) {
    if (entry?.position >= passed) break;
    if (entry !== undefined) passed ??= await write('bound');
  }
  interrupt.abort();
  await running;
  await log.ask('api', 'POST /log/trim', { before: passed });
  await expectDropped(await write('other'));
});

it('it holds, and says that it cannot know, if a trim has removed all that it has passed', async () => {
  const { last } = await relayed();
  await log.ask('api', 'POST /log/trim', { before: last + 1 });
  await expectHeld(await write('other'), '', 'The log no longer shows whether');
});

it('--wait-for-binding and --drop-unroutable exclude each other', async () => {
  const refused = await rlog(`${RELAY} --wait-for-binding --drop-unroutable`);
  expect(refused).toMatchObject({ code: 2, complaints: expect.stringContaining('mutually exclusive') });
});
