/** The client where Node's functions exist only to throw, as in Next.js's Edge runtime. */
import { join } from 'node:path';
import { runInNewContext } from 'node:vm';
import { buildSync } from 'esbuild';

test('it loads and appends', async () => {
  const entryPoints = [join(__dirname, '../../../../packages/client/index.ts')];
  const options = { bundle: true, write: false, globalName: 'rlog' };
  const [{ text }] = buildSync({ entryPoints, ...options }).outputFiles;
  const unsupported = () => {
    throw new Error('A Node.js API is used which is not supported in the Edge Runtime');
  };
  const web = { AbortController, URL, URLSearchParams, TextDecoder, TextEncoder, crypto, performance };
  const fetch = async () => Response.json({ seq: 1, epoch: 1, status: 201 });
  const node = { process: { getBuiltinModule: unsupported }, setImmediate: unsupported };
  const globals = { ...web, ...node, fetch, setTimeout, clearTimeout };
  const receipt = runInNewContext(`${text}; new rlog.RlogClient({ urls: ['log'] }).append('a')`, globals);
  expect(await receipt).toMatchObject({ seq: 1 });
});
