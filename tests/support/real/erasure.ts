/** The steps of an erasure (docs/operations/erasure.md) on a real cluster. */
import { mkdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { runRlog } from '../run-rlog';
import type { RealCluster, RealNode } from './cluster';

/** Resolves with the output of a command that must succeed. */
export async function rlog(node: RealNode, ...args: string[]): Promise<string> {
  const ran = await runRlog(args, { environment: { RLOG_URL: node.url } });
  expect(ran).toEqual({ ...ran, code: 0 });
  return ran.out;
}

/** Stops the nodes, restores `backup` for the master and deletes the printed queues. Returns the log id. */
export async function restoreLog(cluster: RealCluster, backup: string, ...selection: string[]): Promise<string> {
  const { nodes, master } = cluster;
  await Promise.all(nodes.map((node) => node.kill()));
  const old = cluster.dataDirOf('old');
  rmSync(old, { recursive: true, force: true });
  mkdirSync(old);
  for (const { id } of nodes) renameSync(cluster.dataDirOf(id), join(old, id));
  const out = await rlog(master, 'restore', backup, '--data', cluster.dataDirOf('master'), ...selection);
  for (const [, queue = ''] of out.matchAll(/delete_queue (\S+)/g))
    await cluster.onBroker((on) => on.deleteQueue(queue));
  return /LOG_ID=(\w+)/.exec(out)?.[1] ?? '';
}

/** Starts the nodes on their old ports. */
export async function startRestored(cluster: RealCluster, LOG_ID: string): Promise<void> {
  for (const { id, url } of cluster.nodes) {
    const env = { LOG_ID, HTTP_PORT: new URL(url).port };
    await (id === 'master' ? cluster.startMaster(env) : cluster.startSecondary(id, env));
  }
  await cluster.untilAllVote();
}

/** `restoreLog`, then `startRestored`. */
export async function replaceLog(cluster: RealCluster, backup: string, ...selection: string[]): Promise<string> {
  const log = await restoreLog(cluster, backup, ...selection);
  await startRestored(cluster, log);
  return log;
}

/** Backs the log up, and replaces it by one in which this stream is erased. */
export async function eraseStream(cluster: RealCluster, stream: string): Promise<void> {
  const backup = cluster.dataDirOf('backup');
  await rlog(cluster.master, 'backup', backup, '--overwrite');
  await replaceLog(cluster, backup, '--erase-stream', stream);
}
