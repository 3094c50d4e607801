import { EventEmitter } from 'node:events';
import { Outlet } from '#http/reading/limits/outlet';

const KIB = 1024;

/** A response whose client takes a write only when `take` is called. */
function stalling(ahead) {
  const callbacks = [];
  const socket = { cork: jest.fn(), uncork: jest.fn() };
  const write = (_, callback) => callbacks.push(callback);
  const outlet = new Outlet(Object.assign(new EventEmitter(), { socket, writableLength: 1, write }), ahead);
  return { outlet, take: () => callbacks.shift()() };
}

test('slices are small while a crowd is behind, except for a client that is known to be fast', async () => {
  const clock = jest.spyOn(performance, 'now').mockReturnValue(0);
  const ahead = { bytes: 0, behindCount: 0 };
  const [fast, newcomer, ...crowd] = Array.from({ length: 258 }, () => stalling(ahead));
  fast.outlet.write(new Uint8Array(9 * KIB * KIB));
  fast.take();
  const waits = crowd.map(({ outlet }) => {
    outlet.write('slice');
    return outlet.whenTaken();
  });
  expect([fast.outlet.sliceBytes, newcomer.outlet.sliceBytes]).toEqual([64 * KIB, 8 * KIB]);
  for (const { take } of crowd) take();
  await Promise.all(waits);
  expect(newcomer.outlet.sliceBytes).toBe(64 * KIB);
  clock.mockRestore();
});
