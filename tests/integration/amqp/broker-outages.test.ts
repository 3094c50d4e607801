/**
 * What only a broker of one's own can be put through: not there yet, killed, out of memory, its
 * objects removed from inside.
 */

import { AmqpConnection } from '#amqp/connection';
import { AmqpError } from '#amqp/error';
import { freePorts } from '#launcher/broker/ports';
import type { WireMessage } from '#protocol/wire/messages';
import { eventually } from '#tests/support/eventually';
import { ManagementApi } from '#tests/support/real/management-api';
import { TEST_QUEUE_TYPE } from '#tests/support/real/process';
import { ackOf, announcement, batch, Cast } from './amqp-support';
import { PrivateNode } from './private-node';
import { testWithPrivateNode } from './with-private-node';

let node: PrivateNode;
let cast: Cast;

beforeAll(async () => {
  const launched = await PrivateNode.launch();
  if (launched === null) throw new Error('these tests need rabbitmq-server on Linux');
  node = launched;
});
beforeEach(() => {
  cast = new Cast([node.url]);
});
afterEach(() => cast.close());
afterAll(() => node?.stop());

async function pair() {
  const master = cast.master();
  await master.seen.next('up');
  const secondary = cast.secondary();
  await secondary.seen.next('up');
  secondary.broker.consumeEntries();
  return { master, secondary };
}

testWithPrivateNode(
  'a memory alarm blocks publishes and says so; consuming goes on, and what waited is confirmed afterwards',
  async () => {
    const { master, secondary } = await pair();
    await master.broker.publishEntries(batch(1));
    await secondary.seen.next('delivery');
    await node.ctl('set_vm_memory_high_watermark', '0.00001');
    let confirmed = false;
    const waiting = master.broker.publishEntries(batch(2)).then(() => {
      confirmed = true;
    });
    expect(await master.seen.next('blockedChanged')).toEqual(expect.stringContaining('memory'));
    expect(master.broker.status()).toMatchObject({ up: true, blocked: true });
    expect(master.broker.sendTo(cast.topology.controlQueue('s1'), ackOf(1))).toBe(false);
    // Requests go over the other connection, so they are answered.
    await master.broker.ensureMember('s2');
    expect(confirmed).toBe(false);
    await node.ctl('set_vm_memory_high_watermark', '0.4');
    expect(await master.seen.next('blockedChanged')).toBeNull();
    await waiting;
    await secondary.seen.next('delivery');
    expect(master.seen.count('down')).toBe(0);
    expect(master.broker.status().blocked).toBe(false);
  },
);

testWithPrivateNode('blocked, it closes within its bound, and a batch that waits is refused', async () => {
  const { master } = await pair();
  await node.ctl('set_vm_memory_high_watermark', '0.00001');
  const refused = master.broker.publishEntries(batch(1)).catch((error: unknown) => error);
  await master.seen.next('blockedChanged');
  // The alarm stays on, so a close that waited for the broker would never return.
  await master.broker.close();
  expect(await refused).toBeInstanceOf(AmqpError);
  await node.ctl('set_vm_memory_high_watermark', '0.4');
});

testWithPrivateNode(
  'an exclusive queue that is removed under its consumer is declared and consumed again',
  async () => {
    const { master, secondary } = await pair();
    const { repliesQueue, controlQueue } = cast.topology;
    await node.ctl('eval', removal(repliesQueue));
    await master.seen.next('down');
    await master.seen.next('up');
    await node.ctl('eval', removal(controlQueue('s1')));
    await secondary.seen.next('down');
    await secondary.seen.next('up');
    secondary.broker.sendTo(null, ackOf(4));
    expect((await master.seen.next<[WireMessage]>('message'))[0]).toEqual(ackOf(4));
  },
);

testWithPrivateNode(
  'a consumer that the broker threw out for holding a delivery too long consumes again by itself',
  async () => {
    await node.ctl('eval', 'application:set_env(rabbit, channel_tick_interval, 200).');
    await node.ctl('eval', 'application:set_env(rabbit, consumer_timeout, 500).');
    const { master, secondary } = await pair();
    await master.broker.publishEntries(batch(1));
    await secondary.seen.next('delivery');
    await secondary.seen.next('entries.consumer-restarted');
    await node.ctl('eval', 'application:set_env(rabbit, consumer_timeout, 1800000).');
    await secondary.seen.next('delivery');
    expect(secondary.seen.count('entriesMissing')).toBe(0);
    expect(secondary.seen.count('down')).toBe(0);
  },
);

testWithPrivateNode('rabbitmqctl close_all_connections: everybody is back, one warning each', async () => {
  const { master, secondary } = await pair();
  await node.ctl('close_all_connections', 'maintenance');
  await Promise.all([master.seen.next('down'), secondary.seen.next('down')]);
  await Promise.all([master.seen.next('up'), secondary.seen.next('up')]);
  await master.broker.publishEntries(batch(1));
  await secondary.seen.next('delivery');
  const warnings = master.seen.all.filter(({ name, values }) => /session/.test(name) && values[0] === 'warn');
  expect(warnings).toHaveLength(1);
});

it.each([TEST_QUEUE_TYPE])(
  'a broker that is killed right after it declared a %s queue: whatever it left of it, batches arrive again',
  async (type) => {
    cast.queueType = type;
    const { master, secondary } = await pair();
    await node.server.kill();
    await Promise.all([master.seen.next('down'), secondary.seen.next('down')]);
    await node.server.start();
    await Promise.all([master.seen.next('up'), secondary.seen.next('up')]);
    await eventually('a batch is taken', () => master.broker.publishEntries(batch(1)));
    secondary.broker.consumeEntries();
    await secondary.seen.next('delivery');
  },
);

it.each([TEST_QUEUE_TYPE])(
  'a restarted broker keeps its %s queue, is warned of once, and is found by a new node past a dead address',
  async (type) => {
    cast.queueType = type;
    const { master, secondary } = await pair();
    await master.broker.publishEntries(batch(1));
    await secondary.broker.stopEntries();
    await node.server.halt();
    await Promise.all([master.seen.next('down'), secondary.seen.next('down')]);
    await master.seen.next('broker.unreachable');
    expect(master.broker.status()).toMatchObject({ connected: false, up: false });
    const late = new Cast(['amqp://guest:guest@127.0.0.1:1', node.url]);
    try {
      const lateMaster = late.master();
      await lateMaster.seen.next('broker.unreachable');
      await node.server.start();
      await lateMaster.seen.next('up');
      await lateMaster.broker.publishEntries(batch(1));
    } finally {
      await late.close();
    }
    expect(await master.seen.next('up')).toEqual({ freshBroker: false });
    await secondary.seen.next('up');
    secondary.broker.consumeEntries();
    await secondary.seen.next('delivery');
    const unreachable = master.seen.all.filter(({ name }) => name === 'broker.unreachable');
    expect(unreachable.map(({ values }) => values[0]).filter((level) => level === 'warn').length).toBeLessThanOrEqual(
      2,
    );
    expect(unreachable.length).toBeGreaterThan(2);
  },
);

/** Removes a queue as a failing node would, owner or not. */
function removal(queue: string): string {
  return `{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"${queue}">>)), rabbit_amqqueue:delete(Q, false, false, <<"test">>).`;
}

/** What a broker is that was cut off from the others: the same objects, and other nodes or none. */
async function cutOffBroker(vhost: string): Promise<string> {
  const { pathname } = new URL(node.url);
  await new ManagementApi(node.management).addVhost(vhost, {});
  return `${node.url.slice(0, node.url.length - pathname.length)}/${vhost}`;
}

testWithPrivateNode(
  'a broker through which no other node is heard is left for the next one, by a master only when it has no work',
  async () => {
    const cutOff = await cutOffBroker('cut-off');
    const master = cast.master();
    await master.seen.next('up');
    cast.urls = [cutOff, node.url];
    cast.silence = { delayMsMin: 500, delayMsMax: 500 };
    let worksAlone = true;
    const alone = cast.master({ node: 'm2', worksAlone: () => worksAlone });
    const secondary = cast.secondary();
    await secondary.seen.next('up');
    expect(await secondary.seen.next('down')).toMatchObject({ message: expect.stringContaining('no other node') });
    const heartbeats = setInterval(() => master.broker.sendControl(announcement(1)), 20);
    await secondary.seen.next('control').finally(() => clearInterval(heartbeats));
    expect(alone.seen.count('down')).toBe(0);
    worksAlone = false;
    await alone.seen.next('down');
    await alone.seen.next('locked');
  },
);

/** Resolves once the node has begun so many probes of its brokers; each follows the end of the one before. */
function probesOf(name: string): (count: number) => Promise<void> {
  const open = jest.spyOn(AmqpConnection, 'open');
  const begun = () => open.mock.calls.filter(([options]) => options.name === `${name} probe`).length;
  return (count) =>
    eventually(`${name} probes`, () => expect(begun()).toBeGreaterThanOrEqual(count), { withinMs: 30_000 }).finally(
      () => open.mockRestore(),
    );
}

testWithPrivateNode('absent nodes and dead addresses are no reason to leave a broker', async () => {
  const [unused] = await freePorts([undefined]);
  cast.urls = [node.url, `amqp://127.0.0.1:${unused}`];
  cast.silence = { delayMsMin: 200, delayMsMax: 200 };
  const probed = probesOf('alone');
  const master = cast.master({ node: 'alone', worksAlone: () => false });
  await probed(5);
  expect([master.seen.count('up'), master.seen.count('down')]).toEqual([1, 0]);
  expect(master.broker.status().trouble).toBeNull();
});

testWithPrivateNode(
  'a single address is redialed once it leads to another broker, as a load balancer may',
  async () => {
    const urls = [node.url];
    cast.urls = urls;
    cast.silence = { delayMsMin: 500, delayMsMax: 500 };
    const master = cast.master({ worksAlone: () => false });
    await master.seen.next('up');
    urls[0] = await cutOffBroker('balanced');
    expect(await master.seen.next('down')).toMatchObject({ message: expect.stringContaining('no other node') });
    await master.seen.next('up');
  },
);

testWithPrivateNode('a broker that blocks its publishers is kept, although no other node is heard', async () => {
  cast.urls = [node.url];
  const probed = probesOf('s2');
  cast.silence = { delayMsMin: 1_000, delayMsMax: 1_000 };
  const master = cast.master({ worksAlone: () => false });
  await master.seen.next('up');
  const secondary = cast.secondary();
  await secondary.seen.next('up');
  // It publishes nothing, so the broker does not block it, and it probes after the others would have left.
  cast.silence = { delayMsMin: 4_000, delayMsMax: 4_000 };
  const unblocked = cast.secondary('s2');
  await unblocked.seen.next('up');
  const heartbeats = setInterval(() => {
    master.broker.sendControl(announcement(1));
    secondary.broker.sendTo(null, ackOf(1));
  }, 100);
  try {
    await node.ctl('set_vm_memory_high_watermark', '0.00001');
    await probed(2);
    await node.ctl('set_vm_memory_high_watermark', '0.4');
    await unblocked.seen.next('control');
  } finally {
    clearInterval(heartbeats);
  }
  expect([master.seen.count('blockedChanged'), secondary.seen.count('blockedChanged')]).toEqual([2, 2]);
  expect([master, secondary, unblocked].map(({ seen }) => seen.count('down'))).toEqual([0, 0, 0]);
});

testWithPrivateNode('a master that releases the lock stays with its broker', async () => {
  cast.urls = [node.url, await cutOffBroker('other')];
  const master = cast.master();
  await master.seen.next('up');
  cast.urls = [node.url];
  const other = cast.master({ node: 'm2' });
  await other.seen.next('locked');
  master.broker.yieldLock();
  await other.seen.next('up');
  await master.seen.next('locked');
});
