/** Failovers of three promotable nodes: how soon a crash is noticed, and that a majority needs no lock. */
import { SimCluster } from '../support/fakes/sim-cluster';

const NODES = ['a', 'b', 'c'];
/** Offsets within the longest interval between two announcements. */
const OFFSETS_MS = [0, 20, 40, 60, 80, 100, 120];

function running(seed = 1) {
  const cluster = new SimCluster({ promotable: NODES, seed, faults: { reconnectMs: 12 } });
  cluster.start(...NODES);
  cluster.runUntil('all vote', () => cluster.leader === 'a' && cluster.masterOf('a').view.isConfigurationComplete);
  cluster.run(1_000);
  return cluster;
}

const epochsOf = (cluster: SimCluster) => NODES.map((node) => cluster.world.diskOf(node).hardState.epoch);
const leadersOf = (cluster: SimCluster) =>
  NODES.filter((node) => cluster.world.masterOf(node)?.machine.view.leaderStatus.isLeading);

/** Simulated time until b has won its pre-vote and leaves the secondary's role. */
function nominationMs(cluster: SimCluster) {
  const from = cluster.now;
  cluster.runUntil('b is nominated', () => cluster.world.secondaryOf('b') === null, 5_000);
  return cluster.now - from;
}

function breakFor(cluster: SimCluster, ms: number) {
  cluster.cut('a');
  cluster.run(ms);
  cluster.reconnect('a');
  cluster.run(2_000);
}

describe('a crash of the master', () => {
  test.each(OFFSETS_MS)('ends the election timeout early (offset %i ms)', (offsetMs) => {
    const cluster = running();
    cluster.run(offsetMs);
    cluster.kill('a');
    expect(nominationMs(cluster)).toBeLessThan(450);
    cluster.run(1_000);
    expect([leadersOf(cluster), epochsOf(cluster)]).toEqual([['b'], [1, 2, 2]]);
  });

  test('ends it early also while another process holds the lock', () => {
    const cluster = running();
    cluster.broker.forgetLock();
    const stranger = cluster.broker.connect('stranger', () => undefined);
    expect(cluster.broker.exclusive.declare(stranger, 'replies')).toBe(true);
    cluster.kill('a');
    expect(nominationMs(cluster)).toBeLessThan(450);
    cluster.run(1_000);
    expect([leadersOf(cluster), cluster.broker.holder]).toEqual([['b'], 'stranger']);
  });
});

test('a paused master without the lock keeps its whole election timeout', () => {
  const cluster = running();
  cluster.broker.forgetLock();
  cluster.world.masterOf('a').freeze();
  expect(nominationMs(cluster)).toBeGreaterThan(900);
});

describe('a connection break below a quarter of the timeout causes no election', () => {
  test.each(OFFSETS_MS)('of an idle master (offset %i ms)', (offsetMs) => {
    const cluster = running(offsetMs);
    cluster.run(offsetMs);
    breakFor(cluster, 249);
    expect([leadersOf(cluster), epochsOf(cluster)]).toEqual([['a'], [1, 1, 1]]);
  });

  test('after a pause of the master', () => {
    const cluster = running();
    const master = cluster.world.masterOf('a');
    master.freeze();
    cluster.run(500);
    cluster.cut('a');
    master.thaw();
    breakFor(cluster, 249);
    expect([leadersOf(cluster), epochsOf(cluster)]).toEqual([['a'], [1, 1, 1]]);
  });
});

test('a nominated candidate without votes times out, although it holds the lock', () => {
  const cluster = running();
  cluster.world.diskOf('c').setStalled(true);
  cluster.kill('a');
  cluster.runUntil('b holds the lock', () => cluster.broker.holder === 'b', 1_000);
  cluster.run(2_400);
  expect(cluster.world.masterOf('b')).toBeNull();
});

test('a voter that waits for the lock is elected without it once a majority answers', () => {
  const cluster = running();
  // As after the loss of a broker, a declaration of the lock waits.
  const { exclusive } = cluster.broker;
  const whenDeclaring = exclusive.whenDeclaring.bind(exclusive);
  exclusive.whenDeclaring = (connection, run) => (connection.node === 'b' ? undefined : whenDeclaring(connection, run));
  cluster.cut('c');
  cluster.kill('a');
  cluster.runUntil('b waits for the lock', () => cluster.world.masterOf('b') !== null, 2_000);
  cluster.run(3_000);
  expect(epochsOf(cluster)).toEqual([1, 1, 1]);
  cluster.reconnect('c');
  cluster.run(1_400);
  expect([leadersOf(cluster), cluster.broker.holder, epochsOf(cluster)]).toEqual([['b'], null, [1, 2, 2]]);
});
