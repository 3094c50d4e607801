import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Koa from 'koa';
import pino from 'pino';
import { NodeHost } from '#node/host/host';
import type { MeasuredNode, NodeContext } from '#node/role';
import type { NodeSettings } from '#process/node-settings';
import { readSecondarySettings } from '#secondary/config';
import { nodeFileSystem } from '#storage/disk/io/file-system';
import { openLogStore } from '#storage/open';
import { damagedFault } from '#storage/storage-fault';
import { eventually } from '#tests/support/eventually';
import { untilCollected } from '#tests/support/garbage';

let dataDir: string;
let stop: () => Promise<void>;

afterEach(async () => {
  jest.restoreAllMocks();
  await stop();
  rmSync(dataDir, { recursive: true });
});

/** Hosts a role that serves its store id. The role finishes stopping when `closed` resolves. */
async function hosted({ kind = 'disk', closed = Promise.resolve() } = {}) {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-host-'));
  const settings = readSecondarySettings({ NODE_ID: 'a', HTTP_PORT: '0', DATA_DIR: dataDir, LOG_STORE: kind });
  const logger = pino({ level: 'silent' });
  const exits: string[] = [];
  const handle = {
    useLogger: () => undefined,
    fail: (error: unknown) => exits.push(`70 ${error}`),
    restart: (error: unknown) => exits.push(`74 ${error}`),
  };
  const host = new NodeHost(settings, handle, logger);
  stop = () => host.stop();
  const started: (Pick<NodeContext<NodeSettings>, 'store' | 'restart'> & { url: string; ending: AbortSignal })[] = [];
  await host.start({
    logger,
    create: ({ store, restart }, ending) => ({
      node: {
        start: (url: string) => void started.push({ store, restart, url, ending }),
        stop: () => store.close().then(() => closed),
      } as unknown as MeasuredNode,
      app: new Koa().use((ctx) => {
        ctx.body = store.storeId;
      }),
    }),
  });
  const instance = (at: number) =>
    eventually(`instance ${at} starts`, async () => started[at] ?? Promise.reject(new Error(exits.join())));
  const exit = (pattern: RegExp) =>
    eventually('it exits', async () => expect(exits).toEqual([expect.stringMatching(pattern)]));
  return { host, exits, exit, started, instance, first: await instance(0) };
}

/** Hosts roles of which the test keeps only weak references. */
async function hostedWeakly(kind: string) {
  dataDir = mkdtempSync(join(tmpdir(), 'rlog-host-'));
  const settings = readSecondarySettings({ NODE_ID: 'a', HTTP_PORT: '0', DATA_DIR: dataDir, LOG_STORE: kind });
  const root = pino({ level: 'silent' });
  const host = new NodeHost(settings, {}, root);
  stop = () => host.stop();
  const references = [];
  const create = ({ store, logger }, ending) => {
    // A role sees a disk store through a proxy, so the store's own outline stands for the store.
    references.push({ store: new WeakRef(store.opened), logger: new WeakRef(logger), ending: new WeakRef(ending) });
    return { node: { start: () => undefined, stop: () => store.close() }, app: new Koa() };
  };
  const plan = () => ({ logger: root.child({}), create });
  await host.start(plan());
  return { host, plan, references };
}

function gate() {
  let open: () => void = () => undefined;
  const closed = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { closed, open };
}

const systemError = (code: string, syscall: string) => Object.assign(new Error(code), { code, syscall });
const DAMAGE = damagedFault('bad record');

test.each(['disk', 'memory'])('a %s store is renewed once, at the same address', async (kind) => {
  const { host, first, instance, exits } = await hosted({ kind });
  await first.store.renew();
  first.restart(DAMAGE);
  first.restart(DAMAGE);
  const second = await instance(1);
  first.restart(DAMAGE);
  expect(await (await fetch(first.url)).text()).toBe(second.store.storeId);
  expect(second.store.storeId).not.toBe(first.store.storeId);
  expect([first.ending.aborted, second.ending.aborted, host.isStopping, exits]).toEqual([true, false, false, []]);
});

test('during a long repair the node is alive, not ready, and keeps its folder locked', async () => {
  const { closed, open } = gate();
  const { first, instance } = await hosted({ closed });
  first.restart(DAMAGE);
  const paths = ['/livez', '/readyz', '/health', '/messages?from=1'];
  const answers = await Promise.all(paths.map((path) => fetch(first.url + path)));
  expect(answers.map(({ status }) => status)).toEqual([200, 503, 503, 503]);
  const append = await fetch(`${first.url}/messages`, { method: 'POST', body: '{"message":"a"}' });
  expect(await append.json()).toMatchObject({ type: '/problems/not-ready', stored: false });
  await expect(openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null })).rejects.toMatchObject({
    code: 'locked',
  });
  open();
  await instance(1);
  expect((await fetch(first.url)).status).toBe(200);
});

test('a shutdown during a repair unlocks the folder, and the next start completes the repair', async () => {
  const { closed, open } = gate();
  const { host, first, started, exits } = await hosted({ closed });
  await first.store.renew();
  first.restart(DAMAGE);
  await eventually('the role ends', async () => expect(first.ending.aborted).toBe(true));
  const stopped = host.stop();
  open();
  await stopped;
  expect([started.length, exits, existsSync(join(dataDir, 'lock'))]).toEqual([1, [], false]);
  const { store, report } = await openLogStore({ kind: 'disk', dataDir, logName: 'rlog', logId: null });
  await store.close();
  expect(report.replaced?.why).toBe('renewal-asked');
});

test('corruption that keeps returning ends the process', async () => {
  const { instance, exit } = await hosted();
  for (let at = 0; at <= 5; at += 1) (await instance(at)).restart(DAMAGE);
  await exit(/^74 .*after 5 repairs/);
});

test('reopening is retried on a full disk, but not after a failed sync', async () => {
  const { first, instance, exit } = await hosted();
  const makeDirectory = jest.spyOn(nodeFileSystem, 'makeDirectory');
  makeDirectory.mockRejectedValueOnce(systemError('ENOSPC', 'mkdir'));
  first.restart(DAMAGE);
  const second = await instance(1);
  makeDirectory.mockRejectedValueOnce(systemError('ENOSPC', 'fsync'));
  second.restart(DAMAGE);
  await exit(/^74 .*could not be opened/);
});

test('a store whose write failed is not reopened', async () => {
  const { first, exit } = await hosted();
  jest.spyOn(nodeFileSystem, 'open').mockRejectedValueOnce(systemError('EIO', 'open'));
  await expect(first.store.renew()).rejects.toMatchObject({ code: 'failed' });
  first.restart(DAMAGE);
  await exit(/^74 .*EIO/);
});

test.each(['disk', 'memory'])('a closed %s store and the roles that used it are collected', async (kind) => {
  const { host, plan, references } = await hostedWeakly(kind);
  for (const reason of ['change', 'repair', 'change', 'change'] as const)
    expect(await host.reopen(plan(), reason)).toBe(true);
  const ended = references.slice(0, -1).map(({ logger, ending }, at) => [
    [`logger ${at}`, logger],
    [`signal ${at}`, ending],
  ]);
  await untilCollected(new Map([...ended.flat(), ['the first store', references[0].store]]));
});
