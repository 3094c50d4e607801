import { TwoNodes } from '#tests/support/http/two-nodes';

let nodes: TwoNodes;

beforeAll(async () => {
  nodes = await TwoNodes.start();
  nodes.secondary.master = null;
});
afterAll(() => nodes.stop());

test.each([
  ['no id', {}, false],
  ['"id" inside its message', { body: JSON.stringify({ message: '{"id":1}' }) }, false],
  ['an id in its body', { body: JSON.stringify({ message: 'x'.repeat(200_000), id: 'a' }) }, 'unknown'],
  ['an id in its query', { path: '/messages?id=a' }, 'unknown'],
  ['an id in a header', { headers: { 'Idempotency-Key': 'a' } }, 'unknown'],
])('a node without a master says of an append with %s only what it can know', async (_, request, stored) => {
  const plain = { method: 'POST', path: '/messages', body: '{"message":"x"}' };
  const answer = await nodes.secondaryService.ask({ ...plain, ...request });
  expect(answer.json()).toMatchObject({ type: '/problems/no-master', stored });
});
