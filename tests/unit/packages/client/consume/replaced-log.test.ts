/** Consumers, subscriptions and tails whose log is replaced by another one. */
import { RlogClient } from '#client/index';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops: (() => unknown)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await Promise.allSettled([stop()]);
});

async function logOf(messages: string) {
  const master = await startLoneMaster();
  stops.push(master.stop);
  const log = new RlogClient({ urls: [master.url] });
  for (const message of messages) await log.append(message, { stream: 'in' });
  return { url: master.url, log };
}

function running(worker) {
  worker.done.catch(() => undefined);
  stops.push(() => worker.stop());
  return worker;
}

/** A client of one address, behind which `replace` puts another log. Open tails stay until `cut`. */
function switched(url: string) {
  let current = url;
  let connections = new AbortController();
  const tails: string[] = [];
  const through: typeof fetch = async (asked, init) => {
    const signal = AbortSignal.any([init?.signal, connections.signal]);
    const response = await fetch(String(asked).replace(url, current), { ...init, signal });
    if (response.headers.get('Content-Type')?.startsWith('text/event-stream')) tails.push(current);
    return response;
  };
  return {
    log: new RlogClient({ urls: [url], fetch: through }),
    tails,
    replace: (other: string) => {
      current = other;
    },
    cut: () => {
      const open = connections;
      connections = new AbortController();
      open.abort();
    },
  };
}

describe.each([
  ['shorter', 'x'],
  ['longer', 'uvwxyz'],
])('replaced by a %s log', (_, others) => {
  it.each([
    ['a consumer', (log, handler) => log.consume('worker', { from: 3 }, handler), 2],
    ['a subscription', (log, handler) => log.subscribe({ after: 2 }, handler), 1],
    ['a subscription to a stream', (log, handler) => log.subscribe({ after: 2, stream: 'in' }, handler), 1],
  ])('%s that has had no input ends', async (_name, start, connections) => {
    const { log, tails, replace, cut } = switched((await logOf('ab')).url);
    const handler = jest.fn();
    const worker = running(start(log, handler));
    await eventually('it follows the log', () => expect(tails).toHaveLength(connections));
    replace((await logOf(others)).url);
    await expect(worker.caughtUp()).rejects.toMatchObject({ reason: 'other-history' });
    cut();
    await expect(worker.done).rejects.toMatchObject({ reason: 'other-history' });
    expect(handler).not.toHaveBeenCalled();
  });

  it.each([{ from: 3 }, { from: 5 }, { after: 2 }, { stream: 'in', fromVersion: 3 }])(
    'an idle tail with %j is reset',
    async (options) => {
      const { log, tails, replace, cut } = switched((await logOf('ab')).url);
      const tail = log.tail(options);
      const first = tail.next();
      await eventually('it follows the log', () => expect(tails).toHaveLength(1));
      replace((await logOf(others)).url);
      cut();
      expect((await first).value).toMatchObject({ type: 'reset', reason: 'other-log', from: 1 });
      await tail.return();
    },
  );
});

it('a consumer appends no output to a log that replaced its input, though versions and epochs match', async () => {
  const [one, other] = [await logOf('a'), await logOf('b')];
  await other.log.append('{}', { stream: 'worker', expectedVersion: 0, position: 0 });
  const { log, replace } = switched(one.url);
  const consumer = log.consume('worker', { stream: 'in' }, () => {
    replace(other.url);
    return [{ stream: 'out', message: 'derived from a' }];
  });
  await expect(running(consumer).done).rejects.toMatchObject({ reason: 'other-history' });
  expect(await other.log.streamInfo('out')).toMatchObject({ version: 0 });
});

it('a standby does not take over in a log that replaced the one in which it waited', async () => {
  const [one, other] = [await logOf('a'), await logOf('b')];
  await running(one.log.consume('worker', { stream: 'in' }, () => undefined)).caughtUp();
  await running(other.log.consume('worker', { stream: 'in' }, () => undefined)).caughtUp();
  const { log, replace } = switched(one.url);
  const standby = running(log.consume('worker', { stream: 'in', standby: true }, () => undefined));
  await standby.caughtUp();
  replace(other.url);
  await other.log.call('PUT', '/leases/worker', { holder: 'gone', mode: 'take' });
  await other.log.call('DELETE', '/leases/worker?holder=gone');
  await expect(standby.done).rejects.toMatchObject({ reason: 'other-history' });
  expect(await other.log.streamInfo('worker')).toMatchObject({ version: 2 });
});

it('an idle tail from a later seq resumes without the entries before it', async () => {
  const direct = await logOf('a');
  const { log, tails, cut } = switched(direct.url);
  const tail = log.tail({ from: 4 });
  const first = tail.next();
  await eventually('it follows the log', () => expect(tails).toHaveLength(1));
  cut();
  for (const message of 'bcd') await direct.log.append(message);
  expect((await first).value).toMatchObject({ entry: { seq: 4, message: 'd' } });
  await tail.return();
});
