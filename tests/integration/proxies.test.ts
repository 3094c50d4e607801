/** One cluster behind real nginx and haproxy, used with curl, the client, rlog and Python. */

import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { RlogClient } from '#client/client';
import { freePorts } from '#launcher/broker/ports';
import { beyondCi } from '#tests/support/ci-sample';
import { launchBrowser, testInBrowser } from '../support/browser';
import { eventually } from '../support/eventually';
import { RealCluster } from '../support/real/cluster';
import { missingTools, startProxies } from '../support/real/reverse-proxies';
import { runRlog } from '../support/run-rlog';

const IDS = ['master', 'secondary-1', 'secondary-2'];
/** Ports as written in ops/. */
const [SUB_PATHS, DEFAULTS, MASTER_ONLY, ROUND_ROBIN] = [8080, 8081, 8090, 8091];
const PORTS = [8000, 8001, 8002, SUB_PATHS, DEFAULTS, MASTER_ONLY, ROUND_ROBIN];

let cluster: RealCluster;
let ports: Map<number, number>;
let stopProxies: (() => Promise<unknown>) | undefined;

const at = (port: number, path = '') => `http://127.0.0.1:${ports.get(port)}${path}`;
const below = (id: string) => at(SUB_PATHS, `/rlog/${id}`);
const run = async (tool: string, ...args: string[]) =>
  (await promisify(execFile)(tool, args, { env: { ...process.env, no_proxy: '*' } })).stdout;
const curl = async (...args: string[]) => JSON.parse(await run('curl', '-fsSL', ...args));
const post = (url: string, body: unknown) =>
  fetch(url, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: JSON.stringify(body) });

async function rlog(url: string, ...args: string[]) {
  const ran = await runRlog([...args, '--url', url], {});
  if (ran.code !== 0) throw new Error(`rlog ${args.join(' ')}: exit ${ran.code}\n${ran.out}${ran.complaints}`);
  return ran.out;
}

async function messagesOf(entries: AsyncIterable<{ message: string }>) {
  const messages = [];
  for await (const { message } of entries) messages.push(message);
  return messages;
}

async function startNodes(publicUrlOf: (id: string) => string) {
  await Promise.all(
    IDS.map((id, index) => {
      const env = { HTTP_PORT: String(ports.get(8000 + index)), PUBLIC_URL: publicUrlOf(id) };
      return index === 0 ? cluster.startMaster(env) : cluster.startSecondary(id, env);
    }),
  );
}

const untilBalanced = () =>
  eventually('haproxy uses all nodes', async () => {
    const log = new RlogClient({ urls: [at(ROUND_ROBIN)], retryMs: 0 });
    const healths = await Promise.all(IDS.map(() => log.health()));
    expect(healths.map(({ node, status }) => [node, status]).sort()).toEqual(IDS.map((id) => [id, 'ok']));
  });

function testOrdinaryUse(url: () => string) {
  test('curl appends and reads', async () => {
    for (const message of ['a', 'b', 'c']) {
      const body = JSON.stringify({ message, w: 'all' });
      const { seq } = await curl(`${url()}/messages`, '-H', 'Content-Type: application/json', '-d', body);
      expect(await curl(`${url()}/messages/${seq}`)).toMatchObject({ message });
    }
  });

  test('the client appends more than 1 MB, reads, tails and consumes', async () => {
    const log = new RlogClient({ urls: [url()] });
    const stream = randomUUID();
    const sent = Array.from({ length: 60 }, (_, index) => String(index).padEnd(20_000));
    const receipts = await Promise.all(sent.map((message) => log.append(message, { stream, w: 'all' })));
    const minSeq = Math.max(...receipts.map(({ seq }) => seq));
    expect(await messagesOf(log.read({ stream, minSeq }))).toEqual(sent);
    expect(await messagesOf(log.read({ stream, minSeq, order: 'desc' }))).toEqual([...sent].reverse());

    const tail = log.tail({ stream, from: minSeq });
    await tail.next();
    await log.append('60', { stream });
    expect((await tail.next()).value).toMatchObject({ entry: { message: '60' } });
    await tail.return();

    const consumer = log.consume(`${stream}-consumer`, { stream, batchSize: 25 }, async (entries) =>
      entries.map(({ message }) => ({ stream: `${stream}-out`, message: message.trim() })),
    );
    await consumer.caughtUp();
    await consumer.stop();
    const output = await messagesOf(log.read({ stream: `${stream}-out`, linearizable: true }));
    expect(output).toEqual([...sent.map((message) => message.trim()), '60']);
  });

  test('rlog appends, exports, backs up and finds every node', async () => {
    const { seq } = JSON.parse(await rlog(url(), 'append', 'last', '--w', 'all', '--json'));
    expect(await rlog(url(), 'list', '--reverse', '--limit', '1')).toContain('last');
    expect((await rlog(url(), 'export')).trimEnd().split('\n')).toHaveLength(seq);
    const file = cluster.dataDirOf(`${seq}.backup`);
    await rlog(url(), 'backup', file);
    expect(await rlog(url(), 'verify', file)).toContain(String(seq));
    const nodes: { node: string; status: string }[] = JSON.parse(await rlog(url(), 'status', '--json'));
    expect(nodes.map(({ node, status }) => [node, status]).sort()).toEqual(IDS.map((id) => [id, 'ok']));
  });
}

/** A proxy that keeps its own connection open would let withdrawn copies fill MAX_READERS. */
function testWithdrawal(url: () => string) {
  test('withdrawn requests leave the master', async () => {
    const roles = await Promise.all(cluster.nodes.map(async (node) => (await node.health()).role));
    const [master, held] = ['master', 'secondary'].map((role) => cluster.nodes[roles.lastIndexOf(role)]);
    const waiting = async () => (await master.get('/state')).json().nodes[master.id].waitingCount;
    const log = new RlogClient({ urls: [url()] });
    await held.setFaults({ paused: true });
    const stop = new AbortController();
    try {
      const receipt = await log.append('held', { w: 1 });
      const options = { w: 'all', signal: stop.signal } as const;
      const calls = Promise.allSettled([log.waitFor(receipt, options), log.append('waits', options)]);
      await eventually('both calls have a copy', async () => expect(await waiting()).toBeGreaterThanOrEqual(4));
      stop.abort();
      await calls;
      await eventually('no request waits', async () => expect(await waiting()).toBe(0));
    } finally {
      stop.abort();
      await held.setFaults({ paused: false });
    }
  });
}

const isSkipped = missingTools.length > 0 && process.env.REQUIRE_PROXIES !== '1';
if (isSkipped) process.stderr.write(`the proxy tests are not run: there is no ${missingTools.join(', ')}\n`);

(isSkipped ? describe.skip : describe)('behind a proxy', () => {
  beforeAll(async () => {
    cluster = new RealCluster({ env: { PROMOTABLE: 'true', DEFAULT_W: 'majority', LOG_LEVEL: 'info' } });
    expect(missingTools).toEqual([]);
    const free = await freePorts(PORTS.map(() => undefined));
    ports = new Map(PORTS.map((port, index) => [port, Number(free[index])]));
    stopProxies = startProxies(cluster.dataDirOf('proxies'), ports);
    await startNodes(below);
    await untilBalanced();
  });

  afterAll(async () => {
    await stopProxies?.();
    await cluster.end();
  });

  beyondCi(describe)('nginx with proxy_pass alone', () => {
    testOrdinaryUse(() => at(DEFAULTS));
    testWithdrawal(() => at(DEFAULTS));

    test('an append that waits does not hold back the receipt of another in its request', async () => {
      await rlog(below('secondary-2'), 'faults', 'paused=true');
      try {
        const response = await fetch(at(DEFAULTS, '/messages?atomic=false'), {
          method: 'POST',
          headers: { 'Content-Type': 'application/x-ndjson' },
          body: '{"message":"quick","w":1}\n{"message":"waits","w":"all"}\n',
        });
        const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
        expect(JSON.parse((await reader?.read())?.value ?? '')).toMatchObject({ message: 'quick', status: 201 });
        await reader?.cancel();
      } finally {
        await rlog(below('secondary-2'), 'faults', 'off');
      }
    });
  });

  describe('nginx with sub-paths', () => {
    testOrdinaryUse(() => below('secondary-1'));
    testWithdrawal(() => below('secondary-1'));

    test.each([
      ['/rlog/master', '/rlog/master'],
      ['/rlog/secondary-1', '/rlog/master'],
      ['/rlog/master/nodes/master', '/rlog/master'],
      ['/rlog/master/nodes/secondary-1', '/rlog/master'],
      ['/rlog/secondary-1/nodes/secondary-2', '/rlog/secondary-1/nodes/master'],
    ])('an append to %s has its Location below %s, and a Link leads to the next page', async (path, base) => {
      const response = await post(at(SUB_PATHS, `${path}/messages`), { message: 'linked' });
      const { seq } = (await response.json()) as { seq: number };
      expect(response.headers.get('Location')).toBe(`${base}/messages/${seq}`);
      const page = await fetch(at(SUB_PATHS, `${path}/messages?limit=1&linearizable=true`));
      const next = /^<(.*)>/.exec(page.headers.get('Link') ?? '')?.[1] ?? '';
      // The node that is asked serves the read itself.
      expect(next.split('?')[0]).toBe(`${path.replace('/master/nodes/master', '/master')}/messages`);
      expect(await curl(at(SUB_PATHS, next))).toMatchObject([{ seq: 2 }]);
    });

    test('a page with the longest filter has its Link', async () => {
      const types = Array.from({ length: 32 }, (_, each) => `${each}`.padEnd(128, 't'));
      const log = new RlogClient({ urls: [below('master')] });
      await log.appendMany(types.map((type) => ({ type, message: '' })));
      const page = await fetch(`${below('master')}/messages?limit=1&type=${types.join('&type=')}`);
      expect([page.status, page.headers.get('Link')]).toEqual([200, expect.stringContaining(String(types[31]))]);
    });

    test('the index and OpenAPI name the path, which also works without the proxy', async () => {
      const { links } = await curl(`${below('master')}/`);
      expect(Object.values(links).filter((link) => !String(link).startsWith('/rlog/master/'))).toEqual([]);
      expect((await curl(at(8000, links.openapi))).servers).toEqual([{ url: below('master') }]);
    });

    test.each(['/', '/docs', '/problems', '/problems/no-quorum'])('the links of the page %s resolve', async (path) => {
      const url = below('master') + path;
      const page = await (await fetch(url, { headers: { Accept: 'text/html' } })).text();
      const links = page.match(/(?<=(?:href|src)=")(?!#|data:)[^"]+/g) ?? [];
      expect(links).not.toEqual([]);
      for (const link of links)
        expect([link, (await fetch(new URL(link, url), { method: 'HEAD' })).status]).toEqual([link, 200]);
    });

    beyondCi(testInBrowser)('the console shows the other nodes', async () => {
      const browser = await launchBrowser();
      try {
        const page = await browser.newPage();
        await page.goto(below('secondary-1'));
        await page.waitForSelector(`a[href^="${below('secondary-2')}"]`);
        await page.getByRole('link', { name: 'HTTP API', exact: true }).click();
        expect(page.url()).toBe(`${below('secondary-1')}/docs`);
      } finally {
        await browser.close();
      }
    });
  });

  beyondCi(describe)("haproxy's address of the master", () => {
    testWithdrawal(() => at(MASTER_ONLY));
  });

  beyondCi(describe)('round-robin haproxy', () => {
    beforeAll(untilBalanced);
    testOrdinaryUse(() => at(ROUND_ROBIN));

    test('rlog examines each node at its own address', async () => {
      expect(JSON.parse(await rlog(at(ROUND_ROBIN), 'status', '--json'))).toMatchObject(
        IDS.map((id) => ({ url: below(id) })),
      );
      expect(await rlog(at(ROUND_ROBIN), 'verify')).toContain('The nodes hold the same entries');
    });
  });

  beyondCi(describe)('round-robin haproxy as the PUBLIC_URL of all nodes', () => {
    beforeAll(async () => {
      await Promise.all(cluster.nodes.map((node) => node.kill()));
      await startNodes(() => at(ROUND_ROBIN));
      await untilBalanced();
    });
    testOrdinaryUse(() => at(ROUND_ROBIN));
    testWithdrawal(() => at(ROUND_ROBIN));

    test('rlog verify does not claim to have compared nodes that it cannot address', async () => {
      const ran = await runRlog(['verify', '--url', at(ROUND_ROBIN)], {});
      expect(ran).toMatchObject({ code: 4, out: expect.stringContaining('load balancer: name each node in --url') });
      const direct = cluster.nodes.map(({ url }) => url).join();
      expect(await rlog(direct, 'verify')).toContain('The nodes hold the same entries');
    });

    test('rlog faults reaches a node by its own URL, as its refusal advises', async () => {
      const roles = await Promise.all(cluster.nodes.map(async (node) => (await node.health()).role));
      const { id, url } = cluster.nodes[roles.lastIndexOf('secondary')];
      await expect(rlog(at(ROUND_ROBIN), 'faults', id)).rejects.toThrow(`give the URL of ${id} in --url`);
      expect(JSON.parse(await rlog(url, 'faults', id, '--json'))).toMatchObject({ delayMs: 0 });
    });
  });

  beyondCi()("the role check leads Python's urllib to the master across a failover", async () => {
    const script = join(__dirname, '../../examples/append_urllib.py');
    const append = async (message: string) => JSON.parse(await run('python3', script, at(MASTER_ONLY), message));
    const statuses = (role: string) =>
      Promise.all(cluster.nodes.map(async (node) => (await node.get(`/readyz?role=${role}`)).status));
    const before = await append('before');
    const masters = await statuses('master');
    expect([...masters].sort()).toEqual([200, 503, 503]);
    expect(await statuses('secondary')).toEqual(masters.map((status) => (status === 200 ? 503 : 200)));
    expect(await statuses('leader')).toEqual([400, 400, 400]);

    await cluster.nodes[masters.indexOf(200)]?.kill();
    expect((await append('after')).epoch).toBeGreaterThan(before.epoch);
    const log = new RlogClient({ urls: [at(MASTER_ONLY)] });
    expect(await messagesOf(log.read({ from: before.seq }))).toEqual(['before', 'after']);
  });
});
