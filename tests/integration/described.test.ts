/** Every operation of the OpenAPI documents, asked of a running cluster: the responses fit them. */
import type { OpenApiDocument } from '#http/openapi/document';
import type { Asked } from '#tests/support/http/ask';
import { Description } from '#tests/support/http/description';
import { onCluster, type RealNode } from '#tests/support/real/cluster';

const HTML = { Accept: 'text/html' };

const sent = (method: string, path: string, value: unknown): Asked => ({
  method,
  path,
  headers: { 'Content-Type': 'application/json' },
  body: JSON.stringify(value),
});
const lines = (path: string, ...texts: readonly string[]): Asked => ({
  method: 'POST',
  path,
  headers: { 'Content-Type': 'application/x-ndjson' },
  body: texts.join('\n'),
});

/** What is asked of each operation, in this order; some of it is refused. */
const ASKED: Readonly<Record<string, readonly Asked[]>> = {
  'GET /': [{ path: '/' }, { path: '/', headers: HTML }],
  'GET /problems': [{ path: '/problems' }, { path: '/problems', headers: HTML }],
  'GET /problems/{name}': [{ path: '/problems/no-quorum' }, { path: '/problems/none' }],
  'GET /openapi.json': [{ path: '/openapi.json' }],
  'GET /docs': [{ path: '/docs' }],
  'GET /livez': [{ path: '/livez' }],
  'GET /readyz': [{ path: '/readyz' }],
  'GET /metrics': [{ path: '/metrics' }],
  'GET /health': [{ path: '/health' }],
  'GET /state': [{ path: '/state' }, { path: '/state?others=maybe' }],
  'GET /backup': [{ path: '/backup' }, { path: '/backup?log=other' }],
  'GET /assets/{name}': [{ path: '/assets/none.js' }],
  // At one of the two it is another node, at the other this one.
  'GET /nodes/{node}/health': [{ path: '/nodes/master/health' }, { path: '/nodes/none/health' }],
  'GET /nodes/{node}/messages': [{ path: '/nodes/master/messages?limit=1' }],
  'GET /nodes/{node}/messages/{seq}': [{ path: '/nodes/secondary-1/messages/1' }],
  'GET /nodes/{node}/messages/{seq}/replication': [{ path: '/nodes/master/messages/1/replication' }],
  'GET /nodes/{node}/messages/{seq}/history': [{ path: '/nodes/master/messages/1/history' }],
  'GET /nodes/{node}/members/what-if': [{ path: '/nodes/master/members/what-if?lose=secondary-1' }],
  'GET /nodes/{node}/streams': [{ path: '/nodes/master/streams' }],
  'GET /nodes/{node}/consumers': [{ path: '/nodes/master/consumers' }],
  'GET /nodes/{node}/streams/{name}': [{ path: '/nodes/master/streams/orders' }],
  'GET /nodes/{node}/faults': [{ path: '/nodes/secondary-1/faults' }],
  'POST /nodes/{node}/messages': [sent('POST', '/nodes/master/messages', { message: 'passed on', w: 1 })],
  'PUT /nodes/{node}/faults': [sent('PUT', '/nodes/secondary-1/faults', { delayMs: 0 })],
  'GET /nodes/{node}/backup': [{ path: '/nodes/master/backup' }],
  'POST /nodes/{node}/members': [sent('POST', '/nodes/master/members', { id: 'secondary-1' })],
  'POST /nodes/{node}/members/transfer': [sent('POST', '/nodes/master/members/transfer', {})],
  'DELETE /nodes/{node}/members/{id}': [{ method: 'DELETE', path: '/nodes/master/members/none' }],
  'POST /nodes/{node}/stop': [sent('POST', '/nodes/secondary-1/stop', {})],
  'POST /nodes/{node}/start': [sent('POST', '/nodes/secondary-1/start', {})],
  'POST /nodes/{node}/pause': [sent('POST', '/nodes/secondary-1/pause', {})],
  'POST /nodes/{node}/resume': [sent('POST', '/nodes/secondary-1/resume', {})],
  'POST /messages': [
    sent('POST', '/messages', { message: 'one', id: 'one', w: 2 }),
    sent('POST', '/messages', { message: 'one', id: 'one', w: 2 }),
    sent('POST', '/messages', { message: 'other', id: 'one' }),
    sent('POST', '/messages', { message: 'late', w: 3, timeoutMs: 50 }),
    sent('POST', '/messages', { message: 'too many', w: 9 }),
    sent('POST', '/messages', { mesage: 'wrong' }),
    lines('/messages?w=1', '"two"', '{"message": "three", "id": "three"}'),
    lines('/messages?w=1', '{"message": "three", "id": "three"}', '"four"'),
    lines('/messages?w=1&atomic=false', '"four"', 'not json', '{"message": "five", "w": 2}'),
    { method: 'POST', path: '/messages', body: 'form=data' },
  ],
  'GET /messages': [
    { path: '/messages?limit=1' },
    { path: '/messages?stream=orders&order=desc' },
    { path: '/messages', headers: { Accept: 'application/x-ndjson' } },
    { path: '/messages?minSeq=1000&timeoutMs=10' },
    { path: '/messages?log=other' },
    { path: '/messages', headers: { Accept: 'image/png' } },
  ],
  'GET /streams': [{ path: '/streams' }, { path: '/streams?prefix=-' }],
  'GET /stream-pages': [{ path: '/stream-pages?stream=a&stream=b,2' }, { path: '/stream-pages?stream=a&log=other' }],
  'GET /consumers': [{ path: '/consumers' }, { path: '/consumers?log=other' }],
  'GET /streams/{name}': [{ path: '/streams/orders' }, { path: '/streams/-' }],
  'GET /messages/{seq}': [
    { path: '/messages/1' },
    { path: '/messages/1', headers: { 'If-None-Match': '*' } },
    { path: '/messages/1000' },
    { path: '/messages/x' },
  ],
  'GET /messages/{seq}/replication': [
    { path: '/messages/1/replication?w=2' },
    { path: '/messages/1/replication?w=3&timeoutMs=10' },
    { path: '/messages/1000/replication' },
  ],
  'GET /messages/{seq}/history': [{ path: '/messages/1/history' }, { path: '/messages/1000/history' }],
  'GET /members': [{ path: '/members' }],
  'GET /members/what-if': [{ path: '/members/what-if?lose=secondary-1' }, { path: '/members/what-if?lose=nobody' }],
  'GET /members/{id}': [{ path: '/members/secondary-1' }, { path: '/members/none' }],
  'DELETE /members/{id}': [
    { method: 'DELETE', path: '/members/secondary-2' },
    { method: 'DELETE', path: '/members/master' },
    { method: 'DELETE', path: '/members/none' },
  ],
  'PUT /leases/{name}': [sent('PUT', '/leases/mailer', { holder: 'a', mode: 'take' }), sent('PUT', '/leases/-', {})],
  'DELETE /leases/{name}': [
    { method: 'DELETE', path: '/leases/mailer?holder=a' },
    { method: 'DELETE', path: '/leases/mailer' },
  ],
  'POST /log/erase': [
    sent('POST', '/messages', { message: 'secret', stream: 'erased' }),
    sent('POST', '/log/erase', { stream: 'erased', dryRun: true }),
    sent('POST', '/log/erase', { stream: 'erased', notice: false, timeoutMs: 0 }),
    sent('POST', '/log/erase', { stream: 'erased', notice: false }),
    sent('POST', '/log/erase', { stream: 'none', notice: false }),
    sent('POST', '/log/erase', { list: [{ seq: 1, id: 'none' }], notice: false }),
    sent('POST', '/log/erase', { prefix: '' }),
  ],
  'GET /log/erase': [{ path: '/log/erase' }, { path: '/log/erase?index=1000' }],
  // Only now every member is known to understand it.
  'POST /log/trim': [
    sent('POST', '/log/trim', { before: 3 }),
    sent('POST', '/log/trim', { before: 1000 }),
    sent('POST', '/log/trim', { before: 0 }),
    { path: '/health' },
    { path: '/messages/1' },
    sent('POST', '/messages', { message: 'two', id: 'two' }),
  ],
  'POST /members': [
    sent('POST', '/members', { id: 'secondary-2' }),
    sent('POST', '/members', { id: 'secondary-2' }),
    sent('POST', '/members', { id: 'master' }),
  ],
  'GET /members/force': [{ path: '/members/force' }],
  'POST /members/force': [sent('POST', '/members/force', { log: 'new' }), sent('POST', '/members/force', { log: 'x' })],
  // Nobody here can take over.
  'POST /members/transfer': [sent('POST', '/members/transfer', {})],
  'GET /faults': [{ path: '/faults' }],
  'PUT /faults': [sent('PUT', '/faults', { delayMs: 0 }), sent('PUT', '/faults', { delay: 0 })],
};

async function checkAll(node: RealNode): Promise<void> {
  const document = JSON.parse((await node.get('/openapi.json')).text) as OpenApiDocument;
  const description = new Description(document);
  const operations = Object.entries(document.paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  const unasked = operations.filter((operation) => !(operation in ASKED));
  expect(unasked.map((operation) => `${operation} is not asked: add a request to ASKED`)).toEqual([]);
  for (const [operation, requests] of Object.entries(ASKED))
    if (operations.includes(operation))
      for (const request of requests) description.check(request, await node.ask(request));
}

it(
  'what a master and a secondary answer is what their documents say',
  onCluster({ env: { RETENTION_AGE: '1D', ID_RETENTION: '2' } }, async (cluster) => {
    const master = await cluster.start(['secondary-1']);
    await checkAll(master);
    await checkAll(cluster.node('secondary-1'));
  }),
);
