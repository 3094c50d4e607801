/** The times that reads, tails, subscriptions and consumers take, against a master in this process. */
import { RlogClient } from '#client/index';
import { all, messagesOf } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stream = 'timed';
let log: RlogClient;
let stop: () => unknown;
/** The time of the first entry. The second entry is later. */
let first: Temporal.Instant;
let consumers = 0;

beforeAll(async () => {
  const master = await startLoneMaster();
  stop = master.stop;
  log = new RlogClient({ urls: [master.url] });
  first = Temporal.Instant.from((await log.append('"a"', { stream, w: 'majority' })).ts);
  await eventually('the clock has moved', () => expect(Date.now()).toBeGreaterThan(first.epochMilliseconds));
  await log.append('"b"', { stream, w: 'majority' });
});
afterAll(() => stop());

async function firstHandled(start) {
  const seen = [];
  await using worker = start((entries) => void seen.push(...messagesOf(entries)));
  await worker.caughtUp();
  return seen[0];
}

async function firstFollowed(events) {
  for await (const { entry } of events) if (entry !== undefined) return entry.message;
}

describe.each([
  ['read', async (fromTime) => (await all(log.read({ fromTime })))[0].message],
  ['the read of a view', async (fromTime) => (await all(log.json().read({ stream, fromTime })))[0].message],
  ['the read of a session', async (fromTime) => (await all(log.session().read({ fromTime })))[0].message],
  ['tail', (fromTime) => firstFollowed(log.tail({ fromTime }))],
  ['subscribe', (startAt) => firstHandled((handler) => log.subscribe({ startAt }, handler))],
  ['consume', (startAt) => firstHandled((handler) => log.consume(`c${consumers++}`, { startAt }, handler))],
])('%s', (_, startFrom) => {
  it('begins with the first entry that is not earlier than a Temporal.Instant', async () => {
    expect(await startFrom(first)).toBe('"a"');
    expect(await startFrom(first.subtract({ nanoseconds: 1 }))).toBe('"a"');
    expect(await startFrom(first.add({ nanoseconds: 1 }))).toBe('"b"');
  });

  it('names the class of another Temporal value', async () => {
    const refusal = /a valid Date or a Temporal.Instant, not the Temporal.PlainDate 2027-01-31$/;
    await expect(startFrom(Temporal.PlainDate.from('2027-01-31'))).rejects.toThrow(refusal);
  });
});
