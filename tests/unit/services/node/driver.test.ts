import { pino } from 'pino';
import { type DriverParts, NodeDriver, type SharedEffect, type SharedEvent, writeFailureOf } from '#node/driver';
import { type LogStore, type Shortage, StorageError } from '#storage/log-store';
import { MemoryLogStore } from '#storage/memory';
import { repairingFault } from '#storage/storage-fault';

type Effect = SharedEffect | { readonly do: 'own' };
type Event = { readonly type: 'go' } | { readonly type: 'tick' } | SharedEvent;

class Driver extends NodeDriver<Event, Effect, DriverParts<Event, Effect>> {
  readonly own: Effect[] = [];
  protected override readonly sender = { epoch: 1, reign: '', log: null };
  protected override readonly peerLog = null;
  protected override sendSnapshot(): void {
    throw new Error('no snapshot is on its way');
  }
  protected override repairingRole() {
    return { facts: jest.fn(), ask: jest.fn() };
  }
  protected override tick(): void {
    this.dispatch({ type: 'tick' });
  }
  protected override perform(effect: Effect): void {
    if (effect.do === 'own') this.own.push(effect);
    else this.performShared(effect);
  }
}

/**
 * A driver whose machine answers `go` with these effects and every other event with none, and what
 * it told whom.
 */
function driverOf(effects: readonly Effect[], store: LogStore = new MemoryLogStore(), backups = { isReading: false }) {
  const told: unknown[] = [];
  const driver = new Driver({
    machine: {
      httpUrl: '',
      hasSpace: true,
      erasure: { finishedIndex: 0 },
      view: { mayUseReserve: false },
      step: (_, event) => {
        if (event.type === 'go') return effects;
        told.push(event);
        return [];
      },
    },
    store,
    backups,
    reader: { moved: () => told.push('moved') },
    broker: { start: () => told.push('started'), close: async () => void told.push('closed') },
    logger: pino({ level: 'silent' }),
    fail: (error) => told.push(['fail', String(error)]),
    restart: (error) => told.push(['restart', String(error)]),
  });
  return { driver, told };
}

const settled = () => new Promise(setImmediate);
const STORE: Effect = { do: 'store', generation: 7, records: [] };

/** A store whose writes are refused with this error. */
function refusing(error: Error): LogStore {
  const store = new MemoryLogStore();
  store.append = () => Promise.reject(error);
  store.truncateAfter = () => Promise.reject(error);
  return store;
}

test('a write that is done is an event, and so is one that failed', async () => {
  const good = driverOf([STORE]);
  good.driver.dispatch({ type: 'go' });
  await settled();
  expect(good.told).toMatchObject([{ type: 'stored', generation: 7, checksum: 0 }]);
  const bad = driverOf([STORE], refusing(new StorageError('no space left', { code: 'full', fatal: false })));
  bad.driver.dispatch({ type: 'go' });
  await settled();
  expect(bad.told).toMatchObject([{ type: 'storeFailed', generation: 7, fatal: false, what: 'no space left' }]);
});

test('work that nobody waits for ends the process when it fails, unless the store was closed for the stop', async () => {
  const cut: Effect = { do: 'truncate', index: 1 };
  const broken = driverOf([cut], refusing(new StorageError('cut failed', { code: 'failed', fatal: true })));
  broken.driver.dispatch({ type: 'go' });
  const stopping = driverOf([cut, STORE], refusing(new StorageError('closed', { code: 'closed', fatal: true })));
  stopping.driver.dispatch({ type: 'go' });
  await settled();
  expect(broken.told).toEqual([['fail', 'StorageError: cut failed']]);
  expect(stopping.told).toEqual([]);
});

test.each<Effect>([STORE, { do: 'truncate', index: 1 }])('corruption found by $do is repaired', async (effect) => {
  const { driver, told } = driverOf(
    [effect],
    refusing(new StorageError('bad block', { code: 'damaged', fatal: true })),
  );
  driver.dispatch({ type: 'go' });
  await settled();
  expect(told).toEqual([['restart', 'StorageError: bad block']]);
});

test('effects of the role are performed by the role, the shared ones here, in one order', () => {
  const { driver, told } = driverOf([{ do: 'own' }, { do: 'visible' }, { do: 'halt', why: 'the store is broken' }]);
  driver.dispatch({ type: 'go' });
  expect(driver.own).toHaveLength(1);
  expect(told).toEqual(['moved', ['fail', 'Error: the store is broken']]);
});

test('work on the store that is refused for want of space is tried again', async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
  const store = new MemoryLogStore();
  const full = new StorageError('no file descriptor is free', { code: 'full', fatal: false });
  store.renew = jest.fn().mockRejectedValueOnce(full).mockRejectedValueOnce(full).mockResolvedValueOnce(undefined);
  const { driver, told } = driverOf([{ do: 'renewStore' }], store);
  driver.dispatch({ type: 'go' });
  for (let attempt = 1; attempt <= 2; attempt += 1) {
    await settled();
    expect(told).toEqual([]);
    await jest.advanceTimersByTimeAsync(600);
  }
  await settled();
  jest.useRealTimers();
  expect(told).toEqual([['restart', expect.stringContaining('under a new store id')]]);
});

test('a drop that a hole blocks backs off, and is tried again as soon as the hole is filled', async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
  const dropUpTo = jest.fn().mockRejectedValue(repairingFault('corruption has damaged entry 9'));
  const damage = { holes: [{ keptIndex: 8, next: 9, last: 9, isIndexed: true }], lacksIndex: false };
  const store = Object.assign(new MemoryLogStore(), { dropUpTo, damage });
  const { driver, told } = driverOf([{ do: 'drop', index: 5, isExact: true, isUrgent: true }], store);
  driver.dispatch({ type: 'go' });
  await jest.advanceTimersByTimeAsync(200_000);
  dropUpTo.mockResolvedValue(undefined);
  store.damage = { ...damage, holes: [] };
  await jest.advanceTimersByTimeAsync(600);
  jest.useRealTimers();
  expect(dropUpTo.mock.calls.length).toBeLessThan(15);
  expect(told).toMatchObject([{ type: 'dropped' }]);
});

describe('while a backup is being sent, the files of trimmed records are kept', () => {
  const MINUTE = 60_000;

  beforeEach(() => jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] }));
  afterEach(() => jest.useRealTimers());

  /** A node that is to drop records, and how many times its store was asked for it. */
  function trimmedNode(way = {}) {
    const dropped = jest.fn(async () => undefined);
    const store: LogStore & { shortage: Shortage | null } = new MemoryLogStore();
    store.dropUpTo = dropped;
    const backups = { isReading: true };
    driverOf([{ do: 'drop', index: 5, ...way }], store, backups).driver.dispatch({ type: 'go' });
    return { backups, store, drops: () => dropped.mock.calls.length };
  }

  test('until it ends', async () => {
    const { backups, drops } = trimmedNode();
    await jest.advanceTimersByTimeAsync(9 * MINUTE);
    expect(drops()).toBe(0);
    backups.isReading = false;
    await jest.advanceTimersByTimeAsync(1_000);
    expect(drops()).toBe(1);
  });

  test('until the disk is short', async () => {
    const { store, drops } = trimmedNode();
    await jest.advanceTimersByTimeAsync(MINUTE);
    expect(drops()).toBe(0);
    store.shortage = { freeBytes: 1, freeBytesMin: 2 };
    await jest.advanceTimersByTimeAsync(1_000);
    expect(drops()).toBe(1);
  });

  test('but not for an urgent drop', async () => {
    const { drops } = trimmedNode({ isExact: true, isUrgent: true });
    await settled();
    expect(drops()).toBe(1);
  });

  test('for ten minutes at most', async () => {
    const { drops } = trimmedNode();
    await jest.advanceTimersByTimeAsync(10 * MINUTE + 1_000);
    expect(drops()).toBe(1);
  });
});

test('a write that finds no space frees set-aside folders before the core learns of it', async () => {
  const store = new MemoryLogStore();
  store.append = () => Promise.reject(new StorageError('no room', { code: 'full', fatal: false }));
  const { driver, told } = driverOf([{ do: 'store', generation: 1, records: [] }], store);
  store.pruneSetAside = async () => void told.push('tended');
  driver.dispatch({ type: 'go' });
  await settled();
  expect(told).toMatchObject(['tended', { type: 'storeFailed', fatal: false }]);
});

test('a hard state that is durable is an event', async () => {
  const hardState = { ...new MemoryLogStore().hardState, epoch: 3 };
  const { driver, told } = driverOf([{ do: 'saveHardState', hardState }]);
  driver.dispatch({ type: 'go' });
  await settled();
  expect(told).toEqual([{ type: 'hardStateSaved', hardState }]);
});

test('it ticks from the start to the stop, and the broker is left before the store is closed', async () => {
  jest.useFakeTimers();
  const store = new MemoryLogStore();
  const { driver, told } = driverOf([], store);
  store.close = async () => void told.push('store closed');
  driver.start('http://localhost:8000');
  jest.advanceTimersByTime(45);
  await driver.stop();
  jest.advanceTimersByTime(100);
  jest.useRealTimers();
  expect(told).toEqual(['started', { type: 'tick' }, { type: 'tick' }, 'closed', 'store closed']);
});

test('only what the store itself calls transient is reported as such', () => {
  const full = new StorageError('no space left', { code: 'full', fatal: false });
  const failed = new StorageError('fsync failed', { code: 'failed', fatal: true });
  expect(writeFailureOf(full)).toEqual({ fatal: false, what: 'no space left' });
  expect(writeFailureOf(failed)).toEqual({ fatal: true, what: 'fsync failed' });
  expect(writeFailureOf(new TypeError('surprise'))).toEqual({ fatal: true, what: 'surprise' });
  expect(writeFailureOf('surprise')).toEqual({ fatal: true, what: 'surprise' });
});

describe('a disk that completes no sync', () => {
  beforeEach(() => jest.useFakeTimers());
  afterEach(() => jest.useRealTimers());

  function hanging(effect, method) {
    const write = Promise.withResolvers();
    const store = Object.defineProperty(new MemoryLogStore(), 'syncCount', { value: 0, writable: true });
    store[method] = () => write.promise;
    const { driver } = driverOf([effect], store);
    driver.start('http://localhost');
    driver.dispatch({ type: 'go' });
    return { writes: driver.writes, store, write };
  }

  test.each([
    ['append', STORE],
    ['saveHardState', { do: 'saveHardState', hardState: {} }],
  ])('is reported until its %s ends', async (method, effect) => {
    const { writes, write } = hanging(effect, method);
    await jest.advanceTimersByTimeAsync(4_900);
    expect(writes.warnings).toEqual([]);
    await jest.advanceTimersByTimeAsync(25_100);
    expect(writes.warnings).toEqual([expect.stringContaining('no sync for 30 s')]);
    write.resolve();
    await jest.advanceTimersByTimeAsync(10_000);
    expect(writes.warnings).toEqual([]);
  });

  test('is not a slow disk that makes progress with a long write', async () => {
    const { writes, store } = hanging(STORE, 'append');
    for (let count = 1; count <= 5; count += 1) {
      await jest.advanceTimersByTimeAsync(4_000);
      expect(writes.warnings).toEqual([]);
      store.syncCount = count;
    }
  });
});
