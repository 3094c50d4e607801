/** The client and `rlog` against real nodes: what they guarantee when a node dies under them. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RlogClient } from '#client/client';
import { launchBrowser, testInBrowser } from '../support/browser';
import { eventually } from '../support/eventually';
import { onCluster, type RealCluster } from '../support/real/cluster';

const COUNT = 300;
const MESSAGES = Array.from({ length: COUNT }, (_, at) => `message ${at}`);

const urlsOf = (cluster: RealCluster) => cluster.nodes.map(({ url }) => url);

it(
  'each append of a client becomes one entry, in the order of its calls, though the master is killed meanwhile',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const client = new RlogClient({ urls: urlsOf(cluster), retryMs: 60_000 });
    const tailed = tailOf(client, COUNT);

    const first = MESSAGES.slice(0, COUNT / 2).map((message) => client.append(message, { w: 'majority' }));
    await first[0];
    const rest = MESSAGES.slice(COUNT / 2).map((message) => client.append(message, { w: 'majority' }));
    // They are on their way.
    await master.kill();
    await cluster.startMaster({ HTTP_PORT: new URL(master.url).port });

    const receipts = await Promise.all([...first, ...rest]);
    expect(receipts.map(({ message }) => message)).toEqual(MESSAGES);
    const entries = await cluster.agreed(COUNT);
    expect(entries.map(({ message }) => message)).toEqual(MESSAGES);
    expect(await tailed).toEqual(MESSAGES);
  }),
);

testInBrowser('in a browser the client keeps the same guarantee', async () => {
  const site = await serveClient();
  const origin = `http://localhost:${(site.address() as AddressInfo).port}`;
  const browser = await launchBrowser();
  try {
    await onCluster({ env: { CORS_ORIGINS: origin } }, async (cluster) => {
      const master = await cluster.start();
      const page = await browser.newPage();
      await page.goto(origin);
      const seen = page.evaluate(appendInPage, { urls: urlsOf(cluster), messages: MESSAGES });
      await eventually('the first is appended', async () => expect(await master.entries()).not.toEqual([]));
      // The others are on their way.
      await master.kill();
      await cluster.startMaster({ HTTP_PORT: new URL(master.url).port });

      expect(await seen).toEqual({ acknowledged: MESSAGES, tailed: MESSAGES });
      expect((await cluster.agreed(COUNT)).map(({ message }) => message)).toEqual(MESSAGES);
    })();
  } finally {
    await browser.close();
    site.close();
  }
});

it(
  'rlog appends lines through a secondary, reads them back, and finds the nodes equal',
  onCluster({}, async (cluster) => {
    await cluster.start();
    const rlog = (args: readonly string[], input?: string) => runRlog(urlsOf(cluster).reverse(), args, input);
    expect(await rlog(['append', '--w', 'all'], 'one\ntwo\nthree\n')).toMatch(/^1\t.*\n2\t.*\n3\t.*\n$/);
    expect(await rlog(['list'])).toBe('1\tone\n2\ttwo\n3\tthree\n');
    expect(await rlog(['verify'])).toContain('same entries in one order');
    await expect(rlog(['append', 'late', '--expect', '1'])).rejects.toMatchObject({ code: 1 });
    await cluster.agreed(3);
  }),
);

/** The first `count` messages that a tail shows. */
async function tailOf(client: RlogClient, count: number): Promise<string[]> {
  const seen: string[] = [];
  for await (const event of client.tail()) {
    if (event.type === 'entry') seen.push(event.entry.message);
    if (seen.length === count) break;
  }
  return seen;
}

/** Serves a page that has the client's class as a global variable. */
async function serveClient(): Promise<Server> {
  const client = readFileSync(join(__dirname, '../../dist/packages/client/browser.mjs'));
  const script = "import * as client from './client.mjs'; Object.assign(globalThis, client);";
  const site = createServer(({ url }, response) => {
    const isClient = url === '/client.mjs';
    response.setHeader('Content-Type', isClient ? 'text/javascript' : 'text/html');
    response.end(isClient ? client : `<!doctype html><script type="module">${script}</script>`);
  });
  await once(site.listen(0, '127.0.0.1'), 'listening');
  return site;
}

/** Runs in the page, so it knows nothing of this file. Appends some one by one and the others at once. */
async function appendInPage({ urls, messages }: { urls: readonly string[]; messages: readonly string[] }) {
  const { RlogClient: Client } = globalThis as unknown as { RlogClient: typeof RlogClient };
  const client = new Client({ urls, retryMs: 60_000 });
  const tail = async () => {
    const seen: string[] = [];
    for await (const event of client.tail()) {
      if (event.type === 'entry') seen.push(event.entry.message);
      if (seen.length === messages.length) break;
    }
    return seen;
  };
  const append = async (message: string) => (await client.append(message, { w: 'majority' })).message ?? '';
  const tailed = tail();
  const acknowledged: string[] = [];
  for (const message of messages.slice(0, 50)) acknowledged.push(await append(message));
  acknowledged.push(...(await Promise.all(messages.slice(50).map(append))));
  return { acknowledged, tailed: await tailed };
}

/** Standard output of the program; rejects with its exit code when that is not 0. */
async function runRlog(urls: readonly string[], args: readonly string[], input = ''): Promise<string> {
  const program = join(__dirname, '../../dist/packages/cli/main.js');
  const env = { ...process.env, RLOG_URL: urls.join(',') };
  const running = promisify(execFile)(process.execPath, [program, ...args], { env, timeout: 60_000 });
  running.child.stdin?.end(input);
  return (await running).stdout;
}
