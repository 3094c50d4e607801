import { whenAborted } from '#client/transport/shared-aborts';

test('an abort runs the open waits once and in order, also when one ends another', () => {
  const abort = new AbortController();
  const ran: string[] = [];
  const wait = (name: string, then?: () => void) =>
    whenAborted(abort.signal, () => {
      ran.push(name);
      then?.();
    });
  const endFirst = wait('first');
  const endOwn = wait('a', () => {
    endOwn();
    endNext();
  });
  const endNext = wait('next');
  wait('b');
  const endLast = wait('last');
  for (const end of [endFirst, endLast, endFirst]) end();
  wait('c');
  abort.abort();
  expect(ran).toEqual(['a', 'b', 'c']);
});
