/** How long a read waits for the client's own append, in simulated time. The append got seq 5 in epoch 2 from `a`. */
import { RlogClient } from '#client/client';

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

const MASTER = { role: 'master', head: 5, commit: 5 };
const BEHIND = { head: 4, commit: 4 };
const ORPHAN = { head: 5, commit: 4, stale: 'no-master' };

/** A node that is not in `nodes` is down. Each answers with its name. */
async function afterAppend(nodes) {
  const fetch = async (url, { method, signal }) => {
    if (method === 'POST') return Response.json({ seq: 5, epoch: 2, status: 201 });
    const { host, searchParams } = new URL(url);
    if (nodes[host] === undefined) throw new TypeError('fetch failed', { cause: { code: 'ECONNREFUSED' } });
    if (nodes[host] === 'hangs') await new Promise((_, reject) => signal.addEventListener('abort', reject));
    const { role = 'secondary', epoch = 2, head, commit, stale } = nodes[host];
    if (Number(searchParams.get('minSeq')) > commit) {
      await new Promise((resolve) => setTimeout(resolve, Number(searchParams.get('timeoutMs'))));
      return Response.json({ type: '/problems/not-yet-visible' }, { status: 504 });
    }
    const positions = { 'Rlog-First': 1, 'Rlog-Head': head, 'Rlog-Commit': commit, 'Rlog-Epoch': epoch };
    const headers = { ...positions, 'Rlog-Role': role, ...(stale && { 'Rlog-Stale': stale }) };
    return Response.json({ stream: host }, { headers });
  };
  const log = new RlogClient({ urls: ['a', 'b', 'c'], fetch });
  await Promise.all([log.append('mine'), jest.advanceTimersByTimeAsync(10)]);
  return async (options = {}) => {
    const since = performance.now();
    const reading = log.streamInfo('s', options).then(({ stream }) => [stream, performance.now() - since]);
    await jest.advanceTimersByTimeAsync(6_000);
    const [node, ms] = await reading;
    return [node, Math.round(ms / 250) * 250];
  };
}

test.each([
  ['the entry is committed', { a: MASTER }, 'a', 0],
  ['a later master has it', { b: BEHIND, c: { ...MASTER, epoch: 3 } }, 'c', 0],
  ['a node hangs', { a: { ...BEHIND, role: 'secondary' }, b: 'hangs', c: { ...MASTER, epoch: 3 } }, 'c', 250],
  ['a failover has lost it', { b: BEHIND, c: { ...MASTER, ...BEHIND, epoch: 3 } }, 'c', 0],
  ['the log was restored', { a: { ...MASTER, ...BEHIND, epoch: 1 } }, 'a', 1_000],
  ['the master has no majority', { a: { ...MASTER, commit: 4, stale: 'no-quorum' } }, 'a', 1_250],
  ['one node is left', { b: ORPHAN }, 'b', 1_000],
  ['it died with its master', { b: { ...ORPHAN, head: 4 }, c: { ...ORPHAN, head: 4 } }, 'b', 1_000],
  ['no master is elected', { b: ORPHAN, c: ORPHAN }, 'b', 4_000],
])('when %s, a read answers, and the next one hardly waits', async (_, nodes, node, ms) => {
  const read = await afterAppend(nodes);
  expect(await read()).toEqual([node, ms]);
  expect((await read())[1]).toBeLessThanOrEqual(250);
});

test('a read waits for the election that commits the entry, for half of its time', async () => {
  const nodes = { b: ORPHAN, c: ORPHAN };
  const read = await afterAppend(nodes);
  expect(await read({ timeoutMs: 1_000 })).toEqual(['b', 500]);
  setTimeout(() => Object.assign(nodes, { c: { ...MASTER, epoch: 3 } }), 2_000);
  expect(await read()).toEqual(['c', 2_000]);
});

test('a former master with another entry of that seq is passed over', async () => {
  const read = await afterAppend({ b: { ...MASTER, commit: 4, epoch: 1 }, c: { head: 5, commit: 4 } });
  expect(await read({ committed: false })).toEqual(['c', 0]);
});
