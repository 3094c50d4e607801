/** Follows the advice in the errors of reads, appends, updates and the Emmett store. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { buildSync } from 'esbuild';
import { RlogClient } from '#client/index';
import { getRlogEventStore, toEmmettEvent } from '#emmett/event-store';
import { Certificates, testWithCertificates } from '#tests/support/certificates';
import { advised } from '#tests/support/client/advised';
import { all, messagesOf, SUM } from '#tests/support/client/target';
import { startLoneMaster, trimmableStore } from '#tests/support/http/lone-master';
import { startSharedLog } from '#tests/support/http/shared-log';
import { TwoNodes } from '#tests/support/http/two-nodes';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops: (() => unknown)[] = [];
let url: string;
let log: RlogClient;

async function useNewLog() {
  const master = await startLoneMaster(undefined, { store: await trimmableStore(), bodyBytesMax: 2 ** 20 });
  stops.push(master.stop);
  url = master.url;
  log = new RlogClient({ urls: [url] });
}

beforeEach(useNewLog);
afterEach(async () => {
  for (const stop of stops.splice(0).reverse()) await stop();
});

const fill = (...messages) => Promise.all(messages.map((message) => log.append(message, { stream: 's', type: 'T' })));
const read = async (options, client = log) => messagesOf(await all(client.read(options)));

async function firstTailed(options, client = log) {
  const tail = client.tail(options);
  return [(await tail.next().finally(() => tail.return())).value.entry.message];
}

describe('after a trim', () => {
  beforeEach(async () => {
    await fill('1', '2', '3');
    await log.call('POST', '/log/trim', { before: 3 });
  });

  it.each([{}, { from: 1 }, { fromTime: new Date(0) }, { order: 'desc' }, { types: ['T'] }])(
    'a read of a stream with %j gets the rest in ascending order, with fromVersion as its only start',
    async (options) => {
      const failing = read({ stream: 's', ...options });
      await advised(failing, 'read the rest in ascending order, with fromVersion as the only start');
      const { firstVersion } = await failing.catch(({ problem }) => problem);
      for (const fromVersion of [firstVersion, 'oldest'])
        expect(await read({ stream: 's', types: options.types, fromVersion })).toEqual(['3']);
    },
  );

  it.each([{}, { prefix: 's' }])('a read and a tail of %j get the retained entries without the time', async (input) => {
    for (const get of [read, firstTailed]) {
      await advised(get({ ...input, fromTime: new Date(0) }), 'omit the time');
      expect(await get(input)).toEqual(['3']);
    }
  });

  it('the Emmett store reads and aggregates the rest with the options that its error gives', async () => {
    const store = getRlogEventStore(log);
    const from = BigInt(await advised(store.readStream('s'), /pass \{ from: (\d+)n \} to readStream/));
    expect(await store.readStream('s', { from })).toMatchObject({ events: [{ data: 3 }] });
    const sum = { initialState: () => 0, evolve: (state, { data }) => state + data };
    await advised(store.aggregateStream('s', sum), 'or as "read" to aggregateStream');
    expect((await store.aggregateStream('s', { ...sum, read: { from } })).state).toBe(3);
    await expect(store.readStream('s')).rejects.toMatchObject({ name: 'RefusedError', kind: 'trimmed', stored: false });
  });
});

describe('an erased entry', () => {
  const isKept = ({ headers }) => headers?.['rlog-erased'] !== 'true';

  beforeEach(async () => {
    await log.append('', { stream: 's', type: 'T', headers: { 'rlog-erased': 'true' } });
    await fill('2');
  });

  it('is skipped by its header in a JSON view', async () => {
    const entries = await all(log.json().read({ stream: 's' }));
    expect(() => entries.map(({ value }) => value)).toThrow('check the header rlog-erased first');
    expect(entries.filter(isKept).map(({ value }) => value)).toEqual([2]);
  });

  it('is skipped by its header before toEmmettEvent', async () => {
    const entries = await all(log.read({ stream: 's' }));
    expect(() => entries.map(toEmmettEvent)).toThrow(/check the header rlog-erased first$/);
    expect(entries.filter(isKept).map(toEmmettEvent)).toMatchObject([{ data: 2 }]);
  });
});

describe('an append', () => {
  const lines = Array.from({ length: 1_001 }, (_, at) => ({ stream: `s${at}`, message: '' }));

  it.each([
    [
      'split the request',
      () => Promise.all([lines.slice(0, 500), lines.slice(500)].map((part) => log.appendMany(part))),
    ],
    ['in the client, writer().appendEach', () => log.writer().appendEach(lines)],
  ])('to too many streams is stored if it follows "%s"', async (advice, follow) => {
    await advised(log.appendMany(lines), advice);
    await follow();
    expect(await read({})).toHaveLength(lines.length);
  });

  it('with some known ids is stored without those lines', async () => {
    const both = ['a', 'b'].map((id) => ({ id, message: id }));
    await log.appendMany(both.slice(0, 1));
    const failing = log.appendMany(both);
    await advised(failing, 'send the others alone');
    const known = await failing.catch(({ problem }) => problem.lines);
    await log.appendMany(both.filter((_, at) => !known.includes(at + 1)));
    expect(await read({})).toEqual(['a', 'b']);
  });

  it.each([
    ['append', (id) => log.append('new', { id })],
    ['appendMany', (id) => log.appendMany([{ id, message: 'new' }])],
  ])('by %s with the id of another message needs a new id only if it is no retry', async (_, append) => {
    await log.append('old', { id: 'taken' });
    await advised(append('taken'), 'if this repeats an earlier request, that one is stored, so do not send it again');
    await advised(append('taken'), 'only if it is a different request, give it a new id');
    await append('free');
    expect(await read({})).toEqual(['old', 'new']);
  });

  it('with an outdated expectedVersion is stored after a read of the new entries', async () => {
    await fill('1');
    await advised(log.append('2', { stream: 's', expectedVersion: 0 }), 'read the new entries, and decide again');
    const [{ version }] = await all(log.read({ stream: 's' }));
    expect(await log.append('2', { stream: 's', expectedVersion: version })).toMatchObject({ version: 2 });
  });

  it('with an outdated expectedSeq is stored after a read of the new entries', async () => {
    await fill('1');
    await advised(log.append('2', { expectedSeq: 0 }), 'read the new entries, and decide again');
    const [{ seq }] = await all(log.read());
    expect(await log.append('2', { expectedSeq: seq })).toMatchObject({ seq: 2 });
  });
});

describe('an update', () => {
  const adding = (more) => log.update({ ...SUM, streams: ['s'], decide: () => [{ message: '1' }], ...more });

  it('in a replaced log takes a snapshot without its token, an older one without its token, or none', async () => {
    const [older, newer] = [(await adding()).snapshots.s, (await adding()).snapshots.s];
    const from = async (snapshot) => (await adding({ start: { s: snapshot }, decide: () => [] })).states.s;
    await useNewLog();
    await fill('1');
    await advised(from(newer), 'otherwise do so with an older snapshot, or use none');
    expect([await from({ ...older, token: undefined }), await from(undefined)]).toEqual([1, 1]);
    await fill('1');
    await advised(from(newer), 'omit its token if this log has all entries up to its version');
    expect(await from({ ...newer, token: undefined })).toBe(2);
  });

  it('succeeds without a snapshot that is ahead of its stream', async () => {
    await fill('1');
    await advised(adding({ start: { s: { state: 9, version: 9 } } }), 'discard it');
    expect((await adding({ start: {} })).states).toEqual({ s: 2 });
  });

  const evolve = (sum, entry) => Promise.resolve(SUM.evolve(sum, entry));
  it.each([
    ['declare it as an async function', { evolve: async (sum, entry) => evolve(sum, entry) }],
    ['pass start', { evolve, start: {} }],
  ])('whose evolve returns a promise has states if it follows "%s"', async (advice, remedy) => {
    const result = await adding({ evolve });
    expect(() => result.states).toThrow(advice);
    expect((await adding({ ...remedy, streams: ['new'] })).states).toEqual({ new: 1 });
  });

  it('takes the id that an entry of decide must not have', async () => {
    await advised(adding({ decide: () => [{ id: 'once', message: '1' }] }), 'give the id to update');
    await adding({ id: 'once' });
    expect(await all(log.read())).toMatchObject([{ id: 'once' }]);
  });

  it('succeeds without an expectedVersion of its own', async () => {
    await advised(adding({ decide: () => [{ message: '1', expectedVersion: 5 }] }), 'leave it out');
    expect((await adding()).versions).toEqual({ s: 1 });
  });
});

describe('with tokens', () => {
  let shared: Awaited<ReturnType<typeof startSharedLog>>;

  beforeEach(async () => {
    shared = await startSharedLog(undefined, { READ_TOKEN: 'read-token' });
    stops.push(shared.stop);
    await shared.clientOf('api').append('1', { stream: 'orders.1' });
  });

  it('a client whose URL has a password connects with the token option', async () => {
    const withPassword = shared.url.replace('//', '//api:api-token@');
    expect(() => new RlogClient({ urls: [withPassword] })).toThrow('use the token option');
    expect(await read({}, new RlogClient({ urls: [shared.url], token: 'api-token' }))).toEqual(['1']);
  });

  it('a refused append is stored with each token that its refusal names', async () => {
    await advised(shared.clientOf('read').append('2'), 'this request needs APPEND_TOKEN or API_TOKEN');
    for (const name of ['append', 'api']) await shared.clientOf(name).append(name);
    expect(messagesOf(await shared.entries())).toEqual(['1', 'append', 'api']);
  });

  it('a grant reads by the prefixes that its refusal lists', async () => {
    const client = shared.clientOf('orders');
    const prefix = JSON.parse(await advised(read({}, client), /reads only by stream or prefix, within (\[.*\])/));
    expect(await read({ prefix }, client)).toEqual(['1']);
  });
});

describe('behind a proxy', () => {
  const withoutHeader = (name) => async (asked, init) => {
    const response = await fetch(asked, init);
    const headers = [...response.headers].filter(([each]) => !each.startsWith(name));
    return new Response(response.body, { status: response.status, headers });
  };
  const withoutRepeats = (asked, init) => {
    const target = new URL(asked);
    target.search = new URLSearchParams(Object.fromEntries(target.searchParams)).toString();
    return fetch(target, init);
  };

  it.each([
    ['a proxy must pass on Rlog-*', withoutHeader('rlog-'), read, {}],
    [
      'a proxy must pass on the query and the headers Rlog-*',
      withoutHeader('rlog-'),
      firstTailed,
      { fromTime: new Date(0) },
    ],
    ['and the headers Rlog-*', withoutHeader('rlog-filters'), firstTailed, { types: ['T'] }],
    ['a proxy must pass on repeated parameters', withoutRepeats, read, { types: ['T', 'U'] }],
  ])('the same client reads once it follows "%s"', async (advice, faulty, get, options) => {
    await fill('1');
    let proxy = faulty;
    const client = new RlogClient({ urls: [url], retryMs: 0, fetch: (asked, init) => proxy(asked, init) });
    await advised(get(options, client), advice);
    proxy = fetch;
    expect(await get(options, client)).toEqual(['1']);
  });
});

it.each([
  [false, /try another node$/],
  [true, /try another node, with linearizable: false$/],
])('a search for consumers that stalls (linearizable: %s) succeeds at another node', async (linearizable, advice) => {
  const nodes = await TwoNodes.start();
  stops.push(() => nodes.stop());
  const [master, other] = [nodes.masterService.url, nodes.secondaryService.url];
  const headers = { 'Rlog-Incomplete': 'rebuilding', 'Rlog-First': '1', 'Rlog-Commit': '9', 'Rlog-Next': '5' };
  const stalling = async (asked, init) =>
    asked.startsWith(`${master}/consumers`) ? Response.json([], { headers }) : fetch(asked, init);
  const at = (node) => new RlogClient({ urls: [node], fetch: stalling });
  // A linearizable request reaches the stalled master through any node.
  await advised(at(linearizable ? other : master).consumers({ linearizable }), advice);
  expect(await at(other).consumers({ linearizable: false })).toEqual([]);
});

describe('a client that reaches the nodes by a host name', () => {
  const byName = (address) => address.replace('127.0.0.1', 'log.test');

  /** A `fetch` for which every name resolves to this machine. */
  async function resolving(asked, { method, headers, body }) {
    const named = { ...Object.fromEntries(new Headers(headers)), host: new URL(asked).host };
    const outgoing = request(asked, { hostname: '127.0.0.1', method, headers: named, agent: false });
    const [answer] = await once(outgoing.end(body), 'response');
    return new Response(await text(answer), { status: answer.statusCode, headers: answer.headers });
  }
  const append = (address, token = undefined) =>
    new RlogClient({ urls: [byName(address)], token, retryMs: 0, fetch: resolving }).append('1');

  it.each([
    ['PUBLIC_URL', { PUBLIC_URL: 'http://log.test' }],
    ['a token', { API_TOKEN: 'api-token' }],
    ['ALLOWED_HOSTS', { ALLOWED_HOSTS: 'log.test' }],
  ])('is served by a node on loopback once that has %s', async (_, remedy) => {
    async function appendWith(env) {
      const edge = { host: '127.0.0.1', publicUrl: env.PUBLIC_URL, allowedHosts: env.ALLOWED_HOSTS?.split(',') };
      const master = await startLoneMaster({ SECONDARIES: '', ...env }, edge);
      stops.push(master.stop);
      return append(master.url, env.API_TOKEN);
    }
    await advised(
      appendWith({}),
      'to reach it by that name set PUBLIC_URL or a token, or add the name to ALLOWED_HOSTS',
    );
    expect(await appendWith(remedy)).toMatchObject({ seq: 1 });
  });

  it('appends at the master itself, and through a secondary once the master advertises that name', async () => {
    const nodes = await TwoNodes.start();
    stops.push(() => nodes.stop());
    nodes.secondary.master = url;
    await advised(append(nodes.secondaryService.url), 'ask the master itself, and set PUBLIC_URL on every node');
    expect(await append(url)).toMatchObject({ seq: 1 });
    nodes.secondary.master = byName(url);
    expect(await append(nodes.secondaryService.url)).toMatchObject({ seq: 2 });
  });
});

it('a client that speaks TLS to a plain port connects with http://', async () => {
  await advised(new RlogClient({ urls: [url.replace('http', 'https')], retryMs: 0 }).append('1'), 'try http://');
  expect(await log.append('1')).toMatchObject({ seq: 1 });
});

testWithCertificates('a program trusts a private authority by NODE_EXTRA_CA_CERTS, under a listed name', async () => {
  const certificates = new Certificates();
  stops.push(() => certificates.remove());
  const authority = certificates.authority('ours');
  const { cert, key } = certificates.issue('node', authority, 'subjectAltName=DNS:localhost');
  const server = createServer({ cert: readFileSync(cert), key: readFileSync(key) }, (_, response) =>
    response.end('"connected"'),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  stops.push(() => server.close());
  // Node reads the variable only when a process starts.
  const outfile = join(certificates.folder, 'client.cjs');
  const entryPoints = [require.resolve('#client/index')];
  buildSync({ entryPoints, bundle: true, platform: 'node', outfile });
  const outcome = async (host, NODE_EXTRA_CA_CERTS) => {
    const options = JSON.stringify({ urls: [`https://${host}:${server.address().port}`], retryMs: 0 });
    const client = `new (require(${JSON.stringify(outfile)}).RlogClient)(${options})`;
    const program = `${client}.health().catch((error) => error.message).then(console.log)`;
    const env = { ...process.env, NODE_EXTRA_CA_CERTS };
    return (await promisify(execFile)(process.execPath, ['-e', program], { env })).stdout.trim();
  };
  expect(await outcome('127.0.0.1', '')).toContain('name the file with its authority in NODE_EXTRA_CA_CERTS');
  expect(await outcome('127.0.0.1', authority.cert)).toContain('use a name that it lists');
  expect(await outcome('localhost', authority.cert)).toBe('connected');
});
