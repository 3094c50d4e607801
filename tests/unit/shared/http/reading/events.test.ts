import { readEvents } from '#http/reading/events';
import { FakeLogReader } from '#tests/support/fakes/log-reader';

test('a small event, which can wait long for a stalled reader, keeps no block of the pool alive', async () => {
  const log = new FakeLogReader();
  log.moveHead(1);
  const { bytes, count } = await readEvents(log, 1, 1);
  expect([count, bytes.buffer.byteLength]).toEqual([1, bytes.length]);
});
