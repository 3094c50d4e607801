/** Removes temporary files when the work on them ends, or when a signal ends the process. */
import { existsSync, rmSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileError } from '#process/file-error';
import { ENDING_SIGNALS } from './signals';

const RM_OPTIONS = { force: true, recursive: true };

/**
 * Runs `work`, and then removes the file or folder at `path`. A signal that ends the process removes it at
 * once, and is then raised again.
 */
export async function removedAfter<Result>(path: string, work: () => Promise<Result>): Promise<Result> {
  const exit = (signal: NodeJS.Signals): void => {
    rmSync(path, RM_OPTIONS);
    process.kill(process.pid, signal);
  };
  for (const signal of ENDING_SIGNALS) process.once(signal, exit);
  try {
    return await work();
  } finally {
    await rm(path, RM_OPTIONS);
    for (const signal of ENDING_SIGNALS) process.off(signal, exit);
  }
}

/**
 * Calls `use` with an empty file in a private folder under TMPDIR. If the system can name the open file
 * through /dev/fd, the file is unlinked first, so that not even SIGKILL leaves its content behind.
 * Windows has no /dev/fd, so a killed command leaves the file there.
 */
export async function withTemporaryFile<Result>(
  use: (path: string, file: FileHandle) => Promise<Result>,
): Promise<Result> {
  const folder = await mkdtemp(join(tmpdir(), 'rlog-')).catch((error: unknown) => {
    throw new FileError(`${tmpdir()} (TMPDIR)`, error);
  });
  return removedAfter(folder, async () => {
    const path = join(folder, 'spool');
    const file = await open(path, 'ax+');
    const alias = `/dev/fd/${file.fd}`;
    const hasAlias = existsSync(alias);
    if (hasAlias) await rm(folder, RM_OPTIONS);
    return use(hasAlias ? alias : path, file).finally(() => file.close());
  });
}
