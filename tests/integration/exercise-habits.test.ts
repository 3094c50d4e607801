/** The ways in which people and scripts test the exercise, on real nodes. */
import { rmSync } from 'node:fs';
import { eventually } from '#tests/support/eventually';
import { onCluster, onShared, RealCluster } from '#tests/support/real/cluster';

describe('a cluster with the settings of Compose', () => {
  let cluster: RealCluster;
  const shared = (play) => onShared(() => cluster, play);

  beforeAll(async () => {
    cluster = new RealCluster({ env: { FAULT_INJECTION: 'false', LOG_REPLICATION: 'true' } });
    await (await cluster.start()).post({ message: 'Привіт', stream: 'a' });
  });
  afterAll(() => cluster.end());

  it(
    'a burst of twenty appends is logged whole',
    shared(async () => {
      for (let count = 0; count < 20; count += 1) await cluster.master.post({ message: 'burst' });
      const answered = () => cluster.master.process.lines.filter(({ event }) => event === 'replication.answered');
      await eventually('each answer has its line', () => expect(answered()).toHaveLength(21));
    }),
  );

  it(
    'every JSON response names its charset',
    shared(async () => {
      const paths = ['/', '/health', '/messages', '/messages/1', '/streams', '/streams/a', '/stream-pages?stream=a'];
      const reads = cluster.nodes.flatMap((node) =>
        [...paths, '/openapi.json', '/state'].map((path) => node.get(path)),
      );
      const answers = await Promise.all([...reads, cluster.master.post({ message: 'ü' })]);
      expect(answers.filter(({ headers }) => headers['content-type'] !== 'application/json; charset=utf-8')).toEqual(
        [],
      );
    }),
  );

  it.each([
    ['POST', '/', 405, 'POST /messages'],
    ['PUT', '/faults', 404, 'FAULT_INJECTION=true'],
    ['GET', '/faults', 404, 'FAULT_INJECTION=true'],
  ])('%s %s gets %i with a hint at %s', async (method, path, status, hint) => {
    for (const node of cluster.nodes)
      expect((await node.ask({ method, path })).json()).toMatchObject({
        status,
        detail: expect.stringContaining(hint),
      });
  });

  it.each([
    ['/messages', 'application/json', '{message: hello, w: 3}'],
    ['/messages', 'application/json', "'{message:"],
    ['/messages', 'application/x-ndjson', '{message: hello}'],
    ['/log/trim', 'application/json', '{before: 1}'],
  ])('%s with %s %s, whose quotes a shell has removed, gets 400 with the cause', async (path, type, body) => {
    const answer = await cluster.master.ask({ method: 'POST', path, headers: { 'Content-Type': type }, body });
    expect(answer.json()).toMatchObject({ status: 400, detail: expect.stringMatching(/not (valid )?JSON/) });
  });
});

it(
  'secondaries that start with DELAY_MS become voters without that delay, and delay each entry from its arrival',
  onCluster({ env: { DELAY_MS: '10m', LOG_REPLICATION: 'true' } }, async (cluster) => {
    const master = await cluster.start();
    await eventually('the log is healthy', async () => expect(await master.health()).toMatchObject({ status: 'ok' }));
    await master.post({ message: 'delayed', w: 1 });
    await cluster.node('secondary-1').kill();
    rmSync(cluster.dataDirOf('secondary-1'), { recursive: true });
    const secondary = await cluster.startSecondary('secondary-1');
    const delayed = (seq) =>
      secondary.process.line(
        `the delay of ${seq}`,
        (line) => line.event === 'replication.delay-injected' && line.seq === seq,
      );
    await delayed(1);
    await master.post({ message: 'during the catch-up', w: 1 });
    await delayed(2);
    expect(await secondary.entries()).toEqual([]);
  }),
);
