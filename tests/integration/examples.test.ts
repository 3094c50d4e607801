/**
 * The examples of examples/, as a reader of their README would run them, on one log. The log is one of
 * `replicated-log/testing`, and this file an example of how to use it.
 */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { stripVTControlCharacters } from 'node:util';
import type { Page } from 'playwright-core';
import { RlogClient } from 'replicated-log';
import { startLog, type TestLog } from 'replicated-log/testing';
import { beyondCi } from '#tests/support/ci-sample';
import { needing } from '#tests/support/requirements';
import { launchBrowser, testInBrowser } from '../support/browser';
import { eventually } from '../support/eventually';
import { brokerUrl } from '../support/real/cluster';

const ROOT = resolve(__dirname, '../..');

let log: TestLog;
let folder: string;
const running: ChildProcess[] = [];

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'rlog-examples-'));
  log = await startLog({ secondaries: 2, amqpUrl: brokerUrl(), env: { COMMITTED_STREAM: 'true' } });
});

afterAll(async () => {
  for (const example of running) example.kill();
  await log?.dispose();
  rmSync(folder, { recursive: true, force: true });
});

function start(example: string, args: readonly string[] = [], environment: NodeJS.ProcessEnv = {}) {
  const env = { RLOG_URL: log.urls.join(','), AMQP_URL: log.amqpUrl, LOG_NAME: log.name, PORT: '0', ...environment };
  const child = spawn(process.execPath, [join(ROOT, 'examples', example), ...args], {
    env: { ...process.env, ...env },
  });
  running.push(child);
  return child;
}

/** What an example says until it ends, errors included. */
async function outputOf(example: string, args: readonly string[] = [], environment = {}): Promise<string> {
  const { stdout, stderr } = start(example, args, environment);
  return (await Promise.all([text(stdout), text(stderr)])).join('');
}

/** Starts an example that goes on for ever; resolves once it says this. */
async function untilSays(what: RegExp, example: string, ...args: string[]) {
  const child = start(example, args);
  let said = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (part: string) => {
      said += part;
    });
  const [found = ''] = await eventually(
    `${example} says ${what}`,
    () => what.exec(said) ?? Promise.reject(new Error(said)),
  );
  return { child, found, said: () => said };
}

it('a log for tests goes on without a node, waits for a slow one, and survives its master', async () => {
  await log.stopNode('secondary-1');
  const { acks } = await log.client.append('one is away', { w: 'majority' });
  expect(acks).not.toContain('secondary-1');
  await log.startNode('secondary-1');

  await log.fault('secondary-2', { delayMs: 300 });
  const askedAt = performance.now();
  const { seq } = await log.client.append('one is slow', { w: 'all' });
  expect(performance.now() - askedAt).toBeGreaterThanOrEqual(300);
  await log.fault('secondary-2', { delayMs: 0 });

  await log.stopNode('master');
  await log.startNode('master');
  expect(await log.client.append('the master is back')).toMatchObject({ seq: seq + 1 });
});

it('a log for tests that cannot start says why, before it waits for a broker', async () => {
  const starting = startLog({ secondaries: 0, amqpUrl: 'amqp://127.0.0.1:1', env: { DEFAULT_W: 'none' } });
  await expect(starting).rejects.toThrow(/^The log did not start: A setting is wrong:\s+DEFAULT_W .*"none"/);
});

it("the README's program appends to a stream and reads it, on every run", async () => {
  const [, printed = ''] = /^```js\n(.*?)^```$/ms.exec(readFileSync(join(ROOT, 'README.md'), 'utf8')) ?? [];
  const address = "'http://127.0.0.1:8000'";
  expect(printed).toContain(address);
  const program = printed.replace(address, JSON.stringify(log.urls[0]));
  const run = async () => {
    const child = spawn(process.execPath, ['--input-type=module', '--eval', program], { cwd: ROOT });
    running.push(child);
    return stripVTControlCharacters((await Promise.all([text(child.stdout), text(child.stderr)])).join(''));
  };
  expect(await run()).toBe('1 { price: 250 }\n');
  expect(await run()).toBe('1 { price: 250 }\n2 { price: 250 }\n');
});

needing('bash, curl and the script of util-linux')("the README's POST is listed by its GET", async () => {
  const commands = readFileSync(join(ROOT, 'README.md'), 'utf8').match(/(?<=^\$ )curl .*/gm);
  const [receipt, list] = commands.map((command) => {
    const line = command.replace(/localhost:800(\d)/, (_, node) => log.urls[node]);
    return JSON.parse(execFileSync('bash', ['-c', line], { encoding: 'utf8' }));
  });
  expect(receipt.acks).toHaveLength(3);
  expect(list).toContainEqual(expect.objectContaining({ id: receipt.id, message: receipt.message }));
});

it('the outbox brings each order into the log once, though its relay dies and repeats', async () => {
  const said = await outputOf('outbox/relay.mjs', [join(folder, 'shop.db')]);
  const [first, ...again] = said.match(/^entry .*"tea".*$/gm) ?? [];
  expect(again).toEqual([first]);
  const items: unknown[] = [];
  for await (const { message } of log.client.read())
    if (message.includes('"ordered"')) items.push((JSON.parse(message) as { readonly item: string }).item);
  expect(items).toEqual(['tea', 'a kettle', 'two cups']);
});

it('the accounts keep their total, and the statement has each payment', async () => {
  const said = await outputOf('accounts.mjs');
  expect(said).toMatch(/\ntotal: 600\n$/);
  expect(said.match(/^statement line/gm)).toHaveLength(said.split(' paid, ').length - 1);
});

it('an erased person returns without the old events, and a lost key store is no erasure', async () => {
  const keys = join(folder, 'keys');
  const profiles = (command: string) => outputOf('erasure/profiles.mjs', [keys, ...command.split(' ')]);
  mkdirSync(keys);
  await Promise.all([profiles('set ann@example phone 555-0100'), profiles('set ann@example phone 555-0100')]);
  await profiles('set bob city Rome');
  const bob = 'bob: {"city":"Rome"}\n';
  expect(await profiles('rebuild')).toBe(`ann@example: {"phone":"555-0100"}\n${bob}erased events: 0\n`);
  expect(await profiles('erase anne@example')).toMatch(/^anne@example has no key/);
  expect(await profiles('erase ann@example')).toBe('erased\n');
  await profiles('set ann@example city Oslo');
  expect(await profiles('rebuild')).toBe(`${bob}ann@example: {"city":"Oslo"}\nerased events: 2\n`);
  for await (const entry of log.client.read()) expect(JSON.stringify(entry)).not.toMatch(/ann@example|"555-0100/);

  renameSync(keys, join(folder, 'unmounted'));
  expect(await profiles('erase bob')).toMatch(/^ENOENT/);
  mkdirSync(keys);
  expect(await profiles('rebuild')).toMatch(/^the key store cannot provide key \S+: ENOENT\n$/);
});

it('the chat serves its page, and the log to the client in it', async () => {
  const { found: url } = await untilSays(/http:\S+/, 'chat/server.mjs');
  expect(await (await fetch(url)).text()).toContain("from './client.mjs'");
  expect((await fetch(`${url}/client.mjs`)).headers.get('Content-Type')).toBe('text/javascript');
  const page = new RlogClient({ urls: [url] });
  const { seq } = await page.append('hello');
  for await (const event of page.tail({ from: seq })) {
    expect(event).toMatchObject({ type: 'entry', entry: { seq, message: 'hello' } });
    break;
  }
});

beyondCi(testInBrowser)('two people in the chat see what each of them says, as text', async () => {
  const { found: url } = await untilSays(/http:\S+/, 'chat/server.mjs');
  const browser = await launchBrowser();
  try {
    const [ann, bob] = [await browser.newPage(), await browser.newPage()];
    await Promise.all([ann.goto(url), bob.goto(url)]);
    const say = async (page: Page, name: string, words: string) => {
      await page.fill('#name', name);
      await page.fill('#text', words);
      await page.click('button');
    };
    await say(ann, 'Ann', 'hello <b>you</b>');
    await bob.getByText('Ann: hello <b>you</b>').waitFor();
    await say(bob, 'Bob', 'hi');
    await ann.getByText('Bob: hi').waitFor();
  } finally {
    await browser.close();
  }
});

it('the counter of words continues where it was stopped', async () => {
  const file = join(folder, 'words.json');
  // More often than any word of the other examples, which share this log.
  const word = 'tick '.repeat(2_000);
  await log.client.append(word, { w: 'majority' });
  const first = await untilSays(/tick 2000/, 'words.mjs', file);
  first.child.kill('SIGKILL');
  const { seq } = await log.client.append(word, { w: 'majority' });
  const second = await untilSays(/tick \d+/, 'words.mjs', file);
  expect(second.said()).toMatch(new RegExp(`^${seq} entries: tick 4000`));
});

it('an example that cannot run says what to do', async () => {
  const { port } = new URL(log.urls[0] ?? '');
  expect(await outputOf('chat/server.mjs', [], { PORT: port })).toMatch(
    /^listen EADDRINUSE.*PORT chooses another one\.\n$/,
  );
  const words = await outputOf('words.mjs', [join(folder, 'none.json')], { LOG_NAME: 'other' });
  expect(words).toBe('There is no stream other.committed: start the log with COMMITTED_STREAM=true\n');
  expect(await outputOf('accounts.mjs', ['bank', 'nobody'])).toMatch(/^Usage: /);
});
