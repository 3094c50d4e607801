/**
 * A master that has no file descriptor left when it needs one for a new segment. The limit of the
 * running process is lowered by prlimit(1) to its standard streams, so that closing a file frees none.
 * The client therefore keeps the connection that it has opened before.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { Agent } from 'node:http';
import { expectConverged } from '#tests/support/checks/converged';
import { Clients } from '#tests/support/http/clients';
import { onCluster, type RealNode } from '#tests/support/real/cluster';

const MIB = 2 ** 20;
const SEGMENT_BYTES = 64 * MIB;
const LIMIT = 4_096;
const STANDARD_STREAMS = 3;

const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;
if (!hasPrlimit) process.stderr.write('the test of file descriptors is skipped: there is no prlimit(1)\n');
const withPrlimit = hasPrlimit ? it : it.skip;

function limitFiles({ process: { pid } }: RealNode, limit: number): void {
  execFileSync('prlimit', ['--pid', String(pid), `--nofile=${limit}:${LIMIT}`]);
}

withPrlimit(
  'a master without a file descriptor for a new segment refuses, stays up, and goes on when there is one',
  onCluster({}, async (cluster) => {
    const master = await cluster.start();
    const clients = new Clients(() => cluster.master);
    limitFiles(master, LIMIT);
    await clients.burst(20, 'all');
    const text = 'x'.repeat(MIB);
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    let status = 201;
    for (let at = 1; status === 201 && at <= (2 * SEGMENT_BYTES) / MIB; at += 1) {
      const append = { id: `large-${at}`, message: text, w: 1 };
      if (at === SEGMENT_BYTES / MIB - 2) limitFiles(master, STANDARD_STREAMS);
      const answer = await master.post(append, { agent });
      status = answer.status;
      if (status === 201) clients.sent.set(append.id, append.message);
      else expect(answer.json()).toMatchObject({ type: '/problems/storage', stored: false });
    }
    agent.destroy();
    expect(status).toBe(503);
    // The answer may arrive before the line is read.
    const failure = await master.process.line('why the store failed', ({ msg }) => msg === 'the store failed');
    expect(failure).toMatchObject({ fatal: false, error: expect.stringContaining('no file descriptor is free') });
    expect(master.process.isRunning).toBe(true);

    limitFiles(master, LIMIT);
    await clients.append('majority');
    await clients.append('all');
    await expectConverged(cluster, clients);
  }),
);

withPrlimit(
  'without a free descriptor, a large append gets its receipt, and a retry that must be read gets 503',
  onCluster({ secondaries: [] }, async (cluster) => {
    const master = await cluster.start();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const append = (id, message) => master.post({ id, message, w: 1 }, { agent });
    expect((await append('small', 'x')).status).toBe(201);

    limitFiles(master, STANDARD_STREAMS);
    for (const id of ['a', 'b', 'c']) expect((await append(id, 'x'.repeat(MIB))).status).toBe(201);
    expect((await append('small', 'x')).json()).toMatchObject({
      status: 503,
      type: '/problems/storage',
      stored: 'unknown',
      detail: expect.stringContaining('no file descriptor is free'),
    });

    limitFiles(master, LIMIT);
    expect((await append('small', 'x')).status).toBe(200);
    agent.destroy();
  }),
);
