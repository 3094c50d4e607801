/** What a master says about running nodes that are no members. */
import { beyondCiSample } from '#tests/support/ci-sample';
import { eventually } from '../support/eventually';
import { onCluster } from '../support/real/cluster';
import { runRlog } from '../support/run-rlog';

function untilHealth(master, status, unlisted) {
  return eventually(`the master is ${status}`, async () => {
    const health = await master.health();
    expect([health.status, health.unlisted]).toEqual([status, unlisted]);
    return health;
  });
}

it(
  'a secondary that SECONDARIES omits degrades the master until it is added, and not after its removal',
  onCluster({ secondaries: [] }, async (cluster) => {
    const master = await cluster.start();
    const stray = await cluster.startSecondary('stray');
    const { warning } = await untilHealth(master, 'degraded', ['stray']);
    expect(warning).toMatch(/stray.*rlog members add.*SECONDARIES/);
    expect((await runRlog(['doctor', '--url', master.url], {})).out).toMatch(/^state\twarning\t.*stray/m);
    expect(master.process.lines.filter(({ event }) => event === 'node.unlisted')).toMatchObject([{ peer: 'stray' }]);

    expect(await runRlog(['members', 'add', 'stray', '--url', master.url], {})).toMatchObject({ code: 0 });
    await untilHealth(master, 'ok', undefined);

    expect(await runRlog(['members', 'remove', 'stray', '--yes', '--url', master.url], {})).toMatchObject({ code: 0 });
    await eventually('it knows', async () => expect(await stray.health()).toMatchObject({ status: 'removed' }));
    expect(await master.health()).toMatchObject({ status: 'ok' });
  }),
);

it.each(['kill', ...beyondCiSample('stop')])('the master is ok again after a %s of the unlisted node', (end) =>
  onCluster({ secondaries: [] }, async (cluster) => {
    const master = await cluster.start();
    const stray = await cluster.startSecondary('stray');
    await untilHealth(master, 'degraded', ['stray']);
    await stray[end]();
    await untilHealth(master, 'ok', undefined);
  })(),
);

it(
  'a standby master is not unlisted',
  onCluster({ secondaries: ['secondary-1'] }, async (cluster) => {
    const master = await cluster.start();
    const standby = await cluster.startMaster({ NODE_ID: 'standby', STANDBY: 'true' });
    await eventually('it hears the master', async () =>
      expect(await standby.health()).toMatchObject({ holder: 'master' }),
    );
    // The master hears this node only after whatever the standby has sent at its start.
    await cluster.startSecondary('stray');
    await untilHealth(master, 'degraded', ['stray']);
  }),
);
