/**
 * Runs "A reminder that is due later" of docs/recipes.md as a process, with only its URL replaced. The URL is
 * that of a gateway, at which a test can count the program's requests and delay its appends.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type IncomingMessage, request, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { build } from 'esbuild';
import { ConflictError, RlogClient } from '#client/index';
import { listingOf } from '#tests/integration/guide/listing';
import { eventually } from '#tests/support/eventually';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { ROOT } from '#tools/build';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const LISTING = listingOf('docs/recipes.md', 'expire.ts');
/** A timer cannot wait this long, and would fire at once. */
const MONTH_MS = 30 * 86_400_000;

class Gateway {
  requests = 0;
  /** The streams that the program has tried to append to. */
  readonly expiring = new Set<string>();
  /** Appends to this stream wait until `release`. Null delays nothing. */
  withheld: string | null = null;
  private readonly waiting: (() => void)[] = [];
  readonly server: Server;

  constructor(private readonly target: string) {
    this.server = createServer((incoming, response) => {
      this.receive(incoming, response).catch(() => response.destroy());
    }).listen(0, '127.0.0.1');
  }

  get url(): string {
    return `http://127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  release(): void {
    this.withheld = null;
    for (const pass of this.waiting.splice(0)) pass();
  }

  private async receive(incoming: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method, headers, url } = incoming;
    const body = await text(incoming);
    const [stream] = /hold-\w+/.exec(body) ?? [];
    const pass = () => {
      const outgoing = request(this.target + url, { method, headers }, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode, answer.headers)),
      );
      outgoing.end(body).on('error', () => response.destroy());
      response.once('close', () => outgoing.destroy());
    };
    this.requests += 1;
    if (stream !== undefined) this.expiring.add(stream);
    if (stream === this.withheld) this.waiting.push(pass);
    else pass();
  }
}

const folder = mkdtempSync(join(tmpdir(), 'rlog-reminder-'));
const instances: { gateway: Gateway; child: ChildProcess; closed: Promise<unknown> }[] = [];
let master: Awaited<ReturnType<typeof startLoneMaster>>;
let log: RlogClient;

beforeAll(async () => {
  writeFileSync(join(folder, 'package.json'), '{"type": "module"}');
  const outfile = join(folder, 'node_modules/replicated-log/index.js');
  await build({ entryPoints: [join(ROOT, 'packages/client/index.ts')], outfile, bundle: true, platform: 'node' });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeEach(async () => {
  master = await startLoneMaster({ SECONDARIES: '' }, { store: await trimmableStore() });
  log = new RlogClient({ urls: [master.url] });
});
afterEach(async () => {
  for (const { gateway, child, closed } of instances.splice(0)) {
    child.kill('SIGKILL');
    await closed;
    gateway.server.close().closeAllConnections();
  }
  await master.stop();
});

async function start({ withheld = null } = {}) {
  const gateway = new Gateway(master.url);
  gateway.withheld = withheld;
  await once(gateway.server, 'listening');
  expect(LISTING).toContain('http://127.0.0.1:8000');
  const file = join(folder, `expire-${instances.length}.ts`);
  writeFileSync(file, LISTING.replace('http://127.0.0.1:8000', gateway.url));
  const child = spawn(process.execPath, [file], { stdio: ['ignore', 'inherit', 'pipe'] });
  const instance = { gateway, child, closed: once(child, 'close'), errors: '' };
  child.stderr.on('data', (part) => (instance.errors += part));
  instances.push(instance);
  return instance;
}

const hold = (stream: string, dueInMs: number) =>
  log.append(new Date(Date.now() + dueInMs).toISOString(), { stream, type: 'held', expectedVersion: 0 });
const pay = (stream: string) => log.append('{}', { stream, type: 'paid', id: `pay-${stream}`, expectedVersion: 1 });
const outcomesOf = (stream: string) => Array.fromAsync(log.read({ stream, fromVersion: 2 }));
const typesOf = async (stream: string) => (await outcomesOf(stream)).map(({ type }) => type);
const expired = (stream: string) =>
  eventually(`${stream} has expired`, async () => expect(await typesOf(stream)).toEqual(['expired']));
const isAppending = ({ gateway }) =>
  eventually('the withheld append has arrived', () => expect(gateway.expiring).toContain(gateway.withheld));

test('holds expire by their due times and not by their order, without a busy loop', async () => {
  await hold('hold-later', MONTH_MS);
  await hold('hold-paid', -1);
  await pay('hold-paid');
  await hold('hold-overdue', -1);
  const { gateway } = await start();
  await expired('hold-overdue');

  const [startedAt, requestsBefore] = [Date.now(), gateway.requests];
  const { message: due } = await hold('hold-soon', 1_500);
  await expired('hold-soon');
  const [{ ts }] = await outcomesOf('hold-soon');
  expect(Date.parse(ts)).toBeGreaterThanOrEqual(Date.parse(due));
  const requestsPerSecond = (gateway.requests - requestsBefore) / ((Date.now() - startedAt) / 1_000);
  expect(requestsPerSecond).toBeLessThan(10);
  expect([await typesOf('hold-later'), await typesOf('hold-paid')]).toEqual([[], ['paid']]);
  await expect(pay('hold-soon')).rejects.toThrow(ConflictError);
});

test('a payment that overtakes the expiry is the only outcome, and can be retried', async () => {
  await hold('hold-raced', -1);
  const instance = await start({ withheld: 'hold-raced' });
  await isAppending(instance);
  await pay('hold-raced');
  instance.gateway.release();

  await hold('hold-next', -1);
  await expired('hold-next');
  await expect(pay('hold-raced')).resolves.toMatchObject({ repeated: true });
  expect(await typesOf('hold-raced')).toEqual(['paid']);
});

test('two instances that expire a hold at once store one outcome, and both continue', async () => {
  await hold('hold-both', -1);
  const both = [await start({ withheld: 'hold-both' }), await start({ withheld: 'hold-both' })];
  await Promise.all(both.map(isAppending));
  for (const { gateway } of both) gateway.release();
  await expired('hold-both');

  // The appends for the next hold never arrive, so each instance that still runs has to try it.
  for (const { gateway } of both) gateway.withheld = 'hold-next';
  await hold('hold-next', -1);
  await Promise.all(both.map(isAppending));
  expect(await typesOf('hold-both')).toEqual(['expired']);
});

test('a start after a crash expires the retained holds that are open, and no others', async () => {
  await hold('hold-trimmed', -1);
  const { seq: before } = await hold('hold-kept', -1);
  const crashing = await start({ withheld: 'hold-trimmed' });
  await isAppending(crashing);
  crashing.child.kill('SIGKILL');
  await crashing.closed;
  await log.call('POST', '/log/trim', { before });
  await hold('hold-paid', -1);
  await pay('hold-paid');
  await hold('hold-last', -1);

  const { gateway } = await start();
  await expired('hold-last');
  expect([await typesOf('hold-kept'), await typesOf('hold-trimmed')]).toEqual([['expired'], []]);
  expect(gateway.expiring).toEqual(new Set(['hold-kept', 'hold-last']));
});

test('a hold without a due time is named, and neither expires nor stops the others', async () => {
  await log.append('soon', { stream: 'hold-bad', type: 'held' });
  await hold('hold-due', 0);
  const instance = await start();
  await eventually('the other hold expires', async () => expect(await typesOf('hold-due')).toEqual(['expired']));
  expect([await typesOf('hold-bad'), instance.errors]).toEqual([[], 'hold-bad has no due time, and stays open\n']);
});
