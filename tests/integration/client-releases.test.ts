/** The manual's main calls between this checkout and a real build of the last release, in both directions. */

import { RlogClient } from '#client/index';
import { getRlogEventStore } from '#emmett/event-store';
import { beyondCiSample } from '#tests/support/ci-sample';
import { checks } from '#tests/support/client/checks';
import { filters } from '#tests/support/client/filters';
import { all, copyTo, SUM, type Target, toolsFor } from '#tests/support/client/target';
import { onCluster, RealCluster } from '#tests/support/real/cluster';
import { buildClientBeside, buildNodesOf, LAST_RELEASE } from '#tests/support/real/release-build';
import { needing } from '#tests/support/requirements';

const it = needing('the full Git history');

const formerNodes = () => buildNodesOf(LAST_RELEASE);
const currentClient = () => RlogClient;
const formerClient = () => buildClientBeside(formerNodes());
const adding = (...streams: string[]) => ({ ...SUM, streams, decide: () => [{ stream: streams[0], message: '1' }] });

needing('the full Git history', describe).each([
  ...beyondCiSample(['this client at nodes of 0.10.0', currentClient, ['master', 'secondary-1']]),
  ['this client at a master of 0.10.0 and a new secondary', currentClient, ['master']],
  ['this client at a new master and a secondary of 0.10.0', currentClient, ['secondary-1']],
  ['the client of 0.10.0 at new nodes', formerClient, []],
])('%s', (_, classOf, formerIds: string[]) => {
  const target = {} as Target;
  const { fill, stored, running } = toolsFor(target);
  let cluster: RealCluster;

  beforeAll(async () => {
    const distOf = (id: string) => (formerIds.includes(id) ? formerNodes() : null);
    cluster = new RealCluster({ secondaries: ['secondary-1'], distOf });
    const master = await cluster.start();
    // The secondary comes first, so that both nodes serve the calls.
    const urls = [cluster.node('secondary-1').url, master.url];
    Object.assign(target, { urls, log: new (classOf())({ urls }), masterUrl: async () => master.url });
  });
  afterAll(() => cluster.end());

  describe('a check', () => checks(target));
  describe('filters', () => filters(target));

  it("names the log in a secondary's redirect", async () => {
    const { log } = await cluster.master.health();
    const answer = await cluster.node('secondary-1').post({ message: 'redirected' });
    expect(answer.headers.location).toBe(`${cluster.master.url}/in-log/${log}/messages`);
  });

  it('serves a query at a secondary, and a linearizable read there only if both nodes are new', async () => {
    const { seq } = await target.log.append('queried', { stream: 'queried', w: 'all' });
    const secondary = cluster.node('secondary-1');
    expect((await secondary.get('/messages?stream=queried')).json()).toMatchObject([{ seq }]);
    const { status } = await secondary.get('/messages?stream=queried&linearizable=true');
    expect(status).toBe(formerIds.length === 0 ? 200 : 307);
  });

  it('appends in call order, once for each id, and only if the condition holds', async () => {
    const { log } = target;
    const stream = 'appended';
    const [single, bulk] = await Promise.all([
      log.append('a', { stream, id: 'once', expectedVersion: 0 }),
      log.appendMany([...'bc'].map((message) => ({ stream, message }))),
    ]);
    expect(bulk).toMatchObject({ first: single.seq + 1, count: 2, versions: { [stream]: 3 } });
    expect(await log.append('a', { stream, id: 'once' })).toMatchObject({ seq: single.seq, repeated: true });
    const conflict = { name: 'ConflictError', version: 3, stored: false };
    await expect(log.append('x', { stream, expectedVersion: 2 })).rejects.toMatchObject(conflict);
    await expect(log.append('x', { stream, expectedSeq: 0 })).rejects.toMatchObject({ kind: 'wrong-expected-seq' });
    await log.writer().appendEach([...'de'].map((message) => ({ stream, message })));
    expect(await stored(stream)).toEqual([...'abcde']);
  });

  it('finds the entry of a receipt, and takes no other for it', async () => {
    const { log } = target;
    const receipt = await log.append('mine');
    expect(await log.get(receipt)).toMatchObject({ message: 'mine' });
    expect(await log.waitFor(receipt)).toMatchObject({ committed: true });
    expect(await log.history(receipt)).toMatchObject({ seq: receipt.seq });
    for (const call of ['get', 'waitFor'] as const)
      await expect(log[call]({ ...receipt, id: 'another' })).rejects.toMatchObject({ kind: 'other-history' });
  });

  it('updates several streams, and continues from their snapshots', async () => {
    const both = adding('sum-a', 'sum-b');
    await fill('sum-b', '5');
    const { snapshots: start } = await target.log.update(both);
    await fill('sum-b', '2');
    expect((await target.log.update({ ...both, start })).states).toEqual({ 'sum-a': 2, 'sum-b': 7 });
    const unchanged = await target.log.update({ ...adding('sum-b'), decide: () => [] });
    expect(unchanged.states).toEqual({ 'sum-b': 7 });
  });

  it('lists and tails by one prefix and by several', async () => {
    const { log } = target;
    const minSeq = await log.appendMany(['red-1', 'green-1', 'blue-1'].map((stream) => ({ stream, message: stream })));
    for (const [prefix, names] of [
      ['green-', ['green-1']],
      [
        ['red-', 'blue-'],
        ['red-1', 'blue-1'],
      ],
    ] as const) {
      const listed = await all(log.streams({ prefix, minSeq }));
      expect(listed.map(({ stream }) => stream)).toEqual(names.toReversed());
      const tailed: string[] = [];
      for await (const event of log.tail({ prefix }))
        if (event.type === 'entry' && tailed.push(event.entry.message) === names.length) break;
      expect(tailed).toEqual(names);
    }
  });

  it('lets a standby continue where a consumer has stopped, and lists it', async () => {
    const { log } = target;
    const options = { prefix: ['in-a', 'in-b'], standby: true };
    for (const stream of options.prefix) {
      await fill(stream, stream);
      const consumer = running(log.consume('copier', options, copyTo('out')));
      await consumer.caughtUp();
      await consumer.stop();
    }
    expect(await stored('out')).toEqual(options.prefix);
    const copier = (await log.consumers({ linearizable: true })).find(({ name }) => name === 'copier');
    expect(copier).toMatchObject({ input: { prefixes: options.prefix }, lag: 0 });
  });

  it("stores and reads Emmett's events", async () => {
    const store = getRlogEventStore(target.log);
    const events = [{ type: 'Added', data: { count: 1 } }];
    expect(await store.appendToStream('cart', events)).toMatchObject({ nextExpectedStreamVersion: 1n });
    expect(await store.readStream('cart')).toMatchObject({ events });
  });
});

test('in a browser, the client sends Rlog-Holds, so that a replaced log refuses its update', () =>
  onCluster({ secondaries: [] }, (original) =>
    onCluster({ secondaries: [] }, async (replacement) => {
      // Both logs have the same seqs, epochs and versions, so only the token tells them apart.
      const masters = await Promise.all([original.start(), replacement.start()]);
      for (const master of masters) await master.post({ stream: 'sum', message: '1' });
      let { url } = original.master;
      const sent: string[] = [];
      const link: typeof fetch = (to, init) => {
        if (init?.method === 'POST') sent.push(...Object.keys(init.headers ?? {}));
        return fetch(String(to).replace('http://log', url), init);
      };
      const decide = () => {
        url = replacement.master.url;
        return [{ message: '2' }];
      };
      const log = new RlogClient({ urls: ['http://log'], fetch: link });
      Object.assign(globalThis, { location: {}, origin: 'http://page' });
      try {
        await expect(log.update({ ...adding('sum'), decide })).rejects.toMatchObject({ kind: 'other-history' });
      } finally {
        for (const name of ['location', 'origin']) delete globalThis[name];
      }
      expect(sent.filter((name) => /holds|last-event/i.test(name))).toEqual(['Rlog-Holds']);
      expect(await replacement.master.messages()).toEqual(['1']);
    })(),
  )());
