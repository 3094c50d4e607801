/**
 * Follows the advice in the errors of consumers and subscriptions. Each test has its own log, which it may
 * trim.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { RlogClient } from '#client/index';
import { advised } from '#tests/support/client/advised';
import { messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops: (() => unknown)[] = [];
let log: RlogClient;
let environment: Record<string, string>;

async function useNewLog() {
  const { url, stop } = await startLoneMaster(undefined, { store: await trimmableStore(), bodyBytesMax: 2 ** 20 });
  stops.push(stop);
  log = new RlogClient({ urls: [url] });
  environment = { RLOG_URL: url };
}

beforeEach(useNewLog);
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await Promise.allSettled([stop()]);
});

/** Appends each message to the stream of the same name. */
const write = (...names) => Promise.all(names.map((name) => log.append(name, { stream: name, w: 'majority' })));
const trimBefore = (before) => log.call('POST', '/log/trim', { before });

function running(worker) {
  worker.done.catch(() => undefined);
  stops.push(() => worker.stop());
  return worker;
}

async function finish(worker) {
  await running(worker).caughtUp();
  await worker.stop();
}

/** Runs a consumer until it has caught up. Resolves with the messages that it has handled. */
async function consumed(options, name = 'worker') {
  const seen = [];
  const handler = (entries) => void seen.push(...messagesOf(entries));
  await finish(log.consume(name, { onWarning: () => undefined, ...options }, handler));
  return seen;
}

/** Runs a subscription that compares and sets its token in `database`, as the documentation teaches. */
async function projected(database, options) {
  const seen = [];
  const save = (entries, { token, previous }) => {
    if (String(database.after ?? null) !== String(previous)) throw new Error('the stored token is another one');
    database.after = token;
    seen.push(...messagesOf(entries));
  };
  await finish(log.subscribe({ after: database.after, onWarning: () => undefined, ...options }, save));
  return seen;
}

async function rlog(command) {
  const ran = await runRlog(command.split(' '), { environment, answer: 'worker' });
  expect(ran).toMatchObject({ code: 0 });
}

const REWIND = /run "rlog ([^"]+)"/;
const FROM = /stop all instances and start it with \{ from: (\d+) \}/;
const OLDEST = "start it with { startAt: 'oldest' }";
const OLD = { prefix: ['order.', 'pay.'] };
const CHANGED = { prefix: ['order.', 'payment.'] };
const WIDER = { prefix: ['order.', 'pay.', 'payment.'] };

describe.each([
  ['whole', false],
  ['trimmed', true],
])('on a %s log, a consumer with another input', (_, isTrimmed) => {
  const retained = [...(isTrimmed ? [] : ['order.0']), 'payment.1', 'order.1', 'payment.2', 'order.2'];

  beforeEach(async () => {
    const [, kept] = await write('order.0', 'payment.1', 'order.1');
    await consumed(OLD);
    await write('payment.2', 'order.2');
    if (isTrimmed) await trimBefore(kept.seq);
  });

  it('continues at the from that its error gives', async () => {
    const from = Number(await advised(consumed(CHANGED), FROM));
    expect(await consumed({ ...CHANGED, from })).toEqual(['payment.2', 'order.2']);
    await write('payment.3');
    expect(await consumed(CHANGED)).toEqual(['payment.3']);
  });

  it('continues with allowWiderInput if its input has only grown', async () => {
    await advised(consumed(WIDER), 'start it with { allowWiderInput: true }');
    expect(await consumed({ ...WIDER, allowWiderInput: true })).toEqual(['payment.2', 'order.2']);
  });

  it.each([CHANGED, WIDER])('handles all of %j after the rewind that its error gives', async (input) => {
    await rlog(await advised(consumed(input), REWIND));
    expect(await consumed(input)).toEqual(retained);
  });

  it('handles all of it under another name', async () => {
    await advised(consumed(CHANGED), 'choose another name');
    if (isTrimmed) await advised(consumed(CHANGED, 'other'), OLDEST);
    expect(await consumed({ ...CHANGED, ...(isTrimmed && { startAt: 'oldest' }) }, 'other')).toEqual(retained);
  });

  it('is told that a shorter rewind is not enough', async () => {
    await rlog('consumer rewind worker --to 2');
    await advised(consumed(CHANGED), 'a partial rewind is not enough');
  });
});

describe('a consumer with another input', () => {
  it('gets a higher from if the old instance has moved on, and continues there as a standby', async () => {
    await write('order.1');
    const old = running(log.consume('worker', OLD, () => undefined));
    await old.caughtUp();
    const options = { ...CHANGED, standby: true };
    const stale = Number(await advised(consumed(options), FROM));
    await advised(consumed(options), 'a running instance moves that seq');
    await write('order.2');
    await finish(old);
    await write('payment.1');
    const from = Number(await advised(consumed({ ...options, from: stale }), FROM));
    expect(await consumed({ ...options, from })).toEqual(['payment.1']);
  });

  it('learns at its from that later input was trimmed, and continues after that rewind', async () => {
    await write('order.1');
    await consumed(OLD);
    const [, kept] = await write('payment.1', 'payment.2');
    await rlog('consumer rewind worker --to 1');
    await trimBefore(kept.seq);
    const from = Number(await advised(consumed(CHANGED), FROM));
    await rlog(await advised(consumed({ ...CHANGED, from }), REWIND));
    expect(await consumed({ ...CHANGED, from })).toEqual(['payment.2']);
  });
});

it('a consumer with the name of an ordinary stream runs under another name', async () => {
  await write('worker', 'order.1');
  await advised(consumed(OLD), 'choose another one');
  expect(await consumed(OLD, 'other')).toEqual(['order.1']);
});

it('a consumer with the name of its input runs under another name', async () => {
  await write('worker');
  await advised(consumed({ stream: 'worker' }), 'needs another name');
  expect(await consumed({ stream: 'worker' }, 'other')).toEqual(['worker']);
});

it.each([
  ['a new consumer', false],
  ['a consumer with a position', true],
])('%s whose from is beyond the log skips all entries with the from that its error gives', async (_, hasRun) => {
  if (hasRun) await consumed(OLD);
  await write('order.1');
  const from = Number(await advised(consumed({ ...OLD, from: 999 }), /to skip all that it has, lower it to (\d+)/));
  await write('order.2');
  expect(await consumed({ ...OLD, from })).toEqual(['order.2']);
});

describe('under a grant', () => {
  const ORDERS = { prefix: 'orders.order-' };
  let shared: Awaited<ReturnType<typeof startSharedLog>>;

  beforeEach(async () => {
    const reader = { tokens: ['reader-token'], read: ['orders.'] };
    const shipping = { tokens: ['shipping-token'], append: ['shipping.'], read: ['orders.order-'] };
    shared = await startSharedLog({ reader, shipping });
    stops.push(shared.stop);
    log = shared.clientOf('api');
    await write('secret', 'orders.order-1', 'orders.order-2');
    log = shared.clientOf('shipping');
  });

  it('a consumer runs once its name is one to which the grant may append', async () => {
    await advised(consumed(ORDERS), 'rename it to a stream that the grant may append to');
    expect(await consumed(ORDERS, 'shipping.worker')).toEqual(['orders.order-1', 'orders.order-2']);
  });

  it('a grant that may append to nothing can subscribe', async () => {
    log = shared.clientOf('reader');
    await advised(consumed(ORDERS), 'use subscribe');
    expect(await projected({}, ORDERS)).toEqual(['orders.order-1', 'orders.order-2']);
  });

  it('a consumer with another input is rewound with the token of the grant', async () => {
    await consumed({ stream: 'orders.order-2' }, 'shipping.worker');
    environment = { RLOG_URL: shared.url, RLOG_TOKEN: 'shipping-token' };
    await rlog(`${await advised(consumed(ORDERS, 'shipping.worker'), REWIND)} --yes`);
    expect(await consumed(ORDERS, 'shipping.worker')).toEqual(['orders.order-1', 'orders.order-2']);
  });
});

describe('a subscription with the token of another input', () => {
  let database: { after?: string };

  beforeEach(async () => {
    database = {};
    await write('payment.1', 'order.1');
    await projected(database, OLD);
    await write('payment.2');
  });

  it('gets all entries without a token', async () => {
    await advised(projected(database, CHANGED), 'rebuild without a token');
    expect(await projected({}, CHANGED)).toEqual(['payment.1', 'order.1', 'payment.2']);
  });

  it('continues with allowWiderInput', async () => {
    await advised(projected(database, CHANGED), 'set { allowWiderInput: true }');
    expect(await projected(database, { ...CHANGED, allowWiderInput: true })).toEqual(['payment.2']);
  });

  it('continues once its stored token is cut', async () => {
    await advised(projected(database, CHANGED), 'cut the stored token to the part before "@"');
    database.after = database.after.split('@')[0];
    expect(await projected(database, CHANGED)).toEqual(['payment.2']);
  });
});

describe.each([{}, { stream: 'in' }, { prefix: 'in' }])('after a trim of the input %j', (input) => {
  const append = (message) => log.append(message, { stream: 'in', w: 'majority' });
  const overtake = async () => {
    await append('trimmed');
    await trimBefore((await append('kept')).seq);
  };

  it.each([
    ['a token', (database) => projected(database, input)],
    ['the seq 0', (database) => Object.assign(database, { after: 0 })],
  ])('a subscription with %s continues without it at the oldest entry', async (_, prepare) => {
    const database = {};
    await append('first');
    await prepare(database);
    await overtake();
    await advised(
      projected(database, { ...input, startAt: 'oldest' }),
      `drop any stored token, omit "after" and ${OLDEST}`,
    );
    expect(await projected({}, { ...input, startAt: 'oldest' })).toEqual(['kept']);
  });

  it('a consumer and a subscription that start at a trimmed time start at the oldest entry', async () => {
    await overtake();
    for (const run of [consumed, (options) => projected({}, options)]) {
      await advised(run({ ...input, startAt: new Date(0) }), OLDEST);
      expect(await run({ ...input, startAt: 'oldest' })).toEqual(['kept']);
    }
  });

  it('a standby whose position entry was trimmed too continues after the rewind that its error gives', async () => {
    const options = { ...input, standby: true };
    await consumed(options);
    await overtake();
    await rlog(await advised(consumed(options), REWIND));
    expect(await consumed(options)).toEqual(['kept']);
  });
});

describe('after its log was replaced', () => {
  it('a consumer starts again', async () => {
    await write('order.1');
    const old = environment.RLOG_URL;
    await useNewLog();
    await write('order.2');
    let serving = old;
    const client = new RlogClient({ urls: [old], fetch: (url, init) => fetch(url.replace(old, serving), init) });
    const { done } = client.consume('worker', OLD, () => {
      serving = environment.RLOG_URL;
      return [{ stream: 'out', message: 'derived' }];
    });
    await advised(done, /then start again$/);
    expect(await consumed(OLD)).toEqual(['order.2']);
  });

  it('a subscription starts again without its token, from the beginning or after a seq', async () => {
    const database = {};
    await write('order.1', 'order.lost');
    await projected(database, OLD);
    await useNewLog();
    await write('order.1', 'order.2');
    const advice = 'then start again without its token: from the beginning, or after the last seq that both logs share';
    await advised(projected(database, OLD), advice);
    expect(await projected({}, OLD)).toEqual(['order.1', 'order.2']);
    expect(await projected({ after: 1 }, OLD)).toEqual(['order.2']);
  });
});

describe('a stop that times out', () => {
  const STARTS = {
    consumer: (options, handler) => log.consume('worker', options, handler),
    subscription: (options, handler) => log.subscribe(options, handler),
  };

  /** Stops while the first entry is handled. Resolves with the messages whose `handle` has finished. */
  async function stopped(kind, options, handle) {
    const finished = [];
    const worker = STARTS[kind]({ stream: 'in', ...options }, async (entries) => {
      void worker.stop();
      for (const { message } of entries) finished.push(await handle(message));
    });
    await worker.done;
    return finished;
  }

  beforeEach(() => Promise.all(['a', 'b'].map((message) => log.append(message, { stream: 'in', w: 'majority' }))));

  // The second entry takes for ever, so no value of stopTimeoutMs decides these tests.
  it.each([
    ['consumer', 'lower batchSize', { batchSize: 1 }],
    ['consumer', 'set concurrency', { concurrency: 2 }],
    ['subscription', 'lower batchSize', { batchSize: 1 }],
  ])('ends in time for a %s that follows "%s"', async (kind, advice, remedy) => {
    const handle = (message) => (message === 'a' ? message : new Promise(() => undefined));
    await advised(stopped(kind, { stopTimeoutMs: 1 }, handle), advice);
    expect(await stopped(kind, remedy, handle)).toEqual(['a']);
  });

  it.each(['consumer', 'subscription'])('ends in time for a %s with a higher stopTimeoutMs', async (kind) => {
    // The handler's duration is the subject. Timers fire in order, so the limit of 1 ms always ends first.
    const handle = (message) => delay(20, message);
    await advised(stopped(kind, { stopTimeoutMs: 1 }, handle), 'raise stopTimeoutMs');
    expect(await stopped(kind, { stopTimeoutMs: 60_000 }, handle)).toEqual(['a', 'b']);
  });

  it('names an outage instead of the batch, and a start after the outage ends in time', async () => {
    let isAway = false;
    const through = (url, init) => (isAway ? Promise.reject(new Error('the cable is cut')) : fetch(url, init));
    const client = new RlogClient({ urls: [environment.RLOG_URL], fetch: through });
    const consumer = client.consume('worker', { stream: 'in', stopTimeoutMs: 1 }, () => {
      isAway = true;
      return [{ message: 'output' }];
    });
    await eventually('its commit fails', () => expect(consumer.status.state).toBe('disconnected'));
    await advised(consumer.stop(), /the log is unavailable \(.*cable is cut.*\): start it again when the log is back$/);
    expect(await stopped('consumer', {}, (message) => message)).toEqual(['a', 'b']);
  });
});

it('a consumer whose output for one entry is too large continues with less, and is not told to split it', async () => {
  const output = Array.from({ length: 1_001 }, (_, at) => ({ stream: `s${at}`, message: '' }));
  await write('order.1');
  const { done } = log.consume('worker', OLD, () => output);
  await advised(done, /return less for it\. .*more than 1000 different streams \(413\)$/);
  await finish(log.consume('worker', OLD, () => output.slice(0, 999)));
  expect(await log.streamInfo('s998')).toMatchObject({ version: 1 });
});
