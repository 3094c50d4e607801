import { publicationOf } from '#cli/consumer/relay/publication';

const of = (fields) => publicationOf({ seq: 1, epoch: 1, id: 'i', ts: '2026-01-01T00:00:00Z', message: '', ...fields });

it.each([
  [{ stream: 'order-eu-7', type: 'paid' }, 'order.paid'],
  [{ stream: 'orders' }, 'orders._'],
  [{ type: 'paid.late' }, '_.paid.late'],
  [{}, '_._'],
  [{ stream: 'a', type: '😀'.repeat(128) }, `a.${'😀'.repeat(63)}`],
])('%j has the routing key %s', (fields, key) => {
  expect(of(fields).routingKey).toBe(key);
});

it('an entry cannot set the headers of the relay or the broker', () => {
  const headers = { 'rlog-seq': '9', 'rlog-stream': 's', 'x-delay': '1', cc: 'q', traceparent: 't' };
  const expected = { 'rlog-id': 'i', 'rlog-seq': 1, 'rlog-headers': headers, traceparent: 't' };
  expect(of({ headers }).properties.headers).toEqual(expected);
});

it.each(['€'.repeat(128), `urn:uuid:${'z'.repeat(36)}`])('the id %s travels only as a header', (id) => {
  const { messageId, headers } = of({ id }).properties;
  expect([messageId, headers['rlog-id']]).toEqual([undefined, id]);
});

it('the type amqp-1.0 travels only as a header', () => {
  const { properties } = of({ type: 'amqp-1.0' });
  expect([properties.type, properties.headers['rlog-type']]).toEqual([undefined, 'amqp-1.0']);
});
