import { bodyOf, propertiesOf, readWire, replyToOf, sentAtOf } from '#amqp/wire';
import type { WireMessage } from '#protocol/wire/messages';

const leave: WireMessage = { type: 'leave', epoch: 1, reign: 'r', log: 'r1', node: 's1' };
const properties = (changes: Record<string, unknown>) =>
  changes as unknown as Parameters<typeof replyToOf>[0]['properties'];

it('what is written is read back', () => {
  const read = readWire('q', { properties: properties({ type: 'leave' }), content: bodyOf(leave) });
  expect(read).toEqual({ message: leave });
});

it('the properties say who, what, when and where to answer', () => {
  const envelope = { node: 's1', replyTo: 'q', persistent: false, expiresMs: 3000 };
  const now = jest.spyOn(Date, 'now').mockReturnValue(1_700_000_000_400);
  const { timestamp, ...rest } = propertiesOf(leave, envelope);
  now.mockRestore();
  expect(rest).toEqual({
    type: 'leave',
    appId: 's1',
    contentType: 'application/json',
    replyTo: 'q',
    persistent: false,
    expiration: 3000,
  });
  expect(timestamp).toBe(1_700_000_000);
  expect(sentAtOf({ properties: properties({ timestamp }) })).toBe((timestamp ?? 0) * 1000);
  expect(sentAtOf({ properties: properties({}) })).toBeNull();
  expect(propertiesOf(leave, { ...envelope, expiresMs: null })).not.toHaveProperty('expiration');
});

it('headers are there only if there are any', () => {
  const envelope = { node: 's1', replyTo: 'q', persistent: true, expiresMs: null };
  expect(propertiesOf(leave, { ...envelope, headers: { a: 'b' } })).toMatchObject({ headers: { a: 'b' } });
  expect(propertiesOf(leave, { ...envelope, headers: undefined })).not.toHaveProperty('headers');
});

it.each([
  [{}, null],
  [{ type: 7 }, null],
  [{ type: 'x'.repeat(300) }, 'x'.repeat(80)],
  [{ type: '__proto__' }, '__proto__'],
])('a message of kind %j is malformed, whatever its body', (kind, type) => {
  const read = readWire('q', { properties: properties(kind), content: Buffer.from('{}') });
  expect(read).toMatchObject({ malformed: { type, bytes: 2, queue: 'q' } });
});

it.each([
  [{ replyTo: 'q' }, 'q'],
  [{ replyTo: '' }, null],
  [{}, null],
])('of %j the answer goes to %j', (given, queue) => {
  expect(replyToOf({ properties: properties(given) })).toBe(queue);
});
