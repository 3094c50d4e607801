/**
 * Brings a system's files into the page cache. A virtual machine may evict what was idle while the other
 * systems were filled, and a read would then measure the disk for the system that was filled first.
 */
import { createReadStream, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { finished } from 'node:stream/promises';
import { nullIfMissing } from '#process/system-error';

export async function cacheFilesIn(directory: string): Promise<void> {
  for (const entry of readdirSync(directory, { recursive: true, withFileTypes: true })) {
    if (!entry.isFile()) continue;
    const file = createReadStream(join(entry.parentPath, entry.name), { highWaterMark: 2 ** 20 });
    // The system may delete a file meanwhile.
    await finished(file.resume()).catch(nullIfMissing);
  }
}
