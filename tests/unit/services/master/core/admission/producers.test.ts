import { Producers } from '#master/core/admission/producers';

const order = (request, after = 0, producer = 'p') => ({ producer, request, after, isFailStop: false, follows: null });

let producers: Producers;
const admit = (request, after = 0, history = 'h') => producers.admit(order(request, after), history);

beforeEach(() => {
  producers = new Producers();
});

test('a request that overtakes its predecessor is refused, and does not hinder it', () => {
  expect([admit(2, 1), admit(1), admit(1), admit(3, 1)]).toEqual([false, true, true, true]);
});

test('a request that arrives after a later one is refused', () => {
  expect([admit(2), admit(1)]).toEqual([true, false]);
});

test('an interrupted request has no rest and no successor, but its predecessor has', () => {
  admit(1);
  admit(2, 1);
  producers.interrupt(order(2, 1));
  expect([admit(2, 1), admit(3, 2), admit(4, 1)]).toEqual([false, false, true]);
});

test('a predecessor from another history does not count', () => {
  expect([admit(1), admit(2, 1, 'truncated')]).toEqual([true, false]);
});

test('the least recently used of more than 10,000 producers is forgotten', () => {
  admit(1);
  for (let other = 0; other < 10_000; other += 1) producers.admit(order(1, 0, `${other}`), 'h');
  expect([admit(2, 1), producers.admit(order(2, 1, '0'), 'h')]).toEqual([false, true]);
});
