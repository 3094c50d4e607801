/** `npm start`: what a user sees of it, and that nothing of it is left, however it ends. */

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { eventually } from '../support/eventually';
import { ask } from '../support/http/ask';
import { brokerUrl } from '../support/real/cluster';
import { makePlace, NpmStart, type Place, removePlace } from '../support/real/npm-start';
import { awaitGone, observe } from '../support/real/processes';

/**
 * A killed launcher's nodes stop in the 10 s that every node has; its broker's supervisor has as
 * long.
 */
const LEFTOVER_MS = 30_000;

let place: Place;
const running: NpmStart[] = [];

function start(...options: string[]): NpmStart {
  const launcher = new NpmStart(place, options);
  running.push(launcher);
  return launcher;
}

function startOnSharedBroker(...options: string[]): NpmStart {
  const launcher = new NpmStart(place, options, { env: { AMQP_URL: brokerUrl() } });
  running.push(launcher);
  return launcher;
}

/** The launcher has other children before that, such as the compiler. */
async function untilBrokerBoots(launcher: NpmStart): Promise<void> {
  await launcher.says('  starting ');
  await eventually('the broker is being started', () =>
    expect(launcher.started.map((pid) => observe(pid)?.commandLine).join()).toContain('leash/leash.js'),
  );
}

function url(node: number): string {
  return `http://127.0.0.1:${place.port + node}`;
}

async function append(message: string): Promise<unknown> {
  const headers = { 'Content-Type': 'application/json' };
  const answer = await ask(url(0), { method: 'POST', path: '/messages', headers, body: JSON.stringify({ message }) });
  expect(answer.status).toBe(201);
  return answer.json();
}

/**
 * Id of the log that the master says, and the one that the data folder keeps for the next start.
 */
async function logIds(): Promise<unknown[]> {
  const { log } = (await ask(url(0), { path: '/health' })).json();
  const [kept = ''] = readFileSync(join(place.dataDir, 'log-id'), 'utf8').split('\n');
  return [log, JSON.parse(kept)];
}

async function messages(node: number, headers = {}): Promise<string[]> {
  const answer = await ask(url(node), { path: '/messages', headers });
  return (JSON.parse(answer.text) as { message: string }[]).map(({ message }) => message);
}

async function untilAllShow(texts: readonly string[], headers = {}): Promise<void> {
  for (const node of [0, 1, 2]) {
    await eventually(`node ${node} shows ${texts.join(', ')}`, async () =>
      expect(await messages(node, headers)).toEqual(texts),
    );
  }
}

beforeEach(async () => {
  place = await makePlace(7);
});

afterEach(async () => {
  const launchers = running.splice(0);
  for (const launcher of launchers) {
    const started = launcher.started;
    launcher.signal('SIGKILL');
    for (const pid of await awaitGone(started, LEFTOVER_MS)) process.kill(pid, 'SIGKILL');
  }
  await removePlace(place, launchers);
});

it('npm start brings up a log that outlives Ctrl-C, a node that was killed, and a launcher that was killed', async () => {
  // The launcher must create the folder itself.
  rmSync(place.dataDir, { recursive: true });
  const first = start();
  await first.isUp();
  for (const folder of ['.', 'broker', 'logs', 'master', 'secondary-1'])
    expect([folder, statSync(join(place.dataDir, folder)).mode & 0o777]).toEqual([folder, 0o700]);
  expect(first.output).toMatch(/ {2}master +http:\/\/127\.0\.0\.1:\d+ +ready, 0 entries, pid \d+\n/);
  expect(first.output).toMatch(/ {2}secondary-2 +http\S+ +ready, 0 entries, pid \d+\n/);
  expect(first.output).toContain(place.dataDir);
  expect(await append('one')).toMatchObject({ seq: 1, acks: ['master', 'secondary-1', 'secondary-2'] });
  await untilAllShow(['one']);
  const [log, kept] = await logIds();
  expect(kept).toBe(log);

  const second = start();
  expect(await second.ended()).toBe(69);
  expect(second.output).toContain(`is in use by process ${first.pid}`);

  await expectOrderlyStop(first);

  const third = start();
  await third.isUp();
  expect(third.output).toContain('log in as rlog / rlog\n');
  expect(third.output).toMatch(/ {2}master .* 1 entry, /);
  await append('two');
  await untilAllShow(['one', 'two']);
  expect(await logIds()).toEqual([log, log]);
  const orphans = third.started;
  third.signal('SIGKILL');
  expect(await awaitGone(orphans, LEFTOVER_MS)).toEqual([]);

  // With a token, the documented login must not open the broker, although its data has that user.
  const fourth = new NpmStart(place, [], { env: { API_TOKEN: 'a-token' } });
  running.push(fourth);
  await fourth.isUp();
  await untilAllShow(['one', 'two'], { Authorization: 'Bearer a-token' });
  const [, ui, password] = /RabbitMQ UI +(\S+) +log in as rlog \/ (\w{32})\n/.exec(fourth.output);
  const statusOf = async (login) =>
    (await ask(ui, { path: '/api/whoami', headers: { Authorization: `Basic ${btoa(login)}` } })).status;
  expect([await statusOf('rlog:rlog'), await statusOf(`rlog:${password}`)]).toEqual([401, 200]);
  await expectOrderlyStop(fourth);
});

it('with every node’s folder lost no other log is bootstrapped: the greeting says what was lost, and what can be done', async () => {
  const first = start();
  await first.isUp();
  const [log] = await logIds();
  await expectOrderlyStop(first);
  for (const node of ['master', 'secondary-1', 'secondary-2']) rmSync(join(place.dataDir, node), { recursive: true });

  const second = startOnSharedBroker();
  await second.isUp();
  expect(second.output).toContain(`the log ${log} was kept in ${place.dataDir}, and the folder of no node holds`);
  expect(await logIds()).toEqual([log, log]);
  await expectStop(second);

  const keptId = readFileSync(join(place.dataDir, 'log-id'));
  rmSync(place.dataDir, { recursive: true });
  const third = start();
  await third.isUp();
  expect(third.output).toMatch(/ {2}master .* ready, 0 entries, /);
  const [other, kept] = await logIds();
  expect(other).not.toBe(log);
  expect(kept).toBe(other);
  await expectOrderlyStop(third);

  writeFileSync(join(place.dataDir, 'log-id'), keptId);
  const fourth = startOnSharedBroker();
  expect(await fourth.ended()).toBe(78);
  expect(fourth.output).toMatch(/^\S+ \(pid \d+\) ended: exit code 78\. Its last lines, from /m);
  expect(fourth.output).toContain(`holds the log with LOG_ID ${other}, but LOG_ID is set to ${log}`);
});

it('a node that ends is told of, and is started again: after a crash by itself, after a stop when told to', async () => {
  const launcher = startOnSharedBroker('--memory');
  await launcher.isUp();
  expect(launcher.output).toContain('gone when this stops');

  process.kill(launcher.pidOf('secondary-1'), 'SIGTERM');
  await launcher.says('secondary-1 (pid');
  await launcher.says(`ended: exit code 0. The other nodes keep running. It stays down until you start it again`);
  expect(launcher.output).toContain('npx rlog start secondary-1 --data ');
  launcher.signal('SIGUSR2');
  await launcher.says('secondary-1 is ready.');
  // It is back with an empty store, which has to get a vote before another one may be lost.
  await eventually('every store has a vote', async () =>
    expect((await ask(url(0), { path: '/health' })).json()).toMatchObject({ voters: { up: 3 } }),
  );

  process.kill(launcher.pidOf('secondary-2'), 'SIGKILL');
  await launcher.says('ended: killed by SIGKILL. The other nodes keep running. Its last lines, from ');
  await launcher.says('It restarts in 10 s');
  await launcher.says('secondary-2 is ready.');
  await append('all are back');
  expect(existsSync(join(place.dataDir, 'master'))).toBe(false);
  await expectStop(launcher);
});

it('a start without --secondaries runs the members of the saved log, also after a lost folder and after removals', async () => {
  const run = async (options: string[], secondaries: number, act = async () => undefined) => {
    const launcher = startOnSharedBroker(...options);
    await launcher.isUp();
    expect(launcher.output.match(/^ {2}secondary-\d +http/gm) ?? []).toHaveLength(secondaries);
    expect(await append('everywhere')).toMatchObject({ w: secondaries + 1 });
    await act();
    await expectStop(launcher);
  };
  await run(['--secondaries', '0'], 0);
  await run([], 0);
  await run(['--secondaries', '6'], 6);
  rmSync(join(place.dataDir, 'secondary-6'), { recursive: true });
  await run(['--delay', 'secondary-5=1'], 6, async () => {
    for (const number of [3, 4, 5, 6])
      expect((await ask(url(0), { method: 'DELETE', path: `/members/secondary-${number}` })).status).toBe(204);
  });
  await run([], 2);

  const grown = startOnSharedBroker('--secondaries', '3');
  await grown.says('secondary-3 was removed from this log. To add it again: npx rlog members add secondary-3');
  await expectStop(grown);
});

it('a port in use is named, with what to do, and nothing is started', async () => {
  const other = createServer().listen(place.port + 1, '127.0.0.1');
  await once(other, 'listening');
  try {
    const launcher = start();
    expect(await launcher.ended()).toBe(69);
    expect(launcher.output).toContain(`port ${place.port + 1} on 127.0.0.1, for secondary-1: is in use`);
    expect(launcher.output).toMatch(/use other ports: npm start -- --port N/);
    expect(existsSync(join(place.dataDir, 'broker'))).toBe(false);
    expect(existsSync(join(place.dataDir, 'lock'))).toBe(false);
    expect(existsSync(join(place.dataDir, '.gitignore'))).toBe(false);
  } finally {
    other.close();
  }
});

it('a first start leaves a folder with other files alone, and names --data', async () => {
  writeFileSync(join(place.dataDir, 'customers.csv'), 'ann');
  const launcher = start();
  expect(await launcher.ended()).toBe(69);
  expect(launcher.output).toMatch(/holds other files, such as "customers.csv".*npm start -- --data DIR/s);
  expect(readdirSync(place.dataDir)).toEqual(['customers.csv']);
});

it('a data folder that is a file is named', async () => {
  rmSync(place.dataDir, { recursive: true });
  writeFileSync(place.dataDir, 'text');
  const launcher = start();
  expect(await launcher.ended()).toBe(69);
  expect(launcher.output).toContain(`The data folder ${place.dataDir} cannot be used: `);
  expect(launcher.output).not.toContain('    at ');
});

it('wrong options are told all at once', async () => {
  const launcher = start('--secondaries', 'many', '--colour');
  expect(await launcher.ended()).toBe(64);
  expect(launcher.output).toMatch(/unknown option --colour\n--secondaries must be.*\n--help/s);
});

it('Ctrl-C while it starts leaves nothing running', async () => {
  const launcher = start();
  await untilBrokerBoots(launcher);
  await expectStop(launcher);
});

it('stops in order when nobody reads what it says any more', async () => {
  const launcher = start();
  await untilBrokerBoots(launcher);
  const { started } = launcher;
  launcher.closeOutput();
  expect(await launcher.ended()).toBe(0);
  expect(await awaitGone(started, LEFTOVER_MS)).toEqual([]);
});

async function expectOrderlyStop(launcher: NpmStart): Promise<void> {
  await expectStop(launcher);
  expect(launcher.output).toMatch(
    /Stopping master, secondary-1, secondary-2, then RabbitMQ …\n {2}the nodes have stopped\n/,
  );
  expect(launcher.output).toMatch(/RabbitMQ has stopped\nStopped\. /);
}

/** As at a terminal under npm: the signal comes twice. */
async function expectStop(launcher: NpmStart): Promise<void> {
  const { started } = launcher;
  launcher.signal('SIGINT');
  launcher.signal('SIGINT');
  expect(await launcher.ended()).toBe(0);
  expect(launcher.output).not.toContain('killed, being late');
  expect(await awaitGone(started, LEFTOVER_MS)).toEqual([]);
}
