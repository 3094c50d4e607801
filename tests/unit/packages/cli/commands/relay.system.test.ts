/** The errors that end `rlog relay`, against a master in this process and a fake exchange. */
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { AmqpError } from '#amqp/error';
import { TEAMS } from '#tests/support/grants';
import { trimmableStore } from '#tests/support/http/lone-master';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

let mockPublish: (seq: number) => void;

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));
jest.mock('#cli/consumer/relay/exchange-link', () => ({
  ExchangeLink: class {
    broken = new AbortController().signal;
    open = async () => undefined;
    close = async () => undefined;
    publish = async ({ seq }) => {
      mockPublish(seq);
      return 'routed';
    };
  },
}));

const RELAY = 'relay shipping.relay --exchange out --prefix orders.order-';
const BROKER = 'amqp://unused.invalid';
let log: SharedLog;

beforeEach(async () => {
  log = await startSharedLog(TEAMS, {}, { store: await trimmableStore() });
  mockPublish = () => undefined;
});
afterEach(() => log.stop());

function rlog(command, { variables = { AMQP_URL: BROKER }, ...world } = {}) {
  const environment = { RLOG_URL: log.url, RLOG_TOKEN: 'shipping-token', ...variables };
  return runRlog(command.split(' '), { environment, ...world });
}

const write = async () => (await log.clientOf('orders').append('m', { stream: 'orders.order-1' })).seq;

/** Runs a relay until it has published the entry `last`, and returns the seqs that it has published. */
async function relayedUpTo(last, command, world = {}) {
  const interrupt = new AbortController();
  const seqs = [];
  mockPublish = (seq) => {
    seqs.push(seq);
    if (seq === last) setImmediate(() => interrupt.abort());
  };
  expect(await rlog(command, { ...world, signal: interrupt.signal })).toMatchObject({ code: 0 });
  return seqs;
}

describe.each([
  [401, 'revoked-token'],
  [403, 'audit-token'],
])('if the master answers appends with %i, while another node still serves reads,', (status, token) => {
  let gateway: ReturnType<typeof createServer>;
  let isRefusing: boolean;
  let url: string;

  beforeEach(async () => {
    isRefusing = false;
    gateway = createServer((incoming, response) => {
      const { method } = incoming;
      const refused = isRefusing && method === 'POST' && { authorization: `Bearer ${token}` };
      const outgoing = request(log.url + incoming.url, { method, headers: { ...incoming.headers, ...refused } });
      outgoing.on('response', (answer) => {
        response.writeHead(answer.statusCode, answer.headers).flushHeaders();
        answer.pipe(response);
      });
      response.on('close', () => outgoing.destroy());
      incoming.pipe(outgoing).on('error', () => response.destroy());
    });
    await once(gateway.listen(0, '127.0.0.1'), 'listening');
    url = `http://127.0.0.1:${gateway.address().port}`;
  });
  afterEach(() => gateway.close().closeAllConnections());

  async function failure(command) {
    const { code, complaints } = await rlog(`${command} --url ${url} --retry 0 --json`);
    return { code, ...JSON.parse(complaints.trim().split('\n').at(-1)) };
  }

  it('a running relay exits with 1', async () => {
    await write();
    mockPublish = () => {
      isRefusing = true;
    };
    expect(await failure(RELAY)).toMatchObject({ code: 1, status, stored: false });
  });

  it('a command exits with 3 only for an id under which the user may have stored an entry before', async () => {
    await log.clientOf('shipping').append('{}', { stream: 'shipping.old', expectedVersion: 0, position: 0 });
    isRefusing = true;
    const append = 'append m --stream shipping.1';
    for (const command of [RELAY, append, 'consumer rewind shipping.old --yes', 'consumer retire shipping.old'])
      expect([command, await failure(command)]).toMatchObject([command, { code: 1, status, stored: false }]);
    expect(await failure(`${append} --id mine`)).toMatchObject({ code: 3, status, stored: 'unknown' });
  });
});

it.each([
  ['set AMQP_URL', '', { AMQP_URL: BROKER }],
  ['add --amqp', ` --amqp ${BROKER}`, {}],
])('a relay without a broker runs after the advice "%s"', async (advice, more, variables) => {
  const seq = await write();
  expect(await rlog(RELAY, { variables: {} })).toMatchObject({ code: 2, complaints: expect.stringContaining(advice) });
  expect(await relayedUpTo(seq, RELAY + more, { variables })).toEqual([seq]);
});

describe.each([
  ['max_message_size', 'PRECONDITION_FAILED - message size 5000 is larger than configured max size 4096'],
  ['frame_max', 'FRAME_ERROR - type 2, all octets = <<>>: {frame_too_large,5000,4088}'],
])("a relay that ends at an entry above the broker's %s", (limit, refusal) => {
  async function refusedAtSecond() {
    const seqs = [await write(), await write(), await write()];
    mockPublish = (seq) => {
      if (seq === seqs[1]) throw new AmqpError(refusal, { code: 'mismatch', blastRadius: 'channel' });
    };
    const { code, complaints } = await rlog(RELAY);
    expect([code, complaints]).toEqual([1, expect.stringContaining(limit)]);
    return { seqs, complaints };
  }

  it('skips only that entry with the advised option', async () => {
    const { seqs, complaints } = await refusedAtSecond();
    const [, option] = /skip the entry with (--from \d+)\n$/.exec(complaints);
    expect(await relayedUpTo(seqs[2], `${RELAY} ${option}`)).toEqual([seqs[2]]);
  });

  it('publishes that entry once the limit is raised', async () => {
    const { seqs, complaints } = await refusedAtSecond();
    expect(complaints).toContain('raise it');
    expect((await relayedUpTo(seqs[2], RELAY)).slice(-2)).toEqual(seqs.slice(1));
  });
});

it('a relay skips entries with the option that a refused rewind names', async () => {
  await relayedUpTo(await write(), RELAY);
  const [skipped, next] = [await write(), await write()];
  const { complaints } = await rlog(`consumer rewind shipping.relay --to ${skipped} --yes`);
  const [, option] = /a relay with (--from \d+)\n$/.exec(complaints);
  expect(await relayedUpTo(next, `${RELAY} ${option}`)).toEqual([next]);
});

it('a relay whose input was trimmed continues after the advised rewind', async () => {
  await relayedUpTo(await write(), RELAY);
  const [, kept] = [await write(), await write()];
  await log.ask('api', 'POST /log/trim', { before: kept });
  const { code, complaints } = await rlog(RELAY);
  expect(code).toBe(1);
  const [, command] = /run "rlog (.*?)"/.exec(complaints);
  expect(await rlog(command, { answer: 'shipping.relay' })).toMatchObject({ code: 0 });
  expect(await relayedUpTo(kept, RELAY)).toEqual([kept]);
});

describe.each([
  ['a wider input', 'orders.order-1', 'orders.order-', /To skip them, start it with (--allow-wider-input)\./],
  ['a different input', 'orders.order-1', 'orders.order-2', /To skip them, stop all .* start it with (--from \d+) /],
])('a relay with %s', (_, former, prefix, skip) => {
  const relayOf = (input, name = 'shipping.relay') => `relay ${name} --exchange out --prefix ${input}`;
  const writeNew = async () => (await log.clientOf('orders').append('m', { stream: 'orders.order-2' })).seq;
  let earlier: number;
  let complaints: string;

  beforeEach(async () => {
    earlier = await writeNew();
    await relayedUpTo(await write(), relayOf(former));
    const refused = await rlog(relayOf(prefix));
    expect(refused.code).toBe(1);
    complaints = refused.complaints;
  });

  it('skips the earlier entries with the advised option, and needs it only once', async () => {
    const [, option] = skip.exec(complaints);
    for (const command of [`${relayOf(prefix)} ${option}`, relayOf(prefix)]) {
      const next = await writeNew();
      expect(await relayedUpTo(next, command)).toEqual([next]);
    }
  });

  it('publishes the earlier entries under another name', async () => {
    expect(complaints).toContain('To handle all input again, choose another name');
    expect(await relayedUpTo(await writeNew(), relayOf(prefix, 'shipping.other'))).toContain(earlier);
  });

  it('publishes the earlier entries after the advised rewind', async () => {
    const [, command] = /run "rlog (.*?)"/.exec(complaints);
    expect(await rlog(command, { answer: 'shipping.relay' })).toMatchObject({ code: 0 });
    expect(await relayedUpTo(await writeNew(), relayOf(prefix))).toContain(earlier);
  });
});

it.each(['new', 'resumed'])('a %s relay whose --from is beyond the log runs with the advised seq', async (kind) => {
  if (kind === 'resumed') await relayedUpTo(await write(), RELAY);
  await write();
  const { code, complaints } = await rlog(`${RELAY} --from 99`);
  expect(code).toBe(1);
  const [, from] = /--from 99 is beyond the end of the log; .* lower it to (\d+)/.exec(complaints);
  const next = await write();
  expect(await relayedUpTo(next, `${RELAY} --from ${from}`)).toEqual([next]);
});
