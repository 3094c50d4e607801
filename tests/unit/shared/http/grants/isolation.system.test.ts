/**
 * Random grants and random requests, sent directly, through a forwarding node and over AMQP. The oracle
 * shares no code with the nodes.
 */
import * as fc from 'fast-check';
import pino from 'pino';
import { AppendQueue } from '#master/broker/appends/queue';
import { createMasterApp } from '#master/http/app';
import { MetricsPage } from '#node/metrics/page';
import { topologyOf } from '#protocol/topology';
import { createSecondaryApp } from '#secondary/http/app';
import { eventually } from '#tests/support/eventually';
import { QueueBroker } from '#tests/support/fakes/queue-broker';
import { FakeSecondary } from '#tests/support/fakes/secondary';
import { routerOf } from '#tests/support/http/description';
import { HttpService } from '#tests/support/http/http-service';
import { type SharedLog, startSharedLog } from '#tests/support/http/shared-log';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const STREAMS = ['a.x-north', 'a.y-south', 'ab.x-east', 'b.x-west', 'b.y-worker', undefined];
const PREFIXES = ['a', 'a.', 'a.x', 'ab', 'b.', 'b.y-', 'c'];
const SEEDS = STREAMS.map((stream, at) => ({
  stream,
  id: `id-${at}`,
  type: `type-${at}`,
  headers: { note: `note-${at}` },
  message: `text-${at}`,
  ...(stream === 'b.y-worker' && { expectedVersion: 0, position: 0 }),
}));
const TOPOLOGY = topologyOf('rlog');

const isWithin = (prefixes, stream = '') => prefixes.some((prefix) => stream.slice(0, prefix.length) === prefix);
const mayRead = ({ append, read }, stream) => isWithin([...append, ...read], stream);
const of = (values) => fc.constantFrom(...values);
const named = of(STREAMS.slice(0, -1));
const prefixes = fc.subarray(PREFIXES, { maxLength: 2 });
const grants = fc.record({ append: prefixes, read: prefixes });
const via = of(['master', 'forwarder', 'node route']);

let log: SharedLog;
let broker: QueueBroker;
let routes = [];
let ways = {};
const stops = [];

beforeAll(async () => {
  log = await startSharedLog({}, { FORWARD_TO_MASTER: 'true', WATCHED_CONSUMERS: 'b.y-worker' });
  await log.ask('api', 'POST /messages?atomic=false', SEEDS);
  const { node, settings, store } = log;
  const parts = { logger: pino({ level: 'silent' }), settings, metrics: new MetricsPage(settings) };
  parts.metrics.show({ settings, store, node });
  const master = await HttpService.start(({ stopping }) => {
    const app = createMasterApp({ ...parts, master: node, stopping });
    routes = routerOf(app).stack.filter(({ path }) => !path.startsWith('/nodes'));
    return app;
  });
  const secondary = Object.assign(new FakeSecondary(), { master: master.url, log: node.report().log });
  const forwarder = await HttpService.start(({ stopping }) => createSecondaryApp({ ...parts, secondary, stopping }));
  ways = { master: master.url, forwarder: forwarder.url, 'node route': `${forwarder.url}/nodes/master` };
  broker = new QueueBroker();
  const edges = { topology: TOPOLOGY, trace: () => undefined, fail: (error) => expect(error).toBeNull() };
  const queue = new AppendQueue({
    ...settings,
    ...edges,
    grants: settings.http.grants,
    master: node,
    seqOfId: (id) => store.seqOfId(id),
  });
  const attached = broker.connect();
  queue.attach(attached.session);
  stops.push(
    () => queue.detach(),
    attached.end,
    () => forwarder.stop(),
    () => master.stop(),
    log.stop,
  );
});
afterAll(async () => {
  for (const stop of stops) await stop();
});

const grant = (rights) => log.regrant({ team: { tokens: ['team-token'], ...rights } });

/** A response may repeat what its request has said. */
function expectNoLeak(rights, request, response) {
  const secrets = SEEDS.filter(({ stream }) => !mayRead(rights, stream)).flatMap(
    ({ stream = [], id, type, headers, message }) => [stream, id, type, headers.note, message].flat(),
  );
  expect(secrets.filter((secret) => response.includes(secret) && !request.includes(secret))).toEqual([]);
}

/** An event stream is read until a revocation ends it. */
async function responseTo(url, method, Accept, rights) {
  const response = await fetch(url, { method, headers: { Authorization: 'Bearer team-token', Accept } });
  let text = JSON.stringify([...response.headers]);
  const reading = (async () => {
    for await (const chunk of response.body ?? []) text += Buffer.from(chunk).toString();
  })();
  if (response.headers.get('Content-Type')?.includes('event-stream')) {
    const ended = reading.catch(() => undefined);
    await log.ask('api', 'GET /messages?limit=6', undefined, { url: ways['node route'], Accept });
    log.regrant({});
    grant(rights);
    await ended;
  } else await reading;
  return text;
}

test("no response shows a restricted caller another team's entry or stream name", async () => {
  const seq = fc.integer({ min: 1, max: SEEDS.length });
  const parameter = fc.oneof(
    named.map((stream) => `stream=${stream}`),
    of(PREFIXES).map((prefix) => `prefix=${prefix}`),
    of(SEEDS).chain(({ id, type, headers }) => of([`id=${id}`, `type=${type}`, `header=note:${headers.note}`])),
    seq.chain((from) => of([`from=${from}`, `from=${from}&limit=1`, `from=${from}&limit=2`])),
    of(['order=desc', 'positions=false', 'linearizable=true', 'limit=1', `from=${Number.MAX_SAFE_INTEGER}`]),
  );
  const all = routes.flatMap(({ path, methods }) =>
    methods.filter((method) => method !== 'HEAD').map((method) => `${method} ${path}`),
  );
  const route = fc.oneof(
    of(all),
    of(['GET /messages']),
    of(['GET /messages/:seq', 'GET /streams', 'GET /stream-pages']),
  );
  const Accept = of(['application/json', 'application/x-ndjson', '*/*', 'text/event-stream']);
  const request = fc.record({ via, route, seq, name: named, query: fc.array(parameter, { maxLength: 2 }), Accept });
  const shown = new Set();
  const check = async (rights, asked) => {
    const [method, path] = asked.route.replace(':seq', asked.seq).replace(':name', asked.name).split(' ');
    const url = `${ways[asked.via]}${path}?${asked.query.join('&')}`;
    const response = await responseTo(url, method, asked.Accept, rights);
    expectNoLeak(rights, url, response);
    if (/text-\d/.test(response)) shown.add(response.includes('event-stream') ? 'events' : asked.via);
  };
  const everyRoute = all.map((each) => ({ via: 'master', route: each, seq: 1, name: 'c', query: [], Accept: '*/*' }));
  const property = fc.property(
    grants,
    fc.array(request, { minLength: 30, maxLength: 30 }),
    async (rights, requests) => {
      grant(rights);
      for (const asked of requests) await check(rights, asked);
    },
  );
  await fc.assert(property, { numRuns: 50, endOnFailure: true, examples: [[{ append: [], read: ['c'] }, everyRoute]] });
  expect([...shown]).toEqual(expect.arrayContaining(['master', 'node route', 'events']));
});

async function publish({ id, stream, type, headers, message }) {
  const fields = { 'rlog-stream': stream ?? null, 'rlog-type': type ?? null, 'rlog-headers': headers };
  broker.publish(TOPOLOGY.appendsQueue, message, {
    messageId: id,
    userId: 'team',
    headers: fields,
    replyTo: 'answers',
  });
  return eventually('it is answered', () => broker.queueOf('answers').messages.shift().content.toString());
}

const FORMS = {
  single: ([[line]]) => ['', line, [[line]]],
  bulk: ([unit]) => ['', unit, [unit]],
  separate: ([unit]) => ['?atomic=false', unit, unit.map((line) => [line])],
  gathered: (units) => ['?atomic=lines', units.map((entries) => ({ entries })), units],
  amqp: ([[line]]) => [null, line, [[line]]],
};

test('exactly the units within the grant are stored, under its name, and a retry reveals nothing', async () => {
  const fresh = fc.record({ stream: of(STREAMS), headers: of([{}, { 'rlog-writer': 'other' }]), message: of(['new']) });
  const retry = fc
    .tuple(of(SEEDS), fresh, fc.boolean())
    .map(([seed, line, isSame]) => (isSame ? { ...seed, headers: {} } : { ...line, id: seed.id }));
  const unit = fc.array(fc.oneof({ arbitrary: fresh, weight: 4 }, retry), { minLength: 1, maxLength: 2 });
  const units = fc.array(unit, { minLength: 1, maxLength: 3 });
  const used = new Set();
  let ids = 0;
  const property = fc.property(
    grants,
    via,
    of(Object.keys(FORMS)),
    units,
    fc.boolean(),
    async (rights, way, form, given, isImport) => {
      grant(rights);
      const [query, body, sent] = FORMS[form](
        given.map((lines) => lines.map((line) => ({ id: `new${++ids}`, ...line }))),
      );
      const { head } = log.node.reader.position();
      const more = { url: ways[way], 'Rlog-Import': String(isImport) };
      const response =
        query === null ? await publish(body) : (await log.ask('team', `POST /messages${query}`, body, more)).text;
      expectNoLeak(rights, JSON.stringify(body), response);
      if (sent.flat().every(({ stream }) => !mayRead(rights, stream))) expect(response).not.toContain('"seq"');
      const isStorable = ({ id, stream }) => id.startsWith('new') && isWithin(rights.append, stream);
      const expected = sent.filter((lines) => lines.every(isStorable)).flat();
      const stored = (await log.ask('api', `GET /messages?from=${head + 1}`)).json();
      expect(stored).toMatchObject(expected.map((line) => ({ ...line, headers: { 'rlog-writer': 'team' } })));
      if (stored.length > 0) used.add(form).add(way);
    },
  );
  await fc.assert(property, { numRuns: 300 });
  expect(used).toEqual(new Set([...Object.keys(FORMS), ...Object.keys(ways)]));
});
