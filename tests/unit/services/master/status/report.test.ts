import type { MasterHealth, MemberHealth } from '#master/status/health-schema';
import { MasterReporter } from '#master/status/report';
import { FakeMaster } from '#tests/support/fakes/master';
import { openMaster, type ViewHarness } from '../core/view-harness';

const TS = '2026-01-01T00:00:00.000Z';

function reporterOf({ view }: ViewHarness, said: { health?: Partial<MasterHealth>; heardAt?: number } = {}) {
  const { heardAt = 0 } = said;
  const member = { id: 's1', status: 'Healthy', acked: 3, lag: 0, httpUrl: 'http://s1', voter: true } as const;
  return new MasterReporter({
    view,
    httpUrl: () => 'http://master',
    health: () => ({ ...new FakeMaster().health(), ...said.health }),
    members: (now): readonly MemberHealth[] => [{ ...member, lastSeenMs: Math.round(now - heardAt) }],
    store: { read: async () => [] },
    appends: { durations: [] },
    arrivedAt: (request) => (request === 1 ? 5 : null),
  });
}

test('a time that stands still is told by the same number', async () => {
  const reporter = reporterOf(openMaster(), { heardAt: performance.now() - 3.3 });
  const first = reporter.read();
  await new Promise((resolve) => setTimeout(resolve, 7));
  const second = reporter.read();
  expect(second.atMs).toBeGreaterThan(first.atMs);
  expect({ ...second, atMs: 0 }).toEqual({ ...first, atMs: 0 });
});

test('an append that waits is named with the nodes that hold it, while its client is there', () => {
  const master = openMaster();
  for (const request of [1, 2]) {
    const entries = [{ message: 'm', id: `id ${request}` }];
    master.leader.leadership.append({ type: 'append', request, entries, ts: TS, writeConcern: 'all' }, []);
  }
  const { waiting, waitingCount } = reporterOf(master).read();
  expect(waiting).toEqual([{ seq: 4, id: 'id 1', w: 3, acks: [], sinceMs: expect.any(Number) }]);
  expect(waitingCount).toBe(2);
});

test('the copy of an append counts as a request, but not as an entry', () => {
  const master = openMaster();
  const entries = [{ message: 'm', id: 'a' }];
  master.leader.leadership.append({ type: 'append', request: 1, entries, ts: TS, writeConcern: 'all' }, []);
  master.leader.leadership.clients.await({ request: 2, first: 4, seq: 4, id: 'a', writeConcern: 'all' }, []);
  expect(reporterOf(master).read()).toMatchObject({ waitingCount: 2, waitingEntries: 1 });
});

test('while nothing is appended it says which rule refuses, and who is missing', () => {
  const master = openMaster();
  expect(reporterOf(master).read().closed).toBeNull();
  master.state.membership.table.tick(60_000, []);
  expect(reporterOf(master).read().closed).toMatchObject({ reason: 'no-quorum', missing: ['s1', 's2'] });
  const storage = { freeBytes: 1, freeBytesMin: 2 };
  expect(reporterOf(master, { health: { storage } }).read().closed).toMatchObject({ reason: 'storage' });
});
