/** Every kind of call leaves a bad node: with a list of URLs or a balancer, with and without a deadline. */

import { setTimeout as pause } from 'node:timers/promises';
import { RlogClient } from '#client/client';
import { RefusedError, TimeoutError, UnreachableError } from '#client/errors';
import { freePortRow } from '#testing/free-port-row';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { brokerUrl, onShared, RealCluster, type RealNode } from '#tests/support/real/cluster';
import { missingTools, startHttpBalancer, startLink, startTcpBalancer } from '#tests/support/real/reverse-proxies';
import { SmallDisk, whyNoSmallDisk } from '#tests/support/real/small-disk';

const NODES = ['master', 'secondary-1', 'secondary-2'];
const LONG = { withinMs: 90_000 };
const MAJORITY = { w: 'majority' } as const;
const AT_ANY_NODE = { linearizable: false } as const;
const WAYS = ['list', 'tcp', 'roundrobin', 'fetch', 'leastconn'] as const;

const missing = missingTools.includes('haproxy') ? 'there is no haproxy' : whyNoSmallDisk();
if (missing !== null) process.stderr.write(`tests of bad nodes are skipped: ${missing}\n`);

interface Terms {
  readonly call: { readonly timeoutMs?: number };
  /** Has one entry before the fault, and a second one after it. */
  readonly stream: string;
  readonly name: string;
  /** Of its last entry. */
  seq(): number;
}

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

/** A call with a deadline ends with its timeout, or with the transient failure that left no time to retry. */
const isOutOfTime = (error: unknown) =>
  error instanceof TimeoutError ||
  (error instanceof UnreachableError && error.name === 'UnreachableError') ||
  (error instanceof RefusedError && [502, 503].includes(error.status));

/** Each resolves with the version of the stream that it has seen; one that sees none, with 2. */
const CALLS: Record<string, (log: RlogClient, terms: Terms) => Promise<number | undefined>> = {
  read: async (log, { call, stream }) => (await all(log.read({ stream, ...AT_ANY_NODE, ...call }))).length,
  'read with a signal': async (log, { call, stream }) =>
    (
      await all(
        log.read({ stream, ...AT_ANY_NODE, signal: call.timeoutMs ? AbortSignal.timeout(call.timeoutMs) : undefined }),
      )
    ).length,
  'gathered reads': async (log, { call, stream }) =>
    (await Promise.all([1, 2].map(() => all(log.read({ stream, ...AT_ANY_NODE, ...call })))))[1]?.length,
  'filtered read': async (log, { call, stream }) =>
    (await all(log.read({ prefix: stream, ...AT_ANY_NODE, ...call }))).length,
  'linearizable read': async (log, { call, stream }) =>
    (await all(log.read({ stream, linearizable: true, ...call }))).length,
  'session read': async (log, { call, stream, seq }) =>
    (await all(log.session().read({ stream, minSeq: seq(), timeoutMs: 30_000, ...call }))).length,
  get: async (log, { call, seq }) => (await log.get(seq(), { ...AT_ANY_NODE, ...call }))?.version,
  'linearizable get': async (log, { call, seq }) => (await log.get(seq(), call))?.version,
  streamInfo: async (log, { call, stream }) => (await log.streamInfo(stream, { ...AT_ANY_NODE, ...call })).version,
  streams: async (log, { call, stream }) =>
    (await all(log.streams({ prefix: stream, ...AT_ANY_NODE, ...call })))[0]?.version,
  consumers: (log, { call, seq }) => log.consumers({ minSeq: seq(), ...call }).then(() => 2),
  health: (log, { call }) => log.health(call).then(() => 2),
  members: (log, { call }) => log.members(call).then(() => 2),
  history: (log, { call, seq }) => log.history(seq(), call).then(() => 2),
  waitFor: (log, { call, seq }) => log.waitFor(seq(), call).then(() => 2),
  append: (log, { call }) => log.append('m', { ...MAJORITY, ...call }).then(() => 2),
  appendMany: (log, { call }) => log.appendMany(['a', 'b'], { ...MAJORITY, ...call }).then(() => 2),
  update: (log, { call, name }) =>
    log
      .update({
        streams: [name],
        initial: () => 0,
        evolve: (count) => count + 1,
        decide: () => [{ stream: name, message: 'm' }],
        ...call,
      })
      .then(() => 2),
};

/** Each reports the versions that it gets, until the signal aborts. */
const FOLLOWERS: Record<
  string,
  (log: RlogClient, terms: Terms, signal: AbortSignal, seen: Set<unknown>) => Promise<void>
> = {
  async tail(log, { stream }, signal, seen) {
    for await (const event of log.tail({ stream, signal })) if (event.type === 'entry') seen.add(event.entry.version);
  },
  subscribe: (log, { stream }, signal, seen) =>
    log.subscribe({ stream, signal }, (entries) => void seen.add(entries.at(-1)?.version)).done,
  consume: (log, { stream, name }, signal, seen) =>
    log.consume(name, { stream, signal }, (entries) => void seen.add(entries.at(-1)?.version)).done,
};

(missing === null ? describe : describe.skip)('three promotable nodes that forward to their master', () => {
  const links = new Map<string, ReturnType<typeof startLink>>();
  const disks = new Map<string, SmallDisk>();
  let cluster: RealCluster;

  beforeAll(async () => {
    cluster = new RealCluster({
      env: { PROMOTABLE: 'true', FORWARD_TO_MASTER: 'true', DISK_FREE_MIN: '4MiB', FAULT_INJECTION: 'true' },
    });
    const port = await freePortRow(NODES.length);
    for (const [at, id] of NODES.entries()) {
      links.set(id, startLink(cluster.dataDirOf('links'), port + at, brokerUrl()));
      disks.set(id, SmallDisk.mount(`${cluster.dataDirOf(id)}-small`, 32 * 2 ** 20));
    }
    const envOf = (id: string) => ({ AMQP_URL: links.get(id)?.url, DATA_DIR: disks.get(id)?.dataDir });
    await Promise.all(
      NODES.map((id) => (id === 'master' ? cluster.startMaster(envOf(id)) : cluster.startSecondary(id, envOf(id)))),
    );
  });

  afterAll(async () => {
    await cluster.end();
    for (const link of links.values()) link.child.kill('SIGKILL');
    SmallDisk.unmountAll();
  });

  /** Each returns what ends the fault. */
  const FAULTS: Record<string, (node: RealNode) => () => unknown> = {
    slow(node) {
      const slowed = node.setFaults({ delayMs: 3_000 });
      return () => slowed.then(() => node.setFaults({ delayMs: 0 }));
    },
    frozen({ process }) {
      process.signal('SIGSTOP');
      return () => process.signal('SIGCONT');
    },
    full({ id }) {
      disks.get(id)?.leave(2 ** 20);
      return () => disks.get(id)?.makeSpace();
    },
    'cut-off'({ id }) {
      links.get(id)?.child.kill('SIGSTOP');
      return () => links.get(id)?.child.kill('SIGCONT');
    },
  };

  /** The nodes, with one of this role first, and a client for each way to them, with its own connections. */
  async function behindBalancer(role: string) {
    const nodes = await eventually(
      'all nodes are well',
      async () => {
        const healths = await Promise.all(cluster.nodes.map((node) => node.health()));
        expect(healths.map(({ status }) => status)).toEqual(['ok', 'ok', 'ok']);
        const at = healths.findIndex((health) => health.role === role);
        return [...cluster.nodes.slice(at), ...cluster.nodes.slice(0, at)];
      },
      LONG,
    );
    const [urls, port] = [nodes.map(({ url }) => url), await freePortRow(3)];
    const [tcp, roundrobin, leastconn] = [0, 1, 2].map((offset) =>
      Array.from({ length: 40 }, (_, at) => `http://127.0.0.${at + 2}:${port + offset}`),
    );
    const folder = cluster.dataDirOf('balancer');
    const stops = [
      startTcpBalancer(folder, tcp, urls),
      startHttpBalancer(folder, roundrobin, urls, 'roundrobin'),
      startHttpBalancer(folder, leastconn, urls, 'leastconn'),
    ];
    const connect = (way: (typeof WAYS)[number], options = {}) =>
      new RlogClient({
        urls: way === 'list' ? urls : { tcp, roundrobin, leastconn, fetch: tcp }[way].splice(0, 1),
        ...(way === 'fetch' && { fetch }),
        ...options,
      });
    return { bad: nodes[0] as RealNode, urls, connect, stop: () => Promise.all(stops.map((stop) => stop())) };
  }

  // All ways at once would overload a small machine. In turn, each call meets each within three faults.
  let turn = 0;
  const twoWays = () => [turn++, turn++].map((at) => WAYS[at % WAYS.length]);

  test.each([
    ['frozen', 'master'],
    ['full', 'secondary'],
    ['cut-off', 'secondary'],
    ...beyondCiSample(['frozen', 'secondary'], ['full', 'master'], ['cut-off', 'master'], ['slow', 'secondary']),
  ])(
    'every call succeeds despite a %s %s',
    onShared(
      () => cluster,
      async (fault: string, role: string) => {
        const { bad, urls, connect, stop } = await behindBalancer(role);
        const [stream, writer, ended] = [
          `${fault}-${role}`,
          new RlogClient({ urls: urls.slice(1) }),
          new AbortController(),
        ];
        let last = await writer.append('before', { stream, w: 'all' });
        const cellsOf = <Run>(kinds: Record<string, Run>, calls: readonly Terms['call'][]) =>
          Object.entries(kinds).flatMap(([kind, run]) =>
            calls.flatMap((call) =>
              twoWays().map((way) => {
                const name = `${kind} ${way} ${call.timeoutMs ?? 'patient'} ${stream}`.replaceAll(' ', '-');
                const log = connect(way);
                return { run, log, seen: new Set<unknown>(), terms: { call, stream, name, seq: () => last.seq } };
              }),
            ),
          );
        const [callers, followers] = [cellsOf(CALLS, [{}, { timeoutMs: 1_000 }]), cellsOf(FOLLOWERS, [{}])];
        const failures: string[] = [];
        const failing =
          ({ name }: Terms) =>
          (error: unknown) =>
            void failures.push(`${name}: ${String(error)}`);
        const lacking = (cells: typeof callers | typeof followers, version: number) =>
          cells.filter(({ seen }) => !seen.has(version)).map(({ terms }) => terms.name);
        const running = followers.map(({ run, log, terms, seen }) =>
          run(log, terms, ended.signal, seen).catch(failing(terms)),
        );
        let heal = (): unknown => undefined;
        try {
          await eventually('the followers run', async () => expect(lacking(followers, 1)).toEqual([]), LONG);
          await Promise.all(callers.map(({ log }) => log.health()));
          heal = FAULTS[fault]?.(bad) ?? heal;
          for (const { run, log, terms, seen } of callers) {
            const repeat = async () => {
              // The pause is shorter than the life of an idle connection.
              for (; !seen.has(2) && !ended.signal.aborted; await pause(500)) {
                const isAfter = last.version === 2;
                const version = await run(log, terms).catch((error: unknown) =>
                  terms.call.timeoutMs && isOutOfTime(error) ? 0 : failing(terms)(error),
                );
                if (isAfter) seen.add(version);
              }
            };
            running.push(repeat());
          }
          if (fault === 'full')
            await eventually('it is full', async () => expect(await bad.health()).toHaveProperty('storage'));
          last = await writer.append('after', { stream, ...MAJORITY });
          await eventually(
            'all calls see the entry',
            async () => expect([...lacking(callers, 2), ...lacking(followers, 2)]).toEqual([]),
            LONG,
          );
          expect(failures).toEqual([]);
        } finally {
          ended.abort();
          await heal();
          await Promise.all(running);
          await stop();
        }
      },
    ),
  );

  coveredBy('unit/packages/client/transport/outages')(
    'a subscription is disconnected at a secondary with a full disk, but not at one that receives its entries late',
    onShared(
      () => cluster,
      async () => {
        const { bad, urls, stop } = await behindBalancer('secondary');
        await stop();
        const [writer, reader] = [new RlogClient({ urls }), new RlogClient({ urls: [bad.url] })];
        const subscriptions = [{}, { prefix: 'quiet' }, { stream: 'quiet' }].map((input) =>
          reader.subscribe(input, () => undefined),
        );
        const states = () => subscriptions.map(({ status }) => status.state);
        const allAre = (state) =>
          eventually(`all are ${state}`, () => expect(states()).toEqual([state, state, state]), LONG);
        let heal = (): unknown => bad.setFaults({ delayMs: 0 });
        try {
          await allAre('idle');
          await bad.setFaults({ delayMs: 4_000 });
          const seen = [];
          while (seen.length < 100) {
            await writer.append('m', MAJORITY);
            const { headers } = await fetch(`${bad.url}/livez`);
            if (headers.get('Rlog-Stale') === 'lagging') seen.push(states());
            await pause(100);
          }
          expect(seen.flat()).not.toContain('disconnected');
          await heal();

          heal = FAULTS.full(bad);
          await eventually('it is full', async () => expect(await bad.health()).toHaveProperty('storage'));
          await writer.append('m', MAJORITY);
          await allAre('disconnected');
          expect(subscriptions[0].status.error).toMatchObject({ message: `${bad.url} receives no entries: lagging` });
          await heal();
          heal = () => undefined;
          await allAre('idle');
        } finally {
          await heal();
          await Promise.all(subscriptions.map((each) => each.stop()));
        }
      },
    ),
  );

  coveredBy('unit/packages/client/transport/hedge')(
    'an append that waits for a slow member is hedged, and its receipt is that of a new entry',
    onShared(
      () => cluster,
      async () => {
        const { bad, connect, stop } = await behindBalancer('secondary');
        const clients = (['list', 'roundrobin', 'leastconn'] as const).map((way) => {
          const spy = jest.fn(fetch);
          return { log: connect(way, { fetch: spy }), posts: () => spy.mock.calls.filter(([, init]) => init?.body) };
        });
        await Promise.all(clients.map(({ log }) => log.streamInfo('s', AT_ANY_NODE)));
        await bad.setFaults({ delayMs: 6_000 });
        const receipts = await Promise.all(clients.map(({ log }) => log.append('m', { w: 'all' }))).finally(() =>
          Promise.all([bad.setFaults({ delayMs: 0 }), stop()]),
        );
        expect(receipts).toMatchObject(clients.map(() => ({ repeated: false, w: 3 })));
        for (const { posts } of clients) expect(posts().length).toBeGreaterThan(1);
      },
    ),
  );

  test(
    'an append succeeds through a gateway that holds each one back, while other calls are quick',
    onShared(
      () => cluster,
      async () => {
        const holding: typeof fetch = async (url, request) => {
          if (request?.method === 'POST') await pause(3_500, null, { signal: request.signal });
          return fetch(url, request);
        };
        const log = new RlogClient({ urls: [cluster.master.url], fetch: holding });
        const tail = log.tail({ stream: 'held' });
        const [{ seq }, { value }] = await Promise.all([log.append('m', { stream: 'held' }), tail.next()]).finally(() =>
          tail.return(),
        );
        expect(value).toMatchObject({ entry: { seq } });
      },
    ),
  );

  test(
    'a transfer to a member that has just been killed is refused, and the master stays',
    onShared(
      () => cluster,
      async () => {
        const { bad: master, urls, stop } = await behindBalancer('master');
        await stop();
        const [log, { epoch }] = [new RlogClient({ urls }), await master.health()];
        const killed = cluster.nodes.find((node) => node !== master) as RealNode;
        await killed.kill();
        await expect(log.transfer(killed.id)).rejects.toMatchObject({ status: 409 });
        expect(await log.append('m', MAJORITY)).toMatchObject({ epoch });
      },
    ),
  );
});
