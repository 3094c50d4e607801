/**
 * Two logs with the same node names. The master of the remote log advertises an address at which the local
 * log answers, as it does for a user behind a tunnel.
 */
import { RlogClient } from '#client/client';
import { eventually } from '../support/eventually';
import { onCluster, onShared, RealCluster } from '../support/real/cluster';
import { runRlog } from '../support/run-rlog';

const JSON_TYPE = { 'Content-Type': 'application/json' };

let local: RealCluster;
let remote: RealCluster;
let ids: Record<string, string>;

beforeAll(async () => {
  local = new RealCluster({ secondaries: ['secondary-1'] });
  remote = new RealCluster();
  await local.start();
  await local.master.post({ message: 'mine' });
  await Promise.all([
    remote.startMaster({ PUBLIC_URL: local.master.url }),
    remote.startSecondary('secondary-1', { PUBLIC_URL: local.node('secondary-1').url }),
    remote.startSecondary('secondary-2', { FORWARD_TO_MASTER: 'true' }),
  ]);
  await remote.ready(remote.master);
  await remote.untilAllVote();
  ids = { log: (await local.master.health()).log, expectedLog: (await remote.master.health()).log };
});
afterAll(() => Promise.all([local.end(), remote.end()]));

afterEach(async () => {
  expect(await local.master.messages()).toEqual(['mine']);
  expect(await local.master.health()).toMatchObject({ first: 1, secondaries: [{ id: 'secondary-1' }] });
  expect((await local.node('secondary-1').get('/faults')).json()).toMatchObject({ delayMs: 0 });
});

const onBoth = (play) => onShared(() => remote, play);
const namesBoth = () => expect.stringMatching(new RegExp(`${ids.expectedLog}.*${ids.log}`));

/** Follows redirects, and asks again while the node has not heard its master. */
function ask(node, request, body) {
  const [method, path] = request.split(' ');
  return eventually(`${node} knows its master`, async () => {
    const options = { method, headers: JSON_TYPE, body: JSON.stringify(body) };
    const answer = await (await fetch(remote.node(node).url + path, options)).json();
    expect(answer.type).not.toBe('/problems/no-master');
    return answer;
  });
}

describe.each([
  ['redirects', 'secondary-1'],
  ['forwards', 'secondary-2'],
])('a secondary that %s', (_, node) => {
  it.each([
    ['POST /messages', { message: 'theirs' }],
    ['POST /log/trim', { before: 2, purge: true }],
    ['DELETE /members/secondary-1', undefined],
    ['GET /consumers?linearizable=true', undefined],
  ])(
    'gets %s no effect in the other log',
    onBoth(async (request, body) => {
      expect(await ask(node, request, body)).toMatchObject({
        type: '/problems/wrong-log',
        detail: namesBoth(),
        ...ids,
      });
    }),
  );
});

it.each([
  ['secondary-2', 'POST /nodes/master/messages', { message: 'theirs' }],
  ['master', 'PUT /nodes/secondary-1/faults', { delayMs: 1 }],
])(
  "the console's proxy at %s gets %s no effect in the other log",
  onBoth(async (node, request, body) => {
    expect(await ask(node, request, body)).toMatchObject({ type: '/problems/wrong-log', ...ids });
  }),
);

it('the client names both logs', async () => {
  const client = new RlogClient({ urls: [remote.node('secondary-1').url], retryMs: 1_000 });
  // A later call may start at the address to which an earlier one was redirected.
  for (const _ of [1, 2])
    await expect(client.append('theirs')).rejects.toMatchObject({ message: namesBoth(), stored: false });
});

it.each([
  ['secondary-1', 'append theirs'],
  ['secondary-1', 'trim 2 --purge --yes'],
  ['secondary-1', 'status'],
  ['master', 'faults secondary-1 delayMs=1'],
])(
  'rlog at %s does not take the other log for %s',
  onBoth(async (node, command) => {
    const { out, complaints } = await runRlog([...command.split(' '), '--url', remote.node(node).url], {});
    for (const id of Object.values(ids)) expect(out + complaints).toContain(id);
  }),
);

describe('where the address is right', () => {
  it(
    'redirects are followed',
    onCluster({}, async (cluster) => {
      await cluster.start();
      const { url } = cluster.node('secondary-1');
      const client = new RlogClient({ urls: [url] });
      expect([(await client.append('1')).seq, (await client.append('2')).seq]).toEqual([1, 2]);
      expect(await client.members()).toHaveLength(2);
      for (const path of ['/messages', '/nodes/secondary-2/messages']) {
        const body = JSON.stringify({ message: path });
        await eventually(`${path} takes an append`, async () =>
          expect((await fetch(url + path, { method: 'POST', headers: JSON_TYPE, body })).status).toBe(201),
        );
      }
      expect(await cluster.agreed(4)).toHaveLength(4);
    }),
  );

  it(
    'a client that has cached the master finds a new log at the same addresses',
    onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
      await cluster.start();
      const client = new RlogClient({ urls: [cluster.node('secondary-1').url] });
      await client.append('first log');
      await Promise.all(cluster.nodes.map((node) => node.stop()));
      await cluster.loseBrokerData();
      const anew = (id) => ({
        HTTP_PORT: new URL(cluster.node(id).url).port,
        DATA_DIR: cluster.dataDirOf(`new-${id}`),
      });
      await Promise.all([
        cluster.startMaster(anew('master')),
        cluster.startSecondary('secondary-1', anew('secondary-1')),
      ]);
      await cluster.ready(cluster.master);
      expect(await client.append('second log')).toMatchObject({ seq: 1 });
    }),
  );
});
