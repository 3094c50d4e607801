/** What `rlog relay` does with unroutable entries, against a master in this process and a fake exchange. */
import { AmqpError } from '#amqp/error';
import { eventually } from '#tests/support/eventually';
import { TEAMS } from '#tests/support/grants';
import { trimmableStore } from '#tests/support/http/lone-master';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

let mockPublish: (seq: number, routingKey: string) => string;
let mockBreak: (error: Error) => void;

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));
jest.mock('#cli/consumer/relay/exchange-link', () => ({
  ExchangeLink: class {
    breaker = new AbortController();
    broken = this.breaker.signal;
    open = async () => {
      mockBreak = (error) => this.breaker.abort(error);
    };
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

async function expectHeld(seq, more = '') {
  const { sent, complaints } = await relayed(more);
  expect(sent.slice(-2)).toEqual([seq, seq]);
  expect(complaints).toMatch(new RegExp(`entry ${seq} is unroutable.*holds.*Bind a queue.*--drop-unroutable`));
  expect(await position()).toBeLessThan(seq);
  return sent;
}

it('a new relay holds its first entry, also after a restart, and lets no bound entry overtake it', async () => {
  const seq = await write('other');
  expect(await expectHeld(seq, '--in-flight 10')).toEqual([seq, seq]);
  expect(await expectHeld(seq, '--in-flight 10 --json')).toEqual([seq, seq]);
});

it.each(['', '--wait-for-binding'])('with "%s" it holds after a delivery, and after a restart', async (more) => {
  await relayed();
  await write('bound');
  const seq = await write('other');
  await expectHeld(seq, more);
  await expectHeld(seq, more);
});

it('a held entry shows in the lag, and in the last line', async () => {
  await relayed();
  const seq = await write('other');
  expect((await relayed()).out).toMatch(`held at ${seq}`);
  expect(JSON.parse((await relayed('--json')).out)).toEqual({ published: 0, unroutable: 0, last: 0, held: seq });
  expect(await log.clientOf('api').consumers()).toMatchObject([{ name: NAME, lag: 3, lagExact: true }]);
});

it('after an outage that has removed the bindings, no later entry overtakes the held one', async () => {
  const first = await write('bound');
  const interrupt = new AbortController();
  const delivered = [];
  let refusals = 0;
  mockPublish = (seq) => {
    if (seq === first) mockBreak(new AmqpError('the connection is lost', { code: 'closed' }));
    // The reader binds again just after the relay's first attempt.
    else if (refusals++ === 0) return 'unroutable';
    if (delivered.push(seq) === 4) setImmediate(() => interrupt.abort());
    return 'routed';
  };
  const running = rlog(`${RELAY} --in-flight 10`, { signal: interrupt.signal });
  await eventually('it has published', () => expect(delivered).toEqual([first]));
  const line = { stream: 'orders.order-1', message: 'm' };
  const { last } = await log.clientOf('orders').appendMany([line, line, line]);
  const { out } = await running;
  expect(delivered).toEqual([first, last - 2, last - 1, last]);
  expect(out).not.toMatch('held');
});

it('--drop-unroutable drops and reports, and a rewind without it holds the entry again', async () => {
  const seq = await write('other');
  const { complaints, last } = await relayed('--drop-unroutable');
  expect(complaints).toMatch(`Entry ${seq} is unroutable and was dropped`);
  expect(await position()).toBeGreaterThanOrEqual(last);
  expect(await rlog(`consumer rewind ${NAME} --yes`)).toMatchObject({ code: 0 });
  await expectHeld(seq);
});

it('--from skips a held entry', async () => {
  const [first, second] = [await write('other'), await write('other')];
  await expectHeld(first);
  await expectHeld(second, `--from ${second}`);
});

it('--wait-for-binding and --drop-unroutable exclude each other', async () => {
  const refused = await rlog(`${RELAY} --wait-for-binding --drop-unroutable`);
  expect(refused).toMatchObject({ code: 2, complaints: expect.stringContaining('mutually exclusive') });
});
