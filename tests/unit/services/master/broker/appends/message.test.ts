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
  ['a misspelt header', { messageId: 'a', headers: { timeoutMS: 5 } }, 'text', 'timeoutMS: not known'],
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

test.each([
  ['native values', (value) => value],
  ['text', (value) => JSON.stringify(value)],
  ['bytes', (value) => Buffer.from(JSON.stringify(value))],
])('rlog- headers give the fields of the entry, as %s', (_, sent) => {
  const headers = {
    'rlog-stream': '7',
    'rlog-type': Buffer.from('päid'),
    'rlog-headers': sent({ k: 'v' }),
    'rlog-expected-version': sent(0),
    'rlog-position': sent(4),
  };
  const fields = { stream: '7', type: 'päid', headers: { k: 'v' }, expectedVersion: 0, position: 4 };
  expect(read({ messageId: 'a', headers })).toMatchObject(fields);
});

test.each([
  [{ 'rlog-stream': 'a b' }, 'rlog-stream: must have 1 to 128'],
  [{ 'rlog-stream': false }, 'rlog-stream: must be a string'],
  [{ 'rlog-type': Buffer.of(0xff) }, 'rlog-type: must be UTF-8'],
  [{ 'rlog-headers': { K: 'v' } }, 'rlog-headers: has the invalid name "K"'],
  [{ 'rlog-headers': 'k=v' }, 'rlog-headers: must be an object'],
  [{ 'rlog-expected-version': 1 }, 'rlog-expected-version: needs rlog-stream'],
  [{ 'rlog-stream': 's', 'rlog-expected-version': '' }, 'rlog-expected-version: must be a whole number'],
  [{ 'Rlog-Stream': 's' }, 'Rlog-Stream: not known'],
  [{ 'rlog-tenant': 's' }, 'rlog-tenant: not known'],
])('the headers %j are refused by name', (headers, detail) => {
  expect(read({ messageId: 'a', headers })).toMatchObject({
    kind: { status: 400 },
    detail: expect.stringContaining(detail),
  });
});
