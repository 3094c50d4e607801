/** A name in a message shows its invisible characters, and a structured field keeps them. */
import { RlogClient } from '#client/client';
import { ConsumerError, errorOf } from '#client/errors';
import { wholeMasterForEachTest } from '#tests/support/http/whole-master';

jest.mock('#master/broker/master-broker', () => jest.requireActual('#tests/support/fakes/confirming-broker'));

const service = wholeMasterForEachTest();

test.each([
  [{ 'id\u200b': 'a' }, 'id\\u200b: not known', 'id\u200b'],
  [{ stream: '\ufefforder-1' }, 'but is "\\ufefforder-1"', 'stream'],
  [{ headers: { 'a\u00a0b': 'c' } }, 'invalid name "a\\u00a0b"', 'headers'],
])('the problem for %j', async (fields, shown, path) => {
  const problem = (await service().send('POST', '/messages', { message: 'm', ...fields })).json();
  expect(problem).toMatchObject({ detail: expect.stringContaining(shown), errors: [{ path }] });
});

test('the problem for a query', async () => {
  expect((await service().ask({ path: '/messages?from%E2%80%8E=1' })).json().detail).toMatch(/^from\\u200e: not known/);
});

test("the client's errors, also for a node that does not show them", async () => {
  const log = new RlogClient({ urls: [service().url] });
  await expect(log.append('m', { 'type\u200b': 't' })).rejects.toThrow('no option type\\u200b;');
  await expect(log.appendMany([{ message: 'm', headers: { 'a\u200b': [] } }])).rejects.toThrow('header a\\u200b must');
  const error = errorOf({ status: 409, detail: 'stream "a\u200b"', stream: 'a\u200b' });
  expect(error).toMatchObject({ message: expect.stringContaining('"a\\u200b"'), problem: { stream: 'a\u200b' } });
  expect(new ConsumerError('c\u00a0', 'fenced', '').message).toContain('"c\\u00a0"');
});
