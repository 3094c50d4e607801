/** Concurrent bulk appends that share a request, against whole masters. No secondary answers. */
import pino from 'pino';
import { RlogClient } from '#client/client';
import { createMaster } from '#master/compose';
import { readMasterSettings } from '#master/config';
import { entryOf } from '#protocol/record';
import { MemoryLogStore } from '#storage/memory';
import { eventually } from '#tests/support/eventually';
import { serveMaster } from '#tests/support/http/master-service';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const stops: (() => Promise<void>)[] = [];
afterEach(async () => {
  for (const stop of stops.splice(0)) await stop();
});

async function start(bodyBytesMax = 2 ** 20) {
  const settings = readMasterSettings({ SECONDARIES: 's1,s2', QUORUM_APPEND: 'false', HEARTBEAT_INTERVAL_MS: '50' });
  const fail = (error: unknown): never => {
    throw error;
  };
  const logger = pino({ level: 'silent' });
  const node = createMaster({ settings, store: new MemoryLogStore(), logger, fail, restart: fail });
  node.start('http://localhost:8000');
  const service = await serveMaster(node, { defaultWriteConcern: 1, messageBytesMax: 2_000, bodyBytesMax });
  stops.push(async () => {
    node.release('deposed');
    await service.stop();
    await node.stop();
  });
  await eventually('it takes appends', () => expect(node.readiness()).toEqual({ ready: true }));
  const link = { queries: [] as string[], lines: [] as number[], open: 0, openMax: 0 };
  const viaLink: typeof fetch = async (url, init) => {
    if (init?.method !== 'POST') return fetch(url, init);
    link.queries.push(new URL(String(url)).search);
    link.lines.push(String(init.body).split('\n').length);
    link.openMax = Math.max(link.openMax, ++link.open);
    return fetch(url, init).finally(() => link.open--);
  };
  const entries = async () =>
    (await node.reader.read({ from: 1, to: node.reader.position().head, maxBytes: 2 ** 24 })).map(entryOf);
  const post = async (query: string, ...lines: readonly unknown[]) => {
    const body = lines.map((line) => JSON.stringify(line)).join('\n');
    const headers = { 'Content-Type': 'application/x-ndjson' };
    const { text } = await service.ask({ method: 'POST', path: `/messages${query}`, headers, body });
    return JSON.parse(`[${text.trim().replaceAll('\n', ',')}]`);
  };
  const messages = async () => (await entries()).map(({ message }) => message);
  return { log: new RlogClient({ urls: [service.url], fetch: viaLink }), link, entries, messages, post };
}

const line = (id: string, more: object = {}) => ({ id, message: id, ...more });
const pairs = (count: number) => Array.from({ length: count }, (_, at) => [`${at}a`, `${at}b`]);

/** Everything that a caller can see of an end. */
const shown = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error) => ({ ...error, message: error.message }));

it('each unit of a request ends exactly as it would alone', async () => {
  const calls = (log: RlogClient) => [
    () => log.appendMany([line('k', { stream: 'p', expectedVersion: 0, position: 9 })]),
    () => log.appendMany([line('a', { stream: 's', expectedVersion: 0 }), line('b', { stream: 's' })]),
    () => log.appendMany([line('c'), line('d', { stream: 's', expectedVersion: 0 })]),
    () => log.appendMany([line('a', { stream: 's' }), line('b', { stream: 's' })]),
    () => log.appendMany([line('e'), line('a')]),
    () => log.appendMany([line('f'), line('g', { strem: 's' }), line('f')]),
    () => log.appendMany([line('h'), line('i', { message: 'x'.repeat(3_000) })]),
    () => log.appendMany([]),
    () => log.appendMany([line('j')], { expectedSeq: 1 }),
    () => log.appendMany([line('j', { type: '' })], { expectedSeq: -1 }),
    () => log.append('l', { id: 'l' }).then(({ seq }) => seq),
    () => log.appendMany([line('m')], { expectedSeq: 3 }),
  ];
  const [alone, together] = await Promise.all([start(), start()]);
  const expected = [];
  for (const call of calls(alone.log)) expected.push(await shown(call()));
  expect(await Promise.all(calls(together.log).map((call) => shown(call())))).toEqual(expected);
  expect(together.link.queries).toEqual(['?atomic=lines']);
  expect((await together.entries()).map(({ id, part }) => `${id}${part ?? ''}`)).toEqual(['a1,2', 'b2,2', 'l', 'm']);
});

it('units with deadlines close together share a request, and each names its entries at its timeout', async () => {
  const { log, link } = await start();
  const calls = pairs(2).map((unit, at) => shown(log.appendMany(unit, { w: 3, timeoutMs: 100 - at })));
  expect(await Promise.all(calls)).toMatchObject([
    { name: 'TimeoutError', stored: true, problem: { first: 1, last: 2, count: 2 } },
    { name: 'TimeoutError', stored: true, problem: { first: 3, last: 4, count: 2 } },
  ]);
  expect(link.queries).toHaveLength(1);
});

it('units whose request is too large are sent in smaller ones', async () => {
  const { log, messages } = await start(1_024);
  await Promise.all(pairs(20).map((unit) => log.appendMany(unit)));
  expect(await messages()).toEqual(pairs(20).flat());
});

describe('a line with entries', () => {
  it('is not blamed for a fault of the query', async () => {
    const { post } = await start();
    const [{ errors }] = await post('?atomic=lines&expectedSeq=3', { entries: ['a'] });
    expect(errors).toMatchObject([{ path: 'expectedSeq' }]);
  });

  it('is invalid without atomic=lines', async () => {
    const { post } = await start();
    expect(await post('?atomic=false', { entries: ['a'] })).toMatchObject([{ status: 400, stored: false }]);
  });

  it('fails alone for a fault of its own members', async () => {
    const { post, messages } = await start();
    const bad = [{ entries: 'a' }, { entries: ['a'], id: 'a' }, { entries: ['a'], w: 2 }, { entries: ['a', 1] }];
    const paths = ['entries', 'id', 'w', 'line 2'].map((path) => ({ status: 400, stored: false, errors: [{ path }] }));
    expect(
      await post('?atomic=lines&w=1', ...bad, { entries: Array(1_001).fill('') }, { entries: ['a', 'b'] }),
    ).toEqual([
      ...paths.map(({ errors, ...rest }) =>
        expect.objectContaining({ ...rest, errors: errors.map(expect.objectContaining) }),
      ),
      expect.objectContaining({ status: 413, stored: false }),
      { first: 1, last: 2, count: 2, w: 1, acks: ['master'], epoch: 1, status: 201 },
    ]);
    expect(await messages()).toEqual(['a', 'b']);
  });
});
