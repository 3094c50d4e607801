import { pino } from 'pino';
import { ErasureWorker } from '#node/erasure-worker';
import { type ErasureStatus, type FinishedErasure, StorageError } from '#storage/log-store';

const FINISHED = { index: 7, by: 'admin', count: 3 };

/** Returns a worker whose store has a pending erasure, and throws the `errors` before it finishes. */
function workerOf(errors: StorageError[], backedUp: Promise<void> = Promise.resolve()) {
  const lines: unknown[] = [];
  const failures: unknown[] = [];
  let now = 0;
  const store = {
    erasure: { finishedIndex: 0, isPending: true } as ErasureStatus,
    erase: jest.fn(async (): Promise<FinishedErasure[]> => {
      const error = errors.shift();
      store.erasure = error
        ? { finishedIndex: 0, isPending: true, obstacle: error.message }
        : { finishedIndex: 7, isPending: false };
      if (error) throw error;
      return [FINISHED];
    }),
  };
  const worker = new ErasureWorker({
    store,
    logger: pino({}, { write: (line: string) => void lines.push(JSON.parse(line)) }),
    now: () => now,
    untilBackedUp: () => backedUp,
    run: (work) => void work.catch((error: unknown) => failures.push(error)),
  });
  const tickAfter = async (ms: number): Promise<void> => {
    now += ms;
    worker.tick();
    await new Promise(setImmediate);
  };
  return { worker, store, lines, failures, tickAfter };
}

test('a full disk is retried after a bounded pause, and logged once', async () => {
  const full = new StorageError('The disk is full.', { code: 'full', fatal: false });
  const { worker, store, lines, tickAfter } = workerOf(Array(8).fill(full));
  for (const ms of [0, 20]) await tickAfter(ms);
  expect(store.erase).toHaveBeenCalledTimes(1);
  expect(worker.health).toEqual({ erasing: { obstacle: 'The disk is full.' } });
  for (let retry = 0; retry < 8; retry += 1) await tickAfter(5_000);
  expect(lines).toMatchObject([
    { event: 'erasure.waiting', obstacle: 'The disk is full.' },
    { event: 'erasure.finished', ...FINISHED },
  ]);
  expect([worker.report, worker.health]).toEqual([{ finishedIndex: 7 }, {}]);
});

test('an erasure waits for a running backup, and says so', async () => {
  const backup = Promise.withResolvers<void>();
  const { worker, store, tickAfter } = workerOf([], backup.promise);
  for (const ms of [0, 20]) await tickAfter(ms);
  expect(store.erase).not.toHaveBeenCalled();
  expect(worker.report.obstacle).toContain('backup');
  backup.resolve();
  await tickAfter(20);
  expect(store.erase).toHaveBeenCalledTimes(1);
  expect(worker.report).toEqual({ finishedIndex: 7 });
});

test('damage is left to the driver, and the store is not asked again', async () => {
  const damage = new StorageError('bad block', { code: 'damaged', fatal: true });
  const { store, failures, tickAfter } = workerOf([damage]);
  for (const ms of [0, 60_000]) await tickAfter(ms);
  expect(failures).toEqual([damage]);
  expect(store.erase).toHaveBeenCalledTimes(1);
});

test('a long obstacle is cut, because the master would drop the whole heartbeat', async () => {
  const { worker, tickAfter } = workerOf([new StorageError('x'.repeat(5_000), { code: 'full', fatal: false })]);
  await tickAfter(0);
  expect(worker.report.obstacle).toHaveLength(1_000);
});
