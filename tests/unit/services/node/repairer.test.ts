/** A sole node whose hole comes from a read error. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Repairer } from '#node/repairer';
import { LogOutline } from '#protocol/log/outline';
import { NO_DAMAGE } from '#protocol/log/repair';
import { RecordSource } from '#tests/contract/log-records';

const TICK_MS = 100;

function soleNode(rereadMs = 0) {
  const [source, outline] = [new RecordSource(), new LogOutline()];
  for (const record of [source.epochRecord(), ...source.entries(20)]) outline.append(record);
  const sender = { epoch: 1, reign: source.reign, log: outline.identity };
  const store = {
    isReadable: false,
    damage: { holes: [{ keptIndex: 9, next: 10, last: 10, isIndexed: true }], lacksIndex: false },
    baseIndex: 0,
    hardState: { commit: 21 },
    renew: jest.fn(),
    reread: jest.fn(async () => {
      await nextTurn();
      now += rereadMs;
      if (store.isReadable) store.damage = NO_DAMAGE;
    }),
  };
  let now = 0;
  const repairer = new Repairer({
    store,
    role: { facts: () => ({ node: 'a', sender, outline, first: 1, isSuspect: false }) },
    snapshots: { isBusy: () => false },
    now: () => now,
    run: () => undefined,
    restart: () => undefined,
  });
  async function pass(ms: number): Promise<void> {
    for (const end = now + ms; now < end; now += TICK_MS) await nextTurn(repairer.tick());
  }
  return { store, pass, abandon: () => repairer.receive({ type: 'abandon', ...sender, index: 10 }, null) };
}

test('a lasting hole is reread rarely, and ends within seconds once the disk reads again', async () => {
  const { store, pass } = soleNode();
  await pass(60_000);
  expect(store.reread.mock.calls.length).toBeLessThan(16);
  store.isReadable = true;
  await pass(6_000);
  expect(store.damage).toBe(NO_DAMAGE);
});

test.each([
  [true, 0],
  [false, 1],
])('a force rereads the disk first (readable: %s)', async (isReadable, setAsides) => {
  const { store, pass, abandon } = soleNode();
  await pass(10_000);
  store.isReadable = isReadable;
  abandon();
  await pass(1_000);
  expect(store.renew).toHaveBeenCalledTimes(setAsides);
});

test('a slow reread that fails is followed by ten times its duration of rest, except for a force', async () => {
  const { store, pass, abandon } = soleNode(3_000);
  await pass(32_000);
  expect(store.reread).toHaveBeenCalledTimes(1);
  await pass(5_000);
  expect(store.reread).toHaveBeenCalledTimes(2);
  store.isReadable = true;
  abandon();
  await pass(4_000);
  expect([store.damage, store.renew.mock.calls]).toEqual([NO_DAMAGE, []]);
});
