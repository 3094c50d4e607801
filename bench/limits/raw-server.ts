/** Runs the baselines in processes of their own, as the nodes are. */
import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import type { Target } from '../load/http-connection';
import { countLines } from '../load/read-stream';
import type { BenchContext, LimitMeasured } from '../row';

type Use<T> = (target: Target, pids: readonly number[]) => Promise<T>;

export function rawStream(entries: number): Promise<LimitMeasured> {
  return withProcesses('server.ts', [[]], async (target) => {
    const { perSecond } = await countLines(target, `/?entries=${entries}`);
    return { value: perSecond };
  });
}

export function withBareShape<T>(context: BenchContext, use: Use<T>): Promise<T> {
  const common = [context.amqpUrl, `bench-${randomUUID()}`, context.directory('bare-shape')];
  const roles = ['master', '1', '2'].map((role) => [...common, role]);
  return withProcesses('bare-shape.ts', roles, use);
}

/** Starts the program once for each list of arguments. The first process is the server. */
async function withProcesses<T>(file: string, argLists: readonly (readonly string[])[], use: Use<T>): Promise<T> {
  const program = ['--import', 'tsx', join(__dirname, file)];
  const children = argLists.map((args) =>
    spawn(process.execPath, [...program, ...args], { stdio: ['ignore', 'pipe', 'inherit'] }),
  );
  try {
    const [port] = await Promise.all(children.map(firstOutput));
    const pids = children.map(({ pid = 0 }) => pid);
    return await use({ host: '127.0.0.1', port: Number(port) }, pids);
  } finally {
    for (const child of children) child.kill();
  }
}

function firstOutput(child: ChildProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    child.stdout?.once('data', (data: Buffer) => resolve(data.toString()));
    child.once('exit', (code) => reject(new Error(`a baseline process exited with ${code}`)));
  });
}
