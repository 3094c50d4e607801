/** `rlog consumer`, and consumers after an import, against a master in this process. */
import { RlogClient } from '#client/client';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { runRlog } from '#tests/support/run-rlog';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

async function startLog(options = {}) {
  const { url, stop } = await startLoneMaster(undefined, options);
  stops.push(stop);
  const log = new RlogClient({ urls: [url] });
  const rlog = (command, world = {}) => runRlog([...command.split(' '), '--url', url], world);
  const fill = async (...streams) => {
    for (const stream of streams) await log.append(stream, { stream, type: 'paid', w: 'majority' });
  };
  const commit = async (name, position, input) => {
    const { version } = await log.streamInfo(name);
    await log.append(JSON.stringify(input), { stream: name, expectedVersion: version, position, w: 'majority' });
  };
  const consumed = async (name, options = {}) => {
    const messages = [];
    const consumer = log.consume(
      name,
      options,
      (entries) => void messages.push(...entries.map((each) => each.message)),
    );
    await consumer.caughtUp();
    await consumer.stop();
    return messages;
  };
  const shown = async (name) => JSON.parse((await rlog(`consumer show ${name} --json`)).out);
  return { log, rlog, fill, commit, consumed, shown };
}

const refusal = (cause, code = 1) => ({ code, complaints: expect.stringMatching(cause) });

it.each(['', ' --renumber'])('consumers start over after import --drop-positions%s', async (more) => {
  const [source, target] = [await startLog(), await startLog()];
  await source.fill('a', 'b');
  await source.log.appendMany([
    { message: 'out' },
    { stream: 'mailer', expectedVersion: 0, position: 2, message: '{}' },
  ]);
  await source.log.append('{}', { stream: 'mailer', type: 'rlog.fence' });
  const input = (await source.rlog('export')).out.trimEnd().split('\n');
  for (const _ of ['first', 'repeated'])
    expect(await target.rlog(`import --drop-positions${more}`, { input })).toMatchObject({ code: 0 });
  for (const name of ['other', 'mailer']) expect(await target.consumed(name)).toEqual(['a', 'b', 'out']);
});

it('shows the position, the input and the lag, which counts only input', async () => {
  const { rlog, fill, commit, shown } = await startLog();
  await fill('order-1', 'order-1', 'order-2', 'user-1');
  for (const [name, input, lag] of [
    ['whole', {}, 3],
    ['one', { stream: 'order-1' }, 1],
    ['all', { prefix: 'order-', types: ['paid', 'sent'] }, 2],
    ['none', { stream: 'order-1', types: ['sent'] }, 0],
  ]) {
    await commit(name, 1, input);
    const exact = { lagExact: true, trimmed: false, waitingMs: lag === 0 ? 0 : expect.any(Number) };
    expect(await shown(name)).toEqual({ consumer: name, position: 1, input, lag, ...exact });
  }
  expect((await rlog('consumer all')).out).toMatch(/^all\t1\t--prefix order- --type paid --type sent\t2\t\d+s\n$/);
});

it('counts a lag that one list of the consumers only bounds', async () => {
  const { log, commit, shown } = await startLog();
  await commit('mailer', 0, { types: ['paid'] });
  const message = 'm'.repeat(2_000);
  const entries = Array.from({ length: 30 }, (_, at) => ({ message, type: at % 2 ? 'paid' : 'sent' }));
  for (let bulk = 0; bulk < 50; bulk += 1) await log.appendMany(entries, { w: 'majority' });
  expect(await log.consumers()).toMatchObject([{ lagExact: false }]);
  expect(await shown('mailer')).toMatchObject({ lag: 750, lagExact: true });
});

it('shows a retired consumer without a lag, and says why', async () => {
  const { rlog, fill, consumed } = await startLog();
  await fill('a');
  await consumed('mailer', { stream: 'a' });
  await eventually('the lease is free', async () => expect((await rlog('consumer retire mailer')).code).toBe(0));
  expect(await rlog('consumer mailer')).toMatchObject({
    code: 0,
    out: 'mailer\t1\t--stream a\t?\t?\n',
    complaints: expect.stringContaining('mailer is retired'),
  });
});

it('a rewind repeats the input after the given seq, once it is confirmed', async () => {
  const { rlog, fill, consumed, shown } = await startLog();
  await fill('a-1', 'b-1', 'a-2');
  const input = { prefix: 'a-' };
  await consumed('mailer', input);
  expect(await rlog('consumer rewind mailer')).toMatchObject(refusal(/--yes/, 2));
  expect(await rlog('consumer rewind mailer', { answer: 'no' })).toMatchObject(refusal(/not confirmed/));
  expect(await consumed('mailer', input)).toEqual([]);
  expect(await rlog('consumer rewind mailer --to 1', { answer: 'mailer' })).toMatchObject({ code: 0 });
  expect(await shown('mailer')).toMatchObject({ position: 1, input, lag: 1 });
  expect(await consumed('mailer', input)).toEqual(['a-2']);
  expect(await rlog('consumer rewind mailer --yes')).toMatchObject({ code: 0 });
  expect(await consumed('mailer', input)).toEqual(['a-1', 'a-2']);
});

it('a rewind overtakes an instance that never stops committing', async () => {
  const { log, rlog, fill } = await startLog();
  await fill('loop');
  const consumer = log.consume('busy', { stream: 'loop' }, () => [{ stream: 'loop', message: 'again' }]);
  const ended = consumer.done.catch((error) => error);
  await eventually('it commits', () => expect(consumer.position).toBeGreaterThan(5));
  expect(await rlog('consumer rewind busy --yes')).toMatchObject({ code: 0 });
  expect(await ended).toMatchObject({ reason: 'fenced' });
  expect(await log.streamInfo('busy')).toMatchObject({ position: 0 });
});

it('refuses what is no rewind, and stores nothing', async () => {
  const { log, rlog, fill, commit } = await startLog();
  await fill('a', 'a');
  await commit('mailer', 1, {});
  for (const action of ['show', 'rewind --yes']) {
    expect(await rlog(`consumer ${action} a`)).toMatchObject(refusal(/ordinary stream/));
    expect(await rlog(`consumer ${action} nobody`)).toMatchObject(refusal(/no consumer "nobody"/));
  }
  expect(await rlog('consumer rewind mailer --to 2 --yes')).toMatchObject(refusal(/ahead of .* 1/));
  expect(await rlog('consumer show mailer --to 0')).toMatchObject(refusal(/--to/, 2));
  expect(await rlog('consumer rewind')).toMatchObject(refusal(/name of a consumer/, 2));
  expect(await rlog('consumer reset mailer')).toMatchObject(refusal(/show, rewind/, 2));
  expect(await log.health()).toMatchObject({ head: 3 });
});

/** Resolves with a time that is later than every entry so far, and not later than the next one. */
async function nextMoment() {
  const now = Date.now();
  await eventually('the clock advances', () => expect(Date.now()).toBeGreaterThan(now));
  return new Date(now + 1).toISOString();
}

describe.each([
  [{ stream: 'a-1' }, ['b']],
  [{ stream: 'a-1', types: ['paid'] }, ['b']],
  [{ prefix: 'a-' }, ['b']],
  [{ prefix: ['a-', 'c-'] }, ['b']],
  [{ types: ['paid'] }, []],
  [{}, []],
])('a rewind of the input %j beyond its position', (input, others) => {
  async function startIdle() {
    const started = await startLog();
    const { log, fill, consumed, commit } = started;
    await fill('a-1');
    await consumed('mailer', input);
    await fill(...others);
    await commit('neighbour', 0, {});
    return { ...started, head: (await log.health()).head, position: (await log.streamInfo('mailer')).position };
  }

  it('has nothing to repeat if no input has come since, and neither asks nor stores', async () => {
    const { log, rlog, head, position } = await startIdle();
    for (const target of [`--to-time ${await nextMoment()}`, `--to ${head}`]) {
      const { code, out, complaints, questions } = await rlog(`consumer rewind mailer ${target} --json`);
      expect([code, complaints, questions]).toEqual([0, expect.stringContaining('nothing to repeat'), []]);
      expect(JSON.parse(out)).toEqual({ consumer: 'mailer', position, previous: position });
    }
    expect(await log.health()).toMatchObject({ head });
  });

  it.each(['--to-time', '--to'])('with %s repeats a later batch that is not committed yet', async (option) => {
    const { log, rlog, fill, consumed, head } = await startIdle();
    const target = option === '--to' ? head : await nextMoment();
    await fill('a-1');
    const finishers = [];
    const running = log.consume('mailer', input, () => new Promise((resolve) => finishers.push(resolve)));
    const ending = running.done.catch((error) => error);
    await eventually('the handler runs', () => expect(finishers).toHaveLength(1));
    expect(await rlog(`consumer rewind mailer ${option} ${target} --yes`)).toMatchObject({ code: 0, complaints: '' });
    finishers[0]();
    void running.stop().catch(() => undefined);
    await ending;
    expect(await consumed('mailer', input)).toEqual(['a-1']);
  });

  it('is refused if it would skip input, and the advised start skips exactly that', async () => {
    const { rlog, fill, consumed, head } = await startIdle();
    await fill('a-1');
    const time = await nextMoment();
    await fill('a-1');
    expect(await rlog(`consumer rewind mailer --to-time ${time} --yes`)).toMatchObject(refusal(/ahead of its/));
    const refused = await rlog(`consumer rewind mailer --to ${head + 1} --yes`);
    expect(refused).toMatchObject(refusal(/ahead of its position.*start it with \{ from: \d+ \}/));
    const from = Number(/from: (\d+)/.exec(refused.complaints)[1]);
    expect(await consumed('mailer', { ...input, from })).toEqual(['a-1']);
  });
});

it('a rewind beyond the end of the log is refused, and advises no start that would fail too', async () => {
  const { rlog, commit } = await startLog();
  await commit('mailer', 0, { stream: 'a' });
  expect(await rlog('consumer rewind mailer --to 2 --yes')).toMatchObject(
    refusal(/2 is ahead of its position 0, and beyond the end of the log\n$/),
  );
});

it.each([{ stream: 'a' }, { prefix: 'a' }])('a rewind does not pass over trimmed input of %j', async (input) => {
  const { rlog, fill, commit } = await startLog({ store: await trimmableStore() });
  await fill('a', 'b');
  await commit('mailer', 0, input);
  await rlog('trim 2 --yes');
  expect(await rlog('consumer rewind mailer --to 2 --yes')).toMatchObject(refusal(/ahead of its position 0/));
});

describe.each([{ stream: 'a' }, { prefix: 'a', types: ['paid'] }, {}])('after a trim of the input %j', (input) => {
  it.each([
    ['--to 0', 2, 'its input before entry 2 was trimmed', ['a', 'a']],
    ['--to-time 1h', 2, 'may have been trimmed', ['a', 'a']],
    ['--to 0', 4, 'is trimmed beyond its position', ['a']],
    ['--to-time 1h', 4, 'is trimmed beyond its position', ['a']],
  ])('a rewind with %s, from entry %i on, advises a target that works', async (target, first, cause, retained) => {
    const { rlog, fill, commit, consumed } = await startLog({ store: await trimmableStore() });
    await fill('a', 'a');
    await commit('mailer', 2, input);
    await fill('a');
    await rlog(`trim ${first} --yes`);
    const refused = await rlog(`consumer rewind mailer ${target} --yes`);
    expect(refused).toMatchObject(refusal(cause));
    const [, advised] = /use (--to \w+)\n$/.exec(refused.complaints);
    expect(await rlog(`consumer rewind mailer ${advised} --yes`)).toMatchObject({ code: 0 });
    expect(await consumed('mailer', input)).toEqual(retained);
  });
});

it('says when the input is trimmed, and advises no position that retention may overtake', async () => {
  const { rlog, fill, commit, consumed, shown } = await startLog({ store: await trimmableStore() });
  await fill('a');
  await commit('gone', 1, {});
  await fill('a', 'b');
  await commit('whole', 4, {});
  await commit('late', 0, { stream: 'a' });
  await commit('spared', 4, { stream: 'b' });
  await rlog('trim 4 --yes');
  expect(await shown('late')).toMatchObject({ position: 0, lag: null, trimmed: true });
  expect(await shown('gone')).toMatchObject({ position: 1, input: {}, lag: null, trimmed: true });
  expect(await rlog('consumer rewind gone --yes')).toMatchObject(refusal(/trimmed/));
  expect(await rlog('consumer rewind whole --yes')).toMatchObject(refusal(/trimmed.*--to oldest/));
  expect(await rlog('consumer rewind whole --to 3 --yes')).toMatchObject({ code: 0 });
  expect(await consumed('whole')).toEqual(['b']);
  expect(await rlog('consumer rewind spared --yes')).toMatchObject({ code: 0 });
});

it('a rewind to the oldest entry keeps the input of a trimmed position', async () => {
  const { rlog, fill, commit, shown } = await startLog({ store: await trimmableStore() });
  await commit('quiet', 0, { stream: 'rare' });
  await fill('a', 'a');
  await rlog('trim 3 --yes');
  await rlog('consumer rewind quiet --to oldest --yes');
  expect(await shown('quiet')).toMatchObject({ position: 2, input: { stream: 'rare' }, lag: 0 });
});

it('consumers lists each with its lag, and whether an instance is active', async () => {
  const { log, rlog, fill, consumed } = await startLog();
  expect(await rlog('consumers')).toMatchObject({ code: 0, out: '', complaints: expect.stringMatching(/no consumer/) });
  await fill('a', 'b');
  await consumed('stopped', { stream: 'a' });
  await fill('a');
  const running = log.consume('running', { prefix: 'c' }, () => undefined);
  stops.push(() => running.stop());
  await running.caughtUp();
  await eventually('the leases say who runs', async () =>
    expect((await rlog('consumers')).out).toMatch(
      /^running\t\d+\t--prefix c\t0\tyes\t0s\nstopped\t\d+\t--stream a\t1\tno\t\d+s\n$/,
    ),
  );
  const lines = (await rlog('consumers --json')).out.trim().split('\n');
  expect(JSON.parse(lines[1])).toMatchObject({ name: 'stopped', input: { stream: 'a' }, lag: 1, active: false });
});

it('retire refuses an active consumer, and unlists a stopped one until it continues at its position', async () => {
  const { log, rlog, fill, consumed } = await startLog();
  await fill('a');
  const running = log.consume('mailer', {}, () => undefined);
  stops.push(() => running.stop());
  await running.caughtUp();
  const standby = log.consume('mailer', { standby: true }, () => undefined);
  stops.push(() => standby.stop());
  expect(await rlog('consumer retire mailer')).toMatchObject(
    refusal(/an instance is active; stop it and any standbys/),
  );
  expect(await rlog('consumer retire a')).toMatchObject(refusal(/ordinary stream/));
  await Promise.all([running.stop(), standby.stop()]);
  expect(await rlog('consumer retire mailer')).toMatchObject({ code: 0 });
  expect(await log.consumers()).toEqual([]);
  await fill('b');
  expect(await consumed('mailer')).toEqual(['b']);
  expect(await log.consumers()).toMatchObject([{ name: 'mailer', lag: 0 }]);
});
