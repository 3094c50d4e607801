/** CPU profiles of our nodes and of this process, which runs the client, for one load at a time. */
import { existsSync, mkdirSync, renameSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { eventually } from '../cluster';

const PROFILER = join(__dirname, '../recorders/cpu-profiler.js');

/** The environment of a node that `profiled` can profile into `directory`. */
export function profilerEnvironment(directory: string): Record<string, string> {
  return { NODE_OPTIONS: `--require ${JSON.stringify(PROFILER)}`, BENCH_PROFILE_DIR: resolve(directory) };
}

/** Writes `directory`/`name`/ID.cpuprofile for each node, and client.cpuprofile. */
export async function profiled(
  { directory, name }: { readonly directory: string; readonly name: string },
  nodes: readonly { readonly id: string; readonly pid: number }[],
  work: () => Promise<unknown>,
): Promise<void> {
  process.env.BENCH_PROFILE_DIR = resolve(directory);
  createRequire(__filename)(PROFILER);
  mkdirSync(join(directory, name), { recursive: true });
  const processes = [...nodes, { id: 'client', pid: process.pid }];
  const toggle = (): void => {
    for (const { pid } of processes) process.kill(pid, 'SIGUSR2');
  };
  toggle();
  await work().finally(toggle);
  for (const { id, pid } of processes) {
    const written = join(directory, `${pid}.cpuprofile`);
    await eventually(`${id} has written its profile`, async () => existsSync(written));
    renameSync(written, join(directory, name, `${id}.cpuprofile`));
  }
}
