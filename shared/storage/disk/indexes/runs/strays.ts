/**
 * Remembers the *stray* runs of an index: files with a run's name that the index does not use. A full disk
 * leaves one if it refuses a removal, or a step after a new run's rename.
 *
 * The next open would take a stray for a run. That is harmless only until the log is truncated, or another
 * run is written: the stray could then answer for replaced records, or displace that run. So the index
 * removes its strays before either change.
 */
import { join } from 'node:path';
import type { StoreLocation } from '#storage/disk/format/files';

export class StrayRuns {
  private readonly names = new Set<string>();
  /** A stray was removed, and the folder has not been synced since. */
  private needsSync = false;

  constructor(private readonly location: StoreLocation) {}

  get mayExist(): boolean {
    return this.names.size > 0;
  }

  /** Notes the name of a file that may exist. */
  add(name: string): void {
    this.names.add(name);
  }

  /** Removes the strays durably. Rejects with the system error, and can then be repeated. */
  async remove(): Promise<void> {
    const { fileSystem, directory } = this.location;
    for (const name of (await fileSystem.list(directory)).filter((each) => this.names.has(each))) {
      await fileSystem.remove(join(directory, name));
      this.needsSync = true;
    }
    if (this.needsSync) await fileSystem.syncDirectory(directory);
    this.needsSync = false;
    this.names.clear();
  }
}
