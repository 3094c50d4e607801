/** When a batch waits for the clients that were just answered: a real leadership behind a real publisher. */
import { BrokerLink } from '#master/core/broker-link';
import { noCounts } from '#master/core/counters';
import { Publisher } from '#master/core/leadership/publisher';
import { LeadershipHarness } from '../leadership-harness';

let harness: LeadershipHarness;
let publisher: Publisher;
let request = 0;

beforeEach(() => {
  harness = new LeadershipHarness(['s1', 's2']);
  harness.begin();
  harness.ack('s1');
  const broker = new BrokerLink();
  broker.becomeUp();
  publisher = new Publisher(broker, { bytesMax: 2 ** 24 }, noCounts(), { inFlightBytesMax: 2 ** 26 });
});

/** The sizes of the batches that leave at this time, and the wake-ups that are asked for. */
function step(now = 0) {
  const out = harness.do((effects) => publisher.publish(now, harness.leadership, effects));
  return out.map((effect) => (effect.do === 'publish' ? effect.publish.records.length : `wake ${effect.afterMs}`));
}

function append(count, { message = 'm', ...params } = {}) {
  for (let left = count; left > 0; left -= 1) {
    request += 1;
    const event = { request, requestId: `r${request}`, entries: [{ id: null, message }], ts: '', writeConcern: 2 };
    harness.do((out) => harness.leadership.append({ ...event, ...params }, out));
  }
  harness.store();
  publisher.window.add(harness.stored.slice(-count));
}

/** One batch, which one secondary acknowledges. */
function round(count, params = {}) {
  append(count, params);
  expect(step()).toEqual([count]);
  harness.ack('s1');
  return step();
}

test('a batch leaves when three quarters of the answered clients are back', () => {
  expect(round(20)).toEqual(['wake 8']);
  append(14);
  expect(step(1)).toEqual([]);
  append(1);
  expect(step(2)).toEqual([15]);
});

test('clients that do not return cost a bounded wait, once', () => {
  expect(round(500)).toEqual(['wake 16']);
  append(2);
  expect([step(15), step(16)]).toEqual([[], [2]]);
  harness.ack('s1');
  append(2);
  expect(step(16)).toEqual([2]);
});

test.each([
  ['a few clients', 7, {}],
  ['the lines of one request', 64, { requestId: 'same' }],
  ['the requests of one producer', 64, { order: { producer: 'p' } }],
  ['appends that are blocked on an absent node', 64, { writeConcern: 3 }],
  ['clients that need no other node', 64, { writeConcern: 1 }],
])('nobody waits for %s', (_, count, params) => {
  expect(round(count, params)).toEqual([]);
  append(2);
  expect(step()).toEqual([2]);
});

test.each([
  ['a lone caller', () => append(2, { requestId: 'lone' })],
  ['a large batch', () => append(2, { message: 'x'.repeat(150_000) })],
  ['a master that stops', () => [append(2), publisher.hurry()]],
])('%s does not linger', (_, act) => {
  expect(round(20)).toEqual(['wake 8']);
  act();
  expect(step()).toEqual([2]);
});
