/** Producers that repeat an append after it was erased. */
import { RlogClient } from '#client/client';
import { all } from '#tests/support/client/target';
import { eventually } from '#tests/support/eventually';
import { filesWith } from '#tests/support/files-with';
import { RealCluster } from '#tests/support/real/cluster';
import { eraseStream, rlog } from '#tests/support/real/erasure';
import { runRlog } from '#tests/support/run-rlog';

const SECRET = 'hunter2';
const RESENDING = /new ids?\b|--id-prefix|another "id"/;
const LEAK = { id: 'leak', stream: 'user', type: 'set', message: SECRET };
const KEPT = { id: 'kept', message: 'kept' };
const RAW = ['--raw', '--stream-field', 'of'];
const EVENTS = ['user', 'shop', 'user', 'user'].map((of) => JSON.stringify({ of, text: of === 'user' && SECRET }));
/** Its entry is outside the stream that it reads, so only a header says whose it is. */
const UPDATE = {
  id: 'update',
  streams: ['rules'],
  initial: () => 0,
  evolve: (count: number) => count + 1,
  decide: () => [{ stream: 'user', message: SECRET }],
};

let cluster: RealCluster;
let log: RlogClient;
let exported: string[];

function importing(input: string[], ...args: string[]) {
  return runRlog(['import', ...args], { input, environment: { RLOG_URL: cluster.master.url } });
}

beforeAll(async () => {
  cluster = new RealCluster({ secondaries: [], env: { APPEND_QUEUE: 'true' } });
  log = new RlogClient({ urls: [(await cluster.start()).url] });
  await log.appendMany([LEAK, KEPT]);
  await importing(EVENTS, ...RAW);
  await log.update(UPDATE);
  exported = (await all(log.read())).map((entry) => JSON.stringify(entry));
  await eraseStream(cluster, 'user');
  await cluster.ready(cluster.master);
});
afterAll(async () => {
  await cluster.end();
  const { appendsQueue, rejectedAppendsQueue } = cluster.topology;
  for (const queue of [appendsQueue, rejectedAppendsQueue]) await cluster.onBroker((on) => on.deleteQueue(queue));
});

it.each([
  ['an append', true, () => log.append(SECRET, { id: 'leak', stream: 'user', type: 'set' })],
  ['an atomic append', true, () => log.appendMany([LEAK, KEPT])],
  ['separate appends', true, () => log.writer().appendEach([KEPT, LEAK])],
  ['a new line', undefined, () => log.appendMany([LEAK, 'new'])],
  ['another type', undefined, () => log.appendMany([{ ...LEAK, type: 'other' }])],
  ['a second conflict', undefined, () => log.appendMany([{ ...KEPT, message: 'other' }, LEAK])],
])('a retry with %s is a conflict with erased: %p, and is not told to resend', async (_, erased, retry) => {
  const { kind, problem } = await retry().catch((error) => error);
  expect([kind, problem.erased]).toEqual(['id-conflict', erased]);
  expect(problem.detail).not.toMatch(RESENDING);
});

it('a retry over AMQP gets the same answer', async () => {
  const reply = await cluster.onBroker(async (channel) => {
    const { queue: replyTo } = await channel.assertQueue('', { exclusive: true });
    const headers = { 'rlog-stream': 'user', 'rlog-type': 'set' };
    channel.sendToQueue(cluster.topology.appendsQueue, Buffer.from(SECRET), { messageId: 'leak', headers, replyTo });
    return new Promise((resolve) => void channel.consume(replyTo, (message) => resolve(message?.content)));
  });
  expect(JSON.parse(String(reply))).toMatchObject({ status: 409, erased: true, seq: 1 });
});

it('update() takes only its own erased entry as stored', async () => {
  expect(await log.update(UPDATE)).toMatchObject({ repeated: true });
  await expect(log.update({ ...UPDATE, id: 'leak' })).rejects.toMatchObject({ kind: 'id-conflict' });
});

it('an import skips erased entries and adds the new ones', async () => {
  const counts = async (input: string[], ...args: string[]) => {
    const { code, out, complaints } = await importing(input, '--json', ...args);
    expect([code, complaints]).toEqual([0, '']);
    return JSON.parse(out);
  };
  expect(await counts(exported.slice(0, 2))).toEqual({ entries: 2, repeated: 2, last: 2 });
  expect(await counts(exported)).toEqual({ entries: 7, repeated: 7, last: 7 });
  expect(await counts([...EVENTS, '{"of":"user"}'], ...RAW, '--resume')).toEqual({ entries: 5, repeated: 4, last: 8 });
  expect(filesWith(cluster.dataDirOf('old'), SECRET)).not.toEqual([]);
  expect(filesWith(cluster.dataDirOf('master'), SECRET)).toEqual([]);
});

it('an import stops at an erased entry that differs or is trimmed, and is not told to resend', async () => {
  const retyped = await importing([JSON.stringify({ ...JSON.parse(exported[2]), type: 'other' })]);
  await eventually('the log is trimmed', () => rlog(cluster.master, 'trim', '4', '--yes'));
  for (const { code, complaints } of [retyped, await importing(EVENTS, ...RAW), await importing(exported)]) {
    expect([code, complaints]).toEqual([1, expect.stringContaining('erased or trimmed')]);
    expect(complaints).not.toMatch(RESENDING);
  }
});
