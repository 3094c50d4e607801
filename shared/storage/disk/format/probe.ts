/**
 * Writes and syncs a scratch file beside the log, so that a secondary can compare the speed of its own disk
 * with the master's.
 */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { withFile } from '../io/file-system';
import type { StoreLocation } from './files';

const PROBE = 'probe';

/** Rejects with the system error of a file operation. */
export async function probeDisk({ fileSystem, directory }: StoreLocation, bytes: number): Promise<void> {
  const path = join(directory, PROBE);
  await withFile(fileSystem.open(path, 'create'), async (file) => {
    // The file is unlinked before the write, so a crash leaves at most an empty file.
    await fileSystem.remove(path);
    // The bytes are random, because a compressing file system would write zeros in no time.
    await file.write(randomBytes(Math.max(bytes, 1)), 0);
    await file.sync();
  });
}
