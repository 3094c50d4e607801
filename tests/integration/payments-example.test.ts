/**
 * examples/payments.mjs on a real log. The shop reaches the log and its provider through proxies, at which a
 * test kills the shop or changes a ticket at a chosen moment. The tests build on each other.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request as httpRequest, type IncomingMessage, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { startLog, type TestLog } from 'replicated-log/testing';
import { all } from '../support/client/target';
import { eventually } from '../support/eventually';
import { brokerUrl } from '../support/real/cluster';

const EXAMPLE = resolve(__dirname, '../../examples/payments.mjs');

/** A moment in a request of the shop: before its target gets it, or before the shop gets the answer. */
type Moment = `${'before' | 'after'} the ${'charge' | 'commit'}`;

interface Program {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown[]>;
  said: string;
}

let log: TestLog;
let provider: Program;
let shop: Program;
let shopEnvironment: NodeJS.ProcessEnv;
const proxies: Server[] = [];
/** The action for the next request that has `word` in its body. If it returns `cut`, the request ends there. */
let trap: { moment: Moment; word: string; action: () => Promise<unknown> } | null = null;
/** The provider charges these cards, but its answers are lost. */
const unanswered = new Set<string>();

function start(args: readonly string[], environment: NodeJS.ProcessEnv): Program {
  const child = spawn(process.execPath, [EXAMPLE, ...args], { env: { ...process.env, ...environment } });
  const program = { child, exited: once(child, 'close'), said: '' };
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (part: string) => {
      program.said += part;
    });
  return program;
}

async function isCut(moment: Moment, body: string): Promise<boolean> {
  if (moment === 'after the charge' && unanswered.has(JSON.parse(body).card)) return true;
  if (trap?.moment !== moment || !body.includes(trap.word)) return false;
  const { action } = trap;
  trap = null;
  return (await action()) === 'cut';
}

async function startProxy(target: string, step: 'charge' | 'commit'): Promise<string> {
  const server = createServer((request, response) => {
    const forward = async (): Promise<void> => {
      const { url, method, headers } = request;
      const body = await text(request);
      if (await isCut(`before the ${step}`, body)) return;
      const [answer] = (await once(httpRequest(target + url, { method, headers }).end(body), 'response')) as [
        IncomingMessage,
      ];
      if (await isCut(`after the ${step}`, body)) return void answer.destroy();
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      await pipeline(answer, response);
    };
    // A killed shop breaks its connections, which is no fault of the proxy.
    void Promise.allSettled([forward()]).then(() => response.writableEnded || response.destroy());
  });
  proxies.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

beforeAll(async () => {
  log = await startLog({ secondaries: 1, amqpUrl: brokerUrl() });
  provider = start(['provider'], { PORT: '0' });
  await eventually('the provider listens', () => expect(provider.said).toMatch(/^http:.*\n/));
  shopEnvironment = {
    RLOG_URL: await startProxy(log.urls[0] as string, 'commit'),
    PROVIDER_URL: await startProxy(provider.said.trim(), 'charge'),
    RETRY_MS: '50',
  };
  shop = start([], shopEnvironment);
});

afterAll(async () => {
  for (const program of [shop, provider]) program?.child.kill('SIGKILL');
  for (const server of proxies) server.close().closeAllConnections();
  await log?.dispose();
});

/** Resolves when the action has run. */
function at(moment: Moment, word: string, action: () => Promise<unknown>): Promise<unknown> {
  const { promise, resolve: finish } = Promise.withResolvers();
  trap = { moment, word, action: () => action().finally(() => finish(undefined)) };
  return promise;
}

async function killAndRestart(): Promise<'cut'> {
  shop.child.kill('SIGKILL');
  await shop.exited;
  shop = start([], shopEnvironment);
  return 'cut';
}

const event = (name: string, type: string, value: object) => ({
  stream: `ticket-${name}`,
  type,
  message: JSON.stringify(value),
});
const requested = (name: string, card = name) => event(name, 'requested', { card, cents: 900 });
const append = (...events: ReturnType<typeof event>[]) => log.client.appendMany(events, { w: 'majority' });
const expire = (name: string) => append(event(name, 'expired', {}));
const chargesOf = (card: string) => provider.said.split('\n').filter((line) => line === `charged 900 to ${card}`);
const typesOf = async (name: string) =>
  (await all(log.client.read({ stream: `ticket-${name}` }))).map(({ type }) => type).join(' ');

async function expectParked(count: number): Promise<void> {
  await eventually(`${count} payments are parked, and no other waits`, async () =>
    expect(await log.client.consumers()).toMatchObject([
      { name: 'payment-retries', lag: count, lagExact: true },
      { name: 'payments', lag: 0 },
    ]),
  );
}

/** Both consumers are past the payment before its events are compared, so no second outcome can follow. */
async function expectOutcome(name: string, types: string, parked = 0): Promise<void> {
  await eventually(`${name} has an outcome`, async () => expect(await typesOf(name)).toMatch(/paid|refund-due/));
  await expectParked(parked);
  expect(await typesOf(name)).toBe(types);
  await eventually(`${name} is charged once`, () => expect(chargesOf(name)).toHaveLength(1));
}

/** The moments of a payment, each with the word by which a trap finds the request. */
const MOMENTS: [Moment, (name: string) => string][] = [
  ['before the charge', (name) => name],
  ['after the charge', (name) => name],
  ['before the commit', () => '"paid"'],
  ['after the commit', () => '"paid"'],
];
const nameFor = (prefix: string, moment: Moment) => `${prefix}-${moment.replaceAll(' ', '-')}`;

it.each(MOMENTS)('a shop that is killed %s charges once', async (moment, wordFor) => {
  const name = nameFor('killed', moment);
  await Promise.all([at(moment, wordFor(name), killAndRestart), append(requested(name))]);
  await expectOutcome(name, 'requested paid');
});

it.each(MOMENTS.slice(1, 3))('a refund is due if the hold expires %s', async (moment, wordFor) => {
  const name = nameFor('expired', moment);
  await Promise.all([at(moment, wordFor(name), () => expire(name)), append(requested(name))]);
  await expectOutcome(name, 'requested expired refund-due');
});

it('a refund is due if the hold expires while the shop that has charged is dead', async () => {
  const trapped = at('after the charge', 'late', () => expire('late').then(killAndRestart));
  await Promise.all([trapped, append(requested('late'))]);
  await expectOutcome('late', 'requested expired refund-due');
});

it('the second payment for a ticket is refunded, even in one atomic append', async () => {
  await append(requested('twice'), requested('twice', 'second'));
  await expectOutcome('twice', 'requested requested paid refund-due');
  expect(chargesOf('second')).toHaveLength(1);
});

it.each(MOMENTS.slice(2))('a shop that is killed %s of a reference parks the payment once', async (moment) => {
  const name = nameFor('parked', moment);
  unanswered.add(name);
  await Promise.all([at(moment, 'payments.parked', killAndRestart), append(requested(name))]);
  await expectParked(1);
  unanswered.delete(name);
  await expectOutcome(name, 'requested paid');
});

it('a parked payment that keeps failing does not block another one for the same ticket', async () => {
  unanswered.add('declined');
  await append(requested('shared', 'declined'), requested('shared'));
  await expectOutcome('shared', 'requested requested paid', 1);
  unanswered.delete('declined');
  await expectParked(0);
  expect(await typesOf('shared')).toBe('requested requested paid refund-due');
});

it('the lag counts the parked payments, and they block neither new payments nor each other', async () => {
  unanswered.add('slow').add('slower');
  for (const request of [requested('stuck', 'broken'), requested('slow'), requested('slower'), requested('ann')])
    await append(request);
  await expectOutcome('ann', 'requested paid', 3);

  const trapped = at('before the commit', '"paid"', killAndRestart);
  unanswered.delete('slower');
  await trapped;
  await expectOutcome('slower', 'requested paid', 2);

  await expire('slow');
  unanswered.delete('slow');
  await expectOutcome('slow', 'requested expired refund-due', 1);
  expect([await typesOf('stuck'), chargesOf('broken')]).toEqual(['requested', []]);
});

it('an erased request is skipped', async () => {
  await log.client.append('', { stream: 'ticket-erased', type: 'requested', headers: { 'rlog-erased': 'true' } });
  await append(requested('bob'));
  await expectOutcome('bob', 'requested paid', 1);
  expect(await typesOf('erased')).toBe('requested');
});

it('a payment for a ticket that was erased and forgotten is refunded', async () => {
  await append(event('erased', 'forgotten', {}), requested('erased'));
  await expectOutcome('erased', 'requested forgotten requested refund-due', 1);
});

it('takes a payment whose id no HTTP header can hold', async () => {
  await append({ ...requested('euro'), id: 'zahlung-€' });
  await expectOutcome('euro', 'requested paid', 1);
});

it('a rewind repeats no charge and no outcome', async () => {
  shop.child.kill('SIGTERM');
  expect(await shop.exited).toEqual([0, null]);
  const [charged, before] = [provider.said, await all(log.client.read({ prefix: 'ticket-' }))];
  const rewind = ['consumer', 'rewind', 'payments', '--to', 'oldest', '--yes', '--url', log.urls[0] as string];
  const rlog = spawn(process.execPath, [resolve(__dirname, '../../dist/packages/cli/main.js'), ...rewind]);
  expect(await Promise.all([text(rlog.stderr), once(rlog, 'exit')])).toEqual([expect.any(String), [0, null]]);
  shop = start([], shopEnvironment);
  // The payment that always fails is parked a second time.
  await expectParked(2);
  expect([provider.said, await all(log.client.read({ prefix: 'ticket-' }))]).toEqual([charged, before]);
});

it('a parked payment whose request is trimmed stays parked, and stops no other', async () => {
  const { seq } = (await all(log.client.read({ stream: 'ticket-stuck' })))[0];
  await log.client.call('POST', '/log/trim', { before: seq + 1 });
  await eventually('the retry fails', () =>
    expect(shop.said).toMatch(new RegExp(`entry ${seq} stays parked.*trimmed`)),
  );
  await append(requested('cy'));
  await expectOutcome('cy', 'requested paid', 2);
});

it('a request that fails its schema stops the shop, and is not passed', async () => {
  const { first } = await append(event('odd', 'requested', { card: 'odd', price: 900 }));
  expect(await shop.exited).toEqual([1, null]);
  expect(shop.said).toContain(`entry ${first} fails the schema: TypeError: cents must be a number`);
  expect((await log.client.streamInfo('payments')).position).toBeLessThan(first);
});
