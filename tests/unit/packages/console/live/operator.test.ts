import { LiveOperator } from '#console/live/operator';

function add(node: string, status: number): Promise<void> {
  const requests = { ask: async () => ({ status, isOk: status < 300, body: null }) };
  return new LiveOperator(requests, () => 'first').change({ kind: 'add', node }, null, new AbortController().signal);
}

test('the addition of a new member succeeds', async () => {
  await expect(add('third', 201)).resolves.toBeUndefined();
});

test.each([
  ['a secondary', 'second', 200],
  ['the master', 'first', 409],
])('the addition of %s is refused, because the node is a member already', async (_, node, status) => {
  await expect(add(node, status)).rejects.toThrow(`${node} is already a member`);
});
