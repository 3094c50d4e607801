/** A reply or rejected copy that cannot be encoded would keep its append in the queue for ever. */
import { invalidRequest } from '#http/problem';
import { answerTo, moveTo } from '#master/broker/appends/answers';

const BINARY = Buffer.alloc(128, 0xff).toString();
const LONG = 'x'.repeat(65_000);

test('properties that no longer fit are left out of a reply', async () => {
  const publisher = { publish: jest.fn() };
  for (const properties of [{ replyTo: BINARY }, { replyTo: 'answers', correlationId: BINARY }])
    await answerTo({ properties }, { status: 201, text: '{}' }, { publisher, logName: 'rlog' });
  expect(publisher.publish.mock.calls).toEqual([
    ['answers', Buffer.from('{}'), { contentType: 'application/json', headers: { status: 201 } }],
  ]);
});

test('a rejected message keeps its body, and what fits of its properties', async () => {
  const publisher = { publish: jest.fn(), frameBytesMax: 131_072 };
  const content = Buffer.from(LONG);
  const properties = { messageId: BINARY, correlationId: 'c', contentType: BINARY, headers: { w: LONG } };
  await moveTo(
    'rejected',
    { properties, content },
    { problem: invalidRequest([{ path: '', message: LONG }]), publisher },
  );
  const [[, body, options]] = publisher.publish.mock.calls;
  const headers = { w: 'x'.repeat(1_000), status: 400, problem: 'invalid-request', detail: 'x'.repeat(1_000) };
  expect(body).toBe(content);
  expect(options).toEqual({ correlationId: 'c', headers, persistent: true, mandatory: true });
});
