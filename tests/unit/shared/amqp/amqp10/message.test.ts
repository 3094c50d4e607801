import * as fc from 'fast-check';
import { message, types } from 'rhea';
import { readAmqp10 } from '#amqp/amqp10/message';

const UUID = types.wrap_uuid(Buffer.from('0f8fad5bd9cb469fa16570867728950e', 'hex'));
const read = (fields: object) => readAmqp10(message.encode({ body: '', ...fields }));

test('the properties correspond as in the conversion of RabbitMQ', () => {
  const { properties } = read({
    message_id: UUID,
    correlation_id: 7,
    user_id: Buffer.from('shop'),
    reply_to: '/queues/my%20replies',
    content_type: 'text/plain',
    message_annotations: { 'x-basic-type': 'sold' },
    application_properties: { w: 2, 'rlog-stream': 'order-1', 'rlog-headers': types.wrap_map({ a: 'b' }), void: null },
  });
  expect(properties).toMatchObject({
    messageId: 'urn:uuid:0f8fad5b-d9cb-469f-a165-70867728950e',
    correlationId: '7',
    userId: 'shop',
    replyTo: 'my replies',
    contentType: 'text/plain',
    type: 'sold',
    headers: { w: '2', 'rlog-stream': 'order-1', 'rlog-headers': '{"a":"b"}', void: null },
  });
});

test.each([
  ['bytes', message.data_section(Buffer.from('é')), 'é'],
  ['several sections', message.data_sections([Buffer.from('a'), Buffer.alloc(300, 'b')]), `a${'b'.repeat(300)}`],
  ['a string', 'é', 'é'],
  ['another value, which stays encoded', true, '\0SwA'],
])('a body of %s is kept', (_, body, text) => {
  expect(read({ body }).content.toString()).toBe(text);
});

test.each([
  [{ application_properties: { p: UUID } }, { name: 'p', holds: 'a UUID' }],
  [{ application_properties: { p: types.wrap_char(65) } }, { name: 'p', holds: 'a char' }],
  [{ application_properties: { p: types.wrap_described('x', 'url') } }, { name: 'p', holds: 'a described type' }],
  [{ message_annotations: { 'x-p': types.wrap_list([1, UUID]) } }, { name: 'x-p', holds: 'a UUID' }],
  [{ message_id: UUID, message_annotations: { dropped: UUID }, application_properties: { p: Buffer.alloc(16) } }, null],
])('finds what RabbitMQ cannot convert, case %#', (fields, obstacle) => {
  expect(read(fields).obstacle).toEqual(obstacle);
});

test('a message that cannot be decoded is kept whole', () => {
  const bytes = Buffer.from('005374c1ff', 'hex');
  expect(readAmqp10(bytes)).toMatchObject({ content: bytes, obstacle: { name: '' } });
});

test('a malformed body is kept', async () => {
  const head = message.encode({ message_id: 'a', body: 'text' });
  await fc.assert(
    fc.property(fc.uint8Array(), (tail) => {
      const { properties, content } = readAmqp10(Buffer.concat([head, tail]));
      expect([properties.messageId, content.includes('text')]).toEqual(['a', true]);
    }),
  );
});
