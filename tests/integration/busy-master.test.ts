/** What a real master announces to the other nodes during a large request. */
import { request } from 'node:http';
import { gzipSync } from 'node:zlib';
import { eventually } from '../support/eventually';
import { onShared, RealCluster } from '../support/real/cluster';

let cluster: RealCluster;

beforeAll(async () => {
  cluster = new RealCluster({ env: { PROMOTABLE: 'true', ELECTION_TIMEOUT_MS: '10000' } });
  await cluster.start();
});
afterAll(() => cluster.end());

const untilAnnounced = (busy: true | undefined) =>
  cluster.onBroker(async (channel) => {
    const { queue } = await channel.assertQueue('', { exclusive: true });
    await channel.bindQueue(queue, cluster.topology.controlExchange, '');
    const seen = [];
    await channel.consume(queue, (message) => {
      if (message?.properties.type === 'announce') seen.push(JSON.parse(message.content.toString()).busy);
    });
    await eventually(`an announcement has busy: ${busy}`, async () => expect(seen).toContain(busy));
  });

const LINE = Buffer.from(JSON.stringify({ message: 'x'.repeat(200_000) }));

it.each([
  ['JSON', 'end', { 'Content-Type': 'application/json' }, LINE],
  ['gzipped NDJSON', 'end', { 'Content-Type': 'application/x-ndjson', 'Content-Encoding': 'gzip' }, gzipSync(LINE)],
  ['NDJSON', 'destroy', { 'Content-Type': 'application/x-ndjson' }, LINE],
])(
  'a master is busy during a large %s request, until its client calls %s()',
  onShared(
    () => cluster,
    async (_, ending, headers, body) => {
      const upload = request(`${cluster.master.url}/messages`, { method: 'POST', headers, agent: false });
      const status = new Promise((resolve) => {
        upload.on('response', (response) => resolve(response.resume().statusCode)).on('error', () => resolve(null));
      });
      upload.write(body);
      await untilAnnounced(true);
      upload[ending]();
      expect(await status).toBe(ending === 'end' ? 201 : null);
      await untilAnnounced(undefined);
    },
  ),
);

it(
  'a master is busy while it streams the receipts of a large request, until its client leaves',
  onShared(
    () => cluster,
    async () => {
      await cluster.node('secondary-2').kill();
      const body = `{"message":"a","w":1}\n${JSON.stringify({ message: 'x'.repeat(200_000), w: 3 })}`;
      const headers = { 'Content-Type': 'application/x-ndjson' };
      const response = await fetch(`${cluster.master.url}/messages?atomic=false`, { method: 'POST', headers, body });
      expect(response.status).toBe(200);
      // Four heartbeats outlast the time for which an ended request lingers.
      for (let beat = 0; beat < 4; beat += 1) await untilAnnounced(true);
      await response.body.cancel();
      await untilAnnounced(undefined);
    },
  ),
);
