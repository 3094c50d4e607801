import { TurnQueue } from '#master/requests/turn-queue';

test('no task overtakes one that waits for its index blocks', async () => {
  const queue = new TurnQueue();
  const done: string[] = [];
  let release = (): void => undefined;
  const ready = new Promise<void>((resolve) => {
    release = resolve;
  });
  queue.run(() => queue.after(ready, () => done.push('cold')));
  queue.run(() => queue.after(null, () => done.push('warm')));
  await new Promise(setImmediate);
  expect([done, queue.hasRoom]).toEqual([[], false]);
  release();
  await new Promise(setImmediate);
  expect([done, queue.hasRoom]).toEqual([['cold', 'warm'], true]);
});
