/** A subscription whose `after` is a function, against a master in this process. */
import { RlogClient } from '#client/index';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const DOWN = new Error('the database is down');
const QUICKLY = { minMs: 1, maxMs: 2 };
const FOR_EVER = { ...QUICKLY, attempts: Number.POSITIVE_INFINITY };
let stop: () => unknown;
let url: string;
let log: RlogClient;
let warnings: string[];

/** Stores a read model with its token, unless that token has changed. */
class Database {
  token = null;
  rows = [];
  load = jest.fn(async () => this.token);
  save = jest.fn(async (entries, { previous, token }) => {
    if (previous !== this.token) throw new Error('another instance is ahead');
    Object.assign(this, { token, rows: [...this.rows, ...entries.map(({ message }) => message)] });
  });

  follow(options = {}, view = log) {
    const onProgress = (token, { previous }) => this.save([], { previous, token });
    const onWarning = (text) => warnings.push(text);
    return view.subscribe({ after: this.load, prefix: 'order-', onProgress, onWarning, ...options }, this.save);
  }
}

let db: Database;
const add = (...messages) => log.appendMany(messages.map((message) => ({ stream: 'order-1', message })));
const never = () => new Promise(() => undefined);

beforeEach(async () => {
  const master = await startLoneMaster();
  ({ stop, url } = master);
  log = new RlogClient({ urls: [url] });
  db = new Database();
  warnings = [];
});
afterEach(() => stop());

test('two instances apply each entry once, and neither fails or warns', async () => {
  await using first = db.follow({ retry: { ...QUICKLY, attempts: 1 } });
  await using second = db.follow();
  for (const message of ['a', 'b', 'c']) {
    await add(message);
    await Promise.all([first.caughtUp(), second.caughtUp()]);
  }
  expect({ rows: db.rows, warnings }).toEqual({ rows: ['a', 'b', 'c'], warnings: [] });
  expect(db.save.mock.calls.length).toBeGreaterThan(3);
});

test('a restored database is noticed while the log is quiet, and gets what it lacks', async () => {
  await add('a');
  await using subscription = db.follow({ retry: QUICKLY });
  await subscription.caughtUp();
  const dump = { token: db.token, rows: db.rows };
  await add('b');
  await subscription.caughtUp();
  Object.assign(db, dump);
  await eventually('the read model is complete again', () => expect(db.rows).toEqual(['a', 'b']));
  expect(warnings).toEqual(['the subscription handles its input after seq 1 again: the stored token was at 2 before']);
});

test('a batch that was stored although its handler threw is not applied again', async () => {
  const save = db.save.getMockImplementation();
  db.save.mockImplementationOnce((...given) => save(...given).then(() => Promise.reject(DOWN)));
  await add('a');
  await using subscription = db.follow();
  await subscription.caughtUp();
  expect(db.rows).toEqual(['a']);
});

test.each([
  ['the handler', () => db.save],
  ['after', () => db.load],
])('without retry, a failure of %s ends the subscription', async (_, callback) => {
  await add('a');
  callback().mockRejectedValue(DOWN);
  await expect(db.follow().done).rejects.toBe(DOWN);
  expect(callback()).toHaveBeenCalledTimes(1);
});

test('the attempts on one batch are bounded, although every load succeeds', async () => {
  await add('a');
  db.save.mockRejectedValue(DOWN);
  await expect(db.follow({ retry: { ...QUICKLY, attempts: 3 } }).done).rejects.toBe(DOWN);
  expect(db.save).toHaveBeenCalledTimes(3);
  expect(warnings[0]).toBe('the subscription has failed on entry 1 and scheduled a retry: the database is down');
});

test('the attempts are bounded after a batch that is skipped whole', async () => {
  for (const message of ['no JSON', '1']) await add(message);
  const save = db.save.getMockImplementation();
  db.save.mockImplementation((entries, context) =>
    entries.length > 0 ? Promise.reject(DOWN) : save(entries, context),
  );
  const options = { batchSize: 1, skipSeqs: [1], retry: { ...QUICKLY, attempts: 3 } };
  await expect(db.follow(options, log.json()).done).rejects.toBe(DOWN);
  expect(db.save).toHaveBeenCalledTimes(4);
});

test('a stop does not wait for a load, and the batch behind that load is not handled', async () => {
  const subscription = db.follow({ stopTimeoutMs: 3_600_000 });
  await subscription.caughtUp();
  const [asked, loading] = [Promise.withResolvers(), Promise.withResolvers()];
  db.load.mockImplementation(() => {
    asked.resolve();
    return loading.promise;
  });
  await asked.promise;
  await add('a');
  await eventually('the batch waits', () => expect(subscription.status.state).toBe('handling'));
  await subscription.stop();
  loading.resolve(db.token);
  await log.streamInfo('order-1');
  expect(db.rows).toEqual([]);
});

test('each success renews the attempts', async () => {
  db.load.mockRejectedValueOnce(DOWN);
  await using subscription = db.follow({ retry: { ...QUICKLY, attempts: 2 } });
  await subscription.caughtUp();
  for (const message of ['a', 'b']) {
    db.save.mockRejectedValueOnce(DOWN);
    await add(message);
    await subscription.caughtUp();
  }
  expect(db.rows).toEqual(['a', 'b']);
  expect(warnings[0]).toMatch(/^the subscription has failed to load or store its token and scheduled a retry/);
});

test('the status is retrying throughout an outage of the database, and a stop then is no failure', async () => {
  await add('a');
  const states = new Set();
  const subscription = db.follow({ retry: FOR_EVER });
  db.save.mockImplementation(async () => {
    states.add(db.save.mock.calls.length > 1 ? subscription.status.state : 'retrying');
    throw DOWN;
  });
  await eventually('it has retried', () => expect(db.save.mock.calls.length).toBeGreaterThan(3));
  expect([[...states], subscription.status.error]).toEqual([['retrying'], DOWN]);
  await subscription.stop();
  expect(subscription.status.state).toBe('stopped');
});

test('an invalid event ends the subscription, whatever retry allows', async () => {
  await add('no JSON');
  const options = { checkValues: true, retry: FOR_EVER };
  await expect(db.follow(options, log.json()).done).rejects.toMatchObject({ reason: 'schema', seq: 1 });
  expect(db.token).toBeNull();
});

test("startAt: 'now' is resolved once, so that a retry does not skip the batch that failed", async () => {
  await add('old');
  await using subscription = db.follow({ startAt: 'now', onProgress: undefined, retry: QUICKLY });
  await subscription.caughtUp();
  db.save.mockRejectedValueOnce(DOWN);
  await add('new');
  await subscription.caughtUp();
  expect(db.rows).toEqual(['new']);
});

test('caughtUp does not trust a token that was loaded after its request', async () => {
  const loading = Promise.withResolvers();
  let hasAsked = false;
  const link = (address, init) => fetch(address, init).finally(() => (hasAsked ||= address.includes('linearizable')));
  const other = new RlogClient({ urls: [url], fetch: link });
  const subscription = db.follow({ after: () => loading.promise }, other);
  const outcomes = Promise.allSettled([subscription.caughtUp(), subscription.done]);
  await eventually('caughtUp has its answer', () => expect(hasAsked).toBe(true));
  loading.resolve(900);
  expect(await outcomes).toMatchObject(Array(2).fill({ status: 'rejected', reason: { reason: 'other-history' } }));
});

test.each([
  ['after', () => db.follow({ after: never, handlerTimeoutMs: 5, retry: FOR_EVER })],
  ['onProgress', () => db.follow({ startAt: 'now', onProgress: never, handlerTimeoutMs: 5, retry: FOR_EVER })],
  [
    'park',
    () => {
      const options = { retry: { attempts: 1, park: never }, handlerTimeoutMs: 5, onWarning: () => undefined };
      return log.consume('mailer', options, () => Promise.reject(DOWN));
    },
  ],
])('handlerTimeoutMs ends a hang in %s', async (name, start) => {
  await add('a');
  const message = expect.stringContaining(`has been waiting for its callback ${name} for 5 ms`);
  await expect(start().done).rejects.toMatchObject({ reason: 'handler-timeout', message });
});

test('wrong options and a wrong token are refused, and not retried', async () => {
  expect(() => db.follow({ after: null, retry: {} })).toThrow('retry needs a function as after');
  expect(() => db.follow({ retry: { park: never } })).toThrow('retry has no option park');
  expect(() => db.follow({ retry: { attempts: 0 } })).toThrow('retry.attempts must be a whole number');
  db.token = { token: '1' };
  await expect(db.follow({ retry: {} }).done).rejects.toThrow('after must be a token, a seq or null, not an object');
  expect(db.load).toHaveBeenCalledTimes(1);
});
