/** The client in runtimes that only resemble Node. */
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';

const entryPoints = [join(__dirname, '../../../../packages/client/index.ts')];
const [{ text }] = buildSync({ entryPoints, bundle: true, write: false, globalName: 'rlog' }).outputFiles;

function clientAmong(globals) {
  const web = { AbortController, URL, URLSearchParams, TextDecoder, TextEncoder, crypto, performance };
  return runInNewContext(`${text}; new rlog.RlogClient({ urls: ['log'] })`, {
    ...web,
    setTimeout,
    clearTimeout,
    ...globals,
  });
}

const unsupported = () => {
  throw new Error('A Node.js API is used which is not supported in the Edge Runtime');
};
/** In Next.js's, Node's functions exist only to throw. */
const EDGE = { EdgeRuntime: 'edge-runtime', process: { getBuiltinModule: unsupported }, setImmediate: unsupported };
const POLYFILLED = { process: { env: {}, versions: {} }, setImmediate: (task) => setTimeout(task) };

afterEach(() => jest.useRealTimers());

test('it loads and appends in the Edge runtime', async () => {
  const fetch = async () => Response.json({ seq: 1, epoch: 1, status: 201 });
  expect(await clientAmong({ ...EDGE, fetch }).append('a')).toMatchObject({ seq: 1 });
});

test.each([
  ['a page', {}, 4],
  ["a page with polyfills of Node's globals", POLYFILLED, 4],
  ['the Edge runtime', EDGE, 8],
])('four waiting calls get copies only if connections are left for probes: %s', async (_, globals, connections) => {
  jest.useFakeTimers();
  let requests = 0;
  const fetch = async (url) => (url.endsWith('/livez') ? new Response() : new Promise(() => void requests++));
  const log = clientAmong({ ...globals, fetch });
  for (const seq of [1, 2, 3, 4]) void log.waitFor(seq);
  await jest.advanceTimersByTimeAsync(500);
  expect(requests).toBe(connections);
});

test('in a page, the time in which requests held all six connections is not the silence of the node', async () => {
  jest.useFakeTimers();
  const fetch = (_, { signal }) => new Promise((_, reject) => signal.addEventListener('abort', reject));
  const log = clientAmong({ fetch });
  const [sixth, ends] = [new AbortController(), []];
  for (const seq of [1, 2, 3, 4, 5]) log.waitFor(seq).catch(({ name }) => ends.push(name));
  log.waitFor(6, { signal: sixth.signal }).catch(String);
  await jest.advanceTimersByTimeAsync(60_000);
  sixth.abort();
  await jest.advanceTimersByTimeAsync(28_000);
  expect(ends).toEqual([]);
  await jest.advanceTimersByTimeAsync(3_000);
  expect(ends).toEqual(Array(5).fill('UnreachableError'));
});
