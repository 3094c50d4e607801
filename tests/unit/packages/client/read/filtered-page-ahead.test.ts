/** The page that a filtered read asks for ahead does not change how the read ends. */

import { RlogClient } from '#client/client';
import { FilteredRead } from '#client/read/filtered-read';
import { FakeMaster } from '#tests/support/fakes/master';
import { StreamLog } from '#tests/support/fakes/stream-log';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 1, messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 20 } as const;
const OPTIONS = { prefix: 'a', linearizable: false };
/** These matches fill two pages. */
const MATCHES = 1_500;

let service: HttpService;

beforeAll(async () => {
  const log = new StreamLog();
  const message = 'x'.repeat(1_000);
  for (let at = 0; at < MATCHES; at += 1) log.append({ stream: 'a', message }, 'b');
  await log.store.filters.advance(async () => undefined);
  service = await serveMaster(Object.assign(new FakeMaster(), { reader: log.reader }), LIMITS);
});
afterAll(() => service.stop());
afterEach(() => jest.restoreAllMocks());

/** Takes the first entry, and resolves with the outcome of the request for the second page. */
async function untilPageAhead(entries) {
  const request = jest.spyOn(FilteredRead.prototype, 'request');
  await entries.next();
  const [{ status }] = await Promise.allSettled([request.mock.results[1].value.page]);
  return status;
}

test('a signal that aborts during the first page ends the read', async () => {
  const aborting = new AbortController();
  const entries = new RlogClient({ urls: [service.url] }).read({ ...OPTIONS, signal: aborting.signal });
  expect(await untilPageAhead(entries)).toBe('fulfilled');
  aborting.abort();
  await expect(Array.fromAsync(entries).then(({ length }) => length)).rejects.toThrow();
});

test('an outage that ends while the caller works on a page does not fail the read', async () => {
  let requests = 0;
  let isOver = false;
  const through = (url, init) => {
    requests += 1;
    return requests === 1 || isOver ? fetch(url, init) : Promise.reject(new TypeError('fetch failed'));
  };
  const entries = new RlogClient({ urls: [service.url], fetch: through, retryMs: 300 }).read(OPTIONS);
  expect(await untilPageAhead(entries)).toBe('rejected');
  isOver = true;
  expect(await Array.fromAsync(entries).then(({ length }) => length)).toBe(MATCHES - 1);
});
