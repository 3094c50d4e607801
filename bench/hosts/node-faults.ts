/** Faults of a node whose broker stays healthy. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Fault, Target } from '#tests/support/hosts/faults';
import { run } from '#tests/support/hosts/network';

/** The settings that the fault `fdatasync` needs. */
export const STALLING_SYNC = { NODE_OPTIONS: `--require ${JSON.stringify(join(__dirname, 'stalling-sync.js'))}` };

export const NODE_FAULTS = {
  SIGTERM: async ({ host, nodes }) => {
    await nodes.on(host).end('SIGTERM');
    return async () => nodes.start(host);
  },
  fdatasync: async (target) => {
    target.nodes.on(target.host).signal('SIGUSR2');
    return () => restart(target);
  },
  /** Needs `mountDisk`. */
  fsfreeze: async (target) => {
    const disk = target.nodes.dataDirOf(target.host);
    // fsfreeze acts on the file system that contains the folder, which must never be the machine's.
    await run('mountpoint', '--quiet', disk);
    const thaw = () => execFileSync('fsfreeze', ['--unfreeze', disk]);
    execFileSync('fsfreeze', ['--freeze', disk]);
    // Even SIGKILL does not end a process that waits for a frozen file system.
    process.once('exit', thaw);
    return () => {
      process.off('exit', thaw);
      thaw();
      return restart(target);
    };
  },
} as const satisfies Record<string, Fault>;

/** Mounts a new ext4 file system from a sparse file. The mount and its loop device end with the sandbox. */
export async function mountDisk(folder: string): Promise<void> {
  const image = `${folder}.img`;
  mkdirSync(folder, { recursive: true });
  await run('mkfs.ext4', '-q', image, '1G');
  await run('mount', '-o', 'loop', image, folder);
  rmdirSync(join(folder, 'lost+found'));
}

/** A node may exit when its disk hangs, and its supervisor then restarts it. */
async function restart({ host, nodes }: Target): Promise<void> {
  await nodes.on(host).end('SIGKILL');
  nodes.start(host);
}
