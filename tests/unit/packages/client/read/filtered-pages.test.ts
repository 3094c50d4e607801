/** A filtered read asks for its next page while it parses a large one. */
import { RlogClient } from '#client/client';
import { AbortedError } from '#client/errors';
import { FilteredRead } from '#client/read/filtered-read';
import { FakeMaster } from '#tests/support/fakes/master';
import { StreamLog } from '#tests/support/fakes/stream-log';
import type { HttpService } from '#tests/support/http/http-service';
import { serveMaster } from '#tests/support/http/master-service';

const LIMITS = { defaultWriteConcern: 1, messageBytesMax: 2 ** 20, bodyBytesMax: 2 ** 20 } as const;
const OPTIONS = { prefix: 'a', linearizable: false };
const MATCHES = 2_400;
/** With this limit, the page ahead is the last one. */
const TWO_PAGES = 1_500;

let service: HttpService;
let requests = [];

beforeAll(async () => {
  const log = new StreamLog();
  const message = 'x'.repeat(1_000);
  for (let at = 0; at < MATCHES; at += 1) log.append({ stream: 'a', message }, 'b');
  await log.store.filters.advance(async () => undefined);
  service = await serveMaster(Object.assign(new FakeMaster(), { reader: log.reader }), LIMITS);
});
beforeEach(() => {
  requests = [];
});
afterEach(() => jest.restoreAllMocks());
afterAll(() => service.stop());

/** `edit` may replace the response to the request with this number. */
function connect(edit = (response, _number) => response) {
  const through = async (url, init) => {
    const number = requests.push({ url, signal: init.signal }) - 1;
    return edit(await fetch(url, init), number);
  };
  return new RlogClient({ urls: [service.url], fetch: through });
}

const seqsOf = (entries) => Array.fromAsync(entries, ({ seq }) => seq);
const oddSeqs = (count) => Array.from({ length: count }, (_, at) => 2 * at + 1);

test.each([undefined, TWO_PAGES])('one page is asked for ahead, and the limit %s holds', async (limit) => {
  const entries = connect().read({ ...OPTIONS, limit });
  const { value: first } = await entries.next();
  expect(requests).toHaveLength(2);
  expect([first.seq, ...(await seqsOf(entries))]).toEqual(oddSeqs(limit ?? MATCHES));
});

test.each([0, 1])('a page ahead is discarded if page %i turns out to be incomplete', async (broken) => {
  const shortened = async (response, number) =>
    number === broken ? new Response((await response.text()).split('\n').slice(0, 100).join('\n'), response) : response;
  expect(await seqsOf(connect(shortened).read(OPTIONS))).toEqual(oddSeqs(MATCHES));
});

test('a caller that leaves early ends the request ahead', async () => {
  const { promise: isAborted, resolve } = Promise.withResolvers();
  const hanging = (response, number) => {
    if (number === 0) return response;
    return new Promise(() => undefined);
  };
  const entries = connect(hanging).read(OPTIONS);
  await entries.next();
  requests[1].signal.addEventListener('abort', () => resolve(true));
  await entries.return();
  expect(await isAborted).toBe(true);
});

/** Takes the first entry, and resolves with the outcome of the request for the second page. */
async function untilPageAhead(entries) {
  const request = jest.spyOn(FilteredRead.prototype, 'request');
  await entries.next();
  const [{ status }] = await Promise.allSettled([request.mock.results[1].value.page]);
  return status;
}

test('an abort ends the read, although its last page has arrived', async () => {
  const aborting = new AbortController();
  const entries = connect().read({ ...OPTIONS, limit: TWO_PAGES, signal: aborting.signal });
  expect(await untilPageAhead(entries)).toBe('fulfilled');
  aborting.abort();
  await expect(seqsOf(entries)).rejects.toThrow(AbortedError);
});

test('an outage that ends while the caller works on a page does not fail the read', async () => {
  let isOver = false;
  const through = (url, init) =>
    requests.push(url) === 1 || isOver ? fetch(url, init) : Promise.reject(new TypeError('fetch failed'));
  const entries = new RlogClient({ urls: [service.url], fetch: through, retryMs: 300 }).read(OPTIONS);
  expect(await untilPageAhead(entries)).toBe('rejected');
  isOver = true;
  expect(await seqsOf(entries)).toEqual(oddSeqs(MATCHES).slice(1));
});
