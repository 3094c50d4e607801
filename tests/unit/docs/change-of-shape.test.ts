/** The two traps of "Change an event's shape" in docs/streams.md, with the schemas of that page. */
import { z } from 'zod';
import { RlogClient } from '#client/index';
import { listingOf } from '#tests/integration/guide/listing';
import { startLoneMaster } from '#tests/support/http/lone-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;

beforeAll(async () => {
  master = await startLoneMaster();
  log = new RlogClient({ urls: [master.url] });
});
afterAll(() => master.stop());

function viewOf(release) {
  const code = listingOf('docs/streams.md', `tickets.ts, release ${release}`).replace(/^import .*|^export /gm, '');
  return log.events({ reserved: new Function('z', `${code} return Reserved;`)(z) });
}

/** Reserves a seat, and sums the field in which the release keeps amounts. */
function reserve(release, amount, options) {
  const field = release === 1 ? 'price' : 'cents';
  const evolve = (sum, { value }) => sum + value[field];
  const decide = () => [{ type: 'reserved', value: { seat: 'A1', [field]: amount } }];
  return viewOf(release).update({ initial: () => 0, evolve, decide, ...options });
}

test.each([undefined, 1])('release 2 adds no cents to the euros in a snapshot of the fold %s', async (foldVersion) => {
  const streams = [`show-${foldVersion}`];
  const { snapshots: start } = await reserve(1, 10, { streams, foldVersion });
  const { states } = await reserve(2, 500, { streams, start, foldVersion: 2 });
  expect(Object.values(states)).toEqual([1_500]);
});

test('release 2 does not book a seat again when it retries a request of release 1', async () => {
  const request = { stream: 'retried', type: 'reserved', id: 'request-1' };
  await viewOf(1).append({ seat: 'A1', price: 10 }, request);
  await expect(viewOf(2).append({ seat: 'A1', cents: 1_000 }, request)).rejects.toMatchObject({
    kind: 'id-conflict',
    message: expect.stringMatching(/that one is stored, so do not send it again; only if it is a different request/),
  });
  const repeated = await reserve(2, 1_000, { streams: ['retried'], id: request.id });
  expect(repeated).toMatchObject({ repeated: true, versions: { retried: 1 } });
});
