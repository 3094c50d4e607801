/** Writes and syncs bytes beside the log, so that the caller can time the disk. */
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { withFile } from '../io/file-system';
import type { StoreLocation } from './files';

const PROBE = 'probe';

/** The file has no name while it is written, so a crash leaves no bytes. Rejects with a system error. */
export async function probeDisk({ fileSystem, directory }: StoreLocation, bytes: number): Promise<void> {
  const path = join(directory, PROBE);
  await withFile(fileSystem.open(path, 'create'), async (file) => {
    await fileSystem.remove(path);
    // Zeros would cost a compressing file system nothing.
    await file.write(randomBytes(Math.max(bytes, 1)), 0);
    await file.sync();
  });
}
