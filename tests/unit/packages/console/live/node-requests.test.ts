import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { NodeRequests } from '#console/live/node-requests';

async function asked(answer: RequestListener) {
  const server = createServer(answer);
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  try {
    const { port } = server.address() as AddressInfo;
    return await new NodeRequests(`http://127.0.0.1:${port}/`).ask({ node: null, path: '/messages' });
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

test('a node that ends in mid-answer has not answered', async () => {
  const cut: RequestListener = (_, response) => {
    response.writeHead(200, { 'Content-Length': 100 });
    response.write('[{"seq": 1}', () => response.destroy());
  };
  await expect(asked(cut)).rejects.toMatchObject({ kind: 'unreachable' });
});

test('a page of a proxy is no answer of a node', async () => {
  const login: RequestListener = (_, response) => void response.end('<h1>Log in</h1>');
  await expect(asked(login)).rejects.toMatchObject({
    kind: 'unreachable',
    message: expect.stringContaining('is not JSON'),
  });
});

test('a refusal that is no JSON, and an empty answer, have no body', async () => {
  const empty: RequestListener = (_, response) => void response.writeHead(204).end();
  expect(await asked(empty)).toEqual({ status: 204, isOk: true, body: null });
  const busy: RequestListener = (_, response) => void response.writeHead(502).end('<h1>Bad gateway</h1>');
  expect(await asked(busy)).toEqual({ status: 502, isOk: false, body: null });
});

test('a redirect to another node is a refusal that stored nothing', async () => {
  // A browser follows no redirect to another origin for this page, and hides where it leads.
  const hidden = { type: 'opaqueredirect', status: 0, ok: false, text: async () => '' } as Response;
  const fetched = jest.spyOn(globalThis, 'fetch').mockResolvedValue(hidden);
  const answer = await new NodeRequests('http://node/').ask({
    node: null,
    path: '/messages',
    method: 'POST',
    body: {},
  });
  expect(fetched.mock.lastCall?.[1]?.redirect).toBe('manual');
  expect(answer).toMatchObject({ status: 307, isOk: false, body: { stored: false } });
  fetched.mockRestore();
});
