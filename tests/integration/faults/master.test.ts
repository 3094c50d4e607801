/**
 * What a master survives, on real processes: killed with appends in flight, restarted, its data
 * lost. Each test ends with all logs equal, nothing missing, nothing twice, and everything
 * acknowledged where it was said to be; where the master's store was lost, everything that a
 * majority held (guarantees.ts). Takeovers are in master-standby.test.ts.
 */

import { rmSync } from 'node:fs';
import { expectConverged } from '#tests/support/checks/converged';
import { booksOf, Witnesses } from '#tests/support/checks/witnesses';
import { coveredBy } from '#tests/support/ci-sample';
import { eventually } from '#tests/support/eventually';
import { Clients, type WriteConcern } from '#tests/support/http/clients';
import { onCluster, type RealCluster, type RealNode } from '#tests/support/real/cluster';
import type { RealProcess } from '#tests/support/real/process';
import { runRlog } from '#tests/support/run-rlog';
import { expectGuarantees } from './guarantees';

const MIX: readonly WriteConcern[] = [1, 2, 'all'];

/** A cluster at work: appends are on their way all the time. */
async function atWork(cluster: RealCluster): Promise<Clients> {
  await cluster.start();
  const clients = new Clients(() => cluster.master);
  clients.keepAppending();
  await clients.append('all');
  return clients;
}

/** @param toldBeforeLoss acknowledgements that had come when the master lost its store */
async function expectRecovered(cluster: RealCluster, clients: Clients, toldBeforeLoss = 0): Promise<void> {
  await clients.append('all');
  await clients.stop();
  await expectGuarantees(cluster, clients, toldBeforeLoss);
}

/** The epoch that the master leads is one for which it logged a granted vote. */
async function expectElected(process: RealProcess) {
  const elected = await process.line('that it leads', ({ msg }) => msg === 'elected master');
  const vote = process.lines.find(
    ({ msg, granted, epoch }) => msg === 'vote received' && granted && epoch === elected.epoch,
  );
  expect(vote).toBeDefined();
}

async function untilWaitingFor(master: RealNode, whom: RegExp): Promise<void> {
  await eventually(`it says that it waits for ${whom}`, async () => {
    const { status, waitingFor } = await master.health();
    expect(status).toBe('recovering');
    expect(waitingFor).toMatch(whom);
  });
}

it(
  'a master that is killed with 100 appends in flight has told no client anything but the truth',
  onCluster({}, async (cluster) => {
    await cluster.start();
    const witnesses = new Witnesses();
    const setDelay = (delayMs: number) =>
      Promise.all(cluster.secondaryIds.map((id) => cluster.node(id).setFaults({ delayMs })));
    await setDelay(300);
    const asked = witnesses.askMany(cluster.master, 100, MIX);
    await eventually('some are answered', () => expect(witnesses.acknowledged.length).toBeGreaterThan(10));
    await cluster.master.kill();
    await asked;
    expect(witnesses.unknown.length).toBeGreaterThan(10);

    const again = await cluster.startMaster();
    await eventually('it takes appends', async () => {
      expect((await witnesses.ask(again, 'majority'))?.status).toBe(201);
    });
    expect(witnesses.refused.length).toBeGreaterThan(0);
    expect(witnesses.refused.filter(({ why }) => !['recovering', 'standby', 'no-quorum'].includes(why))).toEqual([]);
    await setDelay(0);
    witnesses.expectTrue(await expectConverged(cluster, witnesses));
    await witnesses.retryUnknown(again, 'all');
    expect(witnesses.unknown).toEqual([]);
    witnesses.expectTrue(await expectConverged(cluster, witnesses));
  }),
);

coveredBy('scenario/recovery-times')(
  'a master that is killed under load and started again is ready soon after the vote that it needed',
  onCluster({}, async (cluster) => {
    const clients = await atWork(cluster);
    await cluster.master.kill();
    const again = await cluster.startMaster();
    await clients.append('majority');
    await expectElected(again.process);
    await expectRecovered(cluster, clients);
    expect(new Set(clients.setbacks.map(({ stored }) => stored ?? 'unknown'))).not.toContain(true);
  }),
);

it(
  'a cluster that lost power goes on when a majority is back: the master says for whom it waits, and refuses until then',
  onCluster({}, async (cluster) => {
    const clients = await atWork(cluster);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const again = await cluster.startMaster();
    await untilWaitingFor(again, /1 more vote from secondary-1, secondary-2/);
    const refused = await again.post({ message: 'refused', id: 'refused', w: 1 });
    expect(refused.status).toBe(503);
    expect(refused.json()).toMatchObject({ type: '/problems/recovering', stored: 'unknown', appended: false });
    expect(refused.headers['retry-after']).toBeDefined();
    expect((await again.get('/readyz')).status).toBe(503);
    expect((await again.entries()).length).toBeGreaterThan(0);

    await cluster.startSecondary('secondary-1');
    await clients.append('majority');
    await expectElected(again.process);
    await cluster.startSecondary('secondary-2');
    await expectRecovered(cluster, clients);
  }),
);

it(
  'a master whose data folder is deleted waits for both secondaries, says so, and gets from them what a majority held',
  onCluster({}, async (cluster) => {
    const clients = await atWork(cluster);
    await clients.burst(100, 'all');
    await Promise.all([cluster.master.kill(), cluster.node('secondary-2').kill()]);
    rmSync(cluster.dataDirOf('master'), { recursive: true });
    const again = await cluster.startMaster();
    const toldBeforeLoss = clients.acknowledged.length;
    await untilWaitingFor(again, /secondary-2/);

    await cluster.startSecondary('secondary-2');
    await clients.append('majority');
    await expectElected(again.process);
    await expectRecovered(cluster, clients, toldBeforeLoss);
    await cluster.untilAllVote();
  }),
);

coveredBy('scenario/recovery')(
  'a master in memory mode gets from its secondaries what a majority held, after each of two crashes',
  onCluster({}, async (cluster) => {
    await Promise.all([
      cluster.startMaster({ LOG_STORE: 'memory' }),
      ...cluster.secondaryIds.map((id) => cluster.startSecondary(id)),
    ]);
    await cluster.ready(cluster.master);
    await cluster.untilAllVote();
    const clients = new Clients(() => cluster.master);
    clients.keepAppending();
    await clients.burst(50, 'all');
    let toldBeforeLoss = 0;
    for (let crash = 1; crash <= 2; crash += 1) {
      await cluster.master.kill();
      await cluster.startMaster({ LOG_STORE: 'memory' });
      toldBeforeLoss = clients.acknowledged.length;
      await clients.append('majority');
      await cluster.untilAllVote();
    }
    await expectRecovered(cluster, clients, toldBeforeLoss);
  }),
);

coveredBy('scenario/recovery')(
  'a cluster that is in memory altogether bootstraps anew when all of it was restarted, and only then',
  onCluster({ env: { LOG_STORE: 'memory' } }, async (cluster) => {
    const before = new Witnesses('before');
    await cluster.start();
    await before.askMany(cluster.master, 10, ['all']);
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    const again = await cluster.startMaster();
    await cluster.startSecondary('secondary-1');
    await untilWaitingFor(again, /secondary-2/);
    await cluster.startSecondary('secondary-2');
    const clients = new Clients(() => cluster.master);
    await clients.append('majority');
    await clients.burst(10, 'all');
    const log = await expectConverged(cluster, booksOf(clients));
    expect(log).toHaveLength(11);
  }),
);

coveredBy('scenario/readmission')(
  'in-memory secondaries that have all restarted are voters again, without a force',
  onCluster({ env: { LOG_STORE: 'memory' } }, async (cluster) => {
    await cluster.start();
    await cluster.untilAllVote();
    const clients = new Clients(() => cluster.master);
    for (const signal of ['SIGTERM', 'SIGKILL'] as const) {
      await clients.burst(10, 'all');
      await Promise.all(cluster.secondaryIds.map((id) => cluster.node(id).process.end(signal)));
      await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id)));
      await clients.append('majority');
      await cluster.untilAllVote();
    }
    expect(await expectConverged(cluster, booksOf(clients))).toHaveLength(22);
    expect(await cluster.master.health()).not.toHaveProperty('forcedEpoch');
  }),
);

it(
  'where a force is needed, the refusal, /health, the metrics and rlog doctor say so, also after a restart',
  onCluster({}, async (cluster) => {
    let master = await cluster.start();
    await cluster.untilAllVote();
    await Promise.all(cluster.secondaryIds.map((id) => cluster.node(id).stop()));
    await Promise.all(cluster.secondaryIds.map((id) => cluster.startSecondary(id, { LOG_STORE: 'memory' })));
    for (const status of ['read-only', 'recovering']) {
      const cause = /(new store, which has no vote: secondary-1, secondary-2|secondary-2's former store).*rlog force/;
      await eventually(`the master is ${status}, and says why`, async () => {
        const health = await master.health();
        expect(health).toMatchObject({ status, quorum: { required: 2, alive: 3, ok: false } });
        expect(health.reason ?? health.waitingFor).toMatch(cause);
        const refused = (await master.post({ message: 'refused', w: 1 })).json();
        expect(refused).toMatchObject({
          title: expect.not.stringContaining('alive'),
          detail: expect.stringMatching(cause),
        });
        expect((await master.get('/metrics')).text).toMatch(/^rlog_quorum_ok\S* 0$.*^rlog_voters_lost\S* 2$/ms);
        expect((await runRlog(['doctor'], { environment: { RLOG_URL: master.url } })).out).toMatch(cause);
      });
      await master.stop();
      master = await cluster.startMaster();
    }
  }),
);
