/**
 * Queues of the log that are otherwise than the master declares them: other arguments, another type,
 * a policy of the broker's operator. The log works with all of them, and says what is in its way.
 */

import type { QueueType } from '#protocol/topology';
import { beyondCiSample, coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { onCluster, type RealCluster } from '#tests/support/real/cluster';
import { ManagementApi } from '#tests/support/real/management-api';
import { findBroker, type TestBroker } from '../amqp/amqp-support';

const VICTIM = 'secondary-1';
const RENEWED = 'the queue of a member has other settings: it is recreated, and the member fetches its backlog';

let broker: TestBroker;
let api: ManagementApi;

beforeAll(async () => {
  broker = await findBroker();
  api = new ManagementApi(broker.management);
});
afterAll(() => broker?.stop());

interface Health {
  readonly status: string;
  readonly warning?: string;
  readonly broker: { readonly policies?: string };
}

function play(env: () => Readonly<Record<string, string>>, story: (cluster: RealCluster) => Promise<void>) {
  return () => onCluster({ brokerUrl: broker.url, env: env() }, story)();
}

interface Queues {
  readonly type: QueueType;
  readonly maxBytes?: string;
}

function envOf({ type, maxBytes }: Queues): Record<string, string> {
  return { QUEUE_TYPE: type, ...(maxBytes === undefined ? {} : { QUEUE_MAX_BYTES: maxBytes }) };
}

async function append(cluster: RealCluster, message: string, w: number | 'all'): Promise<void> {
  expect((await cluster.master.post({ message, w, timeoutMs: 20_000 })).status).toBe(201);
}

it.each<[string, Queues, Queues]>([
  ['QUEUE_TYPE=quorum in place of classic', { type: 'classic' }, { type: 'quorum' }],
  ...beyondCiSample(
    ['another QUEUE_MAX_BYTES', { type: 'classic' }, { type: 'classic', maxBytes: '1000000' }],
    ['QUEUE_TYPE=classic in place of quorum', { type: 'quorum' }, { type: 'classic' }],
  ),
])(
  'after a restart with %s the queues are declared anew: what was in them is fetched, and who waits for all is answered',
  (_, before, after) =>
    play(
      () => envOf(before),
      async (cluster) => {
        await cluster.start();
        await append(cluster, 'one', 'all');
        await cluster.node(VICTIM).stop();
        await append(cluster, 'two, which waits in the queue', 2);
        await cluster.master.stop();
        const master = await cluster.startMaster(envOf(after));
        await cluster.ready(master, ['secondary-2']);
        await eventually('both renewals are logged', () => expect(master.process.linesOf(RENEWED).length).toBe(2));
        const waiting = append(cluster, 'three, which waits for all', 'all');
        await append(cluster, 'four', 2);
        await cluster.startSecondary(VICTIM);
        await waiting;
        await cluster.agreed(4);
      },
    )(),
);

it(
  'a queue of a stranger in the place of a member is declared anew when the master starts',
  play(
    () => ({}),
    async (cluster) => {
      await cluster.onBroker((channel) =>
        channel.assertQueue(cluster.topology.entriesQueue(VICTIM), { durable: true }),
      );
      await cluster.start();
      await eventually('the renewal is logged', () => expect(cluster.master.process.linesOf(RENEWED).length).toBe(1));
      await append(cluster, 'one', 'all');
    },
  ),
);

it.each([
  ['a short message TTL', { 'message-ttl': 2_000 }, '^LOG\\.control\\.', 'control.secondary-1', 'quorum'],
  ...beyondCiSample(['a length', { 'max-length': 3 }, '^LOG\\.', 'replies', 'classic']),
] as const)(
  'a policy that sets %s is named in /health with the queue, until it is gone',
  (_, definition, pattern, queue, type) =>
    play(
      () => ({ MANAGEMENT_URL: broker.management, QUEUE_TYPE: type }),
      async (cluster) => {
        await cluster.start();
        const health = () => cluster.master.health<Health>();
        await eventually('it is known that there is none', async () => {
          const { broker: link, warning } = await health();
          expect([link.policies, warning]).toEqual([undefined, undefined]);
        });
        const name = `limits-${cluster.log}`;
        const queues = pattern.replace('LOG', cluster.log);
        await api.setPolicy(name, { pattern: queues, definition });
        const [key] = Object.keys(definition);
        await eventually('it is named', async () =>
          expect(await health()).toMatchObject({
            status: 'degraded',
            warning: expect.stringMatching(new RegExp(`the policy ${name} limits the queue .*\\.${queue} \\(.*${key}`)),
          }),
        );
        await api.deletePolicy(name);
        await eventually('it is named no more', async () => expect((await health()).warning).toBeUndefined());
        await append(cluster, 'one', 'all');
      },
    )(),
);

coveredBy('unit/services/master/broker/queue-watch')(
  "Amazon MQ's default policy is logged, and /health stays ok",
  play(
    () => ({ MANAGEMENT_URL: broker.management, QUEUE_TYPE: 'quorum', APPEND_QUEUE: 'true' }),
    async (cluster) => {
      const name = `hosted-${cluster.log}`;
      const definition = { 'max-length': 500_000, overflow: 'reject-publish' };
      await api.setPolicy(name, { pattern: `^${cluster.log}\\.`, definition });
      await cluster.start();
      await cluster.master.process.line('the policy', ({ policy }) => policy === name);
      await eventually('every queue was checked', async () =>
        expect((await cluster.master.health<Health>()).broker.policies).toBeUndefined(),
      );
      const { status, warning } = await cluster.master.health<Health>();
      expect({ status, warning }).toEqual({ status: 'ok', warning: undefined });
    },
  ),
);

it(
  'without the management api /health says that it is not known whether policies limit the queues',
  play(
    () => ({}),
    async (cluster) => {
      await cluster.start();
      const { broker: link } = await cluster.master.health<Health>();
      expect(link.policies).toBe('not known: MANAGEMENT_URL is not set');
    },
  ),
);

coveredBy('integration/faults/broker-objects')(
  'a policy that makes a queue of an offline member expire costs fetches, and no entry',
  play(
    () => ({}),
    async (cluster) => {
      await cluster.start();
      await append(cluster, 'one', 'all');
      await cluster.node(VICTIM).stop();
      const name = `expires-${cluster.log}`;
      // A look renews the lease of a classic queue, so it expires in less time than lies between two looks.
      await api.setPolicy(name, { pattern: `^${cluster.log}\\.entries\\.`, definition: { expires: 10 } });
      await eventually('the queue is gone', async () =>
        expect(await cluster.hasQueue(cluster.topology.entriesQueue(VICTIM))).toBe(false),
      );
      await append(cluster, 'two', 2);
      await cluster.startSecondary(VICTIM);
      await append(cluster, 'three', 'all');
      await cluster.agreed(3);
    },
  ),
);
