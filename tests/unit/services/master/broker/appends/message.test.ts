import { readAppend } from '#master/broker/appends/message';

const LIMITS = { messageBytesMax: 100, logName: 'rlog' };

function read(properties: object, content: string | Buffer = 'text') {
  const read = readAppend(
    { properties: { headers: {}, ...properties } as never, content: Buffer.from(content) },
    LIMITS,
  );
  return 'request' in read ? read.request : read.problem;
}

test('the body is the message and the message id its id; without w it is answered once committed', () => {
  const request = { message: 'tëxt', id: 'a', writeConcern: 'majority', timeoutMs: null };
  expect(read({ messageId: 'a' }, 'tëxt')).toMatchObject(request);
});

test('a body keeps every byte, a byte order mark too', () => {
  expect(read({ messageId: 'a' }, '\ufefftext\n')).toMatchObject({ message: '\ufefftext\n' });
});

test.each([
  [
    { w: 2, timeoutMs: 5 },
    { writeConcern: 2, timeoutMs: 5 },
  ],
  [
    { w: '2', timeoutMs: '5' },
    { writeConcern: 2, timeoutMs: 5 },
  ],
  [{ w: 'all' }, { writeConcern: 'all' }],
])('headers %j are what the query of an HTTP append is', (headers, expected) => {
  expect(read({ messageId: 'a', headers })).toMatchObject(expected);
});

test.each([
  ['no message id', {}, 'text', 'message_id: must be given: it is the id of the entry'],
  ['a message id that no entry can have', { messageId: 'a\n' }, 'text', 'message_id: must be printable'],
  [
    'a message id in Latin-1',
    { messageId: Buffer.from('é', 'latin1').toString() },
    'text',
    'message_id: must be UTF-8',
  ],
  ['bytes that are no text', { messageId: 'a' }, Buffer.of(0xff), 'the body is not UTF-8'],
  ['w that is no concern', { messageId: 'a', headers: { w: 0 } }, 'text', 'w: must be a whole number'],
  ['w that is a table', { messageId: 'a', headers: { w: { toString: 1 } } }, 'text', 'w: must be a whole number'],
  ['a misspelt header', { messageId: 'a', headers: { timeoutMS: 5 } }, 'text', 'timeoutMS: did you mean timeoutMs?'],
  [
    'an answer for a queue of the log',
    { messageId: 'a', replyTo: 'rlog.replies' },
    'text',
    'reply_to: must not begin with rlog.',
  ],
])('%s is refused', (_, properties, content, detail) => {
  expect(read(properties, content)).toMatchObject({ kind: { status: 400 }, detail: expect.stringContaining(detail) });
});

test('headers of others are no part of the append', () => {
  const headers = { b3: '1', traceparent: '00', tracestate: 'a=1', 'x-death': [], v: 1, priority: 2 };
  expect(read({ messageId: 'a', headers })).toMatchObject({ id: 'a' });
});

test('all faults are told at once, and a message that is too large is not looked at', () => {
  expect(read({ headers: { w: 0 } })).toMatchObject({ members: { errors: [{ path: 'message_id' }, { path: 'w' }] } });
  expect(read({}, 'x'.repeat(101))).toMatchObject({ kind: { status: 413 }, members: { bytesMax: 100 } });
});
