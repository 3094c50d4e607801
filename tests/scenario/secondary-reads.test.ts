/** Linearizable reads that a secondary serves from its own store. */
import { SimCluster } from '../support/fakes/sim-cluster';

const FOUR = ['secondary-1', 'secondary-2', 'secondary-3', 'secondary-4'];

/** A cluster of voters with one entry, which remembers what its nodes have sent. */
class Reading extends SimCluster {
  sent = [];
  private readCount = 0;

  constructor(options = {}) {
    super(options);
    this.world.onStep = (_, __, effects) => {
      this.sent.push(...effects.filter((effect) => effect.do === 'send').map(({ message }) => message));
    };
    this.start('master', ...this.members);
    this.runUntil(
      'all are voters',
      () => this.masterMachine.view.isConfigurationComplete && this.takesAppends('master'),
    );
    this.acknowledged('all');
    this.run(100);
    this.sent = [];
  }

  takesAppends(master) {
    return this.masterOf(master).view.refusal(this.now) === null;
  }

  acknowledged(w, master = 'master') {
    const request = this.append('m', w, null, master);
    this.runUntil('it is acknowledged', () => this.answerOf(request) === 'acknowledged');
  }

  /** Begins a read. Its `outcome` is set when it ends, together with what the node's readers see then. */
  begin(node = 'secondary-1', timeoutMs = 3_000) {
    const read = { id: `read-${this.readCount++}` };
    const began = this.now;
    this.world.secondaryOf(node).read(read.id, timeoutMs, (outcome) => {
      const { commit, firstVisible: first } = this.secondary(node);
      Object.assign(read, outcome, { commit, first, ms: this.now - began });
    });
    return read;
  }

  ended(read) {
    this.runUntil('the read ends', () => read.outcome !== undefined);
    return read;
  }

  read(node, timeoutMs) {
    return this.ended(this.begin(node, timeoutMs));
  }

  sentOf(type) {
    return this.sent.filter((message) => message.type === type);
  }

  tell(message) {
    this.tellSecondary('secondary-1', { type: 'wire', message, replyTo: null, fail: false });
  }
}

test.each([1, 'majority', 'all'])('a read shows an entry that was just acknowledged with w=%s', (w) => {
  const cluster = new Reading();
  cluster.acknowledged(w);
  const read = cluster.read();
  expect(read).toMatchObject({ outcome: 'confirmed', head: 2, commit: 2 });
  expect(read.ms).toBeLessThan(50);
});

test('with three voters the request itself confirms the master, and with five a round does', () => {
  const rounds = [undefined, FOUR].map((secondaries) => {
    const cluster = new Reading({ secondaries });
    expect(cluster.read().outcome).toBe('confirmed');
    return cluster.sentOf('announce').some(({ round }) => round !== undefined);
  });
  expect(rounds).toEqual([false, true]);
});

test('concurrent reads share a request, but none that left before they arrived', () => {
  const cluster = new Reading();
  const reads = Array.from({ length: 64 }, () => cluster.begin());
  cluster.ended(reads.at(-1));
  expect(new Set(reads.map(({ outcome }) => outcome))).toEqual(new Set(['confirmed']));
  expect(cluster.sentOf('read').map(({ id }) => id)).toEqual([reads[0].id, reads.at(-1).id]);
});

test('a reply counts only for its own request, epoch and log', () => {
  const cluster = new Reading();
  cluster.read();
  const [reply] = cluster.sentOf('readable');
  cluster.kill('master');
  const read = cluster.begin();
  const { id } = read;
  for (const message of [reply, { ...reply, id, reign: 'other' }, { ...reply, id, log: `${reply.log}/other` }])
    cluster.tell(message);
  expect(cluster.ended(read)).toMatchObject({ outcome: 'failed', hindrance: 'no-master' });
});

test('a lagging node waits for the record, and gives up in time', () => {
  const cluster = new Reading();
  cluster.delay('secondary-1', 2_000);
  cluster.acknowledged('majority');
  const [brief, patient] = [cluster.begin('secondary-1', 1_000), cluster.begin()];
  expect(cluster.ended(brief)).toMatchObject({ outcome: 'failed', hindrance: 'behind', commit: 1 });
  expect(cluster.ended(patient)).toMatchObject({ outcome: 'confirmed', commit: 2 });
});

test('a lost request is sent again', () => {
  const cluster = new Reading();
  cluster.faults.controlLossRate = 1;
  const read = cluster.begin();
  cluster.run(100);
  cluster.faults.controlLossRate = 0;
  expect(cluster.ended(read).outcome).toBe('confirmed');
  expect(cluster.sentOf('read').length).toBeGreaterThan(1);
});

test('a read after a trim does not show the trimmed entries', () => {
  const cluster = new Reading();
  cluster.acknowledged('all');
  cluster.tellMaster('master', { type: 'trim', request: cluster.world.nextRequest(), before: 2 });
  cluster.runUntil('the master has trimmed', () => cluster.masterMachine.view.firstVisible === 2);
  expect(cluster.read()).toMatchObject({ outcome: 'confirmed', first: 2 });
});

test('without a majority a read fails, and names the silent voters', () => {
  const cluster = new Reading({ secondaries: FOUR });
  cluster.kill(...FOUR.slice(1));
  cluster.runUntil('the master has no quorum', () => !cluster.takesAppends('master'));
  expect(cluster.read()).toMatchObject({
    outcome: 'failed',
    hindrance: 'unconfirmed',
    obstacle: expect.stringContaining('secondary-4'),
  });
});

test('a read waits through a failover, and is confirmed by the next master', () => {
  const cluster = new Reading();
  cluster.start('standby');
  cluster.kill('master');
  expect(cluster.read('secondary-1', 30_000)).toMatchObject({ outcome: 'confirmed', commit: 1 });
});

test('a removed node serves no read', () => {
  const cluster = new Reading();
  const request = cluster.world.nextRequest();
  cluster.tellMaster('master', { type: 'remove', request, node: 'secondary-1' });
  cluster.runUntil('it is removed', () => cluster.memberChanges.has(request));
  expect(cluster.read()).toMatchObject({ outcome: 'failed', hindrance: 'removed' });
});

test('under a master of 0.10.0 a read ends at once, also after that master has gone', () => {
  const cluster = new Reading();
  cluster.acknowledged('all');
  cluster.run(100);
  cluster.kill('master');
  cluster.run(5_000);
  const { answersReads: _, ...announcement } = cluster.sentOf('announce').at(-1);
  cluster.tell(announcement);
  cluster.run(5_000);
  expect(cluster.read()).toMatchObject({ outcome: 'unsupported', ms: 0 });
});
