/** Counts the elections while clients send more than the log can take, on a machine without idle CPU. */
import { spawn } from 'node:child_process';
import type { Nodes } from '#tests/support/hosts/nodes';
import { EVENT } from '../load/events';
import type { OverloadSample } from './samples';

const CLIENTS = 64;
const BULK_CLIENTS = 4;
const BUSY_LOOPS = 2;
const BULK_BYTES = 4_000_000;
/** A line of a request, with an id as long as the client's. */
const LINE_BYTES = Buffer.byteLength(JSON.stringify({ id: 'x'.repeat(40), message: EVENT }));

/** Keeps the disks bounded. */
export const RETENTION = { RETENTION_BYTES: '256MiB', ID_RETENTION: '1000000' };

export async function countElections(nodes: Nodes, minutes: number): Promise<OverloadSample> {
  await nodes.startAll('host1');
  const electedBefore = nodes.logged('leader.elected').length;
  const loops = Array.from({ length: BUSY_LOOPS }, () =>
    spawn('sh', ['-c', 'while :; do :; done'], { stdio: 'ignore' }),
  );
  const bulk = Array<string>(Math.round(BULK_BYTES / LINE_BYTES)).fill(EVENT);
  const done = { entries: 0, bulks: 0, failedCalls: 0 };
  const until = performance.now() + minutes * 60_000;
  const keepAppending = async (isBulk: boolean) => {
    const client = nodes.client();
    while (performance.now() < until) {
      try {
        await (isBulk ? client.appendMany(bulk) : client.append(EVENT));
        done.entries += isBulk ? bulk.length : 1;
        done.bulks += Number(isBulk);
      } catch (error) {
        if (done.failedCalls === 0) process.stderr.write(`    the first failed call: ${String(error)}\n`);
        done.failedCalls += 1;
      }
    }
  };
  await Promise.all(Array.from({ length: CLIENTS }, (_, at) => keepAppending(at < BULK_CLIENTS)));
  for (const loop of loops) loop.kill('SIGKILL');
  if (done.entries === 0) throw new Error('no append succeeded');
  await nodes.untilHealthy();
  return { elections: nodes.logged('leader.elected').length - electedBefore, minutes, ...done };
}
