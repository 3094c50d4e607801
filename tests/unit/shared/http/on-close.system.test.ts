/** A client that leaves during any wait of any route leaves no slot, timer or listener behind. */
import { getEventListeners, once } from 'node:events';
import { request } from 'node:http';
import pino from 'pino';
import { ownLogId } from '#http/expected-log';
import { HttpServer } from '#http/server';
import { createMasterApp } from '#master/http/app';
import { CLIENT_LIMITS } from '#process/node-settings';
import { createSecondaryApp } from '#secondary/http/app';
import { RecordSource } from '#tests/contract/log-records';
import { FakeMaster } from '#tests/support/fakes/master';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { StreamLog } from '#tests/support/fakes/stream-log';
import { untilCollected } from '#tests/support/garbage';

const logger = pino({ level: 'silent' });
const HOUR_MS = 3_600_000;
/** One leaked slot refuses the next request, and no timeout releases what a route has forgotten. */
const LIMITS = { ...CLIENT_LIMITS, readersMax: 1, stalledMs: HOUR_MS };
const EVENTS = { headers: { Accept: 'text/event-stream' } };
const JSON_BODY = { method: 'POST', headers: { 'Content-Type': 'application/json' } };
const TIME = '1970-01-01T00:00:02Z';

const servers = [];
afterEach(() => Promise.all(servers.splice(0).map((server) => server.close({ withinMs: 0 }))));

/** Stops one chosen call among those of the wrapped methods, until the test lets it continue. */
class Gate {
  private callsLeft = 0;
  private onReached;

  wrap(object, ...names) {
    for (const name of names) {
      const original = object[name].bind(object);
      object[name] = async (...args) => {
        this.callsLeft -= 1;
        if (this.callsLeft === 0) await new Promise((resolve) => this.onReached(resolve));
        return original(...args);
      };
    }
  }

  /** Resolves with the function that continues that call. */
  stopAt(call) {
    this.callsLeft = call;
    return new Promise((resolve) => {
      this.onReached = resolve;
    });
  }
}

/** The first wait of each request is before its handler, as during a change of role. */
async function serve(createApp, gate) {
  const server = new HttpServer(logger);
  servers.push(server);
  const { stopping } = server;
  const closes: Promise<unknown>[] = [];
  const handlers: Promise<void>[] = [];
  const node = { stopping, responses: new Map(), closes, handlers, handle: createApp(stopping).callback() };
  gate.wrap(node, 'handle');
  const handle = (incoming, response) => {
    node.responses.set(`${incoming.url} ${node.responses.size}`, new WeakRef(response));
    closes.push(once(response, 'close'));
    handlers.push(node.handle(incoming, response).then(() => undefined));
  };
  const { url } = await server.listen({ callback: () => handle }, { host: '127.0.0.1', port: 0 });
  return Object.assign(node, { url });
}

async function twoNodes() {
  const gate = new Gate();
  const log = new StreamLog();
  // Each response takes several chunks.
  log.append(...['a', 'b', 'a'].map((stream) => ({ stream, message: 'x'.repeat(300_000), headers: { h: '1' } })));
  log.append({ stream: 'a', message: 'last', headers: { h: '1' } });
  const fake = Object.assign(new FakeMaster(), { reader: log.reader });
  const source = new RecordSource();
  await fake.backups.append(source.epochRecord(), ...source.entries(2));
  gate.wrap(log.reader, 'read', 'readJoined', 'readAt', 'readJoinedAt', 'lookUp', 'findId');
  gate.wrap(fake, 'confirmRead', 'awaitConcern', 'appendOne', 'trim');
  gate.wrap(fake.backups.store, 'checksumAt', 'readFrames');
  fake.onAppend = async () => ({ outcome: 'acknowledged', repeated: false, first: 4, seq: 4, w: 1, acks: [] });
  fake.onRead = () => ({ outcome: 'confirmed', head: 4 });
  fake.onTrim = async () => ({ outcome: 'done', first: 1 });
  const http = { bodyBytesMax: 1_024, limits: LIMITS, forwardsToMaster: true };
  const settings = { http, defaultWriteConcern: 1, messageBytesMax: 512, logName: 'rlog' };
  const master = await serve((stopping) => createMasterApp({ master: fake, logger, stopping, settings }), gate);
  fake.httpUrl = master.url;
  const follower = Object.assign(new FakeSecondary(), { master: master.url, log: ownLogId(fake) });
  const secondary = await serve(
    (stopping) => createSecondaryApp({ secondary: follower, logger, stopping, settings }),
    gate,
  );
  return { gate, log, master, secondary };
}

/**
 * `answered` resolves with the status once the response has ended, or an endless one has sent all that it
 * has.
 */
function send(node, path, { body, ...options }) {
  const outgoing = request(node.url + path, { ...options, agent: false }).on('error', () => undefined);
  const answered = new Promise((resolve) =>
    outgoing.on('response', (answer) => {
      const done = () => resolve(answer.statusCode);
      const isEndless = answer.headers['content-type']?.startsWith('text/event-stream');
      answer.on('data', (chunk) => isEndless && /"last"|"nodes"/.test(chunk) && done());
      answer.on('end', done).on('error', () => undefined);
    }),
  );
  outgoing.end(body);
  return { answered, leave: () => outgoing.destroy() };
}

test.each([
  ['master', '/messages', {}],
  ['master', '/messages?stream=a&linearizable=true', {}],
  ['master', '/messages?header=h:1', {}],
  ['master', '/messages?id=id-2', {}],
  ['master', '/messages?minSeq=4', {}],
  ['master', `/messages?fromTime=${TIME}`, {}],
  ['master', '/messages/1', {}],
  ['master', '/messages', EVENTS],
  ['master', `/messages?fromTime=${TIME}`, EVENTS],
  ['master', `/messages?stream=a&fromTime=${TIME}&minSeq=4`, EVENTS],
  ['master', '/messages?header=h:1', EVENTS],
  ['master', '/streams?minSeq=4', {}],
  ['master', '/streams/a?linearizable=true', {}],
  ['master', '/stream-pages?stream=a&stream=b&committed=true&minSeq=4', {}],
  ['master', '/consumers?minSeq=4', {}],
  ['master', '/backup?linearizable=true', {}],
  ['master', '/state', EVENTS],
  ['master', '/messages/1/replication?w=2', {}],
  ['master', '/messages', { ...JSON_BODY, body: '{"message":"m"}' }],
  ['master', '/log/trim', { ...JSON_BODY, body: '{"before":1}' }],
  ['secondary', '/messages?linearizable=true', {}],
  ['secondary', '/messages', { ...JSON_BODY, body: '{"message":"m"}' }],
  ['secondary', '/nodes/master/messages', EVENTS],
])('the %s keeps nothing of clients that leave %s %j', async (role, path, options) => {
  const { gate, master, secondary } = await twoNodes();
  const node = role === 'master' ? master : secondary;
  const listeners = () => [master, secondary].map(({ stopping }) => getEventListeners(stopping, 'abort').length);
  const before = listeners();
  for (let wait = 1, isAnswered = false; !isAnswered; wait += 1) {
    // Two clients leave during the same wait, because backups have two slots. The third is served.
    for (const stopsAt of [wait, wait, 0]) {
      const stopped = gate.stopAt(stopsAt);
      const { answered, leave } = send(node, path, options);
      const outcome = await Promise.race([stopped, answered]);
      leave();
      await Promise.all([...master.closes, ...secondary.closes]);
      void gate.stopAt(0);
      if (typeof outcome === 'function') outcome();
      else expect([wait, outcome]).toEqual([wait, options.body?.includes('message') ? 201 : 200]);
      isAnswered ||= typeof outcome !== 'function' && stopsAt > 0;
      await Promise.all([...master.handlers, ...secondary.handlers]);
    }
  }
  await untilCollected(new Map([...master.responses, ...secondary.responses]));
  expect(listeners()).toEqual(before);
});

test('a reader that leaves while it waits for an entry gives its slot back', async () => {
  const { log, master } = await twoNodes();
  const waits = new Gate();
  waits.wrap(log.reader, 'whenVisible');
  const stopped = waits.stopAt(1);
  const { leave } = send(master, '/messages?minSeq=5', {});
  (await stopped)();
  leave();
  await untilCollected(master.responses);
  expect(await send(master, '/messages?minSeq=4', {}).answered).toBe(200);
});
