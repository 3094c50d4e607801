/** `rlog status`, against the real HTTP adapter of a fake master. */
import { FakeMaster } from '#tests/support/fakes/master';
import { serveMaster } from '#tests/support/http/master-service';
import { runRlog } from '#tests/support/run-rlog';

const SETTINGS = { defaultWriteConcern: 'all', messageBytesMax: 64, bodyBytesMax: 1024 } as const;

it('shows the lag of a stopped node in entries, and its queue in batches', async () => {
  const master = new FakeMaster();
  const service = await serveMaster(master, SETTINGS);
  const stopped = await serveMaster(new FakeMaster(), SETTINGS);
  const httpUrl = stopped.url;
  await stopped.stop();
  const queue = { messages: 10, bytes: 900_000, overflowed: false };
  const member = { id: 's1', status: 'Unhealthy', acked: 0, lag: 30_001, lastSeenMs: 9000, httpUrl, queue } as const;
  const health = master.health();
  master.health = () => ({ ...health, secondaries: [member] });
  try {
    const { out } = await runRlog(['status'], { environment: { RLOG_URL: service.url }, isTerminal: true });
    expect(out).toContain('QUEUE(BATCHES)');
    expect(out).toMatch(/s1 .*unreachable\S* +- +- +30001 +- +10 /);
  } finally {
    await service.stop();
  }
});

it('shows an unknown position and lag as ?', async () => {
  const master = new FakeMaster();
  const service = await serveMaster(master, SETTINGS);
  const member = { id: 's1', status: 'Unknown', acked: null, lag: null, lastSeenMs: null, httpUrl: null } as const;
  const health = master.health();
  master.health = () => ({ ...health, secondaries: [member] });
  master.members = () => [{ ...member, voter: true }];
  const run = async (command: string) => (await runRlog([command], { environment: { RLOG_URL: service.url } })).out;
  try {
    expect(await run('status')).toContain('s1\t-\tunreachable\t-\t-\t?\t');
    expect(await run('members')).toBe('s1\tUnknown\tvoter\t?\t?\n');
  } finally {
    await service.stop();
  }
});
