/**
 * The broker that we start, for real: one story of start, orderly restart, kill, wipe and stop, told
 * of a private node and of a container, and the ways in which the processes around a private node
 * can die. What this machine cannot run is skipped, and said. A start takes seconds, so a test makes
 * many of one.
 */

import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { connect } from 'amqplib';
import { runCommand } from '#launcher/broker/command';
import { IMAGE } from '#launcher/broker/docker';
import { OwnBroker } from '#launcher/broker/own-broker';
import { findServer, tryPrivateNode } from '#launcher/broker/private-node';
import { type ProvideOptions, provideBroker } from '#launcher/broker/provide';
import { beyondCi, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { imitateHomebrew } from '#tests/support/homebrew';
import { awaitGone, descendants, observe } from '#tests/support/real/processes';

const QUEUE = 'kept';

async function startNode(options: Partial<ProvideOptions> = {}): Promise<OwnBroker> {
  const log = () => undefined;
  const env = { ...process.env, AMQP_URL: undefined };
  const broker = await provideBroker({ name: 'provide-test', log, env, ways: ['private-node'], ...options });
  if (!(broker instanceof OwnBroker)) throw new Error('expected a broker of our own');
  return broker;
}

/** Declares a durable quorum queue, and returns what waits in it. */
async function look(url: string, publish?: string): Promise<string | false> {
  const connection = await connect(url, { timeout: 30_000 });
  try {
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue(QUEUE, { durable: true, arguments: { 'x-queue-type': 'quorum' } });
    if (publish !== undefined) {
      channel.sendToQueue(QUEUE, Buffer.from(publish), { persistent: true });
      await channel.waitForConfirms();
    }
    const message = await channel.get(QUEUE, { noAck: false });
    return message ? message.content.toString() : false;
  } finally {
    await connection.close();
  }
}

/** The server of a private node, and the process that keeps it from outliving its owner. */
function pidsOf(dataDir: string): { readonly leash: number; readonly server: number } {
  const { pid: leash } = JSON.parse(readFileSync(join(dataDir, 'lock'), 'utf8')) as { readonly pid: number };
  return { leash, server: Number(readFileSync(join(dataDir, 'rabbitmq.pid'), 'utf8')) };
}

let temporary: string;

function temporaryBrokers(): string[] {
  return readdirSync(temporary).filter((name) => name.startsWith('replicated-log-broker-'));
}

/**
 * Others may run brokers on this machine at the same time: ours make their temporary folders in one
 * of our own.
 */
beforeAll(() => {
  temporary = mkdtempSync(join(tmpdir(), 'provide-test-'));
  // os.tmpdir() does not see jest's copy of process.env.
  jest.spyOn(require('node:os'), 'tmpdir').mockReturnValue(temporary);
});

afterAll(() => {
  jest.restoreAllMocks();
  rmSync(temporary, { recursive: true });
});

const server = findServer(process.env);
const isInstalled = 'script' in server;
const story = isInstalled ? describe : describe.skip;
if (!isInstalled) console.warn('skipped: the private node, because no rabbitmq-server is installed here');

/**
 * The broker of the whole run is a child of this very process when the tests run in it, one file
 * after the other.
 */
const others = new Set(descendants(process.pid));

function startedHere(): number[] {
  return descendants(process.pid).filter((pid) => !others.has(pid));
}

/**
 * A quorum queue gives a message again that was taken and not acknowledged, once it has noticed after a
 * start that the taker is gone.
 */
async function expectKept(url: string): Promise<void> {
  await eventually('the message is there', async () => expect(await look(url)).toBe('m'));
}

/** From the first start to the last trace. */
async function live(broker: OwnBroker): Promise<void> {
  try {
    await liveThrough(broker);
  } finally {
    await broker.stop();
  }
}

async function liveThrough(broker: OwnBroker): Promise<void> {
  const { amqpUrl } = broker;
  const ours = startedHere();
  expect(broker.describe()).toMatch(/^RabbitMQ \d+\.\d+/);
  await expectManagement(broker);
  await expect(look(amqpUrl, 'm')).resolves.toBe('m');

  await broker.halt();
  await broker.start();
  await expectKept(amqpUrl);

  await broker.kill();
  await expect(connect(amqpUrl, { timeout: 1_000 })).rejects.toThrow();
  await broker.start();
  await expectKept(amqpUrl);

  await broker.kill();
  await broker.wipe();
  await broker.start();
  await expect(look(amqpUrl)).resolves.toBe(false);

  const last = startedHere();
  expect(temporaryBrokers()).toHaveLength(1);
  await broker.stop();
  await broker.stop();
  expect(await awaitGone([...new Set([...ours, ...last])], 2_000)).toEqual([]);
  expect(temporaryBrokers()).toEqual([]);
}

/** The management API is at the address that the broker says. */
async function expectManagement(broker: OwnBroker): Promise<void> {
  const { origin, username, password } = new URL(broker.management);
  const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`;
  const rabbitmq_version = /RabbitMQ ([\d.]+)/.exec(broker.describe())?.[1];
  // It may serve AMQP first.
  await eventually('the management API answers', async () => {
    const overview = await fetch(`${origin}/api/overview`, { headers: { authorization } });
    expect(await overview.json()).toMatchObject({ rabbitmq_version });
  });
}

const STORY = 'keeps a confirmed message through a restart and a kill, loses it by a wipe, and leaves nothing';

const hasDocker =
  process.env.REQUIRE_DOCKER === '1' ||
  spawnSync('docker', ['image', 'inspect', IMAGE], { timeout: 15_000 }).status === 0;

beyondCi(hasDocker ? describe : describe.skip)('a container for a test', () => {
  it(STORY, async () => {
    await live(await startNode({ ways: ['container'] }));
    const listing = ['--all', '--filter', 'label=replicated-log', '--filter', 'name=provide-test', '--quiet'];
    expect(await runCommand(['docker', 'ps', ...listing], { timeoutMs: 30_000 })).toBe('');
  });
});

coveredBy('integration/launcher', story)('a private node for a test', () => {
  it(STORY, async () => {
    await live(await startNode());
  });

  it('starts from the layout of Homebrew', async () => {
    const prefix = mkdtempSync(join(tmpdir(), 'homebrew-'));
    const { sbin, epmd } = imitateHomebrew(prefix, server);
    const found = findServer({ PATH: sbin });
    expect(found).toEqual({ script: join(sbin, 'rabbitmq-server'), epmd });
    const broker = await tryPrivateNode({ name: 'provide-test', log: () => undefined, env: process.env }, found);
    try {
      await expect(look(broker.amqpUrl, 'm')).resolves.toBe('m');
    } finally {
      await broker.stop();
    }
    rmSync(prefix, { recursive: true });
  });
});

story('interruption and failure', () => {
  beyondCi()(
    'starts after a first start that was interrupted while it created its tables, and then keeps its data',
    async () => {
      const dataDir = join(temporary, 'interrupted');
      const abort = new AbortController();
      const interrupted = expect(startNode({ dataDir, signal: abort.signal })).rejects.toThrow();
      const files = () => readdirSync(join(dataDir, 'mnesia'), { recursive: true }).join();
      await eventually('it creates its tables', () => expect(files()).toMatch(/schema\.DAT|coordination/));
      abort.abort();
      await interrupted;
      const lines = [];
      for (const published of ['m', undefined]) {
        const broker = await startNode({ dataDir, log: (line) => lines.push(line) });
        try {
          await look(broker.amqpUrl, published);
          await expectKept(broker.amqpUrl);
        } finally {
          await broker.stop();
        }
      }
      expect(lines.filter((line) => line.includes('was interrupted'))).toHaveLength(1);
    },
  );

  it('stops what it has started when aborted while the node boots', async () => {
    const abort = new AbortController();
    const providing = startNode({ signal: abort.signal });
    const interrupted = expect(providing).rejects.toMatchObject({ name: 'AbortError' });
    await eventually('a node runs', () =>
      expect(startedHere().map((pid) => observe(pid)?.commandLine)).toContainEqual(
        expect.stringContaining('provide-test@localhost'),
      ),
    );
    const started = startedHere();
    abort.abort();
    await interrupted;
    expect(await awaitGone(started, 2_000)).toEqual([]);
    expect(temporaryBrokers()).toEqual([]);
  });

  beyondCi()(
    'shares its folder with nobody, tells of each death that it has not ordered, and can start again',
    async () => {
      const dataDir = mkdtempSync(join(tmpdir(), 'provide-test-'));
      const deaths: string[] = [];
      const broker = await startNode({ dataDir, onDied: (how) => deaths.push(how) });
      try {
        await expect(startNode({ dataDir })).rejects.toMatchObject({
          code: 'start-failed',
          message: expect.stringContaining(`in use by process ${pidsOf(dataDir).leash}`),
        });
        await expect(look(broker.amqpUrl, 'm')).resolves.toBe('m');

        process.kill(pidsOf(dataDir).server, 'SIGKILL');
        await eventually('the death of the server is told', () => expect(deaths).toEqual(['exit code 137']));
        await broker.start();

        // A server whose leash was killed is stopped before the next one gets its files.
        const { leash, server: left } = pidsOf(dataDir);
        process.kill(leash, 'SIGKILL');
        await eventually('the death of the leash is told', () => expect(deaths).toEqual(['exit code 137', 'SIGKILL']));
        expect(observe(left)).toBeDefined();
        await broker.start();
        expect(observe(left)).toBeUndefined();
      } finally {
        await broker.stop();
        rmSync(dataDir, { recursive: true });
      }
    },
  );

  it('shows the end of the log of a node that does not start, and leaves nothing of it', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'provide-test-'));
    const script = join(folder, 'server');
    writeFileSync(script, '#!/bin/sh\necho no space left\nexit 7\n', { mode: 0o755 });
    if ('missing' in server) throw new Error(server.missing);
    const broken = { epmd: server.epmd, script };
    const starting = tryPrivateNode({ name: 'broken', log: () => undefined, env: process.env }, broken);
    await expect(starting).rejects.toMatchObject({
      code: 'start-failed',
      message: expect.stringMatching(/exit code 7.*console\.log\nno space left/s),
    });
    expect(temporaryBrokers()).toEqual([]);
    rmSync(folder, { recursive: true });
  });
});

coveredBy('integration/launcher', story)('the process that has asked for a broker', () => {
  let dataDir: string;
  let owner: ChildProcess | undefined;

  beforeEach(() => {
    dataDir = mkdtempSync(join(tmpdir(), 'provide-test-'));
  });

  afterEach(() => {
    owner?.kill('SIGKILL');
    rmSync(dataDir, { recursive: true, force: true });
  });

  /** A broker in a process of its own. */
  async function runOwner(): Promise<ReturnType<typeof pidsOf>> {
    const args = ['--require', require.resolve('tsx/cjs'), join(__dirname, 'owner.ts'), dataDir];
    owner = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'ignore'], env: { ...process.env, AMQP_URL: '' } });
    if (!owner.stdout) throw new Error('the owner has no stdout');
    for await (const line of createInterface({ input: owner.stdout })) if (line === 'up') return pidsOf(dataDir);
    throw new Error('the owner ended without a broker');
  }

  it('releases the folder to the next owner when killed, and leaves no broker running', async () => {
    const { server: first } = await runOwner();
    owner?.kill('SIGKILL');
    const { leash, server: second } = await runOwner();
    expect(observe(first)).toBeUndefined();

    const around = descendants(leash);
    owner?.kill('SIGKILL');
    expect(await awaitGone([leash, second, ...around], 12_000)).toEqual([]);
    expect(existsSync(join(dataDir, 'lock'))).toBe(false);
  });
});
