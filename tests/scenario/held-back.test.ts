/**
 * While a client appends with w=1, the master publishes a batch a tick (publisher.ts). Whoever needs the
 * other nodes meanwhile takes along all that is held back, and waits for a round instead of a tick.
 */
import type { MasterProcess } from '#simulator/model/master-process';
import { SimCluster } from '../support/fakes/sim-cluster';

const NODES = ['a', 'b', 'c'];
/** Four hops and two stores take 14 ms at most. Now and then another batch is on its way. */
const ROUND_MS = 16;
/** A transfer first hears its successor, which takes four more hops. */
const HEARING_MS = 6;
const SEEDS = Array.from({ length: 20 }, (_, at) => at + 1);

/** Three nodes led by `a`, to which a client appends without a pause; `acknowledged` has its messages. */
function busy(seed: number) {
  const cluster = new SimCluster({ seed, promotable: NODES });
  cluster.start(...NODES);
  cluster.runUntil('a leads', () => cluster.leader === 'a' && cluster.masterOf('a').view.voters.length === 3);
  const master = cluster.world.masterOf('a') as MasterProcess;
  const acknowledged: string[] = [];
  const append = () => {
    const message = `${acknowledged.length}`;
    master.append({ entries: [{ message, id: null }], writeConcern: 1 }, ({ outcome }) => {
      if (outcome !== 'acknowledged') return;
      acknowledged.push(message);
      append();
    });
  };
  append();
  cluster.run(200 + 3 * seed);
  return { cluster, master, acknowledged };
}

type Ask = (master: MasterProcess, cluster: SimCluster, done: () => void) => void;

const appends =
  (writeConcern: 'majority' | 'all'): Ask =>
  (master, _, done) =>
    master.append({ entries: [{ message: 'needs others', id: null }], writeConcern }, done);

const reads: Ask = (master, cluster, done) =>
  master.read((answer) => {
    if (answer.outcome !== 'confirmed') throw new Error(answer.detail);
    const show = () => (master.machine.view.commit >= answer.head ? done() : cluster.timeline.after(1, show));
    show();
  });

/** The world notes the outcome. */
const orders =
  (event: { type: 'remove'; node: string } | { type: 'transfer'; to: null }): Ask =>
  (master, { world, timeline }, done) => {
    const request = world.nextRequest();
    master.dispatch({ ...event, request });
    const isDone = () => world.memberChanges.has(request) || world.transfers.has(request);
    const look = () => (isDone() ? done() : timeline.after(1, look));
    look();
  };

test.each<[what: string, ask: Ask]>([
  ['an append for a majority', appends('majority')],
  ['an append for all', appends('all')],
  ['a linearizable read', reads],
  ['a trim', (master, _, done) => master.trim(10, done)],
  ['the removal of a member', orders({ type: 'remove', node: 'c' })],
  ['a change of master', orders({ type: 'transfer', to: null })],
])('%s does not wait for the tick', (what, ask) => {
  const took = SEEDS.map((seed) => {
    const { cluster, master } = busy(seed);
    const askedAt = cluster.now;
    let answeredAt: number | null = null;
    ask(master, cluster, () => {
      answeredAt = cluster.now;
    });
    cluster.runUntil('it is answered', () => answeredAt !== null, 1_000);
    return (answeredAt ?? 0) - askedAt;
  });
  expect(took.reduce((sum, ms) => sum + ms, 0) / took.length).toBeLessThan(
    ROUND_MS + (what === 'a change of master' ? HEARING_MS : 0),
  );
});

test('a master that stops in order leaves nothing behind that it has acknowledged', () => {
  for (const seed of SEEDS) {
    const { cluster, master, acknowledged } = busy(seed);
    master.dispatch({ type: 'shutdown' });
    // The broker has what was sent before the end, and no tick comes.
    cluster.run(3);
    cluster.kill('a');
    cluster.runUntil('another node leads', () => ['b', 'c'].includes(cluster.leader ?? ''));
    expect(cluster.messages(cluster.leader ?? '').slice(0, acknowledged.length)).toEqual(acknowledged);
  }
});
