import { invalidRequest } from '#http/problem';
import { moveTo } from '#master/broker/appends/answers';
import { readAppend } from '#master/broker/appends/message';

const DESCRIBED = { type: 'paid', contentType: 'application/json' };
const FULL = Object.fromEntries(Array.from({ length: 32 }, (_, at) => [`h${at}`, '']));

function read(properties: object) {
  const message = { properties: { messageId: 'a', ...properties } as never, content: Buffer.from('{}') };
  const read = readAppend(message, { messageBytesMax: 100, logName: 'rlog' });
  return 'request' in read ? { type: read.request.type, headers: read.request.headers } : read.problem.detail;
}

test.each([
  [DESCRIBED, { type: 'paid', headers: { 'content-type': 'application/json' } }],
  [
    { ...DESCRIBED, headers: { 'rlog-type': null, 'rlog-headers': '{"k":"v"}' } },
    { type: 'paid', headers: { 'content-type': 'application/json', k: 'v' } },
  ],
  [
    { type: '\n', contentType: '\ufffd', headers: { 'rlog-type': 'own', 'rlog-headers': { 'content-type': '' } } },
    { type: 'own', headers: { 'content-type': '' } },
  ],
  [{ type: '', contentType: '' }, {}],
])('the properties %j give %j', (properties, fields) => {
  expect(read(properties)).toEqual(fields);
});

test.each([
  [{ type: 'x'.repeat(129) }, 'type: must have at most 128 characters, unless rlog-type'],
  [{ type: 'a\ufffd' }, 'type: must be UTF-8'],
  [{ contentType: 'a\ufffd' }, 'content_type: must be UTF-8'],
  [
    { ...DESCRIBED, headers: { 'rlog-headers': FULL } },
    'rlog-headers: must have at most 32 members, including content_type',
  ],
])('a property that cannot be stored is refused: %#', (properties, detail) => {
  expect(read(properties)).toMatch(new RegExp(`^${detail}`));
});

test('a rejected copy keeps both properties, and shows the invisible characters of its reason', async () => {
  const publisher = { publish: jest.fn(), frameBytesMax: 131_072 };
  const problem = invalidRequest([{ path: 'a\u200b', message: 'not known' }]);
  await moveTo('rejected', { properties: DESCRIBED, content: Buffer.from('') }, { problem, publisher });
  expect(publisher.publish.mock.calls[0][2]).toMatchObject({
    ...DESCRIBED,
    headers: { detail: 'a\\u200b: not known' },
  });
});
