/**
 * Consumers and subscriptions whose input changes with a rollback, or after a trim. Each test has its own
 * log.
 */
import { RlogClient } from '#client/index';
import { advised } from '#tests/support/client/advised';
import { all, messagesOf } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { startSharedLog } from '#tests/support/http/shared-log';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops: (() => unknown)[] = [];
const warnings: string[] = [];
const onWarning = (warning) => warnings.push(warning);
let log: RlogClient;
let url: string;
/** The token that the subscriptions store. */
let after: string | undefined;

beforeEach(async () => {
  const master = await startLoneMaster(undefined, { store: await trimmableStore(), bodyBytesMax: 2 ** 20 });
  stops.push(master.stop);
  url = master.url;
  log = new RlogClient({ urls: [url] });
  after = undefined;
  warnings.length = 0;
});
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await Promise.allSettled([stop()]);
});

/** Appends entries whose message, type and stream are the given names, and returns the last seq. */
async function write(...names) {
  const lines = names.map((name) => ({ message: name, type: name, stream: name }));
  return (await log.appendMany(lines, { w: 'majority' })).last;
}
const trimAll = async () => log.call('POST', '/log/trim', { before: (await log.health()).commit + 1 });
const position = async () => (await log.streamInfo('worker')).position;

function running(worker) {
  worker.done.catch(() => undefined);
  stops.push(() => worker.stop());
  return worker;
}

/** Runs a consumer until it has caught up. Resolves with the messages that it has handled. */
async function consumed(options, name = 'worker') {
  const seen = [];
  const worker = running(log.consume(name, { onWarning, ...options }, (got) => void seen.push(...messagesOf(got))));
  await worker.caughtUp();
  await worker.stop();
  return seen;
}

async function projected(options) {
  const seen = [];
  const onProgress = (token) => {
    after = token;
  };
  const worker = running(
    log.subscribe({ after, onWarning, onProgress, ...options }, (entries, { token }) => {
      seen.push(...messagesOf(entries));
      after = token;
    }),
  );
  await worker.caughtUp();
  await worker.stop();
  return seen;
}

async function rlog(command) {
  expect(await runRlog([...command.split(' '), '--yes'], { environment: { RLOG_URL: url } })).toMatchObject({
    code: 0,
  });
}

const OLD = { types: ['paid'] };
const NEW = { types: ['paid', 'refund'], allowWiderInput: true };
const NEWEST = { types: ['paid', 'refund', 'void'], allowWiderInput: true };
const refusal = (seq) => ({ reason: 'other-input', message: expect.stringContaining(`after seq ${seq}`) });

/**
 * Deploys each release in turn, and lets it handle a payment. Returns the position that the last has reached.
 */
async function deploy(run, ...releases) {
  for (const release of releases) {
    await write('paid');
    expect(await run(release)).toEqual(['paid']);
  }
  return run === consumed ? position() : Number.parseInt(after, 10);
}

describe.each([
  ['a consumer', consumed],
  ['a subscription', projected],
])('%s that was rolled back', (_, run) => {
  describe.each([
    ['a type', OLD, NEW],
    ['a prefix', { prefix: 'paid' }, { prefix: ['paid', 'ref'], allowWiderInput: true }],
    ['all other streams', { stream: 'paid' }, { allowWiderInput: true }],
  ])('after it added %s', (_, old, wide) => {
    it('refuses the wider input once an entry was skipped, also after restarts of the old release', async () => {
      const seq = await deploy(run, old, wide);
      await write('refund');
      await deploy(run, old, old);
      for (const allowWiderInput of [true, false])
        await expect(run({ ...wide, allowWiderInput })).rejects.toMatchObject(refusal(seq));
      await deploy(run, old);
    });

    it('continues with the wider input, without a warning or an option, if nothing was skipped', async () => {
      await deploy(run, old, wide, old, old);
      warnings.length = 0;
      await write('refund');
      expect(await run({ ...wide, allowWiderInput: false })).toEqual(['refund']);
      await deploy(run, wide);
      expect(warnings).toEqual([]);
    });
  });

  it('refuses the wider input also if that release had handled nothing', async () => {
    const seq = await deploy(run, OLD);
    expect(await run(NEW)).toEqual([]);
    await write('refund');
    await deploy(run, OLD);
    await expect(run(NEW)).rejects.toMatchObject(refusal(seq));
  });

  it('names the seq of the second rollback, if the first has skipped nothing', async () => {
    const seq = await deploy(run, OLD, NEW, OLD, NEW);
    await write('refund');
    await deploy(run, OLD);
    await expect(run(NEW)).rejects.toMatchObject(refusal(seq));
  });

  it('refuses an input that is wider still', async () => {
    const seq = await deploy(run, OLD, NEW);
    await write('refund');
    await deploy(run, OLD);
    await expect(run(NEWEST)).rejects.toMatchObject(refusal(seq));
  });

  it('remembers each of two rollbacks', async () => {
    const seq = await deploy(run, OLD, NEW, NEWEST);
    await write('void', 'refund');
    expect(await run(NEW)).toEqual(['refund']);
    await deploy(run, OLD, NEW);
    await expect(run(NEWEST)).rejects.toMatchObject(refusal(seq));
  });

  it('can roll back by one release after it has returned from a rollback by two', async () => {
    await deploy(run, OLD, NEW, NEWEST, OLD, NEWEST);
    await write('void');
    expect(await run(NEWEST)).toEqual(['void']);
    const seq = await deploy(run, NEWEST);
    await write('void');
    await deploy(run, NEW);
    await expect(run(NEWEST)).rejects.toMatchObject(refusal(seq));
  });

  it('returns from a second rollback, although the first was trimmed', async () => {
    await deploy(run, OLD, NEW, NEWEST, NEW, NEW);
    await trimAll();
    await deploy(run, NEW, OLD, NEW);
  });

  it('names the seq of the rollback that has skipped the entry', async () => {
    const seq = await deploy(run, OLD, NEW, NEWEST, NEW);
    await write('refund');
    await deploy(run, OLD);
    await expect(run(NEW)).rejects.toMatchObject(refusal(seq));
  });

  it('may add an unrelated type after a trim, but not the one whose entries it cannot check', async () => {
    const seq = await deploy(run, OLD, NEW);
    await write('refund');
    await deploy(run, OLD);
    await trimAll();
    await expect(run(NEW)).rejects.toMatchObject(refusal(seq));
    await deploy(run, OLD);
    await expect(run(NEW)).rejects.toThrow('trimmed');
    await deploy(run, { types: ['paid', 'void'], allowWiderInput: true });
  });

  it('stores a bounded state, however often its input changes', async () => {
    await deploy(run, OLD);
    for (let round = 0; round < 12; round++)
      await deploy(run, { types: ['paid', `type-${round}`], allowWiderInput: true }, OLD);
    const stored = after ?? (await all(log.read({ stream: 'worker' }))).at(-1).message;
    expect(stored.length).toBeLessThan(run === consumed ? 500 : 200);
  });
});

describe('after a rollback that has skipped a refund', () => {
  async function skipRefund(run) {
    await deploy(run, OLD, NEW);
    await write('refund');
    await deploy(run, OLD);
  }

  it('a consumer handles it after the rewind that its error gives', async () => {
    await skipRefund(consumed);
    await rlog(await advised(consumed(NEW), /run "rlog ([^"]+)"/));
    expect(await consumed(NEW)).toEqual(['refund', 'paid']);
  });

  it('a consumer does without it at the from that its error gives', async () => {
    await skipRefund(consumed);
    const from = Number(await advised(consumed(NEW), /\{ from: (\d+) \}/));
    await deploy(consumed, { ...NEW, from }, NEW);
  });

  it.each(['0', 'oldest'])('a rewind to %s that the old release takes does not hide it', async (to) => {
    await skipRefund(consumed);
    await rlog(`consumer rewind worker --to ${to}`);
    expect(await consumed(OLD)).toEqual(['paid', 'paid', 'paid']);
    await expect(consumed(NEW)).rejects.toMatchObject({ reason: 'other-input' });
  });

  it('a subscription does without it with the token that its error gives, and can roll back again', async () => {
    await skipRefund(projected);
    after = await advised(projected(NEW), /replace the stored token with "([^"]+)"/);
    await deploy(projected, { ...NEW, allowWiderInput: false }, OLD);
  });

  it('the token of a subscription resumes a tail, and has the form that 0.10.0 parses', async () => {
    await skipRefund(projected);
    expect(after).toMatch(/^[^@]+@\w+$/);
    const seq = await write('next');
    const tail = log.tail({ after });
    expect((await tail.next()).value).toMatchObject({ entry: { seq } });
    await tail.return();
  });

  it('the list shows the input of the old release, and the former one apart from it', async () => {
    await skipRefund(consumed);
    const [{ input, former }] = await log.consumers();
    expect([input, former]).toEqual([OLD, [{ types: NEW.types, position: expect.any(Number) }]]);
  });
});

it.each(['0', 'oldest'])('a replay from %s by the old release skips the refunds that were handled', async (to) => {
  await deploy(consumed, OLD, NEW);
  await write('refund');
  expect(await consumed(NEW)).toEqual(['refund']);
  await deploy(consumed, OLD);
  await rlog(`consumer rewind worker --to ${to}`);
  expect(await consumed(OLD)).toEqual(['paid', 'paid', 'paid']);
  await rlog(await advised(consumed(NEW), /run "rlog ([^"]+)"/));
  expect(await consumed(NEW)).toEqual(['paid', 'paid', 'refund', 'paid']);
});

it('a standby with the wider input ends once the active instance has skipped an entry', async () => {
  const seq = await deploy(consumed, OLD, NEW);
  const active = running(log.consume('worker', { ...OLD, onWarning }, () => undefined));
  await active.caughtUp();
  const standby = running(log.consume('worker', { ...NEW, standby: true }, () => undefined));
  await standby.caughtUp();
  await write('refund', 'paid');
  await active.caughtUp();
  await expect(standby.caughtUp()).rejects.toMatchObject(refusal(seq));
});

it('a rollback starts even if both inputs are as long as they can be', async () => {
  const names = (letter) => Array.from({ length: 31 }, (_, at) => `${at}-`.padEnd(128, letter));
  const wide = { prefix: ['paid', ...names('p')], types: ['paid', ...names('t')] };
  await deploy(consumed, wide, { ...wide, types: wide.types.slice(0, -1) });
  expect(await log.consumers()).toMatchObject([{ input: { types: expect.arrayContaining(['paid']) } }]);
});

describe('a consumer whose last position entry was trimmed', () => {
  it('refuses a wider input, and takes it with allowWiderInput', async () => {
    await deploy(consumed, OLD);
    await trimAll();
    await advised(consumed({ types: NEW.types }), 'start it with { allowWiderInput: true }');
    await deploy(consumed, NEW);
    expect(warnings).toEqual([expect.stringContaining('skips the entries up to')]);
  });

  it('refuses a wider input also if a fence is retained', async () => {
    await deploy(consumed, OLD);
    await trimAll();
    await log.append('{}', { stream: 'worker', type: 'rlog.fence', w: 'majority' });
    await expect(consumed({ types: NEW.types })).rejects.toMatchObject({ reason: 'other-input' });
  });

  it('continues with the same input without a warning', async () => {
    await deploy(consumed, { prefix: ['paid', 'other'] });
    await trimAll();
    await deploy(consumed, { prefix: ['paid', 'other'] });
    expect(warnings).toEqual([]);
  });

  it('accepts any input if its grant does not cover the stored one', async () => {
    const shared = await startSharedLog(
      { team: { tokens: ['team-token'], append: ['worker'], read: ['paid'] } },
      {},
      { store: await trimmableStore() },
    );
    stops.push(shared.stop);
    log = shared.clientOf('api');
    await deploy(consumed, { prefix: ['paid', 'secret'], ...OLD });
    await trimAll();
    await write('paid');
    log = shared.clientOf('team');
    expect(await consumed({ prefix: 'paid' })).toEqual(['paid']);
  });
});
