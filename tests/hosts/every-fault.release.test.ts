/** The hosts differ: host1 has the bootstrap node, and its broker is first in every node's AMQP_URL. */
import { HOST_FAULT_NAMES } from '../support/hosts/faults';
import { HOSTS } from '../support/hosts/network';
import { expectSurvived, testOnHosts } from './on-hosts';

const NEXT = { host1: 'host2', host2: 'host3', host3: 'host1' } as const;

for (const host of HOSTS) {
  for (const fault of HOST_FAULT_NAMES) {
    testOnHosts(`the log survives a ${fault} of ${host} with the master`, (hosts) =>
      expectSurvived(hosts, { fault, host, master: host }),
    );
    testOnHosts(`the log survives a ${fault} of ${host} with a secondary`, (hosts) =>
      expectSurvived(hosts, { fault, host, master: NEXT[host] }),
    );
  }
}

// Until it is home, the node of host1 uses the broker of host2.
for (const host of ['host2', 'host3'] as const)
  testOnHosts(`the log survives a power loss of ${host} with the master while host1 returns`, (hosts) =>
    expectSurvived(hosts, { fault: 'power loss', host, master: host, restarted: 'host1' }),
  );

testOnHosts("appends and linearizable reads continue without a secondary's host", async (hosts) => {
  const outage = { fault: 'power loss', host: 'host3', master: 'host1' } as const;
  const { reads, acked } = await expectSurvived(hosts, { ...outage, readsPerSecond: 250 });
  expect(reads.errors).toEqual([]);
  expect(reads.answered).toBeGreaterThan(acked.length);
});

testOnHosts("the append queue and the committed stream work after the loss of the master's host", async (hosts) => {
  const settings = { APPEND_QUEUE: 'true', COMMITTED_STREAM: 'true' };
  const outage = { fault: 'power loss', host: 'host1', master: 'host1' } as const;
  const { entriesByHost } = await expectSurvived(hosts, { ...outage, settings });
  // A broker that has just returned refuses stream consumers until its replica runs.
  const streamed = await hosts.call('appendOverAmqp', 'host2', 'last');
  // The stream may repeat entries after a failover.
  expect([...new Set(streamed)]).toEqual([...(entriesByHost[0] ?? []).map(({ id }) => id), 'last']);
});
