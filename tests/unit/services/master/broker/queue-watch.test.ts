import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { QueueWatch } from '#master/broker/queue-watch';
import { LogLines } from '#tests/support/http/http-service';

let server: Server;
let answer: { status: number; body: unknown };
const asked: { url: string; authorization: string | undefined }[] = [];
let now: number;
let log: LogLines;

beforeEach(async () => {
  answer = { status: 200, body: { messages: 3, message_bytes: 300 } };
  asked.length = 0;
  now = 0;
  log = new LogLines();
  server = createServer((request, response) => {
    asked.push({ url: request.url ?? '', authorization: request.headers.authorization });
    response.writeHead(request.url?.endsWith('.found') ? 200 : answer.status, { 'content-type': 'application/json' });
    response.end(JSON.stringify(answer.body));
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
});
afterEach(() => {
  server.closeAllConnections();
  server.close();
});

function watch(
  more: {
    readonly userInfo?: string;
    readonly amqpUrl?: string;
    readonly otherQueues?: string[];
    readonly appendQueue?: true;
    readonly isBehind?: () => boolean;
  } = {},
): QueueWatch {
  const { port } = server.address() as AddressInfo;
  return new QueueWatch({
    managementUrl: `http://${more.userInfo ?? ''}127.0.0.1:${port}`,
    amqpUrl: more.amqpUrl ?? 'amqp://log:secret@localhost/logs',
    queueOf: (node) => `rlog.entries.${node}`,
    otherQueues: () => more.otherQueues ?? [],
    appendQueues: more.appendQueue
      ? { appendsQueue: 'rlog.appends', rejectedAppendsQueue: 'rlog.appends.rejected' }
      : null,
    queueBytesMax: 1_000,
    members: () => ['secondary-1'],
    isBehind: more.isBehind ?? (() => false),
    logger: log.logger,
    now: () => now,
  });
}

test('a queue is shown as the api has it, asked in the vhost and with the user of AMQP_URL', async () => {
  const queues = watch();
  expect(queues.of('secondary-1')).toBeNull();
  await queues.askAll();
  expect(queues.of('secondary-1')).toEqual({ messages: 3, bytes: 300, overflowed: false });
  expect(asked[0]?.url).toBe('/api/queues/logs/rlog.entries.secondary-1');
  expect(asked[0]?.authorization).toBe(`Basic ${Buffer.from('log:secret').toString('base64')}`);
});

test('the default vhost is / and a user in MANAGEMENT_URL comes first', async () => {
  await watch({ userInfo: 'eye:sight@', amqpUrl: 'amqp://localhost' }).askAll();
  expect(asked[0]).toEqual({
    url: '/api/queues/%2F/rlog.entries.secondary-1',
    authorization: `Basic ${Buffer.from('eye:sight').toString('base64')}`,
  });
});

test('a queue at its bound has overflowed, until it was empty', async () => {
  const queues = watch();
  answer.body = { messages: 10, message_bytes: 950 };
  await queues.askAll();
  expect(queues.of('secondary-1')?.overflowed).toBe(true);
  answer.body = { messages: 1, message_bytes: 95 };
  await queues.askAll();
  expect(queues.of('secondary-1')?.overflowed).toBe(true);
  answer.body = { messages: 0, message_bytes: 0 };
  await queues.askAll();
  expect(queues.of('secondary-1')?.overflowed).toBe(false);
  expect(log.lines.filter(({ msg }) => `${msg}`.includes('is full'))).toHaveLength(1);
});

test('what is old is not shown, and an api that is away is said once', async () => {
  const queues = watch();
  await queues.askAll();
  answer.status = 500;
  await queues.askAll();
  await queues.askAll();
  expect(log.lines.filter(({ event }) => event === 'management.down')).toHaveLength(1);
  expect(queues.of('secondary-1')).not.toBeNull();
  now = 16_000;
  expect(queues.of('secondary-1')).toBeNull();
});

test.each([{ 'max-length': 5, overflow: 'reject-publish' }, { 'delivery-limit': 3 }, { 'message-ttl': 1 }])(
  "the policy %j on a member's queue only causes fetches: it is logged once, and is no warning",
  async (settings) => {
    answer.body = { messages: 0, message_bytes: 0, policy: 'theirs', effective_policy_definition: settings };
    const queues = watch();
    await queues.askAll();
    await queues.askAll();
    expect(queues.warnings).toEqual([]);
    expect(log.lines.filter(({ event }) => event === 'queue.policy')).toMatchObject([{ level: 30, settings }]);
  },
);

test("Amazon MQ's default policy is a warning only while the rejected queue is nearly full", async () => {
  const policy = { effective_policy_definition: { 'max-length': 500_000, overflow: 'reject-publish' } };
  answer.body = { ...policy, messages: 1, message_bytes: 1 };
  const queues = watch({ otherQueues: ['rlog.replies'], appendQueue: true });
  await queues.askAll();
  expect(queues.warnings).toEqual([]);
  for (const depth of [{ messages: 400_000 }, { message_bytes: 60 * 2 ** 20 }]) {
    answer.body = { ...policy, ...depth };
    await queues.askAll();
    expect(queues.warnings).toEqual([expect.stringContaining('rlog.appends.rejected (overflow=reject-publish)')]);
  }
});

test.each([
  [{ 'delivery-limit': 3 }, false],
  [{ 'max-length': 500_000, 'max-length-bytes': 2 ** 30, 'message-ttl': 60_000, expires: 60_000 }, false],
  [{ 'max-length-bytes': 1_000 }, true],
  [{ 'max-length': 100 }, true],
  [{ 'message-ttl': 1 }, true],
  [{ expires: 1 }, true],
  [{ 'ha-mode': 'all' }, false],
  [[], false],
])('the policy %j is a warning when it can drop control messages: %s', async (definition, named) => {
  answer.body = { messages: 0, message_bytes: 0, policy: 'theirs', effective_policy_definition: definition };
  const queue = 'rlog.replies';
  const queues = watch({ otherQueues: [queue] });
  await queues.askAll();
  await queues.askAll();
  const warnings = log.lines.filter(({ event, level }) => event === 'queue.policy' && level === 40);
  expect(warnings).toHaveLength(named ? 1 : 0);
  if (named) expect(warnings[0]).toMatchObject({ policy: 'theirs', settings: definition, queue });
  expect(queues.warnings).toEqual(named ? [expect.stringContaining(`theirs limits the queue ${queue}`)] : []);
  answer.body = { messages: 0, message_bytes: 0, effective_policy_definition: {} };
  await queues.askAll();
  expect(queues.warnings).toEqual([]);
});

test("a policy of the operator, on a queue that is no member's, is named too", async () => {
  const definition = { 'max-length': 1 };
  answer.body = { operator_policy: 'op', effective_policy_definition: definition };
  const queues = watch({ otherQueues: ['rlog.replies'] });
  await queues.askAll();
  expect(queues.warnings).toContainEqual(expect.stringContaining('op limits the queue rlog.replies (max-length=1)'));
});

test('whether there are policies is not known before the api has answered, nor when it does not', async () => {
  const queues = watch({ otherQueues: ['rlog.replies'] });
  expect(queues.unknown).toBe('not asked yet');
  answer = { status: 401, body: {} };
  await queues.askAll();
  expect(queues.unknown).toContain('401');
  answer = { status: 200, body: {} };
  await queues.askAll();
  expect(queues.unknown).toBeNull();
});

test.each([
  ['has no statistics yet', { status: 200, body: {} }],
  ['is on a broker that is down', { status: 200, body: { state: 'down', messages: 0, message_bytes: 0 } }],
  ['is not known to the api', { status: 404, body: {} }],
])('the depth of a queue that %s is unknown', async (_, later) => {
  const queues = watch();
  await queues.askAll();
  answer = later;
  await queues.askAll();
  expect(queues.of('secondary-1')).toBeNull();
});

test.each([
  [['rlog.found'], 0],
  [['rlog.replies'], 1],
])('a missing member queue beside %j logs management.down %i times', async (otherQueues, times) => {
  answer.status = 404;
  await watch({ otherQueues }).askAll();
  expect(log.lines.filter(({ event }) => event === 'management.down')).toHaveLength(times);
});

test('an answer that is none is no answer', async () => {
  answer.body = { messages: 'many' };
  const queues = watch();
  await queues.askAll();
  expect(queues.of('secondary-1')).toBeNull();
});

test.each([
  [{ effective_policy_definition: { 'message-ttl': 2_000 } }, ['message-ttl=2000']],
  [{ effective_policy_definition: { 'max-length': 5 } }, ['max-length=5']],
  [{ effective_policy_definition: { 'max-length': 5, overflow: 'reject-publish' } }, []],
  [{ effective_policy_definition: { 'max-length': 5 }, arguments: { 'x-overflow': 'reject-publish' } }, []],
  [{ arguments: { 'x-expires': 9 } }, ['expires=9']],
  [{ auto_delete: true, durable: false }, ['auto-delete=true, durable=false']],
  [{ auto_delete: false, durable: true }, []],
  [{ delivery_limit: 20 }, ['delivery-limit=20']],
  [{ arguments: { 'x-delivery-limit': 2e9 }, delivery_limit: 2e9 }, []],
  [{ effective_policy_definition: { 'delivery-limit': -1 }, delivery_limit: 'unlimited' }, []],
])('a queue of appends with %j is reported for %j', async (body, named) => {
  answer.body = body;
  const queues = watch({ appendQueue: true });
  await queues.askAll();
  const reported = queues.warnings.flatMap((warning) => /rlog\.appends \((.*)\): it can drop/.exec(warning)?.[1] ?? []);
  expect(reported).toEqual(named);
});

/** @param everyMs the pause between two polls, and the time that the API takes */
async function requestsPerPoll(queues: QueueWatch, polls: number, everyMs = 500): Promise<number[]> {
  const counts: number[] = [];
  for (let poll = 0; poll < polls; poll += 1) {
    asked.length = 0;
    now += everyMs;
    await queues.poll();
    counts.push(asked.length);
  }
  return counts;
}

test('an empty queue is asked for in rounds only, and an unknown one or a backlog at every poll', async () => {
  let isBehind = false;
  const queues = watch({ otherQueues: ['rlog.replies'], isBehind: () => isBehind });
  answer.body = { messages: 0, message_bytes: 0 };
  expect(await requestsPerPoll(queues, 4)).toEqual([1, 0, 0, 2]);

  isBehind = true;
  answer.body = { messages: 1, message_bytes: 100 };
  expect(await requestsPerPoll(queues, 3)).toEqual([1, 1, 1]);
  expect(queues.of('secondary-1')).toMatchObject({ messages: 1 });

  isBehind = false;
  answer.body = { messages: 0, message_bytes: 0 };
  expect(await requestsPerPoll(queues, 7)).toEqual([1, 0, 0, 0, 0, 0, 2]);
});

test('a slow API does not postpone the rounds until the other queues are outdated', async () => {
  const queues = watch({ otherQueues: ['rlog.replies'], isBehind: () => true });
  expect(await requestsPerPoll(queues, 7, 2_000)).toEqual([1, 2, 1, 1, 2, 1, 1]);
});

test('an API that fails is asked in rounds only, even for a backlog', async () => {
  const queues = watch({ isBehind: () => true });
  answer.status = 500;
  await queues.askAll();
  expect(await requestsPerPoll(queues, 4)).toEqual([0, 0, 0, 1]);
});
